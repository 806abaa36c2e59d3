#include "common/catalog/copy_marks.h"

#include "common/base/assert.h"
#include "common/catalog/catalog_hooks.h"
#include "common/catalog/table_hooks.h"
#include "common/plan/table_marks.h"

#include <string.h>

/* Stored plans and other releases have all of these texts. */

static const char *const mark_keys[] = {
    [WEIR_MARK_CONVERTS] = "$converts", [WEIR_MARK_SWEEP] = "$sweep",         [WEIR_MARK_REBUILD] = "$rebuild",
    [WEIR_MARK_PAUSES] = "$pauses",     [WEIR_MARK_COPY_ROLE] = "$copy-role",
};

static const char *const sweep_values[] = {[WEIR_SWEEP_REPORT] = "report", [WEIR_SWEEP_DELETE] = "delete"};
static const char *const rebuild_values[] = {[WEIR_REBUILD_FILL] = "fill", [WEIR_REBUILD_SWAP] = "swap"};
static const char *const role_values[] = {
    [WEIR_COPY_SOURCE] = "source", [WEIR_COPY_NEW_SOURCE] = "new source", [WEIR_COPY_TARGET] = "target"};

static const char *const finding_prefixes[] = {
    [WEIR_FINDING_SERVER] = "$server",       [WEIR_FINDING_PROBLEM] = "$problem", [WEIR_FINDING_FIX] = "$fix",
    [WEIR_FINDING_GENERATED] = "$generated", [WEIR_FINDING_SLOTS] = "$slots",     [WEIR_FINDING_OLD_ROWS] = "$old-rows",
};

static const char *const setting_keys[] = {
    [WEIR_SETTING_SHAPE] = "$shape",       [WEIR_SETTING_OWN_COLUMNS] = "$own-columns", [WEIR_SETTING_INCLUDED] = "$included",
    [WEIR_SETTING_EXCLUDED] = "$excluded", [WEIR_SETTING_LEFT_OUT] = "$left-out",
};

/* --- marks of a table --- */

bool weir_copy_has_mark(const struct weir_table_spec *table, enum weir_copy_mark mark)
{
    return weir_table_option(table, mark_keys[mark]) != NULL;
}

static bool mark_is(const struct weir_table_spec *table, enum weir_copy_mark mark, const char *value)
{
    const char *found = weir_table_option(table, mark_keys[mark]);
    return found != NULL && strcmp(found, value) == 0;
}

enum weir_sweep_mode weir_copy_sweep_of(const struct weir_table_spec *table)
{
    if (!weir_copy_has_mark(table, WEIR_MARK_SWEEP)) {
        return WEIR_SWEEP_NONE;
    }
    return mark_is(table, WEIR_MARK_SWEEP, sweep_values[WEIR_SWEEP_DELETE]) ? WEIR_SWEEP_DELETE : WEIR_SWEEP_REPORT;
}

enum weir_copy_rebuild weir_copy_rebuild_of(const struct weir_table_spec *table)
{
    if (!weir_copy_has_mark(table, WEIR_MARK_REBUILD)) {
        return WEIR_REBUILD_NONE;
    }
    return mark_is(table, WEIR_MARK_REBUILD, rebuild_values[WEIR_REBUILD_FILL]) ? WEIR_REBUILD_FILL : WEIR_REBUILD_SWAP;
}

enum weir_copy_role weir_copy_role_of(const struct weir_table_spec *table)
{
    for (enum weir_copy_role role = WEIR_COPY_SOURCE; role <= WEIR_COPY_TARGET; role++) {
        if (mark_is(table, WEIR_MARK_COPY_ROLE, role_values[role])) {
            return role;
        }
    }
    return WEIR_COPY_NO_ROLE;
}

const struct weir_table_spec *weir_copy_with_converts(const struct weir_table_spec *table, bool converts, struct weir_arena *arena)
{
    return weir_table_with_option(table, mark_keys[WEIR_MARK_CONVERTS], converts ? "true" : NULL, arena);
}

