#include "taskmanager/operators/user/process_layouts.h"

static void add_take(struct weir_process_layouts *layouts, const struct weir_schema *layout)
{
    layouts->priv.items = weir_realloc(layouts->priv.items, (layouts->priv.count + 1) * sizeof(*layouts->priv.items));
    layouts->priv.items[layouts->priv.count++] = layout;
}

static void drop_all(struct weir_process_layouts *layouts)
{
    while (layouts->priv.count > 0) {
        weir_schema_unref(layouts->priv.items[--layouts->priv.count]);
    }
}

static void number_present(struct weir_process_layouts *layouts)
{
    if (layouts->schema == NULL) {
        return;
    }
    uint32_t index = 0;
    while (index < layouts->priv.count && !weir_schema_same(layouts->priv.items[index], layouts->schema)) {
        index++;
    }
    if (index == layouts->priv.count) {
        add_take(layouts, weir_schema_ref(layouts->schema));
    }
    layouts->present = index + 1;
}

enum weir_rc weir_process_layouts_init(struct weir_process_layouts *layouts, const struct weir_field *fields, uint32_t count,
                                       struct weir_error *err)
{
    *layouts = (struct weir_process_layouts){0};
    if (count == 0) {
        return WEIR_OK;
    }
    struct weir_field *nullable = weir_calloc(count, sizeof(*nullable));
    for (uint32_t i = 0; i < count; i++) {
        nullable[i] = fields[i];
        nullable[i].type.not_null = false;
    }
    struct weir_schema *schema = NULL;
    enum weir_rc rc = weir_schema_create(nullable, count, WEIR_NO_COLUMN, &schema, err);
    weir_free(nullable);
    layouts->schema = schema;
    number_present(layouts);
    return rc;
}

void weir_process_layouts_fini(struct weir_process_layouts *layouts)
{
    drop_all(layouts);
    weir_free(layouts->priv.items);
    weir_schema_unref(layouts->schema);
}

/* The bytes of a row depend only on the ids of its types, so nothing else of a type is stored. */
void weir_process_layouts_encode(const struct weir_process_layouts *layouts, struct weir_buf *out)
{
    weir_buf_put_u32(out, layouts->priv.count);
    for (uint32_t i = 0; i < layouts->priv.count; i++) {
        const struct weir_schema *layout = layouts->priv.items[i];
        weir_buf_put_u32(out, weir_schema_count(layout));
        for (uint32_t k = 0; k < weir_schema_count(layout); k++) {
            weir_buf_put_bytes(out, weir_slice_str(weir_schema_field(layout, k)->name));
            weir_buf_put_u8(out, (uint8_t)weir_schema_field(layout, k)->type.id);
        }
    }
}

/* A column that the present version lacks loses its name, so that a later column of that name, which
 * may have another type, does not get its values. */
static bool decode_field(const struct weir_schema *present, struct weir_reader *reader, uint32_t place, struct weir_arena *arena,
                         struct weir_field *out_field)
{
    struct weir_slice name = weir_read_bytes(reader);
    uint8_t id = weir_read_u8(reader);
    if (reader->failed || id == WEIR_TYPE_NULL || id > WEIR_TYPE_MULTISET) {
        return false;
    }
    enum weir_type_id was = (enum weir_type_id)id;
    int32_t column = present == NULL ? WEIR_NO_COLUMN : weir_schema_find(present, name);
    if (column == WEIR_NO_COLUMN) {
        *out_field =
            (struct weir_field){weir_arena_fmt(arena, "$gone%u", place), weir_type_of(weir_type_is_view(was) ? WEIR_TYPE_VARBINARY : was)};
        return true;
    }
    *out_field = *weir_schema_field(present, (uint32_t)column);
    enum weir_type_id is = out_field->type.id;
    bool widens = (weir_type_is_integer(was) && weir_type_is_integer(is) && was < is) ||
                  ((was == WEIR_TYPE_FLOAT || weir_type_is_integer(was)) && is == WEIR_TYPE_DOUBLE);
    out_field->type = widens ? weir_type_of(was) : out_field->type;
    return widens || was == is;
}

