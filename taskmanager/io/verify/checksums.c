#include "taskmanager/io/verify/checksums.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/data/rowkey.h"
#include "common/plan/table_health.h"

enum { BUCKET_SHIFT = 58, SLOTS_MIN = 1024, ROOM_PARTS = 2 };

_Static_assert(WEIR_CHECKSUM_BUCKETS == 1 << (64 - BUCKET_SHIFT), "a bucket is the top bits of a hash");

/* Key groups use the top bits too, so a subtask usually has few buckets. */
static void add_row(struct weir_checksums *sums, uint64_t key, uint64_t row, uint64_t weight)
{
    struct weir_checksum_bucket *bucket = &sums->buckets[key >> BUCKET_SHIFT];
    bucket->rows += weight;
    bucket->digest += weight * row;
}

/* A u64 with a bit for each bucket that is not zero | u64 rows and u64 digest of each of those | u8 count | a u64 for so many columns. */
void weir_checksums_encode(const struct weir_checksums *sums, struct weir_buf *out)
{
    uint64_t used = 0;
    for (uint32_t i = 0; i < WEIR_CHECKSUM_BUCKETS; i++) {
        used |= (uint64_t)(sums->buckets[i].rows != 0 || sums->buckets[i].digest != 0) << i;
    }
    weir_buf_put_u64(out, used);
    for (uint32_t i = 0; i < WEIR_CHECKSUM_BUCKETS; i++) {
        if (((used >> i) & 1) != 0) {
            weir_buf_put_u64(out, sums->buckets[i].rows);
            weir_buf_put_u64(out, sums->buckets[i].digest);
        }
    }
    uint8_t count = WEIR_TARGET_COLUMN_BITS;
    while (count > 0 && sums->columns[count - 1] == 0) {
        count--;
    }
    weir_buf_put_u8(out, count);
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_u64(out, sums->columns[i]);
    }
}

void weir_checksums_add_encoded(struct weir_checksums *sums, struct weir_reader *reader)
{
    uint64_t used = weir_read_u64(reader);
    for (uint32_t i = 0; i < WEIR_CHECKSUM_BUCKETS; i++) {
        if (((used >> i) & 1) != 0) {
            sums->buckets[i].rows += weir_read_u64(reader);
            sums->buckets[i].digest += weir_read_u64(reader);
        }
    }
    uint8_t count = weir_read_u8(reader);
    reader->failed |= count > WEIR_TARGET_COLUMN_BITS;
    for (uint32_t i = 0; !reader->failed && i < count; i++) {
        sums->columns[i] += weir_read_u64(reader);
    }
}

uint64_t weir_checksums_signature(const struct weir_table_spec *table)
{
    uint64_t hash = table->nprimary_key;
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        hash = weir_hash_u64(table->primary_key[i], hash);
    }
    for (uint32_t i = 0; i < weir_schema_count(table->schema); i++) {
        struct weir_type type = weir_schema_field(table->schema, i)->type;
        type.not_null = false;
        hash = weir_hash_slice(weir_slice_str(type.id == WEIR_TYPE_VARCHAR ? "STRING" : weir_type_text(type).text), hash);
    }
    return hash;
}

/* --- sets of keys --- */

void weir_key_hashes_fini(struct weir_key_hashes *keys)
{
    weir_mem_uncharge(keys->mem, keys->capacity * sizeof(*keys->slots));
    weir_free(keys->slots);
    *keys = (struct weir_key_hashes){.mem = keys->mem};
}

/* The slot that has the key, or else is free for it. The set has slots, and the key is not 0. */
static uint64_t *find_slot(const struct weir_key_hashes *keys, uint64_t key)
{
    size_t mask = keys->capacity - 1, at = (key >> 1) & mask;
    while (keys->slots[at] != 0 && keys->slots[at] != key) {
        at = (at + 1) & mask;
    }
    return &keys->slots[at];
}

/* False if the set had the key. */
static bool insert(struct weir_key_hashes *keys, uint64_t key)
{
    weir_assert(key != 0 && keys->count + 1 < keys->capacity);
    uint64_t *slot = find_slot(keys, key);
    bool is_new = *slot == 0;
    *slot = key;
    keys->count += is_new;
    return is_new;
}

static bool has_room(size_t capacity, uint64_t count)
{
    return count <= capacity / 4 * 3;
}

bool weir_key_hashes_reserve(struct weir_key_hashes *keys, uint64_t more)
{
    if (has_room(keys->capacity, keys->count + more)) {
        return true;
    }
    size_t capacity = SLOTS_MIN, capacity_max = weir_mem_room(keys->mem) / ROOM_PARTS / sizeof(*keys->slots);
    while (capacity <= capacity_max && !has_room(capacity, keys->count + more)) {
        capacity *= 2;
    }
    if (capacity > capacity_max) {
        return false;
    }
    struct weir_key_hashes old = *keys;
    weir_mem_charge(keys->mem, capacity * sizeof(*keys->slots));
    *keys = (struct weir_key_hashes){.mem = old.mem, .slots = weir_calloc(capacity, sizeof(*keys->slots)), .capacity = capacity};
    for (size_t i = 0; i < old.capacity; i++) {
        if (old.slots[i] != 0) {
            (void)insert(keys, old.slots[i]);
        }
    }
    weir_key_hashes_fini(&old);
    return true;
}

