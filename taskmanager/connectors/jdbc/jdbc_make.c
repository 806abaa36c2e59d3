#include "taskmanager/connectors/jdbc/jdbc_make.h"

#include "common/catalog/copy_marks.h"
#include "common/data/type_widening.h"
#include "taskmanager/connectors/jdbc/jdbc_make_private.h"
#include "taskmanager/connectors/jdbc/jdbc_mysql_text.h"
#include "taskmanager/connectors/jdbc/jdbc_obstacles.h"
#include "taskmanager/connectors/jdbc/jdbc_types.h"
#include "taskmanager/io/client/outage.h"

enum {
    STEPS_MAX = 8,
    PG_NAME_BYTES_MAX = 63, /* PostgreSQL cuts a longer name without an error */
    MYSQL_KEY_BYTES_MAX = 3072,
    MYSQL_CHARACTER_BYTES = 4,
};

/* Writes the next step. */
typedef enum weir_rc plan_fn(struct weir_jdbc_making *making, struct weir_error *err);

static enum weir_rc check_name(const struct weir_jdbc_making *making, const char *name, struct weir_error *err)
{
    return making->is_mysql || strlen(name) <= PG_NAME_BYTES_MAX
               ? WEIR_OK
               : weir_error_set(err, WEIR_INVALID, "the name \"%s\" has more than the %d bytes that PostgreSQL keeps; choose a shorter one",
                                name, PG_NAME_BYTES_MAX);
}

static enum weir_rc count_rows(struct weir_jdbc_making *making, const char *query, const char *text, int64_t *out_count,
                               struct weir_error *err)
{
    weir__jdbc_put(making->session, query, text);
    return weir__jdbc_run(making->session, out_count, err);
}

/* PostgreSQL's session settings are local to a transaction, and come with any statement but a delimiter. They make the commit durable. */
static enum weir_rc run_in_transaction(struct weir_jdbc_session *session, struct weir_slice step, struct weir_error *err)
{
    enum weir_rc rc = weir__jdbc_delimit(session, "BEGIN", err);
    if (rc == WEIR_OK) {
        weir__jdbc_put(session, "SET LOCAL lock_timeout = '" WEIR_JDBC_LOCK_WAIT_S "s'");
        rc = weir__jdbc_run(session, NULL, err);
    }
    for (size_t at = 0; rc == WEIR_OK && at < step.len; at += strlen((const char *)step.data + at) + 1) {
        rc = weir__jdbc_delimit(session, (const char *)step.data + at, err);
    }
    if (rc == WEIR_OK) {
        return weir__jdbc_delimit(session, "COMMIT", err);
    }
    struct weir_error of_rollback;
    if (!weir_client_is_outage(err->rc) && weir__jdbc_delimit(session, "ROLLBACK", &of_rollback) != WEIR_OK) {
        *err = of_rollback;
    }
    return err->rc;
}

/* While an ALTER TABLE waits for a long transaction, all other statements on the table wait behind it. So it gives up soon,
 * which counts as an outage. A server that lacks MySQL's variable has no such locks either. */
static enum weir_rc run_step(struct weir_jdbc_making *making, struct weir_slice step, struct weir_error *err)
{
    if (!making->is_mysql && making->table != NULL) { /* CREATE DATABASE allows no transaction, and is always durable */
        return run_in_transaction(making->session, step, err);
    }
    enum weir_rc rc =
        making->alters ? weir__jdbc_delimit(making->session, "SET SESSION lock_wait_timeout = " WEIR_JDBC_LOCK_WAIT_S, err) : WEIR_OK;
    return weir_client_is_outage(rc) ? rc : weir__jdbc_delimit(making->session, (const char *)step.data, err);
}

