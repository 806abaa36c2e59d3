/* The SQL that MySQL and MariaDB share. Rows travel as literals in the statement's text. */
#include "taskmanager/connectors/jdbc/dialect.h"

#include "common/data/number.h"
#include "common/expr/fn_row.h"
#include "taskmanager/connectors/jdbc/jdbc_rounding.h"

#include <float.h>
#include <math.h>

/* The server sends and takes these as a 4-byte SRID followed by WKB. */
static bool is_geometry(const char *type)
{
    return strstr(type, "geom") != NULL || strstr(type, "point") != NULL || strstr(type, "linestring") != NULL ||
           strstr(type, "polygon") != NULL;
}

static void classify(struct weir_jdbc_column *column)
{
    static const struct {
        const char *type;
        enum weir_jdbc_kind kind;
        bool is_unordered; /* long values are sorted by their beginning, and enums by their numbers */
    } kinds[] = {
        {"char", WEIR_JDBC_TEXT, false},          {"varchar", WEIR_JDBC_TEXT, false},
        {"tinytext", WEIR_JDBC_TEXT, true},       {"text", WEIR_JDBC_TEXT, true},
        {"mediumtext", WEIR_JDBC_TEXT, true},     {"longtext", WEIR_JDBC_TEXT, true},
        {"binary", WEIR_JDBC_BYTES, false},       {"varbinary", WEIR_JDBC_BYTES, false},
        {"tinyblob", WEIR_JDBC_BYTES, true},      {"blob", WEIR_JDBC_BYTES, true},
        {"mediumblob", WEIR_JDBC_BYTES, true},    {"longblob", WEIR_JDBC_BYTES, true},
        {"tinyint", WEIR_JDBC_INTEGER, false},    {"smallint", WEIR_JDBC_INTEGER, false},
        {"mediumint", WEIR_JDBC_INTEGER, false},  {"int", WEIR_JDBC_INTEGER, false},
        {"bigint", WEIR_JDBC_INTEGER, false},     {"year", WEIR_JDBC_INTEGER, false},
        {"decimal", WEIR_JDBC_DECIMAL, false},    {"bit", WEIR_JDBC_BITS, true},
        {"float", WEIR_JDBC_FLOAT, true},         {"double", WEIR_JDBC_DOUBLE, true},
        {"date", WEIR_JDBC_DATE, false},          {"time", WEIR_JDBC_TIME, false},
        {"datetime", WEIR_JDBC_TIMESTAMP, false}, {"timestamp", WEIR_JDBC_TIMESTAMP, false},
        {"uuid", WEIR_JDBC_OTHER, false},
    };
    column->is_unordered = true;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strcmp(column->type, kinds[i].type) == 0) {
            column->kind = kinds[i].kind;
            column->is_unordered = kinds[i].is_unordered;
        }
    }
    const char *collation = column->collation;
    column->is_bulky = column->kind == WEIR_JDBC_OTHER && column->is_unordered && collation[0] == '\0'; /* JSON, geometry */
    column->kind = is_geometry(column->type) ? WEIR_JDBC_BYTES : column->kind;
    column->is_instant = strcmp(column->type, "timestamp") == 0;
    column->is_padded = strcmp(column->type, "char") == 0 || strcmp(column->type, "binary") == 0;
    column->is_set = strcmp(column->type, "set") == 0;
    column->members = column->is_set || strcmp(column->type, "enum") == 0 ? column->full_type : NULL;
    column->is_year = strcmp(column->type, "year") == 0;
    column->merges_texts = column->kind == WEIR_JDBC_TEXT && collation[0] != '\0' && strstr(collation, "_bin") == NULL;
    column->ignores_blanks = collation[0] != '\0' && strstr(collation, "nopad") == NULL && strstr(collation, "_0900_") == NULL;
    column->scale = column->kind == WEIR_JDBC_INTEGER || column->kind == WEIR_JDBC_BITS || column->kind == WEIR_JDBC_DATE
                        ? 0 : column->scale;
}

