#include "client/flink/statement_outline.h"

#include "client/command.h"
#include "common/base/arena.h"
#include "common/data/type_parts.h"
#include "common/sql/sql_script.h"

#include <jansson.h>

#define KIND(name) [WEIR_SQL_##name] = #name
static const char *const kinds[] = {
    KIND(SELECT),         KIND(INSERT),        KIND(EXPLAIN),       KIND(CREATE_TABLE), KIND(CREATE_VIEW), KIND(ALTER_TABLE),
    KIND(ALTER_VIEW),     KIND(DROP_TABLE),    KIND(DROP_VIEW),     KIND(USE),          KIND(USE_CATALOG), KIND(CREATE_FUNCTION),
    KIND(ALTER_FUNCTION), KIND(DROP_FUNCTION), KIND(SET),           KIND(RESET),        KIND(SHOW),        KIND(DESCRIBE),
    KIND(CREATE_CATALOG), KIND(DROP_CATALOG),  KIND(DROP_DATABASE), KIND(ADD_JAR),
};

static json_t *text_or_null(const char *text)
{
    return text != NULL ? weir_json_string_of(weir_slice_str(text)) : json_null();
}

static json_t *parts_of(const struct weir_sql_path *path)
{
    const char *const names[] = {path->catalog, path->database, path->name};
    json_t *parts = json_array();
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (names[i] != NULL) {
            (void)json_array_append_new(parts, text_or_null(names[i]));
        }
    }
    return parts;
}

static json_t *sinks_of(const struct weir_sql_statement *statement)
{
    json_t *sinks = json_array();
    for (uint32_t i = 0; statement->kind == WEIR_SQL_INSERT && i < statement->inserts.count; i++) {
        (void)json_array_append_new(sinks, parts_of(&statement->inserts.items[i].table));
    }
    if (statement->kind == WEIR_SQL_COPY_DATABASE || (statement->kind == WEIR_SQL_CREATE_TABLE && statement->query != NULL)) {
        (void)json_array_append_new(sinks, parts_of(&statement->path));
    }
    return sinks;
}

static json_t *outline_of(const struct weir_sql_statement *statement)
{
    const char *kind = (size_t)statement->kind < sizeof(kinds) / sizeof(kinds[0]) ? kinds[statement->kind] : NULL;
    return json_pack("{s:s, s:o, s:o, s:o, s:o, s:b, s:b, s:b, s:o, s:o, s:o}", "kind", kind != NULL ? kind : "OTHER", "text",
                     text_or_null(statement->text), "path", parts_of(&statement->path), "other", parts_of(&statement->other), "sinks",
                     sinks_of(statement), "temporary", statement->temporary, "system", statement->system, "replaces", statement->replace,
                     "key", text_or_null(statement->option.key.text), "value", text_or_null(statement->option.value.text), "subject",
                     text_or_null(statement->subject.text));
}

json_t *weir_statement_outline(struct weir_slice text)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_type_scope *types = weir_type_scope_begin();
    struct weir_sql_problems problems = {.arena = arena, .file = "", .text = text};
    struct weir_sql_statements statements = weir_sql_script_parse(text, arena, &problems);
    json_t *outlines = json_array();
    for (uint32_t i = 0; i < statements.count; i++) {
        (void)json_array_append_new(outlines, outline_of(&statements.items[i]));
    }
    struct weir_buf lines = {0};
    weir_sql_problems_format(&problems, &lines);
    json_t *outline = json_pack("{s:o, s:o}", "statements", outlines, "problems", weir_json_string_of(weir_buf_slice(&lines)));
    weir_buf_fini(&lines);
    weir_type_scope_end(types);
    weir_type_scope_destroy(types);
    weir_arena_destroy(arena);
    return outline;
}
