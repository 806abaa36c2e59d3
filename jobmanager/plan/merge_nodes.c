#include "jobmanager/plan/merge_nodes.h"

#include "common/base/level.h"
#include "common/catalog/catalog_hooks.h"
#include "common/catalog/changelog_table.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/table_hooks.h"
#include "common/plan/spec_merge.h"
#include "common/plan/table_columns.h"
#include "common/plan/table_facts.h"
#include "common/plan/table_marks.h"
#include "jobmanager/plan/calc_nodes.h"

#include <inttypes.h>

static const char keys_only[] = "each key, and its row only if the log leaves values out";
static const char whole_rows[] = "the last row of each key";

bool weir__merge_is_needed(const struct weir_planner *planner, const struct weir_table_spec *table)
{
    return weir_table_facts(table).log_options != NULL && !planner->options.reads_tables_apart;
}

/* --- members ---------------------------------------------------------------------------------- */

static bool is_listed(const char *names, const char *key)
{
    for (struct weir_slice rest = weir_slice_str(names), name; rest.len > 0 && weir_option_next_column(&rest, &name);) {
        if (weir_slice_eq_str(name, key)) {
            return true;
        }
    }
    return false;
}

static void keep_member_options(struct weir_planner *planner, struct weir_table_spec *member)
{
    const char *names = weir_table_facts(member).member_options;
    struct weir_option *kept = weir_planner_array(planner, member->noptions, sizeof(*kept));
    uint32_t count = 0;
    for (uint32_t i = 0; i < member->noptions; i++) {
        if (member->options[i].key[0] == '$' || is_listed(names, member->options[i].key)) {
            kept[count++] = member->options[i];
        }
    }
    member->options = kept;
    member->noptions = count;
}

/* The stored column whose values are the event times, or WEIR_NO_COLUMN. The source sees no computed columns. */
static int32_t stored_time_column(const struct weir_table_spec *narrow)
{
    const struct weir_expr *time = narrow->computed[weir_schema_time_column(narrow->schema)];
    while (time->kind == WEIR_EXPR_CAST && time->zone == NULL) {
        time = time->args[0];
    }
    bool is_stored = time->kind == WEIR_EXPR_COLUMN && (time->type.id == WEIR_TYPE_TIMESTAMP || time->type.id == WEIR_TYPE_TIMESTAMP_LTZ);
    return is_stored ? (int32_t)time->column : WEIR_NO_COLUMN;
}

/* The table with only its stored columns, as the source reads it. NULL after a reported problem. */
static const struct weir_table_spec *make_member(struct weir_physical *physical, const struct weir_table_spec *narrow)
{
    struct weir_planner *planner = physical->planner;
    int32_t time_column = narrow->has_watermark ? stored_time_column(narrow) : WEIR_NO_COLUMN;
    if (narrow->has_watermark && time_column == WEIR_NO_COLUMN) {
        (void)weir__physical_refuse(physical,
                                    "table `%s` has its WATERMARK on a computed time, which connector '%s' does not support; declare it on "
                                    "a timestamp of the database, or on TIMESTAMP_LTZ(3) METADATA FROM 'op_ts'",
                                    narrow->name, narrow->connector);
        return NULL;
    }
    struct weir_schema *schema = NULL;
    struct weir_error err;
    if (weir_schema_create(weir_schema_field(narrow->stored, 0), weir_schema_count(narrow->stored), time_column, &schema, &err) !=
        WEIR_OK) {
        (void)weir__physical_refuse(physical, "%s", err.text);
        return NULL;
    }
    struct weir_table_spec *member = weir_planner_array(planner, 1, sizeof(*member));
    uint32_t *key = weir_planner_array(planner, narrow->nprimary_key, sizeof(*key));
    *member = *narrow;
    member->nprimary_key = 0;
    for (uint32_t i = 0; i < narrow->nprimary_key; i++) { /* within one shard, the metadata of the key are constant */
        uint32_t column = weir_column_set_list(planner, weir_bound_reads(narrow->computed[narrow->primary_key[i]])).items[0];
        key[member->nprimary_key] = column;
        member->nprimary_key += weir_table_origin(narrow, column).metadata == NULL;
    }
    member->members = NULL;
    member->nmembers = 0;
    member->schema = weir_jobgraph_own_schema_take(planner->owner, schema);
    member->stored = NULL;
    member->computed = NULL;
    member->primary_key = key;
    member->on_error = WEIR_ON_ERROR_FAIL; /* the source has the real one */
    member->error_table = NULL;
    keep_member_options(planner, member);
    return member;
}