/* The server would print only six digits of a FLOAT, and a BIT as bytes. */
static void put_selected(struct weir_buf *sql, const struct weir_jdbc_column *column, uint32_t length_max)
{
    if (length_max > 0 && (strncmp(column->type, "long", 4) == 0 || strcmp(column->type, "json") == 0)) {
        weir_buf_put_fmt(sql, "LEFT(%s, %u)", column->quoted, length_max);
        return;
    }
    weir_buf_put_str(sql, column->quoted);
    weir_buf_put_str(sql, column->kind == WEIR_JDBC_FLOAT ? " + 0e0" : column->kind == WEIR_JDBC_BITS ? " | 0" : "");
}

static bool is_plain_number(struct weir_slice text)
{
    size_t digits = 0, points = 0;
    for (size_t i = 0; i < text.len; i++) {
        digits += text.data[i] >= '0' && text.data[i] <= '9';
        points += text.data[i] == '.';
    }
    return digits > 0 && points <= 1 && digits + points + (text.data[0] == '-') == text.len;
}

/* A number and a text would be compared as doubles, so the column decides about quotes. */
static void put_literal(struct weir_buf *sql, struct weir_slice text, enum weir_jdbc_kind kind)
{
    if (weir__jdbc_kind_is_number(kind) && is_plain_number(text)) {
        weir_buf_put_slice(sql, text);
        return;
    }
    if (kind == WEIR_JDBC_BYTES) {
        weir_buf_put_str(sql, "X'");
        weir__put_hex(sql, text, false);
    } else {
        weir_buf_put_u8(sql, '\'');
        size_t start = sql->len;
        weir_buf_put_slice(sql, text);
        weir__jdbc_escape(sql, start, '\'', '\'');
    }
    weir_buf_put_u8(sql, '\'');
}

static const char *check_value(const struct weir_column *col, const struct weir_jdbc_column *column, uint32_t row)
{
    bool is_real = col->type.id == WEIR_TYPE_FLOAT || col->type.id == WEIR_TYPE_DOUBLE;
    if (!is_real || column->kind == WEIR_JDBC_TEXT || isfinite(weir_value_get(col, row).u.f64)) {
        return NULL;
    }
    return "the database cannot store NaN or Infinity";
}

static void put_value(struct weir_buf *sql, const struct weir_jdbc_rows *rows, uint32_t idx, uint32_t column)
{
    struct weir_value value = weir_value_get(&rows->batch->cols[column], rows->rows[idx]);
    enum weir_jdbc_kind kind = rows->columns[column]->kind;
    if (value.is_null) {
        weir_buf_put_str(sql, "NULL");
    } else if (weir_type_is_string(value.type.id) && !rows->columns[column]->is_instant) {
        put_literal(sql, value.u.str, kind);
    } else if (weir__jdbc_kind_is_number(kind)) {
        weir__jdbc_value_write(&value, rows->columns[column], sql);
    } else {
        weir_buf_put_u8(sql, '\'');
        size_t start = sql->len;
        weir__jdbc_value_write(&value, rows->columns[column], sql);
        weir__jdbc_escape(sql, start, '\'', '\'');
        weir_buf_put_u8(sql, '\'');
    }
}

/* ON DUPLICATE KEY UPDATE would overwrite whichever row it meets in any unique index. This first
 * assignment overflows if that row has another key, so that the statement fails and we learn of it. */
static void put_key_guard(struct weir_buf *sql, const struct weir_jdbc_rows *rows)
{
    const char *first = rows->columns[rows->key[0]]->quoted;
    weir_buf_put_fmt(sql, "%s = IF(" WEIR_JDBC_MET_OTHER "(NOT (", first);
    for (uint32_t i = 0; i < rows->nkey; i++) {
        const char *name = rows->columns[rows->key[i]]->quoted;
        weir_buf_put_fmt(sql, "%s%s <=> VALUES(%s)", i == 0 ? "" : " AND ", name, name);
    }
    weir_buf_put_fmt(sql, ")), VALUES(%s), %s)", first, first);
}

