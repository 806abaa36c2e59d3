#include "taskmanager/connectors/jdbc/jdbc_types.h"

#include "common/data/type_widening.h"

#include <stdlib.h>

enum {
    UNSIGNED_BIGINT_DIGITS = 20,
    BIGINT_BITS = 63,
    PG_LENGTH_MAX = 10485760,
    MYSQL_LENGTH_MAX = 255, /* longer ones soon exceed the 64 KB of a row */
};

static bool is_timestamp_or_time(enum weir_type_id id)
{
    return id == WEIR_TYPE_TIME || id == WEIR_TYPE_TIMESTAMP || id == WEIR_TYPE_TIMESTAMP_LTZ;
}

/* --- from the database's types --- */

/* The first number in parentheses, as the 10 of decimal(10,2); 0 if there is none. */
static long first_parameter(const struct weir_jdbc_column *column)
{
    const char *open = strchr(column->full_type, '(');
    return open != NULL ? strtol(open + 1, NULL, 10) : 0;
}

static struct weir_type decimal(long precision, int32_t scale)
{
    bool fits = precision >= 1 && precision <= WEIR_DECIMAL_PRECISION_MAX && scale >= 0 && scale <= precision;
    return fits ? (struct weir_type){.id = WEIR_TYPE_DECIMAL, .precision = (uint8_t)precision, .scale = (uint8_t)scale}
                : weir_type_of(WEIR_TYPE_VARCHAR);
}

static struct weir_type integer(const struct weir_jdbc_column *column)
{
    static const struct {
        const char *type;
        enum weir_type_id with_sign, without_sign;
    } integers[] = {
        {"tinyint", WEIR_TYPE_TINYINT, WEIR_TYPE_SMALLINT},
        {"smallint", WEIR_TYPE_SMALLINT, WEIR_TYPE_INT},
        {"mediumint", WEIR_TYPE_INT, WEIR_TYPE_INT},
        {"int", WEIR_TYPE_INT, WEIR_TYPE_BIGINT},
        {"year", WEIR_TYPE_INT, WEIR_TYPE_INT},
    };
    bool is_unsigned = strstr(column->full_type, "unsigned") != NULL;
    for (size_t i = 0; i < sizeof(integers) / sizeof(integers[0]); i++) {
        if (strncmp(column->type, integers[i].type, strlen(integers[i].type)) == 0) { /* also "integer" and "integer[]" */
            return weir_type_of(is_unsigned ? integers[i].without_sign : integers[i].with_sign);
        }
    }
    return is_unsigned ? decimal(UNSIGNED_BIGINT_DIGITS, 0) : weir_type_of(WEIR_TYPE_BIGINT);
}

/* MySQL also gives a length for its kinds of TEXT and BLOB. */
static struct weir_type string(const struct weir_jdbc_column *column, enum weir_type_id id)
{
    struct weir_type type = weir_type_of(id);
    type.length = column->length > 0 && first_parameter(column) == column->length ? column->length : type.length;
    return type;
}

static struct weir_type with_digits(const struct weir_jdbc_column *column, enum weir_type_id id)
{
    bool is_known = column->scale >= 0 && column->scale <= WEIR_TIMESTAMP_PRECISION_MAX;
    return (struct weir_type){.id = id, .precision = is_known ? (uint8_t)column->scale : WEIR_TIMESTAMP_PRECISION_MAX};
}

static struct weir_type scalar(const struct weir_jdbc_column *column)
{
    switch (column->kind) {
    case WEIR_JDBC_OTHER:
        break;
    case WEIR_JDBC_TEXT:
        return string(column, WEIR_TYPE_VARCHAR);
    case WEIR_JDBC_BOOLEAN:
        return weir_type_of(WEIR_TYPE_BOOLEAN);
    case WEIR_JDBC_BITS:
        return first_parameter(column) > BIGINT_BITS ? decimal(UNSIGNED_BIGINT_DIGITS, 0)
                                                     : weir_type_of(first_parameter(column) == 1 ? WEIR_TYPE_BOOLEAN : WEIR_TYPE_BIGINT);
    case WEIR_JDBC_INTEGER:
        return integer(column);
    case WEIR_JDBC_DECIMAL:
        return decimal(first_parameter(column), column->scale);
    case WEIR_JDBC_FLOAT:
        return weir_type_of(WEIR_TYPE_FLOAT);
    case WEIR_JDBC_DOUBLE:
        return weir_type_of(WEIR_TYPE_DOUBLE);
    case WEIR_JDBC_BYTES:
    case WEIR_JDBC_BYTEA:
        return string(column, WEIR_TYPE_VARBINARY);
    case WEIR_JDBC_DATE:
        return weir_type_of(WEIR_TYPE_DATE);
    case WEIR_JDBC_TIME:
        return with_digits(column, WEIR_TYPE_TIME);
    case WEIR_JDBC_TIMESTAMP:
        return with_digits(column, column->is_instant ? WEIR_TYPE_TIMESTAMP_LTZ : WEIR_TYPE_TIMESTAMP);
    }
    return weir_type_of(WEIR_TYPE_VARCHAR);
}

