#include "taskmanager/connectors/cdc/cdc_row.h"

#include "common/base/bitmap.h"
#include "common/data/number.h"
#include "common/plan/spec_merge.h"
#include "taskmanager/connectors/cdc/table/cdc_table.h"

#include <ctype.h>

enum { SHOWN_BYTES_MAX = 60, DESCRIBED_BYTES_MAX = 4096, MS_US = 1000 };

void weir__cdc_row_fini(struct weir_cdc_row *row)
{
    weir_buf_fini(&row->key);
    weir_buf_fini(&row->row);
    weir_buf_fini(&row->left_out);
    weir_buf_fini(&row->aliens);
    weir_buf_fini(&row->scratch);
}

struct weir_slice weir__cdc_cell_text(const struct weir_cdc_cell *cell, char room[WEIR_NUMBER_TEXT_MAX])
{
    if (cell->form == WEIR_CDC_INTEGER) {
        return weir_slice(room, weir_i64_write(cell->number, room));
    }
    return cell->form == WEIR_CDC_TEXT ? cell->text : weir_slice_str(cell->form == WEIR_CDC_NULL ? "NULL" : "?");
}

static enum weir_rc refuse_cell(const struct weir_field *field, const struct weir_cdc_cell *cell, const char *expected,
                                struct weir_error *err)
{
    if (cell->form == WEIR_CDC_BAD) {
        return weir_error_set(err, WEIR_DATA, "column \"%s\": %.*s", field->name, WEIR_SLICE_ARG(cell->text));
    }
    char room[WEIR_NUMBER_TEXT_MAX];
    struct weir_slice text = weir__cdc_cell_text(cell, room);
    size_t shown = 0;
    while (shown < text.len && shown < SHOWN_BYTES_MAX && isprint(text.data[shown])) {
        shown++;
    }
    return weir_error_set(err, WEIR_DATA, "column \"%s\" is %s: expected %s, found %.*s%s", field->name, weir_type_text(field->type).text,
                          expected, (int)shown, text.data, shown < text.len ? "..." : "");
}

static bool fits_integer(int64_t number, enum weir_type_id id)
{
    return id == WEIR_TYPE_BIGINT || (id == WEIR_TYPE_INT && number == (int32_t)number) ||
           (id == WEIR_TYPE_SMALLINT && number == (int16_t)number) || (id == WEIR_TYPE_TINYINT && number == (int8_t)number);
}

/* Reads a value of value->type, which borrows the cell, `digits` or `scratch`. Returns NULL, or what was expected. */
static const char *read_value(const struct weir_cdc_binding *binding, const struct weir_jdbc_column *column,
                              const struct weir_cdc_cell *cell, char digits[WEIR_NUMBER_TEXT_MAX], struct weir_buf *scratch,
                              struct weir_value *value)
{
    if (cell->form == WEIR_CDC_INTEGER && fits_integer(cell->number, value->type.id)) {
        value->u.i64 = cell->number;
        return NULL;
    }
    if (cell->form == WEIR_CDC_TEXT && column->kind == WEIR_JDBC_INTEGER && weir_type_is_integer(value->type.id) &&
        weir_i64_read(cell->text, &value->u.i64) == WEIR_OK && fits_integer(value->u.i64, value->type.id)) {
        return NULL;
    }
    if (cell->form == WEIR_CDC_BAD || cell->form == WEIR_CDC_LEFT_OUT) {
        return "a value";
    }
    struct weir_slice text = weir__cdc_cell_text(cell, digits);
    bool is_date = column->kind == WEIR_JDBC_DATE || column->kind == WEIR_JDBC_TIMESTAMP;
    bool may_be_zero = is_date && binding->zero_dates_are_null && !binding->alien_values_are_null; /* a copy warns of it as an alien */
    if (cell->form == WEIR_CDC_NULL || (may_be_zero && text.len >= 10 && memcmp(text.data, "0000-00-00", 10) == 0)) {
        value->is_null = true;
        return value->type.not_null ? "a value" : NULL;
    }
    /* A SELECT drops the blanks that pad a CHAR, and a log may not. */
    while (column->is_padded && column->kind == WEIR_JDBC_TEXT && !column->is_array && text.len > 0 && text.data[text.len - 1] == ' ') {
        text.len--;
    }
    return weir__jdbc_value_read(text, column, scratch, value);
}

static bool has_text(struct weir_slice text, const char *wanted)
{
    return text.len > 0 && memmem(text.data, text.len, wanted, strlen(wanted)) != NULL;
}

/* The cell does not fit its declared type. */
static bool is_alien(const struct weir_jdbc_column *column, const struct weir_cdc_cell *cell)
{
    if (cell->form != WEIR_CDC_TEXT) {
        return false;
    }
    return column->kind == WEIR_JDBC_DATE || column->kind == WEIR_JDBC_TIME || column->kind == WEIR_JDBC_TIMESTAMP ||
           (column->kind == WEIR_JDBC_DECIMAL && (has_text(cell->text, "NaN") || has_text(cell->text, "Infinity"))) ||
           (column->is_array && has_text(cell->text, "{{"));
}

enum weir_rc weir__cdc_row_read_key(struct weir_cdc_row *row, const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells,
                                    struct weir_error *err)
{
    weir_buf_clear(&row->key);
    for (uint32_t i = 0; !binding->is_keyless && i < binding->spec->nprimary_key; i++) {
        uint32_t column = binding->spec->primary_key[i];
        const struct weir_field *field = weir_schema_field(binding->spec->schema, column);
        const struct weir_cdc_cell *cell = &cells[binding->origins[column].cell];
        struct weir_value value = {.type = field->type};
        struct weir_item_room room;
        char digits[WEIR_NUMBER_TEXT_MAX];
        const char *expected = read_value(binding, binding->origins[column].column, cell, digits, &row->scratch, &value);
        if (expected != NULL || value.is_null) {
            row->is_hopeless = is_alien(binding->origins[column].column, cell);
            return refuse_cell(field, cell, expected != NULL ? expected : "a value", err);
        }
        weir_rowitems_put_key(binding->widths[column], weir_item_of(&value, &room), &row->key);
    }
    return WEIR_OK;
}