static bool decode_layout(struct weir_process_layouts *layouts, struct weir_reader *reader, struct weir_error *err)
{
    uint32_t count = weir_read_u32(reader);
    if (count == 0 || count > WEIR_COLUMNS_MAX) {
        return false;
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_field *fields = weir_arena_alloc(arena, count * sizeof(*fields));
    struct weir_schema *layout = NULL;
    bool fits = true;
    for (uint32_t i = 0; fits && i < count; i++) {
        fits = decode_field(layouts->schema, reader, i, arena, &fields[i]);
    }
    fits = fits && weir_schema_create(fields, count, WEIR_NO_COLUMN, &layout, err) == WEIR_OK;
    if (fits) {
        add_take(layouts, layout);
    }
    weir_arena_destroy(arena);
    return fits;
}

enum weir_rc weir_process_layouts_decode(struct weir_process_layouts *layouts, struct weir_reader *reader, struct weir_error *err)
{
    drop_all(layouts);
    for (uint32_t count = weir_read_u32(reader); count > 0; count--) {
        if (!decode_layout(layouts, reader, err)) {
            return weir_error_set(err, WEIR_CORRUPT, "the stored columns do not fit those of the function");
        }
    }
    number_present(layouts);
    return WEIR_OK;
}

static struct weir_slice convert_row(const struct weir_schema *from, const struct weir_schema *to, struct weir_slice row,
                                     struct weir_arena *arena)
{
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, to, 1, NULL);
    for (uint32_t i = 0; i < weir_schema_count(to); i++) {
        const struct weir_field *field = weir_schema_field(to, i);
        int32_t column = weir_schema_find(from, weir_slice_str(field->name));
        struct weir_value value = {.is_null = true};
        if (column != WEIR_NO_COLUMN) {
            value = weir_item_value(weir_rowbytes_item(from, row, (uint32_t)column), weir_schema_field(from, (uint32_t)column)->type);
        }
        if (weir_type_is_integer(value.type.id) && field->type.id == WEIR_TYPE_DOUBLE) {
            value.u.f64 = (double)value.u.i64; /* a waiting row is cast as a new one would be */
        }
        value.type = field->type; /* a boxed number has the widest type already */
        weir_value_put(&value, &builder.cols[i], 0);
    }
    builder.nrows = 1;
    struct weir_batch *batch = weir_batch_builder_finish(&builder);
    row = weir_rowbytes_encode(batch, NULL, 1, arena)[0];
    weir_batch_unref(batch);
    weir_batch_builder_fini(&builder);
    return row;
}

enum weir_rc weir_process_layouts_convert(const struct weir_process_layouts *layouts, uint32_t number, struct weir_slice *row,
                                          struct weir_arena *arena, struct weir_error *err)
{
    if (number > layouts->priv.count || (number > 0) != (row->len > 0)) {
        return weir_error_set(err, WEIR_CORRUPT, "a row in the state has no known layout");
    }
    if (number == 0 || layouts->schema == NULL) {
        *row = weir_slice(NULL, 0);
    } else if (number != layouts->present) {
        *row = convert_row(layouts->priv.items[number - 1], layouts->schema, *row, arena);
    }
    return WEIR_OK;
}

struct weir_slice *weir_process_layouts_rows(const struct weir_process_layouts *layouts, const struct weir_column *cols,
                                             const uint16_t *sel, uint32_t count, struct weir_arena *arena)
{
    if (layouts->schema == NULL) {
        return weir_arena_zalloc(arena, count * sizeof(struct weir_slice));
    }
    struct weir_batch view = {.nrows = count, .ncols = weir_schema_count(layouts->schema), .schema = layouts->schema};
    view.cols = memcpy(weir_arena_alloc(arena, view.ncols * sizeof(*cols)), cols, view.ncols * sizeof(*cols));
    return weir_rowbytes_encode(&view, sel, count, arena);
}