/* --- rows --- */

/* For each logical row of a batch. */
struct hashes {
    uint32_t count;
    uint64_t *keys;  /* odd */
    uint64_t *cells; /* of the last column that was added */
    uint64_t *rows;  /* the sum of those columns */
};

static struct hashes hash_keys(const struct weir_table_spec *table, const struct weir_batch *batch, struct weir_arena *arena)
{
    uint32_t count = weir_batch_rows(batch);
    size_t bytes = count * sizeof(uint64_t);
    struct hashes hashes = {count, weir_arena_alloc(arena, bytes), weir_arena_alloc(arena, bytes), weir_arena_alloc(arena, bytes)};
    weir_rowkeys_hash(batch, table->primary_key, table->nprimary_key, arena, hashes.keys);
    for (uint32_t i = 0; i < count; i++) {
        hashes.keys[i] |= 1;
        hashes.rows[i] = 0;
    }
    return hashes;
}

/* A value is hashed like a key, so 0.0 equals -0.0, and all NaNs are equal. */
static void add_column(struct hashes *hashes, const struct weir_batch *batch, uint32_t column, struct weir_arena *arena)
{
    uint64_t seed = weir_hash_u64(column, 0);
    weir_rowkeys_hash(batch, &column, 1, arena, hashes->cells);
    for (uint32_t i = 0; i < hashes->count; i++) {
        hashes->cells[i] = weir_hash_u64(weir_hash_u64(hashes->cells[i], seed), hashes->keys[i]);
        hashes->rows[i] += hashes->cells[i];
    }
}

/* Each row counts once, not at all, or minus once, as its weight says. */
static void add_cells(struct weir_checksums *sums, uint32_t column, const struct hashes *hashes, const uint64_t *weights)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < hashes->count; i++) {
        sum += weights[i] * hashes->cells[i];
    }
    sums->columns[weir_target_column_bit(column)] += sum;
}

void weir_checksums_note_changes(struct weir_checksums *sums, struct weir_checksum_journal *journal, const struct weir_table_spec *table,
                                 const struct weir_batch *batch, struct weir_arena *arena)
{
    if (journal != NULL && !journal->has_overflowed && !weir_key_hashes_reserve(&journal->changed, weir_batch_rows(batch))) {
        journal->has_overflowed = true;
        weir_key_hashes_fini(&journal->changed);
    }
    bool has_journal = journal != NULL && !journal->has_overflowed;
    struct hashes hashes = hash_keys(table, batch, arena);
    const uint16_t *sel = weir_batch_sel(batch);
    const uint8_t *kinds = weir_batch_kinds(batch);
    uint64_t *weights = weir_arena_alloc(arena, hashes.count * sizeof(*weights));
    uint64_t *journal_weights = weir_arena_alloc(arena, hashes.count * sizeof(*journal_weights));
    for (uint32_t i = 0; i < hashes.count; i++) {
        uint8_t kind = kinds == NULL ? WEIR_INSERT : kinds[sel != NULL ? sel[i] : i];
        bool retracts = kind == WEIR_UPDATE_BEFORE || kind == WEIR_DELETE;
        weights[i] = retracts ? UINT64_MAX : 1;
        /* A key's first change retracts the row that it had at the start, if it had one. */
        journal_weights[i] = has_journal && insert(&journal->changed, hashes.keys[i]) && retracts ? UINT64_MAX : 0;
    }
    for (uint32_t column = 0; column < batch->ncols; column++) {
        add_column(&hashes, batch, column, arena);
        add_cells(sums, column, &hashes, weights);
        if (has_journal) {
            add_cells(&journal->unchanged, column, &hashes, journal_weights);
        }
    }
    for (uint32_t i = 0; i < hashes.count; i++) {
        add_row(sums, hashes.keys[i], hashes.rows[i], weights[i]);
        if (has_journal) {
            add_row(&journal->unchanged, hashes.keys[i], hashes.rows[i], journal_weights[i]);
        }
    }
}

/* The checksums | a u64 for each changed key. */
void weir_checksum_journal_encode(const struct weir_checksum_journal *journal, struct weir_buf *out)
{
    weir_assert(!journal->has_overflowed);
    weir_checksums_encode(&journal->unchanged, out);
    for (size_t i = 0; i < journal->changed.capacity; i++) {
        if (journal->changed.slots[i] != 0) {
            weir_buf_put_u64(out, journal->changed.slots[i]);
        }
    }
}

