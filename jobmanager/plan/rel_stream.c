/* FROM_STREAM and TO_STREAM convert between a table and the elements of a DataStream (common/plan/spec_stream.h). */
#include "common/plan/op_class.h"
#include "common/plan/spec_stream.h"
#include "jobmanager/plan/program_nodes.h"
#include "jobmanager/plan/rel_class.h"

static void stream_format(const struct weir_rel *rel, struct weir_buf *out)
{
    const struct weir_rel_stream *stream = &rel->u.stream;
    weir_buf_put_fmt(out, " changes %d marks %d", (int)stream->changes, stream->rows_have_marks);
    weir__format_keys(rel, stream->key, out);
    weir__format_keys(rel, stream->event_time, out);
    weir__format_keys(rel, stream->not_null, out);
}

/* --- FROM_STREAM --- */

static bool check_elements(struct weir_planner *planner, const struct weir_rel *draft)
{
    const struct weir_rel_stream *stream = &draft->u.stream;
    uint32_t count = weir_schema_count(draft->scope), width = count > WEIR_STREAM_COLUMNS ? count - WEIR_STREAM_COLUMNS : 0;
    struct weir_column_set named = weir_column_set_union(weir_column_set_of(stream->key), weir_column_set_of(stream->event_time));
    if (width == 0 || draft->inputs.items[0]->traits->updates != NULL ||
        weir_schema_field(draft->scope, width + WEIR_STREAM_KIND)->type.id != WEIR_TYPE_TINYINT ||
        !weir_spec_has_timestamp(draft->scope, width + WEIR_STREAM_MARK) ||
        !weir_column_set_within(named, weir_column_set_range(0, width))) {
        weir_sql_problem(planner->problems, draft->pos,
                         "FROM_STREAM needs insert-only rows with the table's columns, then a TINYINT kind, then a watermark");
        return false;
    }
    if (stream->event_time.count > 1 ||
        (stream->event_time.count == 1 && !weir_spec_has_timestamp(draft->scope, stream->event_time.items[0]))) {
        weir_sql_problem(planner->problems, draft->pos, "the event time of FROM_STREAM must be one TIMESTAMP or TIMESTAMP_LTZ column");
        return false;
    }
    return true;
}

static bool has_event_time(const struct weir_planner *planner, const struct weir_rel *rel)
{
    return rel->u.stream.event_time.count > 0 && !weir_planner_is_batch(planner);
}

/* A column means what its name says, so that state downstream outlasts changes of the program. */
static void from_stream_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    const struct weir_rel_stream *stream = &draft->u.stream;
    if (!check_elements(planner, draft)) {
        return;
    }
    for (uint32_t i = 0; i + WEIR_STREAM_COLUMNS < weir_schema_count(draft->scope); i++) {
        struct weir_field field = {stream->names[i], weir_schema_field(draft->scope, i)->type};
        field.type.not_null = weir_columns_find(stream->not_null, i) != WEIR_NOWHERE;
        (void)weir__shape_add(shape, field, weir__meaning_of_text(0, field.name));
    }
    bool has_changes = stream->changes != WEIR_STREAM_INSERTS;
    if (has_event_time(planner, draft)) {
        shape->columns[stream->event_time.items[0]].time = has_changes
                                                               ? (struct weir_time_traits){.for_windows = WEIR_TIME_EVENT}
                                                               : (struct weir_time_traits){.attribute = WEIR_TIME_EVENT, .bounded = true};
    }
    if (has_changes) {
        shape->traits.updates = "a changelog stream";
        shape->traits.updates_pos = draft->pos;
    }
}

static struct weir_node *from_stream_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    const struct weir_rel_stream *stream = &rel->u.stream;
    if (weir_planner_is_batch(physical->planner) && !rel->traits->ends) {
        return weir__physical_refuse(physical, "this DataStream is unbounded, so it cannot be read in batch mode; use streaming mode");
    }
    struct weir_from_stream_spec *spec = weir_arena_zalloc(physical->planner->arena, sizeof(*spec));
    spec->has_changes = stream->changes != WEIR_STREAM_INSERTS;
    spec->has_event_time = has_event_time(physical->planner, rel);
    spec->event_time = spec->has_event_time ? stream->event_time.items[0] : 0;
    spec->rows_have_marks = spec->has_event_time && stream->rows_have_marks;
    struct weir_node *node =
        weir__node_add(physical, WEIR_OP_FROM_STREAM, weir__physical_uid(physical, "stream", 1), inputs[0]->parallelism);
    node->op.u.own = spec;
    node->label = "from stream";
    weir__node_read(physical, node, inputs[0]);
    return node;
}

