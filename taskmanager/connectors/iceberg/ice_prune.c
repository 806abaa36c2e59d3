#include "taskmanager/connectors/iceberg/ice_prune.h"

#include "common/data/datetime.h"

static const int64_t HOUR_US = 3600000000, DAY_US = 86400000000;

void weir__ice_pruner_init(struct ice_pruner *pruner, const struct weir_table_spec *options, const struct ice_table *table,
                           const struct ice_binding *binding)
{
    *pruner = (struct ice_pruner){.table = table};
    for (uint32_t i = 0; i < weir_schema_count(binding->columns) && pruner->count < WEIR_COLUMN_RANGES_MAX; i++) {
        struct ice_wanted *wanted = &pruner->wanted[pruner->count];
        wanted->bound = &binding->bound[i];
        pruner->count += wanted->bound->parts == NULL && weir_column_ranges_find(options, wanted->bound->field->name, &wanted->range);
    }
}

/* No bound for a cell that the column cannot hold. Writers have disagreed about the order of uuids. */
static struct weir_range_bound bound_of(const struct ice_bound *bound, struct weir_slice cell)
{
    struct weir_value value = {.type = bound->type};
    struct ice_room room;
    return bound->field->kind != ICE_UUID && weir__ice_cell_value(bound->field, cell, &room, &value) ? weir_range_bound_of(&value)
                                                                                                     : (struct weir_range_bound){0};
}

/* --- partitions --- */

/* The first day or microsecond of a year, month, day or hour since 1970. */
static int64_t start_of(enum ice_transform transform, enum ice_kind kind, int64_t period)
{
    if (transform == ICE_HOUR) {
        return period * HOUR_US;
    }
    int64_t month = transform == ICE_YEAR ? period * 12 : period;
    int64_t year = month / 12 - (month % 12 < 0);
    int64_t day = transform == ICE_DAY ? period : weir_days_from_civil((int32_t)(1970 + year), (int32_t)(month - year * 12 + 1), 1);
    return kind == ICE_DATE ? day : day * DAY_US;
}

/* The least and the greatest source value in the partition of a cell. Both are NULL's if that is not known. */
static void span_of(const struct ice_part *part, struct weir_slice cell, struct ice_room rooms[2], struct weir_slice span[2])
{
    static const int64_t periods_max[] = {[ICE_YEAR] = 10000, [ICE_MONTH] = 120000, [ICE_DAY] = 4000000, [ICE_HOUR] = 96000000};
    enum ice_kind kind = part->source->kind;
    span[0] = span[1] = weir_slice(NULL, 0);
    if (cell.data == NULL || part->transform == ICE_BUCKET || !weir__ice_cell_fits(weir__ice_part_kind(part), cell)) {
        return;
    }
    if (part->transform == ICE_IDENTITY || kind == ICE_STRING || kind == ICE_BINARY) { /* an upper bound takes in all that begins with it */
        span[0] = span[1] = cell;
        return;
    }
    __int128 number = weir__ice_cell_number(cell), last = 0;
    if (part->transform == ICE_TRUNCATE) {
        /* A writer may have truncated the least numbers beyond the type's range, and so made the greatest of them. */
        if (__builtin_add_overflow(number, part->width - 1, &last) || (kind != ICE_DECIMAL && last > INT64_MAX) ||
            (number <= INT32_MAX && last > INT32_MAX)) {
            return;
        }
    } else if (number > periods_max[part->transform] || number < -periods_max[part->transform]) {
        return;
    } else { /* early releases of Iceberg put the times before 1970 into the next period */
        last = start_of(part->transform, kind, (int64_t)number + 1) - 1;
        number = start_of(part->transform, kind, (int64_t)number - (number <= 0));
    }
    span[0] = weir__ice_cell_of_number(kind, number, &rooms[0]);
    span[1] = weir__ice_cell_of_number(kind, last, &rooms[1]);
}

/* The cell of the one value in a range of exact numbers or dates, or NULL's. */
static struct weir_slice only_value_of(const struct ice_wanted *wanted, struct ice_room *room)
{
    const struct weir_column_range *range = &wanted->range;
    enum ice_kind kind = wanted->bound->field->kind;
    bool is_exact = kind == ICE_INT || kind == ICE_LONG || kind == ICE_DECIMAL || kind == ICE_DATE;
    if (!is_exact || range->least.len != sizeof(__int128) || range->greatest.len != sizeof(__int128) ||
        memcmp(range->least.bytes, range->greatest.bytes, sizeof(__int128)) != 0) {
        return weir_slice(NULL, 0);
    }
    unsigned __int128 bits = 0;
    for (size_t i = 0; i < sizeof(bits); i++) {
        bits = bits << 8 | (range->least.bytes[i] ^ (i == 0 ? 0x80U : 0U));
    }
    return weir__ice_cell_of_number(kind, (__int128)bits, room);
}

