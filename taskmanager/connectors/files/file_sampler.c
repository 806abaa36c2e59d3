#include "taskmanager/connectors/files/file_sampler.h"

#include "common/base/assert.h"
#include "common/base/clock.h"
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/files/file_walk.h"
#include "taskmanager/connectors/files/input.h"
#include "taskmanager/connectors/files/table/filesystem_table.h"
#include "taskmanager/connectors/files/table/path_glob.h"

enum {
    SAMPLE_LISTED_MAX = 1000,
    SAMPLE_OBJECTS_MAX = 100, /* on S3 each costs a round trip */
    SAMPLE_BYTES = 4 << 20,   /* of text, divided among the files */
    SAMPLE_FILE_BYTES_MIN = 16 << 10,
    SAMPLE_MS_MAX = 10000,
    FULL_SCAN_FILES_MAX = 100000,
    FULL_SCAN_MS_MAX = 18000, /* below WEIR_INFERENCE_MS_MAX */
    HEADS_MAX = 4,
    PIECE_BYTES_MAX = 1 << 20,
    READS_MAX = 1024, /* for one head; a compressed piece may be empty */
};

static int64_t now_ms(void)
{
    return weir_clock_mono_ms(weir_clock_real());
}

/* --- listing --- */

static enum weir_rc list_on_file(void *ctx, const char *path, const struct weir_fs_stat *stat, struct weir_error *err)
{
    struct weir_file_sampler *sampler = ctx;
    if (stat->bytes > 0) {
        sampler->files[sampler->nfiles++] = (struct weir_listed_file){weir_arena_strdup(sampler->inference->arena, path), *stat};
    }
    return sampler->nfiles < sampler->listed_max ? WEIR_OK : weir_error_set(err, WEIR_END, "enough files are listed");
}

enum weir_rc weir__file_sampler_list(struct weir_file_sampler *sampler, struct weir_inference *inference, struct weir_error *err)
{
    const struct weir_table_spec *table = inference->table;
    bool is_full_scan = weir_connector_flag(table, WEIR_OPTION_FULL_SCAN);
    *sampler = (struct weir_file_sampler){.inference = inference,
                                          .table = *table,
                                          .is_full_scan = is_full_scan,
                                          .listed_max = is_full_scan ? FULL_SCAN_FILES_MAX + 1 : SAMPLE_LISTED_MAX,
                                          .deadline_ms = now_ms() + (is_full_scan ? FULL_SCAN_MS_MAX : SAMPLE_MS_MAX)};
    sampler->files = weir_arena_alloc(inference->arena, sampler->listed_max * sizeof(*sampler->files));
    if (weir_table_option(table, "path") == NULL) {
        return weir_error_set(err, WEIR_INVALID, "the option \"path\" is missing");
    }
    enum weir_rc rc = weir__file_walk(table, sampler->inference->fs, list_on_file, sampler, err);
    if (sampler->nfiles > FULL_SCAN_FILES_MAX) {
        return weir_error_set(err, WEIR_INVALID, "a full scan reads at most %d files; scan a subfolder, or declare the columns",
                              FULL_SCAN_FILES_MAX);
    }
    if (sampler->nfiles == sampler->listed_max) {
        return WEIR_OK;
    }
    if (rc != WEIR_OK || sampler->nfiles > 0) {
        return rc;
    }
    const char *glob = weir_table_option(table, WEIR_OPTION_PATH_GLOB);
    return weir_error_set(
        err, WEIR_INVALID,
        "%s%s%s has no data to take them from; check the path, or declare the columns. Names that begin with _ or . are skipped",
        weir_table_option(table, "path"), glob != NULL ? "/" : "", glob != NULL ? glob : "");
}

/* --- reading --- */

struct weir_fs *weir__file_sampler_fs(struct weir_file_sampler *sampler, const struct weir_listed_file *file)
{
    if (sampler->bucket == NULL) {
        return sampler->inference->fs;
    }
    sampler->object = (struct weir_object_file){
        .store = sampler->bucket,
        .object = {.name = file->path + strlen(sampler->bucket->root) + 1, .bytes = file->stat.bytes, .tag = file->stat.id},
        .mem = sampler->inference->mem,
    };
    return weir__object_file_fs(&sampler->object);
}

enum weir_rc weir__file_sampler_read_head(struct weir_file_sampler *sampler, const struct weir_listed_file *file, size_t room,
                                          struct weir_file_sample *out_sample, struct weir_error *err)
{
    struct weir_input *input = NULL;
    uint8_t *bytes = weir_arena_alloc(sampler->inference->arena, room);
    *out_sample = (struct weir_file_sample){.path = file->path, .bytes = weir_slice(bytes, 0)};
    enum weir_rc rc =
        weir__input_open(weir__file_sampler_fs(sampler, file), file->path, (struct weir_known_file){.by = WEIR_KNOWN_NOT}, 0, &input, err);
    for (uint32_t reads = 0; rc == WEIR_OK && !out_sample->is_whole && out_sample->bytes.len < room && reads < READS_MAX; reads++) {
        size_t got = 0;
        rc = weir__input_read(input, bytes + out_sample->bytes.len, room - out_sample->bytes.len, &got, &out_sample->is_whole, err);
        out_sample->bytes.len += got;
    }
    weir__input_close(input);
    return rc;
}