const struct weir_table_spec *weir_copy_with_pauses(const struct weir_table_spec *table, bool pauses, struct weir_arena *arena)
{
    return weir_table_with_option(table, mark_keys[WEIR_MARK_PAUSES], pauses ? "true" : NULL, arena);
}

const struct weir_table_spec *weir_copy_with_sweep(const struct weir_table_spec *table, enum weir_sweep_mode sweep,
                                                   struct weir_arena *arena)
{
    return weir_table_with_option(table, mark_keys[WEIR_MARK_SWEEP], sweep_values[sweep], arena);
}

const struct weir_table_spec *weir_copy_with_rebuild(const struct weir_table_spec *table, enum weir_copy_rebuild rebuild,
                                                     struct weir_arena *arena)
{
    return weir_table_with_option(table, mark_keys[WEIR_MARK_REBUILD], rebuild_values[rebuild], arena);
}

const struct weir_table_spec *weir_copy_with_role(const struct weir_table_spec *table, enum weir_copy_role role, struct weir_arena *arena)
{
    return weir_table_with_option(table, mark_keys[WEIR_MARK_COPY_ROLE], role_values[role], arena);
}

bool weir_copy_follows(const struct weir_table_spec *table)
{
    return weir_table_option(table, WEIR_MARK_FOLLOWS) != NULL;
}

void weir_copy_set_follows(struct weir_table_spec *table, struct weir_arena *arena)
{
    weir_table_set_option(table, WEIR_MARK_FOLLOWS, "true", arena);
}

bool weir_copy_is_migration_key(const char *key)
{
    return strstr(key, mark_keys[WEIR_MARK_CONVERTS]) != NULL || strstr(key, mark_keys[WEIR_MARK_SWEEP]) != NULL ||
           strstr(key, mark_keys[WEIR_MARK_REBUILD]) != NULL;
}

void weir_copy_put_sweep(struct weir_buf *out)
{
    weir_buf_put_str(out, mark_keys[WEIR_MARK_SWEEP]);
}

/* --- findings --- */

const char *weir_copy_finding_key(enum weir_copy_finding finding, uint32_t number, struct weir_arena *arena)
{
    weir_assert(finding != WEIR_FINDING_NONE);
    return weir_arena_fmt(arena, "%s.%u", finding_prefixes[finding], number);
}

enum weir_copy_finding weir_copy_finding_of(const char *key)
{
    for (size_t i = WEIR_FINDING_NONE + 1; i < sizeof(finding_prefixes) / sizeof(finding_prefixes[0]); i++) {
        if (strncmp(key, finding_prefixes[i], strlen(finding_prefixes[i])) == 0) {
            return (enum weir_copy_finding)i;
        }
    }
    return WEIR_FINDING_NONE;
}

/* --- settings of the job --- */

void weir_copy_add_setting(struct weir_jobgraph *graph, enum weir_copy_setting setting, const char *value)
{
    struct weir_job_settings *settings = &graph->settings;
    struct weir_given_setting *given = weir_arena_alloc(graph->arena, (settings->ngiven + 1) * sizeof(*given));
    for (uint32_t i = 0; i < settings->ngiven; i++) {
        given[i] = settings->given[i];
    }
    given[settings->ngiven++] = (struct weir_given_setting){.key = setting_keys[setting], .value = weir_arena_strdup(graph->arena, value)};
    settings->given = given;
}

const char *weir_copy_setting(const struct weir_jobgraph *graph, enum weir_copy_setting setting)
{
    for (uint32_t i = 0; i < graph->settings.ngiven; i++) {
        if (strcmp(graph->settings.given[i].key, setting_keys[setting]) == 0) {
            return graph->settings.given[i].value;
        }
    }
    return NULL;
}

bool weir_copy_setting_has(const struct weir_jobgraph *graph, enum weir_copy_setting setting, const char *value)
{
    for (uint32_t i = 0; i < graph->settings.ngiven; i++) {
        const struct weir_given_setting *given = &graph->settings.given[i];
        if (strcmp(given->key, setting_keys[setting]) == 0 && strcmp(given->value, value) == 0) {
            return true;
        }
    }
    return false;
}
