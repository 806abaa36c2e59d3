#include "jobmanager/sql/function_def.h"
/* A function that is only looked for, or has a SQL body, has no language. */
/* NOLINTBEGIN(bugprone-invalid-enum-default-initialization) */

#include "common/base/code_switch.h"
#include "common/base/level.h"
#include "common/sql/sql_calls.h"
#include "common/sql/sql_print.h"
#include "common/sql/sql_script.h"
#include "jobmanager/sql/function_call.h"
#include "jobmanager/sql/function_files.h"
#include "jobmanager/sql/session_private.h"

#include <ctype.h>
#include <strings.h>

/* --- finding --- */

static const char *lower_copy(struct weir_arena *arena, const char *text, size_t len)
{
    char *copy = weir_arena_strndup(arena, text, len);
    for (char *c = copy; *c != '\0'; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    return copy;
}

static struct weir_sql_function *find_exactly(const struct weir_sql_session *session, struct weir_sql_function wanted)
{
    for (uint32_t i = 0; i < session->functions.count; i++) {
        struct weir_sql_function *function = session->functions.items[i];
        if (function->temporary == wanted.temporary && function->system == wanted.system && strcasecmp(function->name, wanted.name) == 0 &&
            (function->system || weir_sql_database_equals(function->database, wanted.database))) {
            return function;
        }
    }
    return NULL;
}

static struct weir_sql_function *find_path(const struct weir_sql_session *session, const struct weir_sql_path *path,
                                           struct weir_sql_database current)
{
    const char *catalog = path->catalog != NULL ? path->catalog : weir_sql_database_catalog(current);
    struct weir_sql_function wanted = {weir_sql_database_in(catalog, path->database != NULL ? path->database : current.name), path->name,
                                       .temporary = true};
    wanted.system = path->database == NULL;
    struct weir_sql_function *function = find_exactly(session, wanted);
    wanted.system = false;
    function = function != NULL ? function : find_exactly(session, wanted);
    wanted.temporary = false;
    return function != NULL ? function : find_exactly(session, wanted);
}

struct weir_sql_function *weir_function_def_find(struct weir_sql_session *session, const char *called,
                                                 const struct weir_sql_database *database)
{
    if (session->functions.count == 0) {
        return NULL;
    }
    struct weir_sql_path path = {.name = called};
    for (const char *dot = strchr(called, '.'); dot != NULL; dot = strchr(path.name, '.')) {
        path.catalog = path.database;
        path.database = weir_arena_strndup(session->arena, path.name, (size_t)(dot - path.name));
        path.name = dot + 1;
    }
    return find_path(session, &path, database != NULL ? *database : session->database);
}

static bool is_stored(const struct weir_sql_function *function)
{
    return function->database.stored && !function->temporary;
}

static void report_missing(struct weir_sql_session *session, const struct weir_sql_path *path)
{
    struct weir_sql_texts names = {0};
    for (uint32_t i = 0; i < session->functions.count; i++) {
        WEIR_SQL_ADD(session->arena, names, session->functions.items[i]->name);
    }
    weir_sql_problem(session->problems, path->pos, "there is no user's function `%s`%s", path->name,
                     weir_sql_problems_suggest(session->problems, path->name, names.items, names.count));
}

/* --- using --- */

/* Returns false for a language that does not exist. Without one, a symbol is a Java class, as in Flink. */
static bool read_language(const struct weir_sql_routine *routine, enum weir_language *out_language)
{
    const char *name = routine->language.text != NULL ? routine->language.text : routine->expr != NULL ? "SQL" : "JAVA";
    for (*out_language = 0; *out_language <= WEIR_LANGUAGE_JAVA; ++*out_language) {
        if (strcmp(strcmp(name, "SCALA") == 0 ? "JAVA" : name, weir_language_name(*out_language)) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_only_uris(const struct weir_sql_routine *routine)
{
    const char *uri = NULL;
    struct weir_error ignored;
    for (uint32_t i = 0; i < routine->files.count; i++) {
        if (weir_code_files_find(NULL, routine->files.items[i].text, &uri, &ignored) != WEIR_OK) {
            return false;
        }
    }
    return true;
}

static bool parse_stored(struct weir_sql_session *session, struct weir_sql_function *function, struct weir_expr_pos pos)
{
    if (function->unparsed != NULL) {
        struct weir_sql_problems problems = {.arena = session->arena};
        struct weir_sql_statements found =
            weir_sql_script_parse_unplaced(weir_slice_str(function->unparsed->text), session->arena, &problems);
        weir__session_note_used(session, *function->unparsed);
        function->unparsed = NULL;
        if (found.count == 1 && found.items[0].kind == WEIR_SQL_CREATE_FUNCTION && has_only_uris(&found.items[0].routine) &&
            read_language(&found.items[0].routine, &function->language)) {
            function->routine = &found.items[0].routine;
        } else {
            weir_sql_problem(session->problems, pos, "the stored definition of `%s` is not valid; drop or replace it", function->name);
        }
    }
    session->problems->reported += function->routine == NULL;
    return function->routine != NULL;
}

static bool check_code(struct weir_sql_session *session, const struct weir_sql_function *function, struct weir_expr_pos pos)
{
    struct weir_error err;
    if (function->language != 0 && weir_config_check_code(session->context.cluster, &err) != WEIR_OK) {
        weir_sql_problem(session->problems, pos, "function `%s`: %s", function->name, err.text);
        return false;
    }
    return true;
}

bool weir_function_def_use(struct weir_sql_session *session, struct weir_sql_function *function, struct weir_expr_pos pos)
{
    if (session->stores_view && !is_stored(function)) {
        weir_sql_problem(session->problems, pos, "a stored definition cannot call `%s`, which ends with this session; store that too",
                         function->name);
        return false;
    }
    return parse_stored(session, function, pos) && check_code(session, function, pos);
}

/* The URI has been checked. */
static const char *name_of(const char *uri)
{
    return uri + strlen(WEIR_CODE_SCHEME) + WEIR_CODE_HASH_TEXT + 1;
}

/* A host has all files in one folder, so of two with one name it gets the first. */
static struct weir_sql_names with_added_files(struct weir_sql_session *session, enum weir_language language, struct weir_sql_names own)
{
    struct weir_sql_texts added = weir_function_files_added(session, language);
    struct weir_sql_names all = {0};
    for (uint32_t i = 0; i < own.count + added.count && all.count <= WEIR_FUNCTION_FILES_MAX; i++) {
        struct weir_sql_name uri = i < own.count ? own.items[i] : (struct weir_sql_name){.text = added.items[i - own.count]};
        bool is_new = true;
        for (uint32_t k = 0; is_new && k < all.count; k++) {
            is_new = strcmp(name_of(all.items[k].text), name_of(uri.text)) != 0;
        }
        if (is_new) {
            WEIR_SQL_ADD(session->arena, all, uri);
        }
    }
    return all;
}

bool weir_function_def_for_host(struct weir_sql_session *session, const struct weir_sql_function *function, struct weir_expr_pos pos,
                                struct weir_arena *arena, struct weir_function_def *out_def)
{
    const struct weir_sql_routine *routine = function->routine;
    struct weir_sql_names uris = with_added_files(session, function->language, routine->files);
    if (uris.count > WEIR_FUNCTION_FILES_MAX) {
        weir_sql_problem(session->problems, pos, "`%s` has more than %d files; pack them into an archive", function->name,
                         WEIR_FUNCTION_FILES_MAX);
        return false;
    }
    struct weir_function_file *files = weir_arena_zalloc(arena, (uris.count + 1) * sizeof(*files));
    for (uint32_t i = 0; i < uris.count; i++) {
        files[i] = (struct weir_function_file){.uri = uris.items[i].text, .name = name_of(uris.items[i].text)};
    }
    struct weir_field *params = weir_arena_zalloc(arena, (routine->params.count + 1) * sizeof(*params));
    for (uint32_t i = 0; i < routine->params.count; i++) {
        params[i] = (struct weir_field){routine->params.items[i].name.text, routine->params.items[i].type};
    }
    *out_def = (struct weir_function_def){.name = function->name,
                                          .language = function->language,
                                          .symbol = routine->has_params ? "" : routine->code.text,
                                          .files = files,
                                          .nfiles = uris.count,
                                          .body = routine->has_params ? routine->code.text : "",
                                          .params = params,
                                          .nparams = routine->params.count,
                                          .has_result = routine->has_result,
                                          .result = routine->result};
    const char *flink = weir_sql_settings_get(&session->settings, "functions.java.flink");
    out_def->has_flink = function->language == WEIR_LANGUAGE_JAVA && flink != NULL && weir_flink_parse(flink, &out_def->flink);
    if (session->settings.level != 0 && session->settings.level < WEIR_LEVEL_0_14 && weir_function_def_level(out_def) >= WEIR_LEVEL_0_14) {
        weir_sql_problem(session->problems, pos, "functions.java.flink and serialized functions need Weir %s; finish upgrading the cluster",
                         weir_level_release(WEIR_LEVEL_0_14));
        return false;
    }
    return true;
}

const struct weir_sql_function *weir_function_def_named(struct weir_sql_session *session, const struct weir_sql_path *path)
{
    struct weir_sql_function *function = find_path(session, path, session->database);
    if (function == NULL) {
        report_missing(session, path);
    }
    return function != NULL && parse_stored(session, function, path->pos) ? function : NULL;
}

/* --- as text --- */

void weir_function_def_print_signature(const struct weir_sql_routine *routine, struct weir_buf *out)
{
    if (!routine->has_params) {
        return;
    }
    weir_buf_put_str(out, "(");
    for (uint32_t i = 0; i < routine->params.count; i++) {
        weir_sql_print(out, i == 0 ? "%n " : ", %n ", routine->params.items[i].name.text);
        weir_type_format(routine->params.items[i].type, out);
    }
    weir_buf_put_str(out, routine->has_result ? ") RETURNS " : ")");
    if (routine->has_result) {
        weir_type_format(routine->result, out);
    }
}

void weir_function_def_print(const struct weir_sql_function *function, struct weir_buf *out)
{
    const struct weir_sql_routine *routine = function->routine;
    if (function->system) {
        weir_sql_print(out, "CREATE TEMPORARY SYSTEM FUNCTION %n", function->name);
    } else {
        weir_sql_print(out, "CREATE %sFUNCTION %n.%n.%n", function->temporary ? "TEMPORARY " : "",
                       weir_sql_database_catalog(function->database), function->database.name, function->name);
    }
    weir_function_def_print_signature(routine, out);
    if (routine->expr != NULL) {
        weir_sql_print(out, " RETURN %s", routine->code.text);
        return;
    }
    const char *code = routine->code.text;
    if (!routine->has_params) {
        weir_sql_print(out, " AS %q", code);
    }
    weir_sql_print(out, " LANGUAGE %s%s", weir_language_name(function->language), routine->is_volatile ? " NOT DETERMINISTIC" : "");
    if (routine->has_params) {
        weir_sql_print(out, strstr(code, "$$") == NULL && code[strlen(code) - 1] != '$' ? " AS $$%s$$" : " AS %q", code);
    }
    for (uint32_t i = 0; i < routine->files.count; i++) {
        const char *uri = routine->files.items[i].text;
        bool is_jar = function->language == WEIR_LANGUAGE_JAVA && !weir_function_is_java_object(function->language, uri);
        weir_sql_print(out, "%s%s %q", i == 0 ? " USING " : ", ", is_jar ? "JAR" : "FILE", uri);
    }
}

/* --- checking a definition --- */

/* The parser makes calls of these names from other syntax, or a clause gives them a meaning. */
static bool is_syntax(const char *name)
{
    static const char *const words =
        " and or not in like similar overlaps negate row array map cast try_cast substring overlay position locate trim ltrim rtrim"
        " extract timestampadd timestampdiff json_exists json_value json_query json_object json_objectagg json_array json_arrayagg"
        " current_date current_time current_timestamp current_row_timestamp localtime localtimestamp proctime source_watermark"
        " rollup cube grouping grouping_id group_id unnest descriptor ml_predict tumble hop cumulate session tumble_start tumble_end"
        " tumble_rowtime tumble_proctime hop_start hop_end hop_rowtime hop_proctime session_start session_end session_rowtime"
        " session_proctime ";
    for (const char *at = strstr(words, name); at != NULL; at = strstr(at + 1, name)) {
        if (at[-1] == ' ' && at[strlen(name)] == ' ') {
            return true;
        }
    }
    for (uint32_t i = 0; weir_sql_aggregate_at(i) != NULL; i++) {
        if (strcasecmp(weir_sql_aggregate_at(i), name) == 0) {
            return !weir_sql_is_hideable_aggregate(weir_sql_aggregate_at(i));
        }
    }
    return false;
}

static bool check_name(struct weir_sql_session *session, const char *name, struct weir_expr_pos pos)
{
    for (const unsigned char *c = (const unsigned char *)name; *c != '\0'; c++) {
        if (*c < 0x80 && !isalnum(*c) && *c != '_') {
            weir_sql_problem(session->problems, pos, "the name of a function may have only letters, digits and `_`");
            return false;
        }
    }
    if (is_syntax(name)) {
        weir_sql_problem(session->problems, pos, "`%s` is a part of SQL itself; give the function another name", name);
        return false;
    }
    for (uint32_t i = 0; !session->replaying && weir_expr_function_at(i) != NULL; i++) {
        if (strcasecmp(weir_expr_function_at(i), name) == 0) {
            weir_sql_problem(session->context.notices, pos, "`%s` hides the built-in function of that name", name);
            break;
        }
    }
    return true;
}

static const char *find_flaw(const struct weir_sql_routine *routine, enum weir_language language)
{
    if ((language == 0) != (routine->expr != NULL)) {
        return "a body in SQL goes after RETURN, and all other code after AS";
    }
    if (routine->has_params && language != 0 && (language != WEIR_LANGUAGE_PYTHON || !routine->has_result)) {
        return "expected RETURNS type LANGUAGE PYTHON before a body; code in other languages is named by AS 'symbol', without parameters";
    }
    if (routine->code.text[strspn(routine->code.text, " \t\r\n")] == '\0') {
        return "the text after AS is empty";
    }
    if (language == WEIR_LANGUAGE_C && routine->files.count == 0) {
        return "a function in C needs its program: add USING FILE 'path'";
    }
    if (language == 0 && routine->is_volatile) {
        return "a body in SQL is as deterministic as what it calls; remove NOT DETERMINISTIC";
    }
    for (uint32_t i = 0; i < routine->params.count && i < WEIR_COLUMNS_MAX; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (strcmp(routine->params.items[i].name.text, routine->params.items[k].name.text) == 0) {
                return "two parameters have the same name";
            }
        }
    }
    return routine->params.count > WEIR_COLUMNS_MAX ? "it has more parameters than a table may have columns" : NULL;
}

/* Replaces the routine's paths by URIs (FUNCTION-2). False after a problem. */
static bool resolve_files(struct weir_sql_session *session, struct weir_sql_routine *routine, enum weir_language language)
{
    struct weir_sql_names uris = {0};
    for (uint32_t i = 0; i < routine->files.count; i++) {
        struct weir_sql_name file = routine->files.items[i];
        struct weir_error err;
        if (weir_code_files_find(session->code_files, file.text, &file.text, &err) != WEIR_OK) {
            weir_sql_problem_of_error(session->problems, file.pos, &err);
            return false;
        }
        file.text = weir_arena_strdup(session->arena, file.text);
        for (uint32_t k = 0; k < uris.count && i <= WEIR_FUNCTION_FILES_MAX; k++) {
            if (strcmp(name_of(uris.items[k].text), name_of(file.text)) == 0 && strcmp(uris.items[k].text, file.text) != 0) {
                weir_sql_problem(session->problems, file.pos, "two files are called %s; rename one", name_of(file.text));
                return false;
            }
        }
        WEIR_SQL_ADD(session->arena, uris, file);
    }
    routine->files = session->replaying ? uris : with_added_files(session, language, uris);
    return true;
}

static void define(struct weir_sql_session *session, struct weir_sql_function *function, const struct weir_sql_statement *statement)
{
    struct weir_sql_routine *routine = weir_arena_alloc(session->arena, sizeof(*routine));
    *routine = statement->routine;
    function->routine = NULL;
    function->unparsed = NULL;
    if (!read_language(routine, &function->language)) {
        weir_sql_problem(session->problems, routine->language.pos, "there is no language %s; expected SQL, PYTHON, C, JAVA or SCALA",
                         routine->language.text);
        return;
    }
    const char *flaw = find_flaw(routine, function->language);
    if (flaw != NULL) {
        weir_sql_problem(session->problems, statement->path.pos, "function `%s`: %s", function->name, flaw);
        return;
    }
    if ((!session->replaying && !check_code(session, function, statement->pos)) || !resolve_files(session, routine, function->language)) {
        return;
    }
    function->routine = routine;
    session->stores_view = is_stored(function);
    if (routine->expr != NULL && !session->replaying && !weir_function_call_check_body(session, function)) {
        function->routine = NULL;
    }
}

/* --- statements --- */

static void note_stored(struct weir_sql_session *session, const struct weir_sql_function *function, bool is_dropped)
{
    if (!is_stored(function) || (!is_dropped && function->routine == NULL)) {
        return;
    }
    struct weir_buf text = {0};
    if (!is_dropped) {
        weir_function_def_print(function, &text);
    }
    weir__session_note_change(
        session, (struct weir_stored_entry){.kind = is_dropped ? WEIR_STORED_DROP : WEIR_STORED_FUNCTION,
                                            .database = function->database.name,
                                            .name = weir_arena_fmt(session->arena, "%s" WEIR_STORED_FUNCTION_MARK, function->name),
                                            .text = is_dropped ? "" : weir_arena_strndup(session->arena, text.data, text.len)});
    weir_buf_fini(&text);
}

static struct weir_sql_function *add(struct weir_sql_session *session, struct weir_sql_function draft)
{
    struct weir_sql_function *function = weir_arena_alloc(session->arena, sizeof(*function));
    *function = draft;
    WEIR_SQL_ADD(session->arena, session->functions, function);
    return function;
}

void weir_function_def_add_stored(struct weir_sql_session *session, const struct weir_stored_entry *entry)
{
    (void)add(session, (struct weir_sql_function){.database = {weir_arena_strdup(session->arena, entry->database), .stored = true},
                                                  .name = lower_copy(session->arena, entry->name, strcspn(entry->name, "(")),
                                                  .unparsed = entry});
}

/* Forgets `one`, or if that is NULL the functions of the database. Returns whether there were any. */
static bool forget(struct weir_sql_session *session, const struct weir_sql_function *one, struct weir_sql_database database)
{
    uint32_t count = session->functions.count;
    session->functions.count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct weir_sql_function *function = session->functions.items[i];
        if (one != NULL ? function != one : function->system || !weir_sql_database_equals(function->database, database)) {
            session->functions.items[session->functions.count++] = function;
        }
    }
    return session->functions.count < count;
}

bool weir_function_def_drop_all(struct weir_sql_session *session, struct weir_sql_database database)
{
    return forget(session, NULL, database);
}

static bool check_statement(struct weir_sql_session *session, const struct weir_sql_statement *statement, struct weir_sql_database database)
{
    const struct weir_sql_path *path = &statement->path;
    if (session->settings.level != 0 && session->settings.level < WEIR_LEVEL_0_6) {
        weir_sql_problem(session->problems, statement->pos,
                         "functions can be defined only when all daemons have release %s; upgrade the cluster",
                         weir_level_release(WEIR_LEVEL_0_6));
        return false;
    }
    if (statement->system && (!statement->temporary || path->database != NULL)) {
        weir_sql_problem(session->problems, path->pos, "a SYSTEM function is TEMPORARY, and its name has no database");
        return false;
    }
    return weir__session_check_catalog(session, path->catalog, path->pos) &&
           (statement->temporary || weir__session_check_inside(session, database, statement)) &&
           (statement->system || (statement->conditional && statement->kind != WEIR_SQL_CREATE_FUNCTION) ||
            weir__session_check_database(session, database, path->pos));
}

static void create(struct weir_sql_session *session, const struct weir_sql_statement *statement, struct weir_sql_function wanted)
{
    struct weir_sql_function *function = find_exactly(session, wanted);
    if (function != NULL && !statement->replace) {
        if (!statement->conditional) {
            weir_sql_problem(session->problems, statement->path.pos,
                             "the function `%s` exists already; write CREATE OR REPLACE, or IF NOT EXISTS", wanted.name);
        }
        return;
    }
    if (check_name(session, wanted.name, statement->path.pos)) {
        function = function != NULL ? function : add(session, wanted);
        weir__session_check_room(session, statement->path.pos);
        define(session, function, statement);
        note_stored(session, function, false);
    }
}

static void report_other_scope(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_function *other = find_path(session, &statement->path, session->database);
    if (other == NULL) {
        report_missing(session, &statement->path);
        return;
    }
    weir_sql_problem(session->problems, statement->path.pos, "`%s` was created by CREATE %s%sFUNCTION; use the same words here",
                     other->name, other->temporary ? "TEMPORARY " : "", other->system ? "SYSTEM " : "");
}

void weir_function_def_change(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    const struct weir_sql_function wanted = {.database = weir__session_database_of(session, path),
                                             .name = lower_copy(session->arena, path->name, strlen(path->name)),
                                             .temporary = statement->temporary,
                                             .system = statement->system};
    struct weir_sql_function *function = find_exactly(session, wanted);
    if (statement->kind == WEIR_SQL_BROKEN || !check_statement(session, statement, wanted.database)) {
        if (function == NULL) {
            (void)add(session, wanted); /* so that its calls are not reported as well */
        }
    } else if (statement->kind == WEIR_SQL_CREATE_FUNCTION) {
        create(session, statement, wanted);
    } else if (function == NULL) {
        if (!statement->conditional) {
            report_other_scope(session, statement);
        }
    } else if (statement->kind == WEIR_SQL_ALTER_FUNCTION) {
        define(session, function, statement);
        note_stored(session, function, false);
    } else {
        note_stored(session, function, true);
        (void)forget(session, function, wanted.database);
    }
}
/* NOLINTEND(bugprone-invalid-enum-default-initialization) */
