#include "common/data/type.h"

#include "common/base/assert.h"

struct weir_type weir_type_of(enum weir_type_id id)
{
    struct weir_type type = {.id = id};
    switch (id) {
    case WEIR_TYPE_DECIMAL:
        type.precision = 10;
        break;
    case WEIR_TYPE_VARCHAR:
    case WEIR_TYPE_VARBINARY:
        type.length = WEIR_LENGTH_MAX;
        break;
    case WEIR_TYPE_TIMESTAMP:
    case WEIR_TYPE_TIMESTAMP_LTZ:
        type.precision = WEIR_TIMESTAMP_PRECISION_MAX;
        break;
    case WEIR_TYPE_NULL:
    case WEIR_TYPE_BOOLEAN:
    case WEIR_TYPE_TINYINT:
    case WEIR_TYPE_SMALLINT:
    case WEIR_TYPE_INT:
    case WEIR_TYPE_BIGINT:
    case WEIR_TYPE_FLOAT:
    case WEIR_TYPE_DOUBLE:
    case WEIR_TYPE_DATE:
    case WEIR_TYPE_TIME:
    case WEIR_TYPE_INTERVAL_YEAR:
    case WEIR_TYPE_INTERVAL_DAY:
        break;
    case WEIR_TYPE_ROW:
    case WEIR_TYPE_ARRAY:
    case WEIR_TYPE_MAP:
    case WEIR_TYPE_MULTISET:
        weir_assert(!weir_type_is_nested(id)); /* weir_type_nest makes these */
        break;
    }
    return type;
}

/* --- printing ------------------------------------------------------------------------------------------------------- */

static const char *plain_name(enum weir_type_id id)
{
    static const char *const names[] = {
        [WEIR_TYPE_NULL] = "NULL",
        [WEIR_TYPE_BOOLEAN] = "BOOLEAN",
        [WEIR_TYPE_TINYINT] = "TINYINT",
        [WEIR_TYPE_SMALLINT] = "SMALLINT",
        [WEIR_TYPE_INT] = "INT",
        [WEIR_TYPE_BIGINT] = "BIGINT",
        [WEIR_TYPE_FLOAT] = "FLOAT",
        [WEIR_TYPE_DOUBLE] = "DOUBLE",
        [WEIR_TYPE_DECIMAL] = "DECIMAL",
        [WEIR_TYPE_VARCHAR] = "VARCHAR",
        [WEIR_TYPE_VARBINARY] = "VARBINARY",
        [WEIR_TYPE_DATE] = "DATE",
        [WEIR_TYPE_TIME] = "TIME",
        [WEIR_TYPE_TIMESTAMP] = "TIMESTAMP",
        [WEIR_TYPE_TIMESTAMP_LTZ] = "TIMESTAMP_LTZ",
        [WEIR_TYPE_INTERVAL_YEAR] = "INTERVAL YEAR TO MONTH",
        [WEIR_TYPE_INTERVAL_DAY] = "INTERVAL DAY TO SECOND",
        [WEIR_TYPE_ROW] = "ROW",
        [WEIR_TYPE_ARRAY] = "ARRAY",
        [WEIR_TYPE_MAP] = "MAP",
        [WEIR_TYPE_MULTISET] = "MULTISET",
    };
    weir_assert((unsigned)id < sizeof(names) / sizeof(names[0]));
    return names[id];
}

static void format_parts(struct weir_type type, struct weir_buf *out)
{
    uint32_t count = type.id == WEIR_TYPE_MULTISET ? 1 : type.parts->count;
    weir_buf_put_u8(out, '<');
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_str(out, i == 0 ? "" : ", ");
        if (type.id == WEIR_TYPE_ROW) {
            weir_buf_put_u8(out, '`');
            for (const char *c = type.parts->fields[i].name; *c != '\0'; c++) {
                weir_buf_put_slice(out, *c == '`' ? weir_slice_str("``") : weir_slice(c, 1));
            }
            weir_buf_put_str(out, "` ");
        }
        weir_type_format(type.parts->fields[i].type, out);
    }
    weir_buf_put_u8(out, '>');
}

void weir_type_format(struct weir_type type, struct weir_buf *out)
{
    const char *plain = plain_name(type.id);
    if (type.id == WEIR_TYPE_DECIMAL) {
        weir_buf_put_fmt(out, "%s(%u, %u)", plain, type.precision, type.scale);
    } else if (weir_type_is_string(type.id) && type.length == WEIR_LENGTH_MAX) {
        weir_buf_put_str(out, type.id == WEIR_TYPE_VARCHAR ? "STRING" : "BYTES");
    } else if (weir_type_is_string(type.id)) {
        weir_buf_put_fmt(out, "%s(%u)", type.padded ? plain + strlen("VAR") : plain, type.length);
    } else if (weir_type_is_time(type.id) && type.id != WEIR_TYPE_DATE) {
        weir_buf_put_fmt(out, "%s(%u)", plain, type.precision);
    } else {
        weir_buf_put_str(out, plain);
    }
    if (type.parts != NULL) {
        format_parts(type, out);
    }
    weir_buf_put_str(out, type.not_null ? " NOT NULL" : "");
}

struct weir_type_name weir_type_text(struct weir_type type)
{
    struct weir_type_name name = {{0}};
    struct weir_buf text = {0};
    weir_type_format(type, &text);
    if (text.len >= sizeof(name.text)) {
        text.len = sizeof(name.text) - sizeof("...");
        while (text.len > 0 && (text.data[text.len] & 0xc0) == 0x80) { /* inside of a character */
            text.len--;
        }
        weir_buf_put_str(&text, "...");
    }
    memcpy(name.text, text.data, text.len);
    weir_buf_fini(&text);
    return name;
}

/* --- families ------------------------------------------------------------------------------------------------------- */

bool weir_type_is_integer(enum weir_type_id id)
{
    return id >= WEIR_TYPE_TINYINT && id <= WEIR_TYPE_BIGINT;
}

bool weir_type_is_numeric(enum weir_type_id id)
{
    return id >= WEIR_TYPE_TINYINT && id <= WEIR_TYPE_DECIMAL;
}

bool weir_type_is_time(enum weir_type_id id)
{
    return id >= WEIR_TYPE_DATE && id <= WEIR_TYPE_TIMESTAMP_LTZ;
}

bool weir_type_same(struct weir_type a, struct weir_type b)
{
    return a.id == b.id && a.precision == b.precision && a.scale == b.scale && a.length == b.length && a.parts == b.parts;
}
