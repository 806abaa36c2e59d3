#include "jobmanager/steps/step_words.h"

#include "common/base/buf.h"
#include "common/plan/hosted_vertex.h"
#include "common/plan/spec_async_function.h"
#include "common/plan/spec_hosted.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_process.h"
#include "common/plan/spec_rank.h"
#include "common/plan/spec_recognize.h"
#include "common/plan/table_facts.h"
#include "common/plan/table_health.h"

#include <string.h>

#define ELLIPSIS "\xe2\x80\xa6"
#define ARROW " \xe2\x86\x92 "

static void set_text_take(char out_text[WEIR_STEP_TEXT_MAX], struct weir_buf *text)
{
    bool is_cut = text->len >= WEIR_STEP_TEXT_MAX;
    weir_buf_put(text, "", 1);
    weir_table_health_set_text(out_text, WEIR_STEP_TEXT_MAX - (is_cut ? sizeof(ELLIPSIS) - 1 : 0), (const char *)text->data);
    if (is_cut) {
        memcpy(out_text + strlen(out_text), ELLIPSIS, sizeof(ELLIPSIS));
    }
    weir_buf_fini(text);
}

static void put_columns(struct weir_buf *out, const char *before, const struct weir_schema *schema, const uint32_t *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_fmt(out, "%s%s", i == 0 ? before : ", ", weir_schema_field(schema, columns[i])->name);
    }
}

/* The kind of step that the operator makes, or NULL if it is not worth naming. */
static const char *kind_of(const struct weir_opspec *op)
{
    static const char *const kinds[] = {
        [WEIR_OP_SOURCE] = "source",       [WEIR_OP_SINK] = "sink",      [WEIR_OP_WINDOW_AGG] = "window", [WEIR_OP_SESSION_AGG] = "window",
        [WEIR_OP_GROUP_AGG] = "aggregate", [WEIR_OP_OVER] = "aggregate", [WEIR_OP_SET_OP] = "aggregate",  [WEIR_OP_JOIN] = "join",
        [WEIR_OP_AS_OF] = "join",          [WEIR_OP_RANK] = "rank",      [WEIR_OP_DEDUP] = "rank",        [WEIR_OP_TIME_SORT] = "rank",
        [WEIR_OP_ASYNC_FUNCTION] = "lookup",
        [WEIR_OP_LOOKUP] = "lookup",       [WEIR_OP_PREDICT] = "lookup", [WEIR_OP_RECOGNIZE] = "aggregate", [WEIR_OP_LIVE_SESSIONS] = "window",
        [WEIR_OP_PROCESS] = "aggregate",   [WEIR_OP_CO_PROCESS] = "join",
        [WEIR_OP_HOSTED] = "aggregate",    [WEIR_OP_HOSTED_HEAD] = "source",
    };
    return (size_t)op->tag < sizeof(kinds) / sizeof(kinds[0]) ? kinds[op->tag] : NULL;
}

/* The planner ends the uids that it makes up with a dash and eight hex digits, and maybe a number. */
static bool is_made_up(const char *uid)
{
    for (const char *dash = strchr(uid, '-'); dash != NULL; dash = strchr(dash + 1, '-')) {
        if (strspn(dash + 1, "0123456789abcdef") == 8) {
            return true;
        }
    }
    return false;
}

