#include "jobmanager/sql/table_function.h"

#include "common/plan/table_facts.h"
#include "jobmanager/sql/function_call.h"
#include "jobmanager/sql/session_private.h"

bool weir_table_function_bind(struct weir_sql_session *session, struct weir_table_spec *table, bool is_sink, struct weir_expr_pos pos)
{
    const char *name = weir_table_facts(table).function;
    if (name == NULL) {
        return true;
    }
    struct weir_sql_function *function = weir_function_def_find(session, name, &session->table_database);
    if (function != NULL && !weir_function_def_use(session, function, pos)) {
        return false;
    }
    if (function == NULL || function->language != WEIR_LANGUAGE_PYTHON || function->routine->has_params) {
        weir_sql_problem(session->problems, pos,
                         "table `%s`: there is no Python source or sink `%s`; define it with CREATE FUNCTION "
                         "... AS 'module.name' LANGUAGE PYTHON",
                         table->name, name);
        return false;
    }
    const struct weir_schema *columns = weir_table_physical(table);
    struct weir_field *fields = weir_arena_alloc(session->arena, (weir_schema_count(columns) + 1) * sizeof(*fields));
    for (uint32_t i = 0; i < weir_schema_count(columns); i++) {
        fields[i] = *weir_schema_field(columns, i);
    }
    struct weir_argument argument = {.name = is_sink ? "$sink" : "$source", .column = "", .form = WEIR_ARGUMENT_TABLE, .time_column = ""};
    struct weir_error err;
    if (weir_type_nest(WEIR_TYPE_ROW, fields, weir_schema_count(columns), &argument.type, &err) != WEIR_OK) {
        weir_sql_problem(session->problems, pos, "table `%s`: %s", table->name, err.text);
        return false;
    }
    const struct weir_call_site site = {.session = session, .arena = session->arena, .options = &session->context.exprs};
    table->call = weir_function_call_describe(&site, function, &argument, 1, pos);
    return table->call != NULL;
}
