/*
 * A state on disk with RocksDB's writer, real files and a real budget: what it costs, and what
 * becomes of damage. op_host_test holds its results against a model.
 */
#include "common/base/hash.h"
#include "common/base/level.h"
#include "common/base/rand.h"
#include "common/fs/fs_local.h"
#include "taskmanager/state/disk/layer_writer.h"
#include "taskmanager/state/disk/merge_plan.h"
#include "taskmanager/state/rocks.h"
#include "taskmanager/state/states.h"
#include "tests/lib/hot_assert.h"
#include "tests/lib/temp_dir.h"
#include "tests/lib/unit.h"

#include <fcntl.h>
#include <ftw.h>
#include <unistd.h>

enum { BUDGET_BYTES = 8 << 20, RUN_BYTES = 256 << 10, ROWS = 500, PAYLOAD_BYTES = 200, KEYS = 100 * ROWS, NO_LIMIT = 1 << 30 };

struct world {
    struct weir_executor executor; /* first member */
    char dir[WEIR_TEMP_DIR_MAX];
    struct weir_fs *fs;
    struct weir_mem *whole, *mem;
    struct weir_state_backend *backend;
    struct weir_effort effort;
    struct weir_disk_figures figures;
    uint64_t state_bytes;
    struct weir_states *states;
    struct weir_state *state;
    struct weir_combiner combiner;
    bool is_partition_key, restores_lazily;
    struct weir_work *download; /* runs only when the test says so */
    uint32_t attempt, parallelism;
    uint64_t checkpoint;
    struct weir_buf saved;
    uint64_t peak_bytes;
    uint32_t counts[KEYS];
    struct weir_rand rand;
    struct weir_error err;
};

static void execute(struct weir_executor *executor, struct weir_work *work)
{
    if (executor != NULL && work->is_bulk) {
        ((struct world *)executor)->download = work;
        return;
    }
    work->run(work);
    work->in_flight = false;
    work->done(work);
}

/* False: no download was waiting. */
static bool download_some(struct world *world)
{
    struct weir_work *work = world->download;
    world->download = NULL;
    if (work != NULL) {
        execute(NULL, work);
    }
    return work != NULL;
}

static void reopen(struct world *world)
{
    (void)download_some(world);
    weir_states_destroy(world->states);
    world->states = weir_states_create(&(struct weir_states_env){
        .keyed = {.backend = world->backend, .executor = &world->executor, .fs = world->fs, .mem = world->mem, .checkpoints_dir = world->dir,
                  .job_id = "job", .uid = "count", .attempt = ++world->attempt, .level = WEIR_LEVEL_NEWEST, .figures = &world->figures,
                  .effort = &world->effort, .restores_lazily = world->restores_lazily},
        .parallelism = world->parallelism, .max_parallelism = 16, .effort = &world->effort, .state_bytes = &world->state_bytes});
    world->state = weir_states_add(world->states, &(struct weir_state_desc){
        .name = "counts", .payload_bytes = PAYLOAD_BYTES, .is_partition_key = world->is_partition_key, .codec.combiner = world->combiner});
}

static struct world *world_create(void)
{
    struct world *world = weir_calloc(1, sizeof(*world));
    world->executor.submit = execute;
    world->parallelism = 1;
    weir_temp_dir(world->dir, "disk");
    world->fs = weir_fs_local_create();
    world->whole = weir_mem_create("whole", BUDGET_BYTES, NULL);
    world->mem = weir_mem_create("job", 0, world->whole);
    world->effort.step_end = UINT64_MAX;
    weir_rand_init(&world->rand, 5);
    ck_assert_int_eq(weir_rocks_backend_open(world->dir, NULL, 0, &world->backend, &world->err), WEIR_OK);
    world->backend->spills = true;
    world->backend->run_bytes = RUN_BYTES;
    reopen(world);
    return world;
}

static int remove_one(const char *path, const struct stat *stat, int kind, struct FTW *ftw)
{
    (void)stat;
    (void)kind;
    (void)ftw;
    return remove(path);
}

