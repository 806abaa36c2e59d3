#include "jobmanager/sql/bind_stream.h"

#include "jobmanager/sql/bind_arguments.h"

bool weir__is_stream_conversion(const struct weir_sql_from *from)
{
    return strcmp(from->function.text, "FROM_STREAM") == 0 || strcmp(from->function.text, "TO_STREAM") == 0;
}

static struct weir_columns bind_descriptor(struct weir_binding *binding, const struct weir_rel *draft, const struct weir_sql_arg *arg)
{
    struct weir_columns columns = {0};
    uint32_t width = weir_rel_width(draft->inputs.items[0]);
    if (arg->descriptor.count == 0) {
        weir__problem(binding, arg->pos, "this argument must be a DESCRIPTOR of columns");
    }
    for (uint32_t i = 0; i < arg->descriptor.count && weir__spend(binding, 1); i++) {
        const struct weir_sql_name *name = &arg->descriptor.items[i];
        uint32_t column = 0;
        while (column < width && strcmp(draft->u.stream.names[column], name->text) != 0) {
            column++;
        }
        if (column == width || weir_columns_find(columns, column) != WEIR_NOWHERE) {
            weir__problem(binding, name->pos, "`%s` is not a column of the table, or is named twice", name->text);
        } else {
            weir_columns_add(binding->planner, &columns, column);
        }
    }
    return columns;
}

static enum weir_stream_changes bind_changes(struct weir_binding *binding, const struct weir_sql_arg *arg)
{
    static const char *const names[] = {
        [WEIR_STREAM_INSERTS] = "inserts", [WEIR_STREAM_UPSERTS] = "upserts", [WEIR_STREAM_ALL_CHANGES] = "all"};
    const char *text = weir__argument_text(binding, arg, WEIR_NAME_MAX);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(text, names[i]) == 0) {
            return (enum weir_stream_changes)i;
        }
    }
    weir__problem(binding, arg->pos, "`changes` must be 'inserts', 'upserts' or 'all'");
    return WEIR_STREAM_INSERTS;
}

static void bind_named(struct weir_binding *binding, struct weir_rel *draft, const struct weir_sql_arg *arg)
{
    struct weir_rel_stream *stream = &draft->u.stream;
    const char *name = arg->name.text != NULL ? arg->name.text : "";
    bool makes_table = draft->kind == WEIR_REL_FROM_STREAM;
    if (strcmp(name, "CHANGES") == 0) {
        stream->changes = bind_changes(binding, arg);
    } else if (strcmp(name, "PRIMARY_KEY") == 0) {
        stream->key = bind_descriptor(binding, draft, arg);
    } else if (makes_table && strcmp(name, "UID") == 0) {
        draft->uid = weir__argument_text(binding, arg, WEIR_ARGUMENT_UID_BYTES_MAX);
    } else if (makes_table && strcmp(name, "EVENT_TIME") == 0) {
        stream->event_time = bind_descriptor(binding, draft, arg);
    } else if (makes_table && strcmp(name, "NOT_NULL") == 0) {
        stream->not_null = bind_descriptor(binding, draft, arg);
    } else if (makes_table && strcmp(name, "ROW_WATERMARKS") == 0) {
        stream->rows_have_marks = weir__argument_flag(binding, arg);
    } else {
        weir__problem(binding, arg->pos, "%s has no such argument", makes_table ? "FROM_STREAM" : "TO_STREAM");
    }
}

static const struct weir_rel *make_table(struct weir_binding *binding, struct weir_rel draft)
{
    const struct weir_rel_stream *stream = &draft.u.stream;
    if (stream->changes == WEIR_STREAM_UPSERTS && stream->key.count == 0) {
        weir__problem(binding, draft.pos, "a stream of upserts needs a primary key; declare one in its schema");
        return NULL;
    }
    const struct weir_rel *rows = weir_rel_make(binding->planner, draft);
    struct weir_rel normalize = {.kind = WEIR_REL_NORMALIZE, .pos = draft.pos, .u.normalize.key = stream->key};
    return stream->changes == WEIR_STREAM_INSERTS ? rows : weir_rel_make1(binding->planner, rows, normalize);
}

struct weir_selection weir__bind_stream_conversion(const struct weir_scope *scope, const struct weir_sql_from *from)
{
    struct weir_binding *binding = scope->binding;
    uint32_t reported = binding->planner->problems->reported;
    bool makes_table = strcmp(from->function.text, "FROM_STREAM") == 0;
    struct weir_rel draft = {.kind = makes_table ? WEIR_REL_FROM_STREAM : WEIR_REL_TO_STREAM, .pos = from->pos};
    if (from->args.count == 0 || from->args.items[0].table == NULL) {
        weir__problem(binding, from->pos, "the first argument of %s must be a table", from->function.text);
        return weir__selection_of(binding, NULL);
    }
    const struct weir_rel *input = weir__argument_table(scope, &from->args.items[0], &draft.u.stream.names);
    weir_rels_add(binding->planner, &draft.inputs, input);
    for (uint32_t i = 1; input != NULL && i < from->args.count && weir__spend(binding, 1); i++) {
        bind_named(binding, &draft, &from->args.items[i]);
    }
    if (input == NULL || binding->planner->problems->reported != reported || binding->exhausted) {
        return weir__selection_of(binding, NULL);
    }
    return weir__selection_of(binding, makes_table ? make_table(binding, draft) : weir_rel_make(binding->planner, draft));
}