/* A step that is still needed after it was tried has failed for good. */
static enum weir_rc take_steps(struct weir_jdbc_making *making, plan_fn *plan, struct weir_error *err)
{
    struct weir_slice last = weir_slice_str(""); /* a NUL follows it */
    struct weir_error refusal = {0};
    enum weir_rc rc = WEIR_OK;
    for (int steps = 0; (rc = plan(making, err)) == WEIR_OK && making->step.len > 0; steps++) {
        if (weir_slice_eq(weir_buf_slice(&making->step), last) || steps == STEPS_MAX) {
            rc = weir_error_set(err, WEIR_INVALID, "%.60s... has failed: %s", (const char *)last.data,
                                refusal.rc != WEIR_OK ? refusal.text : "it had no effect");
            break;
        }
        weir_buf_put_u8(&making->step, '\0');
        last = weir_arena_slice(making->session->arena, weir_buf_slice(&making->step));
        last.len--;
        weir_buf_clear(&making->step);
        refusal.rc = run_step(making, last, &refusal);
        if (weir_client_is_outage(refusal.rc)) {
            *err = refusal;
            rc = weir_error_prefix(err, "%.100s", (const char *)last.data);
            break;
        }
    }
    weir_buf_fini(&making->step);
    return rc;
}

/* --- databases --- */

static enum weir_rc plan_database(struct weir_jdbc_making *making, struct weir_error *err)
{
    int64_t count = 0;
    const char *query = making->is_mysql ? "SELECT count(*) FROM information_schema.schemata WHERE schema_name = ?"
                                         : "SELECT count(*) FROM pg_database WHERE datname = ?";
    if (check_name(making, making->name, err) != WEIR_OK || count_rows(making, query, making->name, &count, err) != WEIR_OK) {
        return err->rc;
    }
    if (count == 0) {
        weir_buf_put_fmt(&making->step, "CREATE DATABASE %s", weir__jdbc_quote(making->session, making->name));
    }
    return WEIR_OK;
}

enum weir_rc weir__jdbc_make_database(struct weir_jdbc_session *session, const char *database, struct weir_error *err)
{
    return take_steps(
        &(struct weir_jdbc_making){.session = session, .is_mysql = session->url.system != WEIR_JDBC_POSTGRESQL, .name = database},
        plan_database, err);
}

/* --- columns --- */

static const char *key_name(const struct weir_table_spec *table, uint32_t idx)
{
    return weir_schema_field(table->schema, table->primary_key[idx])->name;
}

static bool is_key(const struct weir_table_spec *table, const char *name)
{
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        if (strcmp(key_name(table, i), name) == 0) {
            return true;
        }
    }
    return false;
}

/* PostgreSQL reserves the names of its system columns, but only in lower case. The sink finds a column in any case. */
static const char *stored_name(const struct weir_jdbc_making *making, const char *name)
{
    static const char *const reserved[][2] = {{"xmin", "XMIN"}, {"xmax", "XMAX"}, {"cmin", "CMIN"},
                                              {"cmax", "CMAX"}, {"ctid", "CTID"}, {"tableoid", "TABLEOID"}};
    for (size_t i = 0; !making->is_mysql && i < sizeof(reserved) / sizeof(reserved[0]); i++) {
        if (strcmp(name, reserved[i][0]) == 0) {
            return reserved[i][1];
        }
    }
    return name;
}

/* The column with the type that it is to have in the database. */
static struct weir_field wanted_column(const struct weir_jdbc_making *making, uint32_t idx)
{
    struct weir_field field = *weir_schema_field(weir_table_physical(making->table), idx);
    if (making->is_mysql && is_key(making->table, field.name)) {
        field.type = weir__jdbc_type_in_mysql_key(field.type);
    }
    return field;
}

/* Appends the name, the words `between`, and the type. */
static enum weir_rc put_column(struct weir_jdbc_making *making, struct weir_field field, const char *between, struct weir_error *err)
{
    weir_buf_put_fmt(&making->step, "%s %s", weir__jdbc_quote(making->session, stored_name(making, field.name)), between);
    if (!weir__jdbc_type_put(field.type, making->is_mysql, &making->step)) {
        return weir_error_set(err, WEIR_INVALID,
                              "column \"%s\" is %s, for which the database has no type; convert it to STRING in the query", field.name,
                              weir_type_text(field.type).text);
    }
    return check_name(making, field.name, err);
}

static const char *null_words(bool is_nullable)
{
    return is_nullable ? " NULL" : " NOT NULL";
}

/* --- a new table --- */

