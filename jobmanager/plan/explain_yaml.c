#include "jobmanager/plan/explain_yaml.h"

#include "common/catalog/connector_desc.h"
#include "common/catalog/jar_table.h"
#include "common/expr/agg.h"
#include "common/plan/table_facts.h"
#include "common/plan/table_marks.h"
#include "jobmanager/plan/explain.h"
#include "jobmanager/plan/rel_class.h"

struct writer {
    struct weir_planner *planner;
    struct weir_buf tables, steps;
    uint32_t *step_of; /* by id: the step that gives the rel's rows */
    uint32_t nsteps;
};

/* --- what job files lack ---------------------------------------------------------------------- */

static const char *lack_of_table(const struct weir_table_spec *table)
{
    if (weir_table_facts(table).is_result) {
        return "SELECT without INSERT";
    }
    if (weir_table_option(table, WEIR_MARK_OVERWRITE) != NULL) {
        return "INSERT OVERWRITE";
    }
    if (weir_table_option(table, WEIR_OPTION_EMIT_STRATEGY) != NULL) {
        return WEIR_OPTION_EMIT_STRATEGY;
    }
    if (weir_table_option(table, WEIR_OPTION_MAX_DRIFT) != NULL) {
        return WEIR_OPTION_MAX_DRIFT;
    }
    if (weir_jar_table_is_hosted(table)) {
        return "hosted table";
    }
    if (table->stored != NULL || table->physical != NULL || table->npartition_keys > 0) {
        return "computed, metadata or partition columns";
    }
    return table->has_watermark && table->watermark_delay_ms < 0 ? "watermark without a delay" : NULL;
}

static const char *lack_of_sink(const struct weir_rel *rel)
{
    const struct weir_table_spec *table = rel->u.sink.table;
    const struct weir_traits *rows = rel->inputs.items[0]->traits;
    struct weir_column_set key = weir_column_set_of((struct weir_columns){table->primary_key, table->nprimary_key});
    if (rows->updates != NULL && table->nprimary_key > 0 && !(rows->has_key && weir_column_set_within(rows->key, key))) {
        return "MATERIALIZE";
    }
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        if (weir_schema_field(rel->schema, i)->type.not_null && !weir_schema_field(rel->scope, i)->type.not_null) {
            return "check of NOT NULL in a sink";
        }
    }
    return lack_of_table(table);
}

static const char *lack_of_agg(const struct weir_rel *rel)
{
    const struct weir_rel_agg *agg = &rel->u.agg;
    if (agg->calls.count == 0) {
        return "DISTINCT";
    }
    for (uint32_t i = 0; i < agg->calls.count; i++) {
        const struct weir_expr *call = agg->calls.items[i];
        if (strstr(call->name, "JSON") != NULL) { /* its bound form cannot be written */
            return call->name;
        }
        if (call->distinct || (agg->window.kind == WEIR_REL_HOP && weir_agg_choose(call, false)->is_ordered)) {
            return call->distinct ? "DISTINCT" : "aggregate of this kind over HOP";
        }
    }
    if (rel->inputs.items[0]->traits->updates != NULL || rel->ttl[0].given) {
        return rel->ttl[0].given ? "hint STATE_TTL" : "aggregate of updated rows";
    }
    if (rel->kind == WEIR_REL_AGG && weir__traits_window_end(rel->inputs.items[0], agg->keys) != WEIR_NOWHERE && rel->traits->updates != NULL) {
        return "windows that fire early or late";
    }
    if (agg->expiry.applies) {
        return "groups that expire by the watermark";
    }
    if (rel->kind == WEIR_REL_AGG) {
        return rel->traits->updates == NULL ? "window of windows" : NULL;
    }
    bool plain = (agg->window.kind == WEIR_REL_TUMBLE || agg->window.kind == WEIR_REL_HOP) && !agg->with_time &&
                 agg->window.offset_ms == 0 && (int32_t)agg->window.time_column == weir_schema_time_column(rel->scope);
    return plain ? NULL : "window of this form";
}

