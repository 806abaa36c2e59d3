#include "taskmanager/connectors/iceberg/ice_index.h"

#include "common/base/assert.h"
#include "common/base/hmap.h"
#include "common/base/vec.h"
#include "taskmanager/connectors/iceberg/ice_sorter.h"

enum {
    BLOCK_BYTES = 8 << 10,
    GROWTH = 3, /* a run has at least so many times the entries of all younger ones */
    RUNS_MAX = 64,
};

struct file {
    uint32_t number;
    uint64_t rows;
    char *path;
};

/* An entry's value is its file's number and its position, as two u32 in the machine's order. */
struct ice_index {
    const struct ice_scratch *scratch;
    struct file *files; /* by number, which is never used again */
    size_t nfiles, nkept, files_cap;
    uint32_t next_number;
    struct weir_hmap *paths; /* of the kept files */
    struct ice_sorter *added;
    struct ice_run *runs[RUNS_MAX]; /* oldest first */
    struct ice_run_reader readers[RUNS_MAX];
    size_t nruns;
};

struct ice_index *weir__ice_index_create(const struct ice_scratch *scratch)
{
    struct ice_index *index = weir_calloc(1, sizeof(*index));
    index->scratch = scratch;
    index->paths = weir_hmap_create(0);
    return index;
}

void weir__ice_index_destroy(struct ice_index *index)
{
    if (index == NULL) {
        return;
    }
    weir__ice_index_abandon(index);
    weir__ice_index_end_search(index);
    for (size_t i = 0; i < index->nruns; i++) {
        weir__ice_run_destroy(index->runs[i]);
    }
    for (size_t i = 0; i < index->nfiles; i++) {
        weir_free(index->files[i].path);
    }
    weir_hmap_destroy(index->paths);
    weir_free(index->files);
    weir_free(index);
}

/* --- files --- */