static void world_destroy(struct world *world)
{
    (void)download_some(world);
    weir_states_destroy(world->states);
    ck_assert_uint_eq(world->figures.disk_bytes, 0);
    weir_rocks_backend_close(world->backend);
    weir_mem_unref(world->mem);
    weir_mem_destroy(world->whole);
    weir_fs_local_destroy(world->fs);
    ck_assert_int_eq(nftw(world->dir, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
    weir_buf_fini(&world->saved);
    weir_free(world);
}

static void upkeep(struct world *world, enum weir_upkeep kind)
{
    bool any = false;
    WEIR_HOT_ASSERT(weir_states_upkeep(world->states, kind, &any, &world->err) == WEIR_OK);
}

/* Counts a batch of keys: those from `first` on, or random ones if that is KEYS. The rest of a payload does not pack. */
static enum weir_rc count_keys(struct world *world, uint64_t first)
{
    uint64_t numbers[ROWS], hashes[ROWS];
    struct weir_slice keys[ROWS];
    uint8_t *payloads[ROWS];
    do {
        upkeep(world, WEIR_UPKEEP_ALL);
    } while (weir_states_lack_room(world->states));
    for (uint32_t i = 0; i < ROWS; i++) {
        numbers[i] = first < KEYS ? first + i : weir_rand_below(&world->rand, KEYS);
        keys[i] = weir_slice(&numbers[i], sizeof(numbers[i]));
        hashes[i] = weir_hash_slice(keys[i], 0);
    }
    enum weir_rc rc = weir_state_get(world->state, &(struct weir_state_rows){.hashes = hashes, .keys = keys, .count = ROWS}, payloads, NULL, &world->err);
    for (uint32_t i = 0; rc == WEIR_OK && i < ROWS; i++) {
        uint64_t *words = (uint64_t *)(void *)payloads[i];
        WEIR_HOT_ASSERT(words[0] == world->counts[numbers[i]] || world->combiner.combine != NULL);
        words[0]++;
        world->counts[numbers[i]]++;
        for (uint32_t k = 1; k < PAYLOAD_BYTES / 8; k++) {
            words[k] = weir_rand_u64(&world->rand);
        }
    }
    world->peak_bytes = weir_mem_held(world->mem) > world->peak_bytes ? weir_mem_held(world->mem) : world->peak_bytes;
    return rc;
}

static void fill(struct world *world)
{
    for (uint64_t first = 0; first < KEYS; first += ROWS) {
        ck_assert_int_eq(count_keys(world, first), WEIR_OK);
    }
}

static char *checkpoint_dir_copy(const struct world *world)
{
    return weir_strfmt("%s/job/chk-%llu", world->dir, (unsigned long long)world->checkpoint);
}

/* Returns the bytes that it has uploaded. */
static uint64_t take_checkpoint(struct world *world)
{
    while (weir_states_are_spilling(world->states)) {
        upkeep(world, WEIR_UPKEEP_EVICT);
    }
    world->checkpoint++;
    char *dir = checkpoint_dir_copy(world);
    ck_assert_int_eq(weir_fs_mkdirs(world->fs, dir, &world->err), WEIR_OK);
    weir_free(dir);
    weir_buf_clear(&world->saved);
    weir_states_snapshot(world->states, world->checkpoint, &world->saved);
    enum weir_rc rc;
    for (bool any = false; (rc = weir_states_background(world->states, &world->saved, &any, &world->err)) == WEIR_AGAIN;) {
    }
    ck_assert_msg(rc == WEIR_OK, "%s", world->err.text);
    weir_states_notify(world->states, world->checkpoint);
    return weir_states_new_bytes(world->states);
}

static enum weir_rc restart(struct world *world)
{
    reopen(world);
    char *dir = checkpoint_dir_copy(world);
    enum weir_rc rc = weir_states_restore(world->states, world->checkpoint, dir, weir_buf_slice(&world->saved), &world->err);
    while (rc == WEIR_AGAIN) {
        rc = weir_states_resume(world->states, &world->err);
    }
    weir_free(dir);
    return rc;
}

START_TEST(a_state_stays_within_the_budget_and_new_keys_cost_no_read)
{
    struct world *world = world_create();
    fill(world);
    ck_assert_uint_gt(world->figures.disk_bytes, BUDGET_BYTES / 2);
    ck_assert_uint_eq(world->figures.keys_fetched, 0);
    fill(world);
    ck_assert_uint_gt(world->figures.keys_fetched, KEYS / 2);
    ck_assert_uint_eq(weir_state_size(world->state), KEYS);
    ck_assert_uint_le(world->peak_bytes, 2 * BUDGET_BYTES); /* one batch may double two segments of 2 MiB */
    ck_assert_uint_le(weir_mem_held(world->mem), BUDGET_BYTES);
    world_destroy(world);
}
END_TEST

START_TEST(a_restore_without_memory_advises_spilling)
{
    struct world *world = world_create();
    fill(world);
    (void)take_checkpoint(world);
    world->backend->spills = false;
    ck_assert_int_eq(restart(world), WEIR_RESOURCE);
    ck_assert_ptr_nonnull(strstr(world->err.text, "no memory to restore more than"));
    ck_assert_str_eq(strstr(world->err.text, "raise"),
                     "raise taskmanager.memory.size, or let state go to disk (taskmanager.state.spill, and taskmanager.tmp.dir on a disk)");
    world_destroy(world);
}
END_TEST

START_TEST(doubling_the_parallelism_rewrites_no_run) /* LAYERWRITER-1 */
{
    struct world *world = world_create();
    world->is_partition_key = true;
    reopen(world);
    fill(world);
    uint64_t whole_bytes = take_checkpoint(world);
    world->parallelism = 2u << _i;
    ck_assert_int_eq(restart(world), WEIR_OK);
    uint64_t own_bytes = whole_bytes / world->parallelism;
    ck_assert_uint_lt(take_checkpoint(world), own_bytes / 50);
    ck_assert_uint_gt(world->figures.disk_bytes, own_bytes / 10 * 9);
    world_destroy(world);
}
END_TEST

START_TEST(checkpoints_upload_evenly_and_little_more_than_what_changed)
{
    enum { CHECKPOINTS = 200, CHANGED_BYTES = ROWS * (PAYLOAD_BYTES + 36) };
    struct world *world = world_create();
    fill(world);
    uint64_t state_bytes = take_checkpoint(world);
    uint64_t total = 0, peak = 0;
    for (uint32_t i = 0; i < CHECKPOINTS; i++) {
        ck_assert_int_eq(count_keys(world, KEYS), WEIR_OK);
        for (uint32_t step = 0; step < 100; step++) {
            upkeep(world, WEIR_UPKEEP_ALL);
        }
        uint64_t bytes = take_checkpoint(world);
        total += bytes;
        peak = bytes > peak ? bytes : peak;
        WEIR_HOT_ASSERT(world->figures.disk_bytes < state_bytes * 5 / 2);
    }
    ck_assert_uint_le(total / CHECKPOINTS, 4 * CHANGED_BYTES);
    ck_assert_uint_le(peak, 10 * total / CHECKPOINTS);
    ck_assert_int_eq(restart(world), WEIR_OK);
    ck_assert_uint_eq(take_checkpoint(world), 0);
    fill(world);
    world_destroy(world);
}
END_TEST

/* --- blind writes ------------------------------------------------------------------------------ */

static enum weir_rc add_counts(const void *ctx, const struct weir_slice *values, size_t count, struct weir_buf *out, struct weir_error *err)
{
    (void)ctx;
    (void)err;
    uint64_t sum = 0;
    for (size_t i = 0; i < count; i++) {
        sum += weir_le_get_u64(values[i].data);
    }
    weir_buf_put_u64(out, sum);
    weir_buf_put(out, values[0].data + sizeof(sum), values[0].len - sizeof(sum));
    return WEIR_OK;
}

static void make_blind(struct world *world)
{
    world->combiner.combine = add_counts;
    reopen(world);
}

/* Spills, evictions and merges go on meanwhile. Returns whether the walk had to wait. */
static bool expect_all_counts(struct world *world)
{
    bool waits = !weir_state_can_walk(world->state);
    weir_states_rest(world->states);
    while (!weir_states_wake(world->states)) {
        upkeep(world, WEIR_UPKEEP_BACKGROUND);
    }
    uint64_t keys_left = 0;
    for (uint32_t key = 0; key < KEYS; key++) {
        keys_left += world->counts[key] > 0;
    }
    ck_assert_uint_ge(weir_state_size(world->state), keys_left);
    struct weir_state_walk walk;
    weir_state_walk_init(&walk, world->state, 0);
    for (struct weir_state_entry entry; weir_state_walk_next(&walk, &entry); keys_left--) {
        WEIR_HOT_ASSERT_EQ(weir_le_get_u64(entry.payload), world->counts[weir_le_get_u64(entry.key.data)]);
        if (keys_left % 2000 == 0) {
            upkeep(world, WEIR_UPKEEP_ALL);
        }
    }
    weir_state_walk_fini(&walk);
    ck_assert_uint_eq(keys_left, 0);
    return waits;
}

START_TEST(blind_writes_read_nothing_count_once_and_do_not_pile_up)
{
    struct world *world = world_create();
    world->restores_lazily = _i;
    make_blind(world);
    fill(world);
    uint64_t state_bytes = take_checkpoint(world);
    uint32_t waits = 0;
    for (uint32_t batch = 1; batch <= 1000; batch++) {
        ck_assert_int_eq(count_keys(world, KEYS), WEIR_OK);
        if (batch % 200 == 0 || (waits < 3 && !weir_state_can_walk(world->state))) {
            waits += expect_all_counts(world);
        }
        for (uint32_t step = 0; step < 10; step++) {
            upkeep(world, WEIR_UPKEEP_BACKGROUND);
        }
        (void)download_some(world);
        WEIR_HOT_ASSERT(world->figures.disk_bytes < 5 * state_bytes);
        if (batch % 37 == 0) { /* some in the middle of a merge */
            (void)take_checkpoint(world);
        }
        if (batch % (4 * 37) == 0) {
            ck_assert_int_eq(restart(world), WEIR_OK);
        }
    }
    ck_assert_uint_ge(waits, 3);
    ck_assert_uint_eq(world->figures.keys_fetched, 0);
    world_destroy(world);
}
END_TEST

START_TEST(partial_values_are_never_taken_for_whole_ones)
{
    struct world *world = world_create();
    fill(world);
    (void)take_checkpoint(world);
    world->combiner.combine = add_counts;
    ck_assert_msg(restart(world) == WEIR_OK, "%s", world->err.text); /* through the table, in the order of hashes, as from a savepoint */
    fill(world);
    (void)take_checkpoint(world);
    (void)expect_all_counts(world);
    world->combiner.combine = NULL;
    ck_assert_int_eq(restart(world), WEIR_CORRUPT);
    world_destroy(world);
}
END_TEST

/* --- neighbours and damage --------------------------------------------------------------------- */

START_TEST(a_small_neighbour_is_not_asked_to_give_way)
{
    struct weir_mem *whole = weir_mem_create("whole", NO_LIMIT, NULL);
    struct weir_mem *mem = weir_mem_create("job", 0, whole);
    uint64_t large = 0, small = 0;
    weir_mem_charge(mem, NO_LIMIT / 10 * 8);
    weir_mem_note_spillable(mem, &large, NO_LIMIT / 10 * 7);
    weir_mem_note_spillable(mem, &small, NO_LIMIT / 10);
    ck_assert_int_eq(weir_mem_pressure(mem, large), WEIR_MEM_HIGH);
    ck_assert_int_eq(weir_mem_pressure(mem, small), WEIR_MEM_AT_EASE);
    ck_assert(weir_mem_try_charge(mem, NO_LIMIT / 4));
    ck_assert(!weir_mem_overdrawn(mem));
    ck_assert_int_eq(weir_mem_pressure(mem, large), WEIR_MEM_FULL);
    ck_assert_int_eq(weir_mem_pressure(mem, small), WEIR_MEM_FULL);
    weir_mem_note_spillable(mem, &large, 0);
    weir_mem_note_spillable(mem, &small, 0);
    weir_mem_uncharge(mem, weir_mem_held(mem));
    weir_mem_unref(mem);
    weir_mem_destroy(whole);
}
END_TEST

static void flip(const char *path, uint64_t offset)
{
    uint8_t byte = 0;
    int fd = open(path, O_RDWR);
    WEIR_HOT_ASSERT(pread(fd, &byte, 1, (off_t)offset) == 1);
    byte ^= 0x10;
    WEIR_HOT_ASSERT(pwrite(fd, &byte, 1, (off_t)offset) == 1 && close(fd) == 0);
}

static struct world *restore_lazily(void)
{
    struct world *world = world_create();
    world->restores_lazily = true;
    fill(world);
    ck_assert_int_eq(count_keys(world, KEYS), WEIR_OK);
    (void)take_checkpoint(world);
    ck_assert_int_eq(restart(world), WEIR_OK);
    return world;
}

static enum weir_rc check_random_key(struct world *world)
{
    uint64_t number = weir_rand_below(&world->rand, KEYS);
    struct weir_slice key = weir_slice(&number, sizeof(number));
    uint64_t hash = weir_hash_slice(key, 0);
    uint8_t *payload;
    enum weir_rc rc = weir_state_get(world->state, &(struct weir_state_rows){.hashes = &hash, .keys = &key, .count = 1}, &payload, NULL, &world->err);
    WEIR_HOT_ASSERT(rc != WEIR_OK || weir_le_get_u64(payload) == world->counts[number]);
    return rc;
}

/* Loading makes a hard link to the checkpoint's file. */
static int stop_at_loaded_run(const char *path, const struct stat *stat, int kind, struct FTW *ftw)
{
    (void)path;
    (void)ftw;
    return kind == FTW_F && stat->st_nlink > 1;
}

START_TEST(a_lazy_restore_answers_lookups_and_takes_checkpoints_before_the_download)
{
    struct world *world = restore_lazily();
    for (uint32_t i = 0; i < 30; i++) {
        ck_assert_int_eq(check_random_key(world), WEIR_OK);
    }
    ck_assert_int_eq(nftw(world->dir, stop_at_loaded_run, 8, FTW_PHYS), 0);
    ck_assert_uint_lt(take_checkpoint(world), RUN_BYTES / 10);
    ck_assert_ptr_nonnull(world->download);
    ck_assert_int_eq(restart(world), WEIR_OK);
    do {
        ck_assert_int_eq(count_keys(world, KEYS), WEIR_OK);
    } while (download_some(world));
    ck_assert_int_eq(nftw(world->dir, stop_at_loaded_run, 8, FTW_PHYS), 1);
    fill(world);
    world_destroy(world);
}
END_TEST

static int damage_run(const char *path, const struct stat *stat, int kind, struct FTW *ftw)
{
    (void)ftw;
    for (off_t offset = 0; kind == FTW_F && strstr(path, "/shared/") != NULL && offset < stat->st_size / 2; offset += 1000) {
        flip(path, (uint64_t)offset);
    }
    return 0;
}

/* _i: whether a lookup finds the damage, or else the download. */
START_TEST(a_lazy_restore_names_a_damaged_file)
{
    struct world *world = restore_lazily();
    ck_assert_int_eq(nftw(world->dir, damage_run, 8, FTW_PHYS), 0);
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < 30; i++) {
        bool any = download_some(world);
        rc = _i ? check_random_key(world) : weir_states_upkeep(world->states, WEIR_UPKEEP_ALL, &any, &world->err);
    }
    ck_assert_int_eq(rc, WEIR_CORRUPT);
    ck_assert_msg(strstr(world->err.text, "/job/shared/") != NULL, "%s", world->err.text);
    world_destroy(world);
}
END_TEST

/* Reads a run anew. Returns a hash of its rows, or 0 if it is found damaged. */
static uint64_t read_anew(const struct weir_run_file *written)
{
    struct weir_error err;
    struct weir_run_file *run = weir_run_file_create(written->home);
    WEIR_HOT_ASSERT(link(written->path, run->path) == 0);
    run->rows = written->rows;
    run->first = written->first;
    run->last = written->last;
    uint64_t hash = 0;
    if (weir_run_file_open(run, &err) == WEIR_OK && weir_run_file_index(run, &err) == WEIR_OK) {
        struct weir_run_reader reader = {0};
        weir_run_reader_begin(&reader, run, 0, run->nblocks, 1);
        for (struct weir_run_row row; weir_run_reader_next(&reader, &row, &err) == WEIR_OK;) {
            hash = weir_hash_slice(row.value, weir_hash_slice(row.key, hash + row.erased));
        }
        weir_run_reader_fini(&reader);
    } else {
        WEIR_HOT_ASSERT(err.rc == WEIR_CORRUPT && strstr(err.text, run->path) != NULL);
    }
    weir_run_file_destroy(run);
    return hash;
}

/* _i: whether the run is packed. A byte that nobody reads, such as one of the properties, changes nothing. */
START_TEST(a_flipped_byte_in_a_run_is_named_or_harmless)
{
    struct world *world = world_create();
    struct weir_run_home home = {.fs = world->fs, .backend = world->backend, .dir = world->dir, .unpacked_bytes = _i ? 0 : NO_LIMIT};
    struct weir_layer_writer writer = {.home = &home};
    ck_assert_int_eq(world->backend->create(world->backend, "writer", NULL, &writer.store, &world->err), WEIR_OK);
    struct weir_buf key = {0};
    uint64_t expected = 0;
    for (uint64_t i = 0; i < 100; i++) {
        weir_state_key_make(&key, (int64_t)i / 40 - 1, i << 50, weir_slice_str("key"));
        struct weir_run_row row = {.key = weir_buf_slice(&key), .erased = i % 7 == 0};
        row.value = weir_slice_str(row.erased ? "" : "a value, a value, a value, a value");
        ck_assert_int_eq(weir_layer_writer_add(&writer, &row, &world->err), WEIR_OK);
        expected = weir_hash_slice(row.value, weir_hash_slice(row.key, expected + row.erased));
    }
    ck_assert_int_eq(weir_layer_writer_end_run(&writer, &world->err), WEIR_OK);
    const struct weir_run_file *run = writer.runs.items[0];
    ck_assert_uint_gt(run->nblocks, 1);
    ck_assert_uint_eq(read_anew(run), expected);
    for (uint64_t offset = 0; offset < run->bytes; offset++) {
        flip(run->path, offset);
        uint64_t found = read_anew(run);
        WEIR_HOT_ASSERT(found == 0 || (found == expected && offset >= run->offsets[run->nblocks]));
        flip(run->path, offset);
    }
    weir_buf_fini(&key);
    writer.store->vtable->close(writer.store);
    weir_layer_writer_fini(&writer);
    world_destroy(world);
}
END_TEST

START_TEST(a_list_of_layers_that_is_cut_or_changed_crashes_nothing)
{
    struct world *world = world_create();
    world->backend->spills_from_entries = 1;
    for (uint64_t first = 0; first < 2 * ROWS; first += ROWS) {
        ck_assert_int_eq(count_keys(world, first), WEIR_OK);
    }
    take_checkpoint(world);
    for (size_t len = world->saved.len, at = 0; at < len; at++) {
        world->saved.len = at;
        WEIR_HOT_ASSERT(restart(world) != WEIR_OK);
        world->saved.len = len;
        world->saved.data[at] ^= 0x81;
        (void)!restart(world);
        world->saved.data[at] ^= 0x81;
    }
    ck_assert_int_eq(restart(world), WEIR_OK);
    world_destroy(world);
}
END_TEST

START_TEST(a_state_that_only_grows_is_rewritten_about_once_in_nine)
{
    struct weir_layer_size layers[WEIR_MERGE_FROM_LAYERS];
    size_t count = 0;
    uint64_t rewritten = 0;
    for (uint64_t spills = 1; spills <= 512; spills++) {
        layers[count++] = (struct weir_layer_size){.bytes = 1000, .rows = 10};
        ck_assert(!weir_merge_plan_base(layers, count, spills * 10, 0));
        size_t first;
        if (weir_merge_plan_neighbours(layers, count, false, &first)) {
            for (size_t i = 1; i < WEIR_MERGE_LAYERS; i++) {
                layers[first].bytes += layers[first + i].bytes;
                layers[first].rows += layers[first + i].rows;
            }
            count -= WEIR_MERGE_LAYERS - 1;
            memmove(layers + first + 1, layers + first + WEIR_MERGE_LAYERS, (count - first - 1) * sizeof(*layers));
            rewritten += layers[first].bytes;
        }
    }
    ck_assert_uint_le(rewritten, 3 * 512 * 1000);
    ck_assert(weir_merge_plan_base(layers, count, 512 * 10 / 2, 0));
}
END_TEST

Suite *disk_suite(void);
Suite *disk_suite(void)
{
    Suite *suite = suite_create("disk");
    TCase *tcase = tcase_create("disk");
    tcase_add_test(tcase, a_state_stays_within_the_budget_and_new_keys_cost_no_read);
    tcase_add_test(tcase, a_restore_without_memory_advises_spilling);
    tcase_add_loop_test(tcase, doubling_the_parallelism_rewrites_no_run, 0, 2);
    tcase_add_test(tcase, checkpoints_upload_evenly_and_little_more_than_what_changed);
    tcase_add_loop_test(tcase, blind_writes_read_nothing_count_once_and_do_not_pile_up, 0, 2);
    tcase_add_test(tcase, a_lazy_restore_answers_lookups_and_takes_checkpoints_before_the_download);
    tcase_add_loop_test(tcase, a_lazy_restore_names_a_damaged_file, 0, 2);
    tcase_add_test(tcase, partial_values_are_never_taken_for_whole_ones);
    tcase_add_test(tcase, a_small_neighbour_is_not_asked_to_give_way);
    tcase_add_loop_test(tcase, a_flipped_byte_in_a_run_is_named_or_harmless, 0, 2);
    tcase_add_test(tcase, a_list_of_layers_that_is_cut_or_changed_crashes_nothing);
    tcase_add_test(tcase, a_state_that_only_grows_is_rewritten_about_once_in_nine);
    suite_add_tcase(suite, tcase);
    return suite;
}