static void put_inserted(struct weir_jdbc_statement *statement, const struct weir_jdbc_rows *rows)
{
    struct weir_buf *sql = &statement->sql;
    weir_buf_put_str(sql, "VALUES");
    for (uint32_t i = 0; i < rows->count; i++) {
        weir_buf_put_u8(sql, i == 0 ? ' ' : ',');
        weir_buf_put_u8(sql, '(');
        for (uint32_t column = 0; column < rows->batch->ncols; column++) {
            put_value(sql, rows, i, column);
            weir_buf_put_u8(sql, column + 1 < rows->batch->ncols ? ',' : ')');
        }
    }
    if (rows->nkey == 0) {
        return;
    }
    weir_buf_put_str(sql, " ON DUPLICATE KEY UPDATE ");
    if (rows->may_meet_others) {
        put_key_guard(sql, rows);
    }
    /* The key is set as well, since its collation may have found another spelling. */
    for (uint32_t i = 0, set = rows->may_meet_others; i < rows->batch->ncols; i++) {
        const char *name = rows->columns[i]->quoted;
        if (!rows->may_meet_others || i != rows->key[0]) {
            weir_buf_put_fmt(sql, "%s%s = VALUES(%s)", set++ == 0 ? "" : ", ", name, name);
        }
    }
}

/* Wraps a value into the conversion that the column applies to it. */
static void put_rounded(struct weir_buf *sql, const struct weir_jdbc_rows *rows, uint32_t idx, uint32_t column)
{
    const struct weir_jdbc_column *to = rows->columns[column];
    weir_buf_put_str(sql, to->kind != WEIR_JDBC_TEXT ? "CAST(" : to->is_padded ? "RTRIM(" : "LEFT(");
    put_value(sql, rows, idx, column);
    if (to->kind == WEIR_JDBC_TEXT && !to->is_padded) {
        weir_buf_put_fmt(sql, ", %u", to->length);
    } else if (to->kind == WEIR_JDBC_BYTES) {
        weir_buf_put_fmt(sql, " AS BINARY(%u)", to->length);
    } else if (to->kind == WEIR_JDBC_DATE) {
        weir_buf_put_str(sql, " AS DATE");
    } else if (to->kind == WEIR_JDBC_TIME || to->kind == WEIR_JDBC_TIMESTAMP) {
        weir_buf_put_fmt(sql, " AS %s(%d)", to->kind == WEIR_JDBC_TIME ? "TIME" : "DATETIME", to->scale);
    } else if (to->kind != WEIR_JDBC_TEXT && to->scale == WEIR_JDBC_ANY_SCALE) {
        weir_buf_put_str(sql, " AS DOUBLE");
    } else if (to->kind != WEIR_JDBC_TEXT) {
        weir_buf_put_fmt(sql, " AS DECIMAL(65, %d)", to->scale);
    }
    weir_buf_put_u8(sql, ')');
}

/* A FLOAT is compared as a double, so even 0.1 must be narrowed first. False: the value is no such number. */
static bool put_as_float(struct weir_buf *sql, const struct weir_value *value, const struct weir_jdbc_column *to, struct weir_buf *scratch)
{
    if (to->kind != WEIR_JDBC_FLOAT || to->scale != WEIR_JDBC_ANY_SCALE) {
        return false;
    }
    double number = 0;
    weir_buf_clear(scratch);
    weir__jdbc_value_write(value, to, scratch);
    if (weir_f64_read(weir_buf_slice(scratch), &number) != WEIR_OK || !(fabs(number) <= (double)FLT_MAX)) {
        return false;
    }
    sql->len += weir_f64_write((double)(float)number, (char *)weir_buf_reserve(sql, WEIR_NUMBER_TEXT_MAX));
    return true;
}

static void put_key(struct weir_buf *sql, const struct weir_jdbc_rows *rows, uint32_t idx, uint32_t column)
{
    struct weir_value value = weir_value_get(&rows->batch->cols[column], rows->rows[idx]);
    struct weir_buf scratch = {0};
    if (!rows->were_written || !put_as_float(sql, &value, rows->columns[column], &scratch)) {
        bool rounds = rows->were_written && weir__jdbc_rounds_value(&value, rows->columns[column], &scratch);
        (rounds ? put_rounded : put_value)(sql, rows, idx, column);
    }
    weir_buf_fini(&scratch);
}

