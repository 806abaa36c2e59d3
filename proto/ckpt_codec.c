#include "proto/ckpt_codec.h"

#include "common/base/mem.h"
#include "proto/checkpoint.pb-c.h"
#include "proto/pb.h"

char *weir_ckpt_dir_copy(const char *root, const char *job_id, uint64_t checkpoint_id)
{
    return weir_strfmt("%s/%s/chk-%llu", root, job_id, (unsigned long long)checkpoint_id);
}

static char *unconst(const char *text)
{
    return (char *)(uintptr_t)text;
}

const char *weir_ckpt_handle_name(const struct weir_ckpt_handle *handle)
{
    const char *slash = strrchr(handle->path, '/');
    return slash == NULL ? handle->path : slash + 1;
}

static void encode_shared(const struct weir_shared_files *files, struct weir_arena *arena, Weir__Checkpoint__Handle *to)
{
    to->shared = weir_arena_alloc(arena, files->len * sizeof(*to->shared));
    for (size_t i = 0; i < files->len; i++) {
        Weir__Checkpoint__SharedFile *file = weir_arena_alloc(arena, sizeof(*file));
        weir__checkpoint__shared_file__init(file);
        file->name = files->items[i].name;
        file->bytes = files->items[i].content.bytes;
        file->hash = files->items[i].content.hash;
        to->shared[to->n_shared++] = file;
    }
}

static bool decode_shared(const Weir__Checkpoint__Handle *from, struct weir_arena *arena, struct weir_shared_files *files)
{
    files->items = weir_arena_alloc(arena, from->n_shared * sizeof(*files->items));
    files->len = from->n_shared;
    for (size_t i = 0; i < files->len; i++) {
        files->items[i].content = (struct weir_content){.bytes = from->shared[i]->bytes, .hash = from->shared[i]->hash};
        if (!weir_shared_file_set_name(&files->items[i], weir_slice_str(from->shared[i]->name))) {
            return false;
        }
    }
    return true;
}

void weir_ckpt_encode(const struct weir_ckpt_manifest *manifest, struct weir_buf *out)
{
    struct weir_arena *arena = weir_arena_create(0);
    Weir__Checkpoint__Manifest message;
    weir__checkpoint__manifest__init(&message);
    message.version = manifest->lists_shared ? 2 : 1;
    message.job_id = unconst(manifest->job_id);
    message.checkpoint_id = manifest->checkpoint_id;
    message.attempt = manifest->attempt;
    message.at_ms = manifest->at_ms;
    message.job = weir_pb_bytes(manifest->job);
    message.n_handles = manifest->nhandles;
    message.handles = weir_arena_alloc(arena, manifest->nhandles * sizeof(*message.handles));
    for (uint32_t i = 0; i < manifest->nhandles; i++) {
        Weir__Checkpoint__Handle *handle = weir_arena_alloc(arena, sizeof(*handle));
        weir__checkpoint__handle__init(handle);
        handle->vertex = manifest->handles[i].vertex;
        handle->subtask = manifest->handles[i].subtask;
        handle->path = unconst(manifest->handles[i].path);
        handle->bytes = manifest->handles[i].bytes;
        handle->hash = manifest->handles[i].hash;
        if (manifest->lists_shared) {
            handle->path = unconst(weir_ckpt_handle_name(&manifest->handles[i]));
            encode_shared(&manifest->handles[i].shared, arena, handle);
        }
        if (manifest->handles[i].inlined.len > 0) {
            handle->inlined = weir_pb_bytes(manifest->handles[i].inlined);
            message.version = WEIR_CKPT_MANIFEST_VERSION;
        }
        message.handles[i] = handle;
    }
    message.n_vertex_ids = manifest->nvertices;
    message.vertex_ids = weir_arena_alloc(arena, manifest->nvertices * sizeof(*message.vertex_ids));
    for (uint32_t i = 0; i < manifest->nvertices; i++) {
        message.vertex_ids[i] = unconst(manifest->vertex_ids[i]);
    }
    weir_pb_encode(&message.base, out);
    weir_arena_destroy(arena);
}

enum weir_rc weir_ckpt_decode(struct weir_slice bytes, struct weir_arena *arena, struct weir_ckpt_manifest *out_manifest, struct weir_error *err)
{
    Weir__Checkpoint__Manifest *message = NULL;
    enum weir_rc rc = weir_pb_decode(&weir__checkpoint__manifest__descriptor, bytes, &message, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    if (message->version == 0 || message->version > WEIR_CKPT_MANIFEST_VERSION) {
        rc = weir_error_set(err, WEIR_UNSUPPORTED, "a checkpoint manifest of version %u; this Weir reads versions 1 to %d", message->version,
                            WEIR_CKPT_MANIFEST_VERSION);
        goto out;
    }
    struct weir_ckpt_handle *handles = weir_arena_alloc(arena, message->n_handles * sizeof(*handles));
    for (size_t i = 0; i < message->n_handles; i++) {
        const Weir__Checkpoint__Handle *from = message->handles[i];
        handles[i] = (struct weir_ckpt_handle){.vertex = from->vertex,
                                               .subtask = from->subtask,
                                               .path = weir_arena_strdup(arena, from->path),
                                               .bytes = from->bytes,
                                               .hash = from->hash};
        handles[i].inlined = weir_arena_slice(arena, weir_slice(from->inlined.data, from->inlined.len));
        if (!decode_shared(from, arena, &handles[i].shared)) {
            rc = weir_error_set(err, WEIR_CORRUPT, "the manifest lists a file under an impossible name");
            goto out;
        }
    }
    const char **vertex_ids = weir_arena_alloc(arena, message->n_vertex_ids * sizeof(*vertex_ids));
    for (size_t i = 0; i < message->n_vertex_ids; i++) {
        vertex_ids[i] = weir_arena_strdup(arena, message->vertex_ids[i]);
    }
    *out_manifest = (struct weir_ckpt_manifest){.job_id = weir_arena_strdup(arena, message->job_id),
                                                .lists_shared = message->version > 1,
                                                .checkpoint_id = message->checkpoint_id,
                                                .attempt = message->attempt,
                                                .at_ms = message->at_ms,
                                                .handles = handles,
                                                .nhandles = (uint32_t)message->n_handles,
                                                .vertex_ids = vertex_ids,
                                                .nvertices = (uint32_t)message->n_vertex_ids};
    out_manifest->job = weir_arena_slice(arena, weir_slice(message->job.data, message->job.len));
out:
    weir_pb_free(message);
    return rc;
}

uint32_t weir_ckpt_tasks_before(const struct weir_ckpt_manifest *manifest, uint32_t vertex)
{
    uint32_t low = 0;
    for (uint32_t high = manifest->nhandles; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (manifest->handles[middle].vertex < vertex) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}