/* The collation of MySQL under which only equal texts are equal, so that no two keys merge. */
static enum weir_rc put_collation(struct weir_jdbc_making *making, struct weir_error *err)
{
    int64_t is_mariadb = 0;
    if (count_rows(making, "SELECT count(*) FROM information_schema.collations WHERE collation_name = ?", "utf8mb4_nopad_bin", &is_mariadb,
                   err) != WEIR_OK) {
        return err->rc;
    }
    weir_buf_put_fmt(&making->step, " ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE %s",
                     is_mariadb != 0 ? "utf8mb4_nopad_bin" : "utf8mb4_0900_bin");
    return WEIR_OK;
}

/* It counts only strings, so the server may still refuse a key at the very limit. */
static enum weir_rc check_key_length(const struct weir_jdbc_making *making, struct weir_error *err)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; making->is_mysql && i < making->table->nprimary_key; i++) {
        struct weir_type type = weir__jdbc_type_in_mysql_key(weir_schema_field(making->table->schema, making->table->primary_key[i])->type);
        bytes += weir_type_is_string(type.id) ? (uint64_t)type.length * (type.id == WEIR_TYPE_VARCHAR ? MYSQL_CHARACTER_BYTES : 1) : 0;
    }
    return bytes <= MYSQL_KEY_BYTES_MAX
               ? WEIR_OK
               : weir_error_set(err, WEIR_INVALID,
                                "the key of %s.%s would exceed the %d bytes that InnoDB allows; give its texts shorter lengths",
                                making->schema, making->name, MYSQL_KEY_BYTES_MAX);
}

static enum weir_rc plan_creation(struct weir_jdbc_making *making, struct weir_error *err)
{
    struct weir_jdbc_session *session = making->session;
    int64_t schemas = 1;
    if (check_name(making, making->schema, err) != WEIR_OK || check_name(making, making->name, err) != WEIR_OK ||
        check_key_length(making, err) != WEIR_OK ||
        (!making->is_mysql &&
         count_rows(making, "SELECT count(*) FROM pg_namespace WHERE nspname = ?", making->schema, &schemas, err) != WEIR_OK)) {
        return err->rc;
    }
    if (schemas == 0) {
        weir_buf_put_fmt(&making->step, "CREATE SCHEMA %s", weir__jdbc_quote(session, making->schema));
        return WEIR_OK;
    }
    weir_buf_put_fmt(&making->step, "CREATE TABLE %s.%s", weir__jdbc_quote(session, making->schema),
                     weir__jdbc_quote(session, making->name));
    for (uint32_t i = 0; i < weir_schema_count(weir_table_physical(making->table)); i++) {
        struct weir_field field = wanted_column(making, i);
        weir_buf_put_str(&making->step, i == 0 ? " (" : ", ");
        if (put_column(making, field, "", err) != WEIR_OK) {
            return err->rc;
        }
        weir_buf_put_str(&making->step, null_words(!field.type.not_null));
    }
    for (uint32_t i = 0; i < making->table->nprimary_key; i++) {
        weir_buf_put_fmt(&making->step, "%s%s", i == 0 ? ", PRIMARY KEY (" : ", ",
                         weir__jdbc_quote(session, stored_name(making, key_name(making->table, i))));
    }
    weir_buf_put_str(&making->step, making->table->nprimary_key > 0 ? "))" : ")");
    return making->is_mysql ? put_collation(making, err) : WEIR_OK;
}

/* --- a table that exists --- */

/* As the sink will find it, unless that column is the namesake of another one of ours. */
const struct weir_jdbc_column *weir__jdbc_make_find_column(const struct weir_jdbc_making *making, const struct weir_jdbc_table *found,
                                                           const char *name)
{
    struct weir_error ignored;
    const struct weir_jdbc_column *column = weir__jdbc_find_column(found, name, &ignored);
    bool is_taken = column != NULL && strcmp(column->name, name) != 0 &&
                    weir_schema_find(weir_table_physical(making->table), weir_slice_str(column->name)) != WEIR_NO_COLUMN;
    return is_taken ? NULL : column;
}

static bool is_wanted_key(const struct weir_jdbc_making *making, const struct weir_jdbc_table *found, const struct weir_jdbc_key *key)
{
    uint32_t same = 0;
    for (uint32_t i = 0; i < making->table->nprimary_key; i++) {
        for (uint32_t k = 0; k < key->count; k++) {
            same += key->columns[k] == weir__jdbc_make_find_column(making, found, key_name(making->table, i));
        }
    }
    return !key->is_odd && key->count == same && same == making->table->nprimary_key;
}