/* The table with the SCAN's columns, and behind them those of its key that the SCAN lacks. A history keeps all
 * physical columns, since which updates it has must not depend on the query. */
static const struct weir_table_spec *narrow_with_key(struct weir_physical *physical, struct weir_exprs columns,
                                                     const struct weir_table_spec *table)
{
    struct weir_planner *planner = physical->planner;
    struct weir_exprs wanted = {0};
    for (uint32_t i = 0; i < columns.count; i++) {
        weir_exprs_add(planner, &wanted, columns.items[i]);
    }
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        (void)weir_exprs_intern(planner, &wanted, weir_bound_column(planner, table->schema, table->primary_key[i]));
    }
    const struct weir_schema *kept = weir_changelog_is_history(table) ? weir_table_physical(table) : NULL;
    for (uint32_t i = 0; kept != NULL && i < weir_schema_count(kept); i++) {
        int32_t column = weir_schema_find(table->schema, weir_slice_str(weir_schema_field(kept, i)->name));
        (void)weir_exprs_intern(planner, &wanted, weir_bound_column(planner, table->schema, (uint32_t)column));
    }
    const struct weir_table_spec *narrow = NULL;
    struct weir_error err;
    if (weir_table_narrow(planner->owner, table, wanted.items, wanted.count, &narrow, &err) != WEIR_OK) {
        (void)weir__physical_refuse(physical, "%s", err.text);
    }
    return narrow;
}

/* --- the source ------------------------------------------------------------------------------- */

static bool share_log(struct weir_planner *planner, const struct weir_table_spec *a, const struct weir_table_spec *b)
{
    bool shares = strcmp(a->connector, b->connector) == 0 && a->on_error == b->on_error && a->error_table == b->error_table;
    for (struct weir_slice rest = weir_slice_str(weir_table_facts(b).log_options), name;
         shares && rest.len > 0 && weir_option_next_column(&rest, &name);) {
        const char *key = weir_arena_strndup(planner->arena, name.data, name.len);
        const char *of_a = weir_connector_option(a, key), *of_b = weir_connector_option(b, key);
        shares = of_a == NULL || of_b == NULL ? of_a == of_b : strcmp(of_a, of_b) == 0;
    }
    return shares;
}

/* The table of the source for all SCANs that share the log of `table`. The first by name gives the source its options. */
static const struct weir_table_spec *make_log_table(struct weir_physical *physical, const struct weir_table_spec *table)
{
    struct weir_planner *planner = physical->planner;
    const struct weir_table_spec *lead = table;
    bool has_watermark = false, has_other_names = false, on_error_given = false;
    uint32_t count = 0;
    for (uint32_t i = 0; i < physical->rels.count; i++) {
        const struct weir_table_spec *other = physical->rels.items[i]->kind == WEIR_REL_SCAN ? physical->rels.items[i]->u.scan.table : NULL;
        if (other != NULL && share_log(planner, other, table)) {
            lead = strcmp(other->name, lead->name) < 0 ? other : lead;
            has_watermark |= other->has_watermark && !weir_planner_is_batch(planner);
            has_other_names |= strcmp(other->name, table->name) != 0;
            on_error_given |= other->on_error_given;
            count += other->nmembers > 0 ? other->nmembers : 1;
        }
    }
    if (count > WEIR_MERGE_MEMBERS_MAX) {
        (void)weir__physical_refuse(physical,
                                    "the job reads %u tables of one database, and at most %d are possible; split it into several jobs",
                                    count, WEIR_MERGE_MEMBERS_MAX);
        return NULL;
    }
    const char *database = weir_table_option(lead, "database-name");
    struct weir_table_spec *log = weir_planner_array(planner, 1, sizeof(*log));
    *log = (struct weir_table_spec){
        .name = has_other_names && database != NULL ? database : lead->name,
        .schema = weir_jobgraph_own_schema_take(planner->owner, weir_merge_entry_schema(has_watermark)),
        .connector = lead->connector,
        .options = lead->options,
        .noptions = lead->noptions,
        .has_watermark = has_watermark,
        .watermark_delay_ms = has_watermark ? -1 : 0, /* the source tells the least of its members' watermarks */
        .on_error = lead->on_error,
        .error_table = lead->error_table,
        .on_error_given = on_error_given,
        .level = lead->level,
        .members = weir_planner_array(planner, count, sizeof(*log->members)),
    };
    static const char *const of_members[] = {WEIR_OPTION_EMIT_STRATEGY, WEIR_OPTION_HISTORY, WEIR_MARK_DATABASES, WEIR_MARK_TABLES};
    const struct weir_table_spec *shared = log;
    for (size_t i = 0; i < sizeof(of_members) / sizeof(of_members[0]); i++) {
        shared = weir_table_with_option(shared, of_members[i], NULL, planner->arena);
    }
    return shared;
}

