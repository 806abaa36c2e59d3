#include "taskmanager/operators/join/assembly.h"

#include "common/base/mem.h"
#include "common/base/vec.h"

enum { NUMBER_BYTES_MAX = 10, PART_HEAD_BYTES_MAX = 4 * NUMBER_BYTES_MAX };

void weir_assembly_fini(struct weir_assembly *assembly)
{
    weir_free(assembly->parts);
}

static struct weir_assembly_part *append_part(struct weir_assembly *assembly)
{
    if (assembly->count == assembly->cap) {
        assembly->parts = weir_vec_grow(assembly->parts, &assembly->cap, sizeof(*assembly->parts), assembly->count + 1);
    }
    return &assembly->parts[assembly->count++];
}

/* --- bytes: each change rewrites all parts of its key, so short numbers take no call ---------- */

static inline uint64_t read_number(struct weir_reader *reader)
{
    if (reader->rest.len == 0 || reader->rest.data[0] >= 0x80) {
        return weir_read_varint(reader);
    }
    reader->rest.len--;
    return *reader->rest.data++;
}

static inline struct weir_slice read_slice(struct weir_reader *reader)
{
    return weir_read_raw(reader, read_number(reader));
}

static inline uint8_t *put_number(uint8_t *to, uint64_t number)
{
    for (; number >= 0x80; number >>= 7) {
        *to++ = (uint8_t)(number | 0x80);
    }
    *to = (uint8_t)number;
    return to + 1;
}

static inline uint8_t *put_slice(uint8_t *to, struct weir_slice bytes)
{
    to = put_number(to, bytes.len);
    if (bytes.len > 0) {
        memcpy(to, bytes.data, bytes.len);
    }
    return to + bytes.len;
}

bool weir_assembly_decode(struct weir_assembly *assembly, struct weir_slice bytes)
{
    assembly->count = 0;
    uint64_t emitted = 0;
    for (struct weir_reader reader = weir_reader(bytes); reader.rest.len > 0;) {
        struct weir_assembly_part *part = append_part(assembly);
        uint64_t head = read_number(&reader), weight = read_number(&reader);
        part->source = (uint32_t)(head / 2);
        part->is_emitted = head % 2 != 0;
        part->weight = (int64_t)((weight >> 1) ^ -(weight & 1));
        part->references = read_slice(&reader);
        part->row = read_slice(&reader);
        if (reader.failed || head / 2 > assembly->spec->narms) {
            return false;
        }
        emitted |= (head % 2) << part->source;
    }
    return emitted == 0 || emitted == (UINT64_C(2) << assembly->spec->narms) - 1;
}

uint64_t weir_assembly_encode(const struct weir_assembly *assembly, struct weir_buf *out)
{
    uint64_t sources = 0;
    for (size_t i = 0; i < assembly->count; i++) {
        const struct weir_assembly_part *part = &assembly->parts[i];
        if (part->weight != 0 || part->is_emitted) {
            uint8_t *to = weir_buf_reserve(out, PART_HEAD_BYTES_MAX + part->references.len + part->row.len);
            to = put_number(to, (2 * part->source) + part->is_emitted);
            to = put_number(to, ((uint64_t)part->weight << 1) ^ -(uint64_t)(part->weight < 0));
            out->len = (size_t)(put_slice(put_slice(to, part->references), part->row) - out->data);
            sources |= UINT64_C(1) << part->source;
        }
    }
    return sources;
}

struct weir_slice weir_assembly_references(const struct weir_slice *const *keys, uint32_t narms, uint32_t row, struct weir_arena *arena)
{
    size_t bytes = 0;
    for (uint32_t arm = 0; arm < narms; arm++) {
        bytes += NUMBER_BYTES_MAX + keys[arm][row].len;
    }
    uint8_t *start = weir_arena_alloc(arena, bytes), *end = start;
    for (uint32_t arm = 0; arm < narms; arm++) {
        struct weir_slice key = keys[arm][row];
        while (key.len >= 4 && weir_le_get_u32(key.data + key.len - 4) == 0) {
            key.len -= 4;
        }
        while (key.len > 0 && key.data[key.len - 1] == 0) {
            key.len--;
        }
        end = put_slice(end, key);
    }
    return weir_slice(start, (size_t)(end - start));
}

/* --- changes ---------------------------------------------------------------------------------- */

void weir_assembly_add(struct weir_assembly *assembly, const struct weir_assembly_part *change)
{
    for (size_t i = assembly->count; i-- > 0;) {
        struct weir_assembly_part *part = &assembly->parts[i];
        if (part->source == change->source && weir_slice_eq(part->references, change->references) &&
            weir_slice_eq(part->row, change->row)) {
            part->weight += change->weight;
            if (part->weight == 0 && !part->is_emitted) {
                memmove(part, part + 1, (--assembly->count - i) * sizeof(*part));
            }
            return;
        }
    }
    *append_part(assembly) = *change;
}

/* Finds the newest base row, and the newest result of each arm for its references. False if one is missing. */
static bool find_row(const struct weir_assembly *assembly, size_t *out_parts)
{
    struct weir_slice references = {0}; /* of the base row, from this arm on */
    for (uint32_t source = 0; source <= assembly->spec->narms; source++) {
        const struct weir_assembly_part *found = NULL;
        for (size_t i = assembly->count; found == NULL && i-- > 0;) {
            const struct weir_assembly_part *part = &assembly->parts[i];
            size_t len = part->references.len;
            if (part->source == source && part->weight > 0 &&
                (source == 0 || (len <= references.len && weir_slice_eq(part->references, weir_slice(references.data, len))))) {
                found = part;
                references = source == 0 ? part->references : weir_slice(references.data + len, references.len - len);
            }
        }
        if (found == NULL) {
            return false;
        }
        out_parts[source] = (size_t)(found - assembly->parts);
    }
    return true;
}

void weir_assembly_choose(struct weir_assembly *assembly)
{
    const struct weir_assemble_spec *spec = assembly->spec;
    uint64_t live = 0, required = 1; /* a bit for each source */
    for (size_t i = 0; i < assembly->count; i++) {
        live |= (uint64_t)(assembly->parts[i].weight > 0) << assembly->parts[i].source;
    }
    for (uint32_t arm = 0; arm < spec->narms; arm++) {
        required |= (uint64_t)spec->arms[arm].is_inner << (1 + arm);
    }
    size_t chosen[WEIR_ASSEMBLY_SOURCES_MAX] = {0};
    bool is_complete = live == (UINT64_C(2) << spec->narms) - 1 && find_row(assembly, chosen);
    if (!is_complete && (live & required) == required) {
        return;
    }
    for (size_t i = 0; i < assembly->count; i++) {
        assembly->parts[i].is_emitted = is_complete && chosen[assembly->parts[i].source] == i;
    }
}

void weir_assembly_emitted(const struct weir_assembly *assembly, struct weir_assembled_row *out_row)
{
    out_row->exists = false;
    for (size_t i = 0; i < assembly->count; i++) {
        if (assembly->parts[i].is_emitted) {
            out_row->exists = true;
            out_row->rows[assembly->parts[i].source] = assembly->parts[i].row;
        }
    }
}