static const struct file *find_file(const struct ice_index *index, uint32_t number)
{
    size_t low = 0, high = index->nkept;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (index->files[middle].number < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < index->nkept && index->files[low].number == number ? &index->files[low] : NULL;
}

bool weir__ice_index_has(const struct ice_index *index, const char *path)
{
    return weir_hmap_get(index->paths, weir_slice_str(path)) != NULL;
}

const char *weir__ice_index_path(const struct ice_index *index, uint32_t file)
{
    const struct file *found = find_file(index, file);
    weir_assert(found != NULL);
    return found->path;
}

void weir__ice_index_retain(struct ice_index *index, ice_is_live_fn *is_live, void *ctx)
{
    weir_assert(index->nfiles == index->nkept);
    index->nkept = 0;
    for (size_t i = 0; i < index->nfiles; i++) {
        struct file file = index->files[i];
        if (is_live(ctx, file.path)) {
            index->files[index->nkept++] = file;
        } else {
            weir_hmap_remove(index->paths, weir_slice_str(file.path));
            weir_free(file.path);
        }
    }
    index->nfiles = index->nkept;
}

uint64_t weir__ice_index_entries(const struct ice_index *index)
{
    uint64_t entries = 0;
    for (size_t i = 0; i < index->nruns; i++) {
        entries += weir__ice_run_records(index->runs[i]);
    }
    return entries;
}

/* --- adding --- */

void weir__ice_index_begin_file(struct ice_index *index, const char *path)
{
    weir_assert(index->next_number < UINT32_MAX);
    if (index->added == NULL) {
        index->added = weir__ice_sorter_create(index->scratch, ICE_KEEP_ALL);
    }
    index->files = weir_vec_grow(index->files, &index->files_cap, sizeof(*index->files), index->nfiles + 1);
    index->files[index->nfiles++] = (struct file){.number = index->next_number++, .path = weir_strdup(path)};
}

enum weir_rc weir__ice_index_add(struct ice_index *index, struct weir_slice key, int64_t position, struct weir_error *err)
{
    weir_assert(index->nfiles > index->nkept);
    struct file *file = &index->files[index->nfiles - 1];
    file->rows++;
    const uint32_t value[] = {file->number, (uint32_t)position};
    weir_assert(position >= 0 && position <= UINT32_MAX);
    return weir__ice_sorter_add(index->added, (struct ice_record){key, weir_slice(value, sizeof(value))}, err);
}

void weir__ice_index_abandon(struct ice_index *index)
{
    while (index->nfiles > index->nkept) {
        weir_free(index->files[--index->nfiles].path);
    }
    weir__ice_sorter_destroy(index->added);
    index->added = NULL;
}

static struct ice_hit hit_of(struct ice_record record)
{
    uint32_t value[2];
    memcpy(value, record.value.data, sizeof(value));
    return (struct ice_hit){value[0], value[1]};
}

static bool is_of_kept_file(void *index, struct ice_record record)
{
    return find_file(index, hit_of(record).file) != NULL;
}

/* The runs from this one on are to become one. All are if most entries belong to forgotten files. */
static size_t first_to_merge(const struct ice_index *index)
{
    uint64_t live = 0, younger = 0;
    for (size_t i = 0; i < index->nkept; i++) {
        live += index->files[i].rows;
    }
    if (weir__ice_index_entries(index) / 2 > live) {
        return 0;
    }
    size_t first = index->nruns;
    for (size_t i = index->nruns; i-- > 0;) {
        uint64_t entries = weir__ice_run_records(index->runs[i]);
        first = entries < GROWTH * younger ? i : first;
        younger += entries;
    }
    return first;
}

static enum weir_rc merge_runs(struct ice_index *index, struct weir_error *err)
{
    size_t first = first_to_merge(index);
    struct ice_run *merged = NULL;
    if (first == index->nruns) {
        return WEIR_OK;
    }
    if (weir__ice_runs_merge(index->runs + first, index->nruns - first, ICE_KEEP_ALL, is_of_kept_file, index, &merged, err) != WEIR_OK) {
        return err->rc;
    }
    while (index->nruns > first) {
        weir__ice_run_destroy(index->runs[--index->nruns]);
    }
    if (weir__ice_run_records(merged) > 0) {
        index->runs[index->nruns++] = merged;
    } else {
        weir__ice_run_destroy(merged);
    }
    return WEIR_OK;
}

enum weir_rc weir__ice_index_keep(struct ice_index *index, struct weir_error *err)
{
    if (merge_runs(index, err) != WEIR_OK) { /* first, so that merges that fail cannot pile up runs */
        return err->rc;
    }
    if (index->added != NULL && weir__ice_sorter_count(index->added) > 0) {
        weir_assert(index->nruns < RUNS_MAX);
        if (weir__ice_sorter_make_run(index->added, BLOCK_BYTES, &index->runs[index->nruns], err) != WEIR_OK) {
            return err->rc;
        }
        index->nruns++;
    }
    for (; index->nkept < index->nfiles; index->nkept++) {
        weir_hmap_put(index->paths, weir_slice_str(index->files[index->nkept].path), index);
    }
    weir__ice_index_abandon(index);
    return WEIR_OK;
}

/* --- searching --- */

enum weir_rc weir__ice_index_find(struct ice_index *index, struct weir_slice key, ice_hit_fn *each, void *ctx, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    for (size_t i = 0; rc == WEIR_OK && i < index->nruns; i++) {
        struct ice_run_reader *reader = &index->readers[i];
        reader->run = index->runs[i];
        rc = weir__ice_run_seek(reader, key, err);
        while (rc == WEIR_OK && reader->has_record && weir__ice_key_compare(reader->record.key, key) == 0) {
            struct ice_hit hit = hit_of(reader->record);
            if (find_file(index, hit.file) != NULL && each(ctx, hit, err) != WEIR_OK) {
                return err->rc;
            }
            rc = weir__ice_run_step(reader, err);
        }
    }
    return rc;
}

void weir__ice_index_end_search(struct ice_index *index)
{
    for (size_t i = 0; i < index->nruns; i++) {
        weir__ice_run_reader_fini(&index->readers[i]);
    }
}