const struct weir_rel_class weir__from_stream_rel = {
    .columns = WEIR_COLUMNS_READ,
    .derive = from_stream_derive,
    .format = stream_format,
    .lower = from_stream_lower,
};

/* --- TO_STREAM --- */

static void to_stream_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    const struct weir_rel *input = draft->inputs.items[0];
    for (uint32_t i = 0; i < weir_rel_width(input); i++) {
        struct weir_field field = {draft->u.stream.names[i], weir_schema_field(input->schema, i)->type};
        field.type.not_null = false;
        (void)weir__shape_add(shape, field, input->traits->columns[i].meaning);
    }
    (void)weir__shape_add(shape, (struct weir_field){"element_kind", weir_type_of(WEIR_TYPE_TINYINT)}, WEIR_STREAM_KIND);
    (void)weir__shape_add(shape, (struct weir_field){"element_watermark", weir_type_of(WEIR_TYPE_BIGINT)}, WEIR_STREAM_MARK);
    weir__shape_set_updates(planner, shape, draft, NULL);
}

/* Downstream of a PROCTIME the engine's watermarks follow the clock, while a DataStream's mean event time. */
static bool follows_clock(struct weir_physical *physical, const struct weir_node *last)
{
    bool *follows = weir_planner_array(physical->planner, last->index + 1, sizeof(*follows));
    for (const struct weir_node *node = physical->first; node != last->next; node = node->next) {
        follows[node->index] = node->op.tag == WEIR_OP_PROCTIME;
        for (uint32_t i = 0; i < node->nlinks && node->op.tag != WEIR_OP_FROM_STREAM; i++) {
            follows[node->index] |= follows[node->links[i].from->index];
        }
    }
    return follows[last->index];
}

/* Rows without any key are their own key, so each update is a delete and an upsert. */
static struct weir_columns upsert_key(struct weir_planner *planner, const struct weir_rel *input, struct weir_columns declared)
{
    if (declared.count > 0) {
        return declared;
    }
    return input->traits->has_key ? weir_column_set_list(planner, input->traits->key)
                                  : weir_columns_range(planner, 0, weir_rel_width(input));
}

struct weir_node *weir__program_nodes_add_to_stream(struct weir_physical *physical, const struct weir_rel_stream *stream,
                                                    const struct weir_node *input, uint32_t parallelism)
{
    const struct weir_rel *rows = physical->rel->inputs.items[0];
    struct weir_to_stream_spec *spec = weir_arena_zalloc(physical->planner->arena, sizeof(*spec));
    spec->passes_watermarks = !follows_clock(physical, input);
    spec->gives_upserts = rows->traits->updates != NULL && stream->changes == WEIR_STREAM_UPSERTS;
    if (spec->gives_upserts) {
        struct weir_columns key = upsert_key(physical->planner, rows, stream->key);
        spec->key = key.items;
        spec->nkey = key.count;
    }
    struct weir_node *node = weir__node_add(physical, WEIR_OP_TO_STREAM, weir__physical_uid(physical, "elements", 0), parallelism);
    node->op.u.own = spec;
    node->label = "to stream";
    return node;
}

static struct weir_node *to_stream_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    const struct weir_rel_stream *stream = &rel->u.stream;
    const struct weir_traits *rows = rel->inputs.items[0]->traits;
    if (rows->updates != NULL && stream->changes == WEIR_STREAM_INSERTS) {
        return weir__physical_refuse(physical, "this DataStream takes only inserts, but %s updates rows; use toChangelogStream",
                                     rows->updates);
    }
    bool is_ordered = stream->key.count == 0 || (rows->has_key && weir_column_set_within(rows->key, weir_column_set_of(stream->key)));
    if (rows->updates != NULL && !is_ordered) {
        return weir__physical_refuse(physical,
                                     "%s may update the rows of one primary key in any order; remove the key from the DataStream's "
                                     "schema, or group by it",
                                     rows->updates);
    }
    struct weir_node *node = weir__program_nodes_add_to_stream(physical, stream, inputs[0], inputs[0]->parallelism);
    weir__node_read(physical, node, inputs[0]);
    return node;
}

const struct weir_rel_class weir__to_stream_rel = {
    .columns = WEIR_COLUMNS_READ,
    .derive = to_stream_derive,
    .format = stream_format,
    .lower = to_stream_lower,
};