/* MySQL sends its other types, such as VECTOR, as bytes of its own. */
static bool has_text_in_mysql(const struct weir_jdbc_column *column)
{
    static const char *const types[] = {"json", "enum", "set", "uuid", "inet4", "inet6"};
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (strcmp(column->type, types[i]) == 0) {
            return true;
        }
    }
    return false;
}

enum weir_rc weir__jdbc_type_of_column(const struct weir_jdbc_column *column, bool is_mysql, struct weir_type *out_type,
                                       struct weir_error *err)
{
    if (is_mysql && column->kind == WEIR_JDBC_OTHER && !has_text_in_mysql(column)) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "column \"%s\" is %s, which Weir cannot read; declare the table without it by CREATE TABLE", column->name,
                              column->full_type);
    }
    struct weir_type type = scalar(column);
    if (column->is_array && weir_type_nest(WEIR_TYPE_ARRAY, &(struct weir_field){"", type}, 1, &type, err) != WEIR_OK) {
        return err->rc;
    }
    type.not_null = !column->is_nullable;
    *out_type = type;
    return WEIR_OK;
}

/* --- to the database's types --- */

bool weir__jdbc_type_is_long_in_mysql(struct weir_type type)
{
    return weir_type_is_string(type.id) && type.length > MYSQL_LENGTH_MAX;
}

struct weir_type weir__jdbc_type_in_mysql_key(struct weir_type type)
{
    type.length = weir__jdbc_type_is_long_in_mysql(type) ? WEIR_JDBC_KEY_LENGTH : type.length;
    return type;
}

static void put_string(struct weir_type type, bool is_mysql, struct weir_buf *out)
{
    bool is_text = type.id == WEIR_TYPE_VARCHAR;
    if (is_mysql ? type.length <= MYSQL_LENGTH_MAX : is_text && type.length <= PG_LENGTH_MAX) {
        weir_buf_put_fmt(out, "%s(%u)", is_text ? "varchar" : "varbinary", type.length);
    } else {
        weir_buf_put_str(out, is_text ? (is_mysql ? "longtext" : "text") : (is_mysql ? "longblob" : "bytea"));
    }
}

bool weir__jdbc_type_put(struct weir_type type, bool is_mysql, struct weir_buf *out)
{
    static const char *const names[][2] = {
        [WEIR_TYPE_BOOLEAN] = {"boolean", "boolean"},
        [WEIR_TYPE_TINYINT] = {"smallint", "tinyint"},
        [WEIR_TYPE_SMALLINT] = {"smallint", "smallint"},
        [WEIR_TYPE_INT] = {"integer", "int"},
        [WEIR_TYPE_BIGINT] = {"bigint", "bigint"},
        [WEIR_TYPE_FLOAT] = {"real", "float"},
        [WEIR_TYPE_DOUBLE] = {"double precision", "double"},
        [WEIR_TYPE_DATE] = {"date", "date"},
        [WEIR_TYPE_TIME] = {"time", "time"},
        [WEIR_TYPE_TIMESTAMP] = {"timestamp", "datetime"},
        [WEIR_TYPE_TIMESTAMP_LTZ] = {"timestamptz", "timestamp"},
    };
    if (type.id == WEIR_TYPE_ARRAY && !is_mysql) {
        bool has_type = weir__jdbc_type_put(weir_nested_item_type(type, 0), false, out);
        weir_buf_put_str(out, "[]");
        return has_type;
    }
    if (weir_type_is_string(type.id)) {
        put_string(type, is_mysql, out);
    } else if (type.id == WEIR_TYPE_DECIMAL) {
        weir_buf_put_fmt(out, "decimal(%u, %u)", type.precision, type.scale);
    } else if (type.id != WEIR_TYPE_NULL && type.id <= WEIR_TYPE_TIMESTAMP_LTZ) {
        weir_buf_put_str(out, names[type.id][is_mysql]);
    } else {
        return false;
    }
    if (is_timestamp_or_time(type.id)) {
        weir_buf_put_fmt(out, "(%u)", type.precision);
    }
    return true;
}

/* --- comparing --- */

bool weir__jdbc_type_holds(struct weir_type wide, struct weir_type narrow)
{
    if (wide.id == WEIR_TYPE_ARRAY && narrow.id == WEIR_TYPE_ARRAY) { /* PostgreSQL's arrays take any number of dimensions */
        struct weir_type item = weir_nested_item_type(narrow, 0);
        return weir__jdbc_type_holds(item.id == WEIR_TYPE_ARRAY ? wide : weir_nested_item_type(wide, 0), item);
    }
    return weir_type_is_nested(wide.id) ? wide.id == narrow.id : weir_type_holds(wide, narrow);
}