static void put_name(struct weir_buf *out, const struct weir_opspec *op)
{
    const struct weir_table_spec *table = op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK ? op->u.io.table : weir_call_table(op);
    if (table != NULL) {
        weir_buf_put_str(out, table->name);
    } else if (op->tag == WEIR_OP_ASYNC_FUNCTION) {
        weir_buf_put_str(out, weir_async_function_of(op)->call->user->def.name);
    } else if (weir_hosted_of(op) != NULL) {
        weir_buf_put_str(out, weir_hosted_of(op)->call->def.name);
    } else if (!is_made_up(op->uid)) {
        weir_buf_put_str(out, op->uid);
    } else if (op->tag == WEIR_OP_WINDOW_AGG || op->tag == WEIR_OP_SESSION_AGG || op->tag == WEIR_OP_GROUP_AGG) {
        weir_buf_put_str(out, op->u.agg.nkeys > 0 ? "" : op->tag == WEIR_OP_GROUP_AGG ? "total" : "per window");
        put_columns(out, "per ", op->u.agg.raw_input, op->u.agg.keys, op->u.agg.nkeys);
    } else if (op->tag == WEIR_OP_JOIN) {
        const struct weir_spec_keys *keys = &((const struct weir_join_spec *)op->u.own)->sides[0].keys;
        weir_buf_put_str(out, "join");
        put_columns(out, " on ", op->input, keys->columns, keys->count);
    } else if (op->tag == WEIR_OP_RECOGNIZE) {
        const struct weir_spec_keys *keys = &((const struct weir_recognize_spec *)op->u.own)->partition;
        weir_buf_put_str(out, "matches");
        put_columns(out, " per ", op->input, keys->columns, keys->count);
    } else if (weir_op_is_process(op)) {
        const struct weir_process_spec *spec = op->u.own;
        weir_buf_put_str(out, spec->call->def.name);
        put_columns(out, " per ", op->input, spec->tables[0].keys.columns, spec->tables[0].keys.count);
    } else if (op->tag == WEIR_OP_RANK) {
        const struct weir_spec_keys *keys = &((const struct weir_rank_spec *)op->u.own)->partition;
        weir_buf_put_str(out, "top rows");
        put_columns(out, " per ", op->input, keys->columns, keys->count);
    } else {
        weir_buf_put(out, op->uid, strcspn(op->uid, "-")); /* the planner's word for what it does */
    }
}

/* Options that say what a table is outside. None of them can hold a secret. */
static void put_table(struct weir_buf *out, const struct weir_table_spec *table)
{
    static const char *const places[] = {"topic", "topic-pattern", "table-name", "stream", "index", "queue", "path"};
    weir_buf_put_str(out, table->connector);
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        const char *place = weir_table_option(table, places[i]);
        if (place != NULL) {
            weir_buf_put_fmt(out, " %s", place);
            return;
        }
    }
}

/* The plan's text of an operator, without the names that the planner made up and without an empty
 * list of keys. Whole seconds are written as such. */
static void put_plainly(struct weir_buf *out, const char *text)
{
    static const char made_up[] = " AS EXPR$", no_keys[] = "by () ", thousand_ms[] = "000 ms";
    while (*text != '\0') {
        if (strncmp(text, made_up, strlen(made_up)) == 0) {
            text += strlen(made_up) + strspn(text + strlen(made_up), "0123456789");
        } else if (strncmp(text, no_keys, strlen(no_keys)) == 0) {
            text += strlen(no_keys);
        } else if (strncmp(text, thousand_ms, strlen(thousand_ms)) == 0) {
            weir_buf_put_str(out, " s");
            text += strlen(thousand_ms);
        } else {
            weir_buf_put(out, text++, 1);
        }
    }
}

static void put_does(struct weir_buf *out, const struct weir_opspec *op)
{
    bool is_table = op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK;
    bool filters = op->tag == WEIR_OP_CALC && op->u.calc.filter != NULL;
    if (!filters && kind_of(op) == NULL) {
        return;
    }
    weir_buf_put_str(out, out->len > 0 ? "; " : "");
    if (is_table) {
        put_table(out, op->u.io.table);
    } else if (filters) {
        weir_expr_format(op->u.calc.filter, out);
    } else {
        const char *rest = strchr(op->name, ' '); /* behind the operator's tag */
        put_plainly(out, rest != NULL ? rest + 1 : op->name);
    }
}

/* The planner calls operators without state "calc", "window-2" and so on. */
static bool is_numbered(const char *uid)
{
    size_t len = strcspn(uid, "-");
    return uid[len] == '\0' ? strcmp(uid, "calc") == 0 : uid[len + strspn(uid + len, "-0123456789")] == '\0';
}