/* Not every version uses an index for (a, b) IN (...). */
static void put_has_key(struct weir_buf *sql, const struct weir_jdbc_rows *rows)
{
    if (rows->nkey == 1) {
        weir_buf_put_fmt(sql, "%s IN (", rows->columns[rows->key[0]]->quoted);
        for (uint32_t i = 0; i < rows->count; i++) {
            put_key(sql, rows, i, rows->key[0]);
            weir_buf_put_u8(sql, i + 1 < rows->count ? ',' : ')');
        }
        return;
    }
    for (uint32_t i = 0; i < rows->count; i++) {
        for (uint32_t k = 0; k < rows->nkey; k++) {
            weir_buf_put_str(sql, k > 0 ? " AND " : i > 0 ? " OR " : "");
            weir_buf_put_str(sql, rows->columns[rows->key[k]]->quoted);
            weir_buf_put_u8(sql, '=');
            put_key(sql, rows, i, rows->key[k]);
        }
    }
}

#define LOCK_NAME "CONCAT('weir-', ?)"

const struct weir_jdbc_dialect weir__jdbc_mysql_dialect = {
    .name_quote = '`',
    .find_table = "SELECT table_schema, table_name, table_type = 'VIEW', COALESCE(transactions, 'YES') = 'YES', 0 "
                  "FROM information_schema.tables LEFT JOIN information_schema.engines USING (engine) "
                  "WHERE table_schema = COALESCE(?, DATABASE()) AND table_name = ?",
    /* No column counts as required: the server's own refusal names it, and cannot be taken for a bad row. */
    .list_columns = "SELECT column_name, data_type, is_nullable = 'YES', 0, column_type, "
                    "COALESCE(numeric_scale, datetime_precision), character_maximum_length, collation_name "
                    "FROM information_schema.columns WHERE table_schema = ? AND table_name = ? ORDER BY ordinal_position",
    .list_keys = "SELECT index_name, column_name, sub_part IS NOT NULL FROM information_schema.statistics "
                 "WHERE table_schema = ? AND table_name = ? AND non_unique = 0 "
                 "ORDER BY index_name <> 'PRIMARY', index_name, seq_in_index",
    /* InnoDB's ids need the right PROCESS. The time of creation also moves with ALTER TABLE, and may differ on a replica. */
    .identify = "SELECT IF(table_type <> 'VIEW' AND UNIX_TIMESTAMP(create_time) > 0, FLOOR(UNIX_TIMESTAMP(create_time)), 1) "
                "FROM information_schema.tables WHERE table_schema = ? AND table_name = ?",
    /* These bits have the server's id and the second of its start. Unlike the uptime, they are exact. */
    .identify_server = "SELECT UUID_SHORT() >> 24",
    .is_read_only = "SELECT CONCAT(@@read_only) NOT IN ('0', 'OFF')",
    .begin_read_only = "START TRANSACTION READ ONLY",
    .exact_collation = "give the column the collation utf8mb4_0900_bin in MySQL, or utf8mb4_nopad_bin in MariaDB",

    .cursor_table = "(sink VARCHAR(191) CHARACTER SET ascii PRIMARY KEY, attempt BIGINT NOT NULL, position BIGINT NOT NULL) ENGINE = InnoDB",
    .raise_attempt = "ON DUPLICATE KEY UPDATE attempt = GREATEST(attempt, VALUES(attempt))",
    .begin = "START TRANSACTION",
    .lock = "SELECT GET_LOCK(" LOCK_NAME ", 5)",
    .unlock = "DO RELEASE_LOCK(" LOCK_NAME ")",
    .find_locker = "SELECT NULLIF(IS_USED_LOCK(" LOCK_NAME "), CONNECTION_ID())",
    .end_connection = "KILL ?",

    .classify = classify,
    .put_selected = put_selected,
    .put_literal = put_literal,
    .check_value = check_value,
    .put_inserted = put_inserted,
    .put_has_key = put_has_key,
};