/* --- visiting --- */

/* File i of `count` that are spread over the list, since the last ones may be the newest. */
static const struct weir_listed_file *spread(const struct weir_file_sampler *sampler, uint32_t i, uint32_t count)
{
    return &sampler->files[count <= 1 ? 0 : (uint64_t)i * (sampler->nfiles - 1) / (count - 1)];
}

static uint32_t count_visits(const struct weir_file_sampler *sampler)
{
    return sampler->bucket != NULL && !sampler->is_full_scan && sampler->nfiles > SAMPLE_OBJECTS_MAX ? SAMPLE_OBJECTS_MAX : sampler->nfiles;
}

static enum weir_rc check_time(const struct weir_file_sampler *sampler, struct weir_error *err)
{
    if (now_ms() < sampler->deadline_ms) {
        return WEIR_OK;
    }
    if (!sampler->is_full_scan) {
        return WEIR_END;
    }
    return weir_error_set(err, WEIR_INVALID,
                          "the full scan has reached only file %u of %u in %d s; scan fewer files, or declare the columns",
                          sampler->visited, sampler->nfiles, FULL_SCAN_MS_MAX / 1000);
}

enum weir_rc weir__file_sampler_next(struct weir_file_sampler *sampler, const struct weir_listed_file **out_file, struct weir_error *err)
{
    uint32_t count = count_visits(sampler);
    enum weir_rc rc = sampler->visited == count ? WEIR_END : sampler->visited == 0 ? WEIR_OK : check_time(sampler, err);
    if (rc == WEIR_OK) {
        *out_file = spread(sampler, sampler->visited++, count);
    }
    return rc;
}

bool weir__file_sampler_has_visited_all(const struct weir_file_sampler *sampler)
{
    return sampler->visited == sampler->nfiles && sampler->nfiles < sampler->listed_max && !weir_filesystem_follows(&sampler->table);
}

/* A sample skips a file that cannot be read: the query may not need it, and otherwise the job reports it. */
static enum weir_rc open_next_text(void *ctx, const char **out_path, struct weir_error *err)
{
    struct weir_file_sampler *sampler = ctx;
    const struct weir_listed_file *file = NULL;
    weir__input_close(sampler->input);
    sampler->input = NULL;
    enum weir_rc rc = weir__file_sampler_next(sampler, &file, err);
    if (rc != WEIR_OK) {
        sampler->text.are_all = weir__file_sampler_has_visited_all(sampler);
        return rc;
    }
    *out_path = file->path;
    rc = weir__input_open(weir__file_sampler_fs(sampler, file), file->path, (struct weir_known_file){.by = WEIR_KNOWN_NOT}, 0,
                          &sampler->input, err);
    return sampler->is_full_scan ? rc : WEIR_OK;
}

static enum weir_rc read_text(void *ctx, struct weir_buf *out, bool *out_is_last, struct weir_error *err)
{
    struct weir_file_sampler *sampler = ctx;
    enum weir_rc rc = sampler->input == NULL ? WEIR_END : check_time(sampler, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    size_t room = sampler->text.file_bytes_max < PIECE_BYTES_MAX ? sampler->text.file_bytes_max : PIECE_BYTES_MAX;
    size_t got = 0;
    rc = weir__input_read(sampler->input, weir_buf_reserve(out, room), room, &got, out_is_last, err);
    out->len += got;
    return rc == WEIR_OK || sampler->is_full_scan ? rc : WEIR_END;
}

enum weir_rc weir__file_sampler_describe_text(struct weir_file_sampler *sampler, struct weir_description *out_description,
                                              struct weir_error *err)
{
    struct weir_file_sample heads[HEADS_MAX];
    uint32_t nheads = sampler->nfiles < HEADS_MAX ? sampler->nfiles : HEADS_MAX;
    bool heads_suffice = nheads == sampler->nfiles && !weir_filesystem_follows(&sampler->table);
    for (uint32_t i = 0; i < nheads; i++) {
        if (weir__file_sampler_read_head(sampler, spread(sampler, i, nheads), WEIR_DESCRIBE_BYTES_MAX / nheads, &heads[i], err) !=
            WEIR_OK) {
            return err->rc;
        }
        heads_suffice &= heads[i].is_whole && heads[i].bytes.len <= WEIR_DESCRIBE_ROWS_MAX;
    }
    uint32_t count = count_visits(sampler);
    weir_assert(count > 0);
    uint64_t file_bytes = SAMPLE_BYTES / count > SAMPLE_FILE_BYTES_MIN ? SAMPLE_BYTES / count : SAMPLE_FILE_BYTES_MIN;
    sampler->text = (struct weir_text_files){
        .open_next = open_next_text,
        .read = read_text,
        .ctx = sampler,
        .file_bytes_max = sampler->is_full_scan ? UINT64_MAX : file_bytes,
    };
    enum weir_rc rc = weir_describe(&sampler->table, heads, nheads, heads_suffice ? NULL : &sampler->text, sampler->inference->arena,
                                    out_description, err);
    weir__input_close(sampler->input);
    sampler->input = NULL;
    return rc;
}