/* The uid depends neither on the members nor on the server's address, so a changed job keeps its place in the log. */
static struct weir_node *find_or_add_source(struct weir_physical *physical, const struct weir_table_spec *table)
{
    struct weir_planner *planner = physical->planner;
    for (struct weir_node *node = physical->first; node != NULL; node = node->next) {
        if (node->op.tag == WEIR_OP_SOURCE && share_log(planner, node->op.u.io.table, table)) {
            return node;
        }
    }
    const struct weir_table_spec *log = make_log_table(physical, table);
    if (log == NULL) {
        return NULL;
    }
    const char *database =
        is_listed(weir_table_facts(table).log_options, "database-name") ? weir_table_option(table, "database-name") : NULL;
    uint64_t meaning = weir__meaning_of_text(weir__meaning_of_text(0, table->connector), database != NULL ? database : "");
    meaning = weir_connector_bounded(table) ? weir__meaning_of_text(meaning, "once") : meaning;
    struct weir_node *node =
        weir__node_add(physical, WEIR_OP_SOURCE, weir__physical_uid(physical, "source", meaning), planner->options.settings.parallelism);
    node->op.output = log->schema;
    node->op.u.io.table = log;
    node->label = weir_arena_fmt(planner->arena, "Source: %s", log->name);
    return node;
}

/* Returns the member's branch. The source's table and its list lie in the planner's arena, and have room. */
static uint32_t add_member(struct weir_node *source, const struct weir_table_spec *member)
{
    struct weir_table_spec *log = (struct weir_table_spec *)(uintptr_t)source->op.u.io.table;
    ((const struct weir_table_spec **)(uintptr_t)log->members)[log->nmembers++] = member;
    return log->nmembers;
}

/* --- MERGE ------------------------------------------------------------------------------------ */

static bool is_merging(const struct weir_node *node)
{
    return node->op.tag == WEIR_OP_MERGE || weir_merge_joins_shards(&node->op);
}

/* The MERGE of a merging node, or of its shard `idx`. A MERGE has one link, so `nlinks` counts them in both cases. */
static struct weir_node *merge_at(const struct weir_node *node, uint32_t idx)
{
    for (; node->op.tag != WEIR_OP_MERGE; idx = 0) {
        node = node->links[idx].from;
    }
    return (struct weir_node *)(uintptr_t)node;
}

/* All shards have the same one. */
static struct weir_merge_spec *spec_of(const struct weir_node *merging)
{
    return (struct weir_merge_spec *)(uintptr_t)merge_at(merging, 0)->op.u.own;
}

static void describe_state(const struct weir_node *merging, const char *state)
{
    for (uint32_t i = 0; i < merging->nlinks; i++) {
        merge_at(merging, i)->state = state;
    }
}

bool weir__merge_lacks_load(const struct weir_node *node)
{
    return is_merging(node) && !spec_of(node)->is_loaded;
}