/* What the operator does, and how much that says about its step. */
static const char *plain_word(const struct weir_opspec *op, int *out_weight)
{
    static const char *const words[] = {
        [WEIR_OP_NORMALIZE] = "newest rows", [WEIR_OP_MATERIALIZE] = "newest rows", [WEIR_OP_WINDOW] = "into windows",
        [WEIR_OP_MERGE] = "newest rows",     [WEIR_OP_BUCKET] = "into buckets",     [WEIR_OP_KEY_FILTER] = "join keys",
        [WEIR_OP_UNION_ALL] = "union",       [WEIR_OP_UNNEST] = "unnest",           [WEIR_OP_EXPAND] = "grouping sets",
        [WEIR_OP_ASSEMBLE] = "joined rows",
    };
    if ((size_t)op->tag < sizeof(words) / sizeof(words[0]) && words[op->tag] != NULL) {
        *out_weight = 2;
        return words[op->tag];
    }
    *out_weight = op->tag == WEIR_OP_CALC && op->u.calc.filter != NULL;
    return *out_weight > 0 ? "filter" : "columns";
}

/* The name of a step in which no operator is worth naming. */
static void put_plain_name(struct weir_buf *out, const struct weir_vertex *vertex)
{
    for (uint32_t i = 0; i < vertex->nops; i++) {
        const struct weir_opspec *op = vertex->ops[i];
        if (op->tag == WEIR_OP_LOCAL_AGG) {
            weir_buf_put_str(out, "subtotals");
            put_columns(out, " per ", op->u.agg.raw_input, op->u.agg.keys, op->u.agg.nkeys);
            return;
        }
    }
    const char *name = vertex->name;
    int weight_max = -1;
    bool is_of_planner = false;
    for (uint32_t i = 0; i < vertex->nops; i++) {
        int weight = 0;
        const char *word = plain_word(vertex->ops[i], &weight);
        name = weight > weight_max ? word : name;
        weight_max = weight > weight_max ? weight : weight_max;
        is_of_planner |= is_numbered(vertex->ops[i]->uid) || is_made_up(vertex->ops[i]->uid);
    }
    weir_buf_put_str(out, is_of_planner ? name : vertex->name);
}

/* True for the empty source and the discarding sink that the planner puts around a Flink program's own connectors. */
static bool is_placeholder(const struct weir_vertex *vertex, const struct weir_opspec *op)
{
    if (op->tag == WEIR_OP_SOURCE) {
        return weir_hosted_source_in(vertex) != WEIR_HOSTED_NO_SOURCE;
    }
    return op->tag == WEIR_OP_SINK && weir_hosted_in(vertex) != NULL && weir_table_facts(op->u.io.table).discards_rows;
}

void weir_step_words(const struct weir_vertex *vertex, struct weir_step_words *out_words)
{
    struct weir_buf name = {0};
    struct weir_buf does = {0};
    out_words->kind = NULL;
    for (uint32_t i = 0; i < vertex->nops; i++) {
        const struct weir_opspec *op = vertex->ops[i];
        if (is_placeholder(vertex, op)) {
            continue;
        }
        put_does(&does, op);
        if (kind_of(op) != NULL) {
            out_words->kind = out_words->kind != NULL ? out_words->kind : kind_of(op);
            weir_buf_put_str(&name, name.len > 0 ? ARROW : "");
            put_name(&name, op);
        }
    }
    if (out_words->kind == NULL) {
        out_words->kind = "calc";
        put_plain_name(&name, vertex);
    }
    set_text_take(out_words->name, &name);
    set_text_take(out_words->does, &does);
}

void weir_step_way(const struct weir_edge *edge, char out_text[WEIR_STEP_TEXT_MAX])
{
    struct weir_buf way = {0};
    if (edge->side != WEIR_SIDE_NONE) {
        weir_buf_put_str(&way, edge->side == WEIR_SIDE_LATE_ROWS ? "late rows" : "bad records");
    } else if (edge->exchange == WEIR_EXCHANGE_HASH) {
        weir_buf_put_str(&way, edge->nkeys == 0 ? "to one" : "");
        put_columns(&way, "by ", edge->schema, edge->keys, edge->nkeys);
    } else if (edge->exchange == WEIR_EXCHANGE_FORWARD) {
        weir_buf_put_str(&way, "forward");
    } else if (edge->exchange == WEIR_EXCHANGE_ROUTED) {
        weir_buf_put_str(&way, "routed");
    } else {
        weir_buf_put_str(&way, edge->exchange == WEIR_EXCHANGE_BROADCAST ? "to all" : "spread");
    }
    set_text_take(out_text, &way);
}