static void read_metadata(const struct weir_cdc_binding *binding, uint32_t metadata, int64_t time_us, struct weir_value *value)
{
    if (metadata == WEIR_METADATA_CDC_TIME) {
        value->u.i64 = time_us / MS_US * MS_US;
        return;
    }
    const char *text = metadata == WEIR_METADATA_CDC_DATABASE ? binding->database
                       : metadata == WEIR_METADATA_CDC_SCHEMA ? binding->schema
                       : metadata == WEIR_METADATA_CDC_TABLE  ? binding->name
                                                              : ""; /* MERGE knows the kind of a change */
    value->u.str = weir_slice_str(text);
}

/* Borrows the value or the room. Unlike a key, a row keeps the sign of a zero. */
static struct weir_slice bytes_of(const struct weir_value *value, uint8_t width, struct weir_item_room *room)
{
    if (value->is_null) {
        return weir_slice(NULL, 0);
    }
    if (value->type.id == WEIR_TYPE_FLOAT && value->u.f64 == 0) {
        float zero = (float)value->u.f64;
        return weir_slice(memcpy(room->bytes, &zero, sizeof(zero)), sizeof(zero));
    }
    if (value->type.id == WEIR_TYPE_FLOAT || (value->type.id == WEIR_TYPE_DOUBLE && value->u.f64 != 0)) {
        return weir_item_of(value, room).bytes;
    }
    return width == 0 ? value->u.str : weir_slice(&value->u, width);
}

static bool is_key(const struct weir_table_spec *spec, uint32_t column)
{
    bool found = false;
    for (uint32_t i = 0; i < spec->nprimary_key; i++) {
        found |= spec->primary_key[i] == column;
    }
    return found;
}

static void note_column(struct weir_buf *bits, uint32_t column, uint32_t count)
{
    while (bits->len < weir_bitmap_bytes(count)) {
        weir_buf_put_u8(bits, 0);
    }
    weir_bitmap_set(bits->data, column);
}

enum weir_rc weir__cdc_row_read(struct weir_cdc_row *row, const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells,
                                bool only_key, int64_t time_us, struct weir_error *err)
{
    const struct weir_schema *schema = binding->spec->schema;
    uint32_t count = weir_schema_count(schema);
    int32_t time_column = weir_schema_time_column(schema);
    struct weir_rowitems_writer writer = weir_rowitems_begin(binding->widths, count, &row->row);
    size_t fixed_bytes = row->row.len, key_bytes = binding->is_keyless ? WEIR_MERGE_ROW_KEY_BYTES_MAX : 0;
    weir_buf_clear(&row->left_out);
    weir_buf_clear(&row->aliens);
    row->event_time_us = INT64_MIN;
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_field *field = weir_schema_field(schema, i);
        const struct weir_cdc_origin *origin = &binding->origins[i];
        struct weir_value value = {.type = field->type};
        struct weir_item_room room;
        char digits[WEIR_NUMBER_TEXT_MAX];
        if (origin->column == NULL) {
            read_metadata(binding, origin->metadata, time_us, &value);
        } else if (only_key ? !is_key(binding->spec, i) : cells[origin->cell].form == WEIR_CDC_LEFT_OUT) {
            if (!only_key) {
                note_column(&row->left_out, i, count);
            }
            weir_rowitems_add(&writer, weir_rowitems_blank(field->type));
            continue;
        } else {
            const char *expected = read_value(binding, origin->column, &cells[origin->cell], digits, &row->scratch, &value);
            if (expected != NULL) {
                row->is_hopeless = is_alien(origin->column, &cells[origin->cell]);
                if (!row->is_hopeless || !binding->alien_values_are_null || field->type.not_null) {
                    return refuse_cell(field, &cells[origin->cell], expected, err);
                }
                note_column(&row->aliens, i, count);
                value.is_null = true;
            }
        }
        struct weir_item item = {.bytes = bytes_of(&value, binding->widths[i], &room), .is_null = value.is_null};
        if (binding->widths[i] == 0 && (row->row.len - fixed_bytes + item.bytes.len > binding->row_bytes_max ||
                                        row->row.len + item.bytes.len + key_bytes > WEIR_RECORD_BYTES_MAX)) {
            row->is_hopeless = true;
            return weir_error_set(err, WEIR_DATA,
                                  "the row is longer than record.bytes.max, which is %zu; raise that setting, to at most 64 mb",
                                  binding->row_bytes_max);
        }
        row->event_time_us = (int32_t)i == time_column && !value.is_null ? value.u.i64 : row->event_time_us;
        weir_rowitems_add(&writer, item);
    }
    return WEIR_OK;
}

void weir__cdc_row_describe(const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells, struct weir_buf *out)
{
    for (uint32_t i = 0; i < weir_schema_count(binding->spec->schema) && binding->origins[i].column != NULL; i++) {
        char room[WEIR_NUMBER_TEXT_MAX];
        struct weir_slice text = weir__cdc_cell_text(&cells[binding->origins[i].cell], room);
        weir_buf_put_str(out, i == 0 ? "" : ", ");
        weir_buf_put(out, text.data, text.len < DESCRIBED_BYTES_MAX ? text.len : DESCRIBED_BYTES_MAX);
    }
}