bool weir_checksum_journal_add_encoded(struct weir_checksum_journal *sum, struct weir_slice bytes)
{
    struct weir_reader reader = weir_reader(bytes);
    weir_checksums_add_encoded(&sum->unchanged, &reader);
    reader.failed |= reader.rest.len % sizeof(uint64_t) != 0 ||
                     !has_room(sum->changed.capacity, sum->changed.count + (reader.rest.len / sizeof(uint64_t)));
    while (!reader.failed && reader.rest.len > 0) {
        (void)insert(&sum->changed, weir_read_u64(&reader) | 1);
    }
    return !reader.failed;
}

/* --- comparing --- */

/* The key is part of every hash, so it cannot be skipped. */
static uint64_t find_skipped(const struct weir_table_spec *table, struct weir_target_conversions conversions)
{
    uint64_t skipped = conversions.usual;
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        skipped &= ~(UINT64_C(1) << weir_target_column_bit(table->primary_key[i]));
    }
    return skipped;
}

static bool has_column(uint64_t columns, uint32_t column)
{
    return ((columns >> weir_target_column_bit(column)) & 1) != 0;
}

void weir_row_hashes_append(const struct weir_table_spec *table, struct weir_target_conversions conversions, const struct weir_batch *batch,
                            struct weir_arena *arena, struct weir_buf *out)
{
    uint64_t skipped = find_skipped(table, conversions);
    struct hashes hashes = hash_keys(table, batch, arena);
    for (uint32_t column = 0; column < batch->ncols; column++) {
        if (!has_column(skipped, column)) {
            add_column(&hashes, batch, column, arena);
        }
    }
    for (uint32_t i = 0; i < hashes.count; i++) {
        weir_buf_put_u64(out, hashes.keys[i]);
        weir_buf_put_u64(out, hashes.rows[i]);
    }
}

void weir_checksums_add_unchanged(struct weir_checksums *found, const struct weir_checksum_journal *journal, struct weir_slice row_hashes)
{
    for (size_t at = 0; at + WEIR_ROW_HASHES_BYTES <= row_hashes.len; at += WEIR_ROW_HASHES_BYTES) {
        uint64_t key = weir_le_get_u64(row_hashes.data + at) | 1;
        if (journal->changed.count == 0 || *find_slot(&journal->changed, key) == 0) {
            add_row(found, key, weir_le_get_u64(row_hashes.data + at + sizeof(key)), 1);
        }
    }
}

static void name_columns(struct weir_verify_findings *findings, enum weir_verify_count kind, const char *remark,
                         const struct weir_schema *schema, uint64_t columns)
{
    struct weir_buf text = {0};
    for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
        if (has_column(columns, i)) {
            weir_buf_put_fmt(&text, "%s%s", text.len == 0 ? remark : ", ", weir_schema_field(schema, i)->name);
        }
    }
    if (text.len > 0) {
        struct weir_verify_example *example = &findings->examples[findings->nexamples++];
        example->kind = kind;
        weir_buf_put_u8(&text, 0);
        weir_table_health_set_text(example->key, sizeof(example->key), (const char *)text.data);
    }
    weir_buf_fini(&text);
}

/* A bucket's digest covers all columns. If some are skipped, only the sums over the whole table can be compared. */
struct weir_verify_findings weir_checksums_compare(const struct weir_table_spec *table, struct weir_target_conversions conversions,
                                                   const struct weir_checksum_journal *journal, const struct weir_checksums *found)
{
    struct weir_verify_findings findings = {.counts = {[WEIR_VERIFY_SKIPPED] = journal->changed.count}};
    uint64_t skipped = find_skipped(table, conversions), difference = 0;
    for (uint32_t i = 0; i < WEIR_CHECKSUM_BUCKETS; i++) {
        const struct weir_checksum_bucket *expected = &journal->unchanged.buckets[i], *actual = &found->buckets[i];
        int64_t surplus = (int64_t)(actual->rows - expected->rows);
        findings.counts[WEIR_VERIFY_COMPARED] += expected->rows;
        findings.counts[WEIR_VERIFY_EXTRA] += surplus > 0 ? actual->rows - expected->rows : 0;
        findings.counts[WEIR_VERIFY_MISSING] += surplus < 0 ? expected->rows - actual->rows : 0;
        findings.counts[WEIR_VERIFY_DIFFERENT] += skipped == 0 && surplus == 0 && actual->digest != expected->digest;
        difference += actual->digest;
    }
    for (uint32_t i = 0; i < WEIR_TARGET_COLUMN_BITS; i++) {
        difference -= has_column(skipped, i) ? 0 : journal->unchanged.columns[i];
    }
    findings.counts[WEIR_VERIFY_DIFFERENT] += !weir_verify_findings_differ(&findings) && difference != 0;
    name_columns(&findings, WEIR_VERIFY_SKIPPED, "columns that the server converts: ", table->schema, skipped);
    if (weir_verify_findings_differ(&findings)) {
        name_columns(&findings, WEIR_VERIFY_DIFFERENT, "perhaps because the server converts ", table->schema,
                     (conversions.usual | conversions.possible) & ~skipped);
    }
    return findings;
}