/* `found` says whether the partitions have NULL and values, and the values lie from `lower` to `upper`. */
static bool may_need_partitions(const struct ice_wanted *wanted, const struct ice_part *part, struct weir_column_range found,
                                struct weir_slice lower, struct weir_slice upper)
{
    struct ice_room rooms[4];
    struct weir_slice first[2], last[2];
    if (part->source_id != wanted->bound->field->id || !weir__ice_part_is_known(part) || part->transform == ICE_VOID) {
        return true;
    }
    struct weir_slice only = part->transform == ICE_BUCKET ? only_value_of(wanted, &rooms[0]) : weir_slice(NULL, 0);
    if (only.data != NULL && weir__ice_cell_fits(ICE_INT, lower) && weir__ice_cell_fits(ICE_INT, upper)) {
        struct weir_slice bucket = weir__ice_part_apply(part, only, &rooms[1]);
        found.has_values = weir__ice_cell_compare(ICE_INT, lower, bucket) <= 0 && weir__ice_cell_compare(ICE_INT, bucket, upper) <= 0;
    }
    span_of(part, lower, &rooms[0], first);
    span_of(part, upper, &rooms[2], last);
    if (first[0].data != NULL && last[1].data != NULL) {
        found.least = bound_of(wanted->bound, first[0]);
        found.greatest = bound_of(wanted->bound, last[1]);
    }
    return weir_column_ranges_meet(&found, &wanted->range);
}

bool weir__ice_may_need_manifest(const struct ice_pruner *pruner, const struct ice_manifest *manifest)
{
    const struct ice_spec *spec = weir__ice_table_spec(pruner->table, manifest->spec_id);
    bool may = true;
    for (uint32_t i = 0; may && spec != NULL && manifest->nsummaries == spec->count && i < spec->count; i++) {
        const struct ice_part_summary *summary = &manifest->summaries[i];
        const struct weir_column_range found = {.has_null = summary->has_null, .has_values = true};
        enum ice_kind kind = weir__ice_part_is_known(&spec->parts[i]) ? weir__ice_part_kind(&spec->parts[i]) : ICE_OTHER;
        struct ice_room lower, upper;
        for (uint32_t k = 0; may && k < pruner->count; k++) {
            may = may_need_partitions(&pruner->wanted[k], &spec->parts[i], found, weir__ice_cell_of_bound(kind, summary->lower, &lower),
                                      weir__ice_cell_of_bound(kind, summary->upper, &upper));
        }
    }
    return may;
}

/* --- files --- */

static bool may_need_values(const struct ice_wanted *wanted, const struct ice_statistics *known)
{
    if (known == NULL) {
        return true;
    }
    enum ice_kind kind = wanted->bound->field->kind;
    struct ice_room room;
    struct weir_column_range found = {.has_null = known->nulls != 0, .has_values = known->values <= 0 || known->nulls != known->values};
    found.least = bound_of(wanted->bound, weir__ice_cell_of_bound(kind, known->lower, &room));
    found.greatest = bound_of(wanted->bound, weir__ice_cell_of_bound(kind, known->upper, &room));
    return weir_column_ranges_meet(&found, &wanted->range);
}

bool weir__ice_may_need_file(const struct ice_pruner *pruner, const struct ice_file *data)
{
    const struct ice_spec *spec = weir__ice_table_spec(pruner->table, data->spec_id);
    bool may = true;
    for (const struct ice_wanted *wanted = pruner->wanted; may && wanted < pruner->wanted + pruner->count; wanted++) {
        struct weir_reader tuple = weir_reader(data->partition);
        may = may_need_values(wanted, weir__ice_file_statistics(data, wanted->bound->field->id));
        for (uint32_t i = 0; may && spec != NULL && i < spec->count; i++) {
            struct weir_slice cell = weir__ice_tuple_next(&tuple);
            const struct weir_column_range found = {.has_null = cell.data == NULL, .has_values = cell.data != NULL};
            may = tuple.failed || may_need_partitions(wanted, &spec->parts[i], found, cell, cell);
        }
    }
    return may;
}