/* A column whose type Weir only knows as text, such as an unlimited numeric, is left to the sink's own check. */
static bool suits(const struct weir_jdbc_column *column, struct weir_type has, struct weir_type wanted)
{
    bool is_flag = wanted.id == WEIR_TYPE_BOOLEAN && column->kind == WEIR_JDBC_INTEGER;
    bool is_any_number = column->kind == WEIR_JDBC_DECIMAL && has.id == WEIR_TYPE_VARCHAR && weir_type_is_numeric(wanted.id);
    return is_flag || is_any_number || weir__jdbc_type_holds(has, wanted);
}

/* MySQL's MODIFY COLUMN replaces the whole definition, so all but the type is repeated. */
static enum weir_rc put_attributes(struct weir_jdbc_making *making, const struct weir_jdbc_table *found,
                                   const struct weir_jdbc_column *column, struct weir_type type, struct weir_error *err)
{
    struct weir_jdbc_session *session = making->session;
    const struct weir_jdbc_widening widening = {.is_long = weir__jdbc_type_is_long_in_mysql(type),
                                                .digits = column->kind == WEIR_JDBC_TIMESTAMP ? type.precision : -1};
    bool is_found = false;
    weir_buf_put_fmt(&session->statement.sql, "SHOW CREATE TABLE %s", found->quoted);
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 2, err)) == WEIR_OK) {
        is_found = weir__jdbc_mysql_put_attributes(&making->step, session->link->cells[1], column, widening);
    }
    if (rc == WEIR_END && !is_found) {
        return weir_error_set(err, WEIR_INVALID, "the server does not show the definition of column \"%s\" of %s.%s; widen it to %s there",
                              column->name, found->schema, found->name, weir_type_text(type).text);
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* Appends the clause that makes the table take the column, if it needs one. */
static enum weir_rc plan_column(struct weir_jdbc_making *making, const struct weir_jdbc_table *found, struct weir_field wanted,
                                struct weir_error *err)
{
    const struct weir_jdbc_column *column = weir__jdbc_make_find_column(making, found, wanted.name);
    struct weir_type has = {0};
    if (column != NULL && weir__jdbc_type_of_column(column, making->is_mysql, &has, err) != WEIR_OK) {
        return err->rc;
    }
    if (column != NULL && suits(column, has, wanted.type)) {
        return WEIR_OK;
    }
    wanted.type = weir_type_join_decimals(wanted.type, has);
    bool converts = weir_copy_has_mark(making->table, WEIR_MARK_CONVERTS) && weir_copy_converts(has, wanted.type);
    if (column != NULL && (column->kind == WEIR_JDBC_OTHER || !(converts || weir__jdbc_type_holds(wanted.type, has)))) {
        return weir_error_set(err, WEIR_INVALID, "column \"%s\" of %s.%s is %s, which cannot be widened to %s; change or drop it there",
                              column->name, found->schema, found->name, column->full_type, weir_type_text(wanted.type).text);
    }
    const struct weir_jdbc_retyping retyping = {
        column, has, wanted.type, weir__jdbc_type_holds(wanted.type, has) && !is_key(making->table, wanted.name), making->is_rebuilt};
    making->retypes |= column != NULL;
    if (column != NULL && making->only_tries && making->obstacle == NULL &&
        weir__jdbc_obstacle_to_retyping(making->session, found, retyping, &making->obstacle, err) != WEIR_OK) {
        return err->rc;
    }
    if (making->step.len == 0) {
        weir_buf_put_fmt(&making->step, "ALTER TABLE %s", found->quoted);
    } else {
        weir_buf_put_str(&making->step, ",");
    }
    weir_buf_put_str(&making->step, column == NULL ? " ADD COLUMN " : making->is_mysql ? " MODIFY COLUMN " : " ALTER COLUMN ");
    wanted.name = column != NULL ? column->name : wanted.name;
    if (put_column(making, wanted, column != NULL && !making->is_mysql ? "TYPE " : "", err) != WEIR_OK) {
        return err->rc;
    }
    if (column != NULL && making->is_mysql) {
        return put_attributes(making, found, column, wanted.type, err);
    }
    weir_buf_put_str(&making->step, making->is_mysql ? null_words(true) : "");
    return WEIR_OK;
}

static enum weir_rc check_generated(const struct weir_jdbc_making *making, const struct weir_jdbc_table *found, struct weir_error *err)
{
    const char *written = NULL;
    const struct weir_schema *schema = weir_table_physical(making->table);
    enum weir_rc rc = weir__jdbc_send_for_generated(making->session, found, true, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(making->session, 1, err)) == WEIR_OK) {
        for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
            const struct weir_jdbc_column *column = weir__jdbc_make_find_column(making, found, weir_schema_field(schema, i)->name);
            written = column != NULL && weir_slice_eq_str(making->session->link->cells[0], column->name) ? column->name : written;
        }
    }
    if (rc == WEIR_END && written != NULL) {
        return weir_error_set(err, WEIR_INVALID,
                              "column \"%s\" of %s.%s is GENERATED ALWAYS, so it accepts no values; make it an ordinary column", written,
                              found->schema, found->name);
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* The step is the ALTER TABLE that the table needs, if any. */
static enum weir_rc check_obstacles(struct weir_jdbc_making *making, const struct weir_jdbc_table *found, struct weir_error *err)
{
    if (making->step.len > 0 && weir__jdbc_obstacle_to_altering(making->session, found, &making->obstacle, err) != WEIR_OK) {
        return err->rc;
    }
    if (making->obstacle != NULL) {
        return weir_error_set(err, WEIR_INVALID, "Weir does not alter it, since %.160s. It needs: %.*s;", making->obstacle,
                              WEIR_SLICE_ARG(weir_buf_slice(&making->step)));
    }
    return check_generated(making, found, err);
}

enum weir_rc weir__jdbc_make_plan_alteration(struct weir_jdbc_making *making, const struct weir_jdbc_mapping *found, struct weir_error *err)
{
    const struct weir_jdbc_key *key = found->keys;
    while (key != NULL && !is_wanted_key(making, &found->table, key)) {
        key = key->next;
    }
    if (key == NULL && making->table->nprimary_key > 0) {
        return weir_error_set(err, WEIR_INVALID, "%s.%s exists with another primary key, which Weir does not change; drop the table there",
                              found->table.schema, found->table.name);
    }
    making->retypes = false;
    for (uint32_t i = 0; i < weir_schema_count(weir_table_physical(making->table)); i++) {
        if (plan_column(making, &found->table, wanted_column(making, i), err) != WEIR_OK) {
            return err->rc;
        }
    }
    return making->only_tries ? check_obstacles(making, &found->table, err) : WEIR_OK;
}

static enum weir_rc plan_table(struct weir_jdbc_making *making, struct weir_error *err)
{
    struct weir_jdbc_mapping found;
    if (weir__jdbc_map_table(making->session, making->schema, making->name, &found, err) != WEIR_OK) {
        return err->rc;
    }
    making->alters = found.table.name != NULL;
    if (found.table.name == NULL) {
        return plan_creation(making, err);
    }
    enum weir_copy_rebuild rebuild = weir_copy_rebuild_of(making->table);
    return rebuild == WEIR_REBUILD_NONE ? weir__jdbc_make_plan_alteration(making, &found, err)
                                        : weir__jdbc_make_plan_rebuild(making, &found, rebuild == WEIR_REBUILD_SWAP, err);
}

enum weir_rc weir__jdbc_make_table(struct weir_jdbc_session *session, const char *schema, const char *name,
                                   const struct weir_table_spec *table, struct weir_error *err)
{
    struct weir_jdbc_making making = {
        .session = session, .is_mysql = session->url.system != WEIR_JDBC_POSTGRESQL, .schema = schema, .name = name, .table = table};
    return take_steps(&making, plan_table, err);
}

enum weir_rc weir__jdbc_make_try_table(struct weir_jdbc_session *session, const char *schema, const char *name,
                                       const struct weir_table_spec *table, bool has_database, struct weir_error *err)
{
    struct weir_jdbc_making making = {.session = session,
                                      .is_mysql = session->url.system != WEIR_JDBC_POSTGRESQL,
                                      .schema = schema,
                                      .name = name,
                                      .table = table,
                                      .only_tries = true};
    enum weir_rc rc = has_database ? plan_table(&making, err) : plan_creation(&making, err);
    weir_buf_fini(&making.step);
    return rc;
}
