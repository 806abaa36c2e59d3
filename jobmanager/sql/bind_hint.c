/* Hints. The session applies OPTIONS, and joins and aggregates ask here for STATE_TTL and BROADCAST. */
#include "jobmanager/sql/bind_parts.h"
#include "jobmanager/sql/session_private.h"

/* The hints between BROADCAST and LOOKUP choose among Flink's join algorithms. They change no row, and
 * Weir has one algorithm, so a script may keep them. */
static const char *const select_hints[] = {"STATE_TTL",     "BROADCAST", "SHUFFLE_HASH",
                                           "SHUFFLE_MERGE", "NEST_LOOP", "LOOKUP"};

enum { SELECT_HINTS = sizeof(select_hints) / sizeof(select_hints[0]) };

void weir__check_table_hints(struct weir_binding *binding, struct weir_sql_hints hints, bool is_table)
{
    for (uint32_t i = 0; i < hints.count && weir__spend(binding, 1 + hints.items[i].options.count); i++) {
        struct weir_sql_name name = hints.items[i].name;
        if (strcmp(name.text, "OPTIONS") != 0) {
            weir__problem(binding, name.pos, "a table takes only the hint OPTIONS, not %s", name.text);
        } else if (!is_table) {
            weir__problem(binding, name.pos, "a view or WITH query has no options; put the hint on its table");
        }
    }
}

static bool has_table(const struct weir_sql_from *from, const char *name)
{
    if (from != NULL && from->kind == WEIR_SQL_FROM_JOIN) {
        return has_table(from->left, name) || has_table(from->right, name);
    }
    return from != NULL && weir__from_name(from) != NULL && strcmp(weir__from_name(from), name) == 0;
}

static bool read_ttl(struct weir_binding *binding, const struct weir_sql_option *option, int64_t *out_ms)
{
    struct weir_error err;
    if (option->value.text == NULL ||
        weir_config_parse_duration(weir_slice_str(option->value.text), out_ms, &err) != WEIR_OK) {
        weir__problem(binding, option->value.text != NULL ? option->value.pos : option->key.pos,
                      "STATE_TTL needs a duration for each table, as in STATE_TTL('%s' = '1 d')", option->key.text);
        return false;
    }
    return true;
}

void weir__check_select_hints(struct weir_binding *binding, const struct weir_sql_query *select)
{
    for (uint32_t i = 0; i < select->hints.count && weir__spend(binding, 1 + select->hints.items[i].options.count);
         i++) {
        const struct weir_sql_hint *hint = &select->hints.items[i];
        uint32_t known = 0;
        while (known < SELECT_HINTS && strcmp(select_hints[known], hint->name.text) != 0) {
            known++;
        }
        if (strcmp(hint->name.text, "OPTIONS") == 0) {
            weir_sql_problem(
                binding->session->context.notices, hint->name.pos,
                "the OPTIONS hint has no effect after SELECT; write it after a table's name, or use SET for the job's settings");
        } else if (known == SELECT_HINTS) {
            weir__problem(binding, hint->name.pos, "SELECT takes no hint %s%s", hint->name.text,
                          weir__suggest(binding, hint->name.text, select_hints, SELECT_HINTS));
        } else if (strcmp(hint->name.text, "LOOKUP") == 0) {
            weir__check_lookup_hint(binding, select, hint);
        }
        for (uint32_t j = 0; strcmp(hint->name.text, "BROADCAST") == 0 && j < hint->options.count; j++) {
            struct weir_sql_name table = hint->options.items[j].key;
            if (!has_table(select->from, table.text)) {
                weir_sql_problem(binding->session->context.notices, table.pos,
                                 "the BROADCAST hint is not applied, since FROM has no table `%s`; a table with an alias goes by its alias", table.text);
            }
        }
        for (uint32_t j = 0; strcmp(hint->name.text, "STATE_TTL") == 0 && j < hint->options.count; j++) {
            const struct weir_sql_option *option = &hint->options.items[j];
            int64_t ms;
            if (read_ttl(binding, option, &ms) && !has_table(select->from, option->key.text)) {
                weir__problem(binding, option->key.pos,
                              "FROM has no table `%s`; a table with an alias goes by its alias", option->key.text);
            }
        }
    }
}

void weir__apply_ttl_hint(const struct weir_scope *scope, const struct weir_sql_from *input, uint32_t side,
                          struct weir_rel *draft)
{
    const char *name = input == NULL || scope->select == NULL ? NULL : weir__from_name(input);
    for (uint32_t i = 0; name != NULL && i < scope->select->hints.count; i++) {
        const struct weir_sql_hint *hint = &scope->select->hints.items[i];
        for (uint32_t j = 0; strcmp(hint->name.text, "STATE_TTL") == 0 && j < hint->options.count; j++) {
            if (strcmp(hint->options.items[j].key.text, name) == 0) {
                draft->ttl[side].given = read_ttl(scope->binding, &hint->options.items[j], &draft->ttl[side].ms);
            }
        }
        if (draft->ttl[side].given) { /* as in Flink: the first hint wins, and within it the last entry */
            return;
        }
    }
}

bool weir__has_broadcast_hint(const struct weir_scope *scope, const struct weir_sql_from *input)
{
    const char *name = scope->select == NULL ? NULL : weir__from_name(input);
    for (uint32_t i = 0; name != NULL && i < scope->select->hints.count; i++) {
        const struct weir_sql_hint *hint = &scope->select->hints.items[i];
        for (uint32_t j = 0; strcmp(hint->name.text, "BROADCAST") == 0 && j < hint->options.count; j++) {
            if (strcmp(hint->options.items[j].key.text, name) == 0) {
                return true;
            }
        }
    }
    return false;
}