/* What the rel needs that job files do not have, or NULL. */
static const char *lack_of(const struct weir_planner *planner, const struct weir_rel *rel)
{
    if (rel->kind == WEIR_REL_SCAN) {
        return weir_planner_is_batch(planner) ? "batch mode" : lack_of_table(rel->u.scan.table);
    }
    if (rel->kind == WEIR_REL_SINK) {
        return lack_of_sink(rel);
    }
    if (rel->kind == WEIR_REL_AGG || rel->kind == WEIR_REL_WINDOW_AGG) {
        return lack_of_agg(rel);
    }
    if (rel->kind == WEIR_REL_DROPPED) {
        return weir_dropped_table(rel->u.dropped)->name;
    }
    bool has = rel->kind == WEIR_REL_FILTER || rel->kind == WEIR_REL_PROJECT || rel->kind == WEIR_REL_UNION;
    return has ? NULL : weir__rel_kind_name(rel);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* No column of a job file begins with `$`. */
static const char *column_name(struct weir_planner *planner, const char *name)
{
    return name[0] == '$' ? weir_arena_fmt(planner->arena, "_%s", name) : name;
}

static const struct weir_expr *rename_column(const struct weir_expr *node, void *ctx)
{
    struct weir_planner *planner = ctx;
    if (node->kind != WEIR_EXPR_COLUMN) {
        return NULL;
    }
    struct weir_expr *copy = weir_arena_alloc(planner->arena, sizeof(*copy));
    *copy = *node;
    copy->name = column_name(planner, node->name);
    return copy;
}

static const char *text_of(struct weir_planner *planner, const struct weir_expr *expr)
{
    struct weir_buf text = {0};
    weir_expr_format(weir_bound_rewrite(planner, expr, rename_column, planner), &text);
    return weir_planner_text_take(planner, &text);
}

static void put_entry(bool first, const char *key, const char *value, struct weir_buf *out)
{
    weir_buf_put_str(out, first ? "" : ", ");
    weir__explain_quote(key, out);
    weir_buf_put_str(out, ": ");
    weir__explain_quote(value, out);
}

static void put_columns(struct writer *writer, const struct weir_schema *schema, struct weir_columns columns,
                        struct weir_buf *out)
{
    for (uint32_t i = 0; i < columns.count; i++) {
        weir_buf_put_str(out, i == 0 ? "[" : ", ");
        weir__explain_quote(column_name(writer->planner, weir_schema_field(schema, columns.items[i])->name), out);
    }
    weir_buf_put_u8(out, ']');
}

/* Each step that reads or writes gets a table of its own, since hints may have changed the options. */
static void put_table(struct writer *writer, const char *role, const struct weir_table_spec *table)
{
    struct weir_buf *out = &writer->tables;
    weir_buf_put_fmt(&writer->steps, ", %s: table%u}\n", role, writer->nsteps);
    weir_buf_put_fmt(out, "  table%u:\n    columns: {", writer->nsteps);
    for (uint32_t i = 0; i < weir_schema_count(table->schema); i++) {
        struct weir_buf type = {0};
        weir_type_format(weir_schema_field(table->schema, i)->type, &type);
        put_entry(i == 0, weir_schema_field(table->schema, i)->name, weir_planner_text_take(writer->planner, &type), out);
    }
    weir_buf_put_u8(out, '}');
    if (table->nprimary_key > 0) {
        weir_buf_put_str(out, "\n    primary_key: ");
        put_columns(writer, table->schema, (struct weir_columns){table->primary_key, table->nprimary_key}, out);
    }
    if (table->has_watermark) {
        weir_buf_put_str(out, "\n    watermark: {column: ");
        weir__explain_quote(weir_schema_field(table->schema, (uint32_t)weir_schema_time_column(table->schema))->name, out);
        weir_buf_put_fmt(out, ", delay: %lld ms}", (long long)table->watermark_delay_ms);
    }
    weir_buf_put_str(out, table->on_error == WEIR_ON_ERROR_SKIP ? "\n    on-error: skip" : "");
    weir_buf_put_fmt(out, "\n    with: {connector: %s", table->connector);
    if (table->format != NULL) {
        const char *keys = weir_connector_desc_find(weir_slice_str(table->connector))->format_keys;
        weir_buf_put_fmt(out, ", %.*s: %s", (int)strcspn(keys, "|"), keys, table->format);
    }
    for (uint32_t i = 0; i < table->noptions; i++) {
        put_entry(false, table->options[i].key, table->options[i].value, out);
    }
    weir_buf_put_str(out, "}\n");
}

/* `input` is a step, or 0. */
static void begin_step(struct writer *writer, uint32_t input)
{
    weir_buf_put_fmt(&writer->steps, "  - {id: step%u", ++writer->nsteps);
    if (input != 0) {
        weir_buf_put_fmt(&writer->steps, ", input: step%u", input);
    }
}

/* Ends the step with the expressions that give the last columns of `output`. */
static void put_exprs(struct writer *writer, const char *key, struct weir_exprs exprs, const struct weir_schema *output)
{
    weir_buf_put_fmt(&writer->steps, ", %s: {", key);
    for (uint32_t i = 0; i < exprs.count; i++) {
        const char *name = weir_schema_field(output, weir_schema_count(output) - exprs.count + i)->name;
        put_entry(i == 0, column_name(writer->planner, name), text_of(writer->planner, exprs.items[i]), &writer->steps);
    }
    weir_buf_put_str(&writer->steps, "}}\n");
}

/* Unions and sinks match columns by name. Returns the step that has the names of `output`. */
static uint32_t rename_input(struct writer *writer, const struct weir_rel *input, const struct weir_schema *output)
{
    if (weir_schema_same(input->schema, output)) {
        return writer->step_of[input->id];
    }
    begin_step(writer, writer->step_of[input->id]);
    put_exprs(writer, "project", weir_bound_columns(writer->planner, input->schema), output);
    return writer->nsteps;
}

static void put_agg(struct writer *writer, const struct weir_rel *rel)
{
    const struct weir_rel_agg *agg = &rel->u.agg;
    if (agg->keys.count > 0) {
        weir_buf_put_str(&writer->steps, ", key_by: ");
        put_columns(writer, rel->scope, agg->keys, &writer->steps);
    }
    if (rel->kind == WEIR_REL_WINDOW_AGG && agg->window.kind == WEIR_REL_TUMBLE) {
        weir_buf_put_fmt(&writer->steps, ", window: {tumble: %lld ms}", (long long)agg->window.size_ms);
    } else if (rel->kind == WEIR_REL_WINDOW_AGG) {
        weir_buf_put_fmt(&writer->steps, ", window: {hop: {size: %lld ms, slide: %lld ms}}", (long long)agg->window.size_ms,
                         (long long)agg->window.slide_ms);
    }
    put_exprs(writer, "aggregate", agg->calls, rel->schema);
}

static void put_union(struct writer *writer, const struct weir_rel *rel)
{
    struct weir_buf inputs = {0};
    for (uint32_t i = 0; i < rel->inputs.count; i++) {
        begin_step(writer, writer->step_of[rel->inputs.items[i]->id]); /* no step may be an input twice */
        put_exprs(writer, "project", weir_bound_columns(writer->planner, rel->inputs.items[i]->schema), rel->schema);
        weir_buf_put_fmt(&inputs, "%sstep%u", i == 0 ? "" : ", ", writer->nsteps);
    }
    begin_step(writer, 0);
    weir_buf_put_fmt(&writer->steps, ", input: [%s]}\n", weir_planner_text_take(writer->planner, &inputs));
}

static void put_rel(struct writer *writer, const struct weir_rel *rel)
{
    uint32_t input = rel->inputs.count > 0 ? writer->step_of[rel->inputs.items[0]->id] : 0;
    if (rel->kind == WEIR_REL_UNION) {
        put_union(writer, rel);
        return;
    }
    begin_step(writer, rel->kind == WEIR_REL_SINK ? rename_input(writer, rel->inputs.items[0], rel->schema) : input);
    if (rel->kind == WEIR_REL_SCAN) {
        put_table(writer, "source", rel->u.scan.table);
        begin_step(writer, writer->nsteps);
        put_exprs(writer, "project", rel->u.scan.columns, rel->schema);
    } else if (rel->kind == WEIR_REL_SINK) {
        put_table(writer, "sink", rel->u.sink.table);
    } else if (rel->kind == WEIR_REL_FILTER) {
        weir_buf_put_str(&writer->steps, ", filter: ");
        weir__explain_quote(text_of(writer->planner, weir_bound_guard(writer->planner, rel->u.filter)), &writer->steps);
        weir_buf_put_str(&writer->steps, "}\n");
    } else if (rel->kind == WEIR_REL_PROJECT) {
        put_exprs(writer, "project", rel->u.project.exprs, rel->schema);
    } else {
        put_agg(writer, rel);
    }
}

static void put_duration(const char *key, int64_t ms, struct weir_buf *out)
{
    if (ms > 0) {
        weir_buf_put_fmt(out, "  %s: %lld ms\n", key, (long long)ms);
    }
}

bool weir__explain_yaml(struct weir_planner *planner, const char *job_name, struct weir_rels sinks, struct weir_buf *out)
{
    struct weir_rels rels = weir_rels_below(planner, sinks);
    for (uint32_t i = 0; i < rels.count; i++) {
        const char *lack = lack_of(planner, rels.items[i]);
        if (lack != NULL) {
            weir_sql_problem(planner->problems, rels.items[i]->pos, "EXPLAIN YAML is not supported for this statement: "
                             "job files have no %s; use EXPLAIN or EXPLAIN JSON", lack);
            return false;
        }
    }
    struct writer writer = {.planner = planner, .step_of = weir_planner_array(planner, planner->nrels, sizeof(uint32_t))};
    for (uint32_t i = 0; i < rels.count; i++) {
        put_rel(&writer, rels.items[i]);
        writer.step_of[rels.items[i]->id] = writer.nsteps;
    }
    weir_buf_put_str(out, "job: ");
    weir__explain_quote(job_name, out);
    weir_buf_put_fmt(out, "\nsettings:\n  parallelism.default: %u\n", planner->options.settings.parallelism);
    weir_buf_put_fmt(out, "  pipeline.max-parallelism: %u\n", planner->options.settings.max_parallelism);
    put_duration("execution.checkpointing.interval", planner->options.settings.checkpoint_interval_ms, out);
    put_duration("table.exec.source.idle-timeout", planner->options.settings.idle_timeout_ms, out);
    put_duration("table.exec.state.ttl", planner->options.state_ttl_ms, out);
    weir_buf_put_fmt(out, "tables:\n%s", weir_planner_text_take(planner, &writer.tables));
    weir_buf_put_fmt(out, "pipeline:\n%s", weir_planner_text_take(planner, &writer.steps));
    return true;
}