/* NULL after a reported problem. */
static const struct weir_merge_spec *make_spec(struct weir_physical *physical, const struct weir_table_spec *table,
                                               const struct weir_table_spec *member)
{
    bool is_history = weir_changelog_is_history(table);
    int32_t kind_column = weir_metadata_column(member, WEIR_MERGE_KIND_METADATA);
    if ((is_history || table->nmembers > 0) && !weir_planner_has_level(physical->planner, WEIR_LEVEL_0_9)) {
        (void)weir__physical_refuse(physical, "table `%s` can be read %s only when all daemons have release %s; upgrade the cluster",
                                    table->name, is_history ? "as append-only" : "by a pattern", weir_level_release(WEIR_LEVEL_0_9));
        return NULL;
    }
    if (kind_column != WEIR_NO_COLUMN && !is_history) {
        (void)weir__physical_refuse(physical,
                                    "table `%s` has the metadata '" WEIR_MERGE_KIND_METADATA "', which an updated row cannot have. Remove "
                                    "that column, or set '" WEIR_OPTION_HISTORY "' = 'true' to get each change as a row",
                                    table->name);
        return NULL;
    }
    struct weir_merge_spec *spec = weir_planner_array(physical->planner, 1, sizeof(*spec));
    *spec =
        (struct weir_merge_spec){.keys = {member->primary_key, member->nprimary_key, member->nprimary_key},
                                 .upserts = !is_history,
                                 .has_bare_deletes = !is_history,
                                 .is_loaded = weir_table_facts(table).loads_rows,
                                 .gives_history = is_history,
                                 .is_keyless = weir_copy_follows(member) && weir_merge_has_row_key(member),
                                 .kind_column = (uint32_t)(kind_column + 1),
                                 .time_column = is_history ? (uint32_t)(weir_metadata_column(member, WEIR_MERGE_TIME_METADATA) + 1) : 0};
    return spec;
}

static struct weir_node *add_merge(struct weir_physical *physical, struct weir_node *source, const struct weir_table_spec *member,
                                   const struct weir_merge_spec *spec, const char *uid)
{
    static const uint32_t key_column = WEIR_MERGE_KEY;
    struct weir_node *merge = weir__node_add(physical, WEIR_OP_MERGE, uid, spec->is_keyless ? 1 : source->parallelism);
    weir__node_shuffle(physical, merge, source, (struct weir_columns){&key_column, 1});
    merge->links[0].branch = add_member(source, member);
    merge->op.output = member->schema;
    merge->op.u.own = spec;
    merge->label = weir_arena_fmt(physical->planner->arena, "Merge: %s", member->name);
    merge->spreads[0] = (struct weir_columns){member->primary_key, member->nprimary_key};
    merge->state = spec->has_bare_deletes ? keys_only : whole_rows;
    merge->lifetime = "for as long as the table has it";
    return merge;
}

/* --- shards ----------------------------------------------------------------------------------- */

/* A delete that has only its key must still name its shard, so a CALC behind the MERGE fills in those metadata. */
static struct weir_node *add_shard(struct weir_physical *physical, struct weir_node *source, const struct weir_table_spec *member,
                                   const struct weir_merge_spec *spec, const struct weir_option *place, const char *union_uid)
{
    struct weir_planner *planner = physical->planner;
    const struct weir_catalog_hooks *hooks = weir_table_hooks_of(member->connector)->catalog;
    struct weir_exprs values = weir_bound_columns(planner, member->schema);
    uint64_t meaning = 0;
    for (uint32_t i = 0; i < 2; i++) {
        int32_t column = weir_metadata_column(member, i == 0 ? hooks->database_metadata : hooks->table_metadata);
        if (column != WEIR_NO_COLUMN) {
            struct weir_value name = {.type = values.items[column]->type, .u.str = weir_slice_str(place[i].value)};
            values.items[column] = weir_bound_literal(planner, name);
        }
        member = weir_table_with_option(member, place[i].key, place[i].value, planner->arena);
        meaning = weir__meaning_of_text(meaning, place[i].value);
    }
    const char *uid = weir_arena_fmt(planner->arena, WEIR_SHARD_UID "%s-%016" PRIx64, union_uid + strlen(WEIR_SHARDS_UID "-"), meaning);
    struct weir_node *merge = add_merge(physical, source, member, spec, uid);
    merge->label = weir_arena_fmt(planner->arena, "Merge: %s (%s.%s)", member->name, place[0].value, place[1].value);
    return weir__calc_project(physical, merge, values, member->schema);
}

/* Each MERGE spreads its rows by the same columns, so the union keeps that spread. */
static struct weir_node *add_shards(struct weir_physical *physical, struct weir_node *source, const struct weir_table_spec *table,
                                    const struct weir_table_spec *member, const struct weir_merge_spec *spec)
{
    const char *uid = weir__physical_uid(physical, WEIR_SHARDS_UID, weir__meaning_of_text(0, table->name));
    struct weir_node **shards = weir_planner_array(physical->planner, table->nmembers, sizeof(struct weir_node *));
    for (uint32_t i = 0; i < table->nmembers; i++) {
        shards[i] = add_shard(physical, source, member, spec, table->members[i]->options, uid);
    }
    struct weir_node *all = weir__node_add(physical, WEIR_OP_UNION_ALL, uid, source->parallelism);
    all->op.input = all->op.output = member->schema;
    all->label = weir_arena_fmt(physical->planner->arena, "Shards: %s", table->name);
    all->spreads[0] = (struct weir_columns){member->primary_key, member->nprimary_key};
    for (uint32_t i = 0; i < table->nmembers; i++) {
        weir__node_read(physical, all, shards[i]);
    }
    return all;
}

/* --- the SCAN, and what reads it -------------------------------------------------------------- */

struct weir_node *weir__merge_scan(struct weir_physical *physical, const struct weir_rel *scan, const struct weir_table_spec *table)
{
    const struct weir_table_spec *narrow = narrow_with_key(physical, scan->u.scan.columns, table);
    const struct weir_table_spec *member = narrow != NULL ? make_member(physical, narrow) : NULL;
    const struct weir_merge_spec *spec = member != NULL ? make_spec(physical, table, member) : NULL;
    struct weir_node *source = spec != NULL ? find_or_add_source(physical, table) : NULL;
    if (source == NULL) {
        return NULL;
    }
    struct weir_node *rows = table->nmembers > 0 ? add_shards(physical, source, table, member, spec)
                                                 : add_merge(physical, source, member, spec,
                                                             weir__physical_uid(physical, "merge", weir__meaning_of_text(0, table->name)));
    struct weir_exprs computed = {0};
    for (uint32_t i = 0; i < weir_rel_width(scan); i++) {
        weir_exprs_add(physical->planner, &computed, narrow->computed[i]);
    }
    return weir__calc_project(physical, rows, computed, scan->schema);
}

bool weir__merge_gives_shards(const struct weir_node *node)
{
    while (node->op.tag == WEIR_OP_CALC || node->op.tag == WEIR_OP_NORMALIZE) {
        node = node->links[0].from;
    }
    return weir_merge_joins_shards(&node->op);
}

static bool is_volatile(const struct weir_expr *expr)
{
    return weir_bound_find_volatile(expr) != NULL;
}

/* The merging node whose rows reach `node`, and nothing else, through CALCs without an expression that `harms`; or NULL. */
static struct weir_node *find_merge(struct weir_node *node, bool (*harms)(const struct weir_expr *))
{
    for (; !node->shared && node->op.tag == WEIR_OP_CALC; node = node->links[0].from) {
        for (uint32_t i = 0; i <= node->op.u.calc.nexprs; i++) {
            const struct weir_expr *expr = i < node->op.u.calc.nexprs ? node->op.u.calc.exprs[i] : node->op.u.calc.filter;
            if (expr != NULL && harms(expr)) {
                return NULL;
            }
        }
    }
    return !node->shared && is_merging(node) ? node : NULL;
}

bool weir__merge_retract(struct weir_node *node)
{
    struct weir_node *merge = find_merge(node, is_volatile);
    if (merge == NULL) {
        return false;
    }
    spec_of(merge)->upserts = spec_of(merge)->has_bare_deletes = false;
    merge->upserts = &spec_of(merge)->upserts;
    describe_state(merge, whole_rows);
    return true;
}

void weir__merge_keep_only_keys(struct weir_node *node)
{
    struct weir_node *merge = find_merge(node, weir_bound_may_fail);
    if (merge != NULL) {
        spec_of(merge)->has_bare_deletes = true;
        describe_state(merge, keys_only);
    }
}
