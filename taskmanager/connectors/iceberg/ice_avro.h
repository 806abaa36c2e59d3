/* Avro's files as Iceberg's metadata uses them: whole in memory, and with ids for their fields. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_AVRO_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_AVRO_H

#include "common/avro/avro_schema.h"
#include "common/base/mem.h"
#include "common/fs/fs.h"
#include "taskmanager/connectors/iceberg/ice_metadata.h"

/* Bytes as a file that can be read. It needs no closing. */
struct ice_memory_file {
    struct weir_fs_file file;
    struct weir_slice bytes;
};

struct ice_memory_file weir__ice_memory_file(struct weir_slice bytes);

/* A decoded value. That of a union has the schema of its branch. */
struct ice_datum {
    const struct weir_avro_schema *schema;
    union {
        int64_t number; /* also of a boolean and an enum */
        double real;
        struct weir_slice bytes;
        struct {
            struct ice_datum *items; /* a record's fields, or an array's items; none of a map */
            size_t count;
        };
    };
};

/* A record's field with that id, or one without an id that has the name. NULL: the field is missing
 * or null, or the datum is NULL or no record. */
const struct ice_datum *weir__ice_datum_field(const struct ice_datum *record, int32_t id, const char *name);

/* Calls `each` for the file's records, which are borrowed for the call. An error of `each` ends it.
 * CORRUPT, LIMIT, UNSUPPORTED. */
typedef enum weir_rc ice_record_fn(void *ctx, const struct ice_datum *record, struct weir_error *err);
enum weir_rc weir__ice_avro_walk(struct weir_slice bytes, struct weir_mem *mem, ice_record_fn *each, void *ctx, struct weir_error *err)
    WEIR_CHECKED;

/* The caller appends a record's bytes to `block`, and then calls `end_record`. */
struct ice_avro_writer {
    struct weir_buf *out;
    struct weir_buf block;
    int64_t records; /* in the block */
    uint64_t marker[2];
};

/* Writes the header. The file's marker follows from `name`. `finish` frees the writer. */
struct ice_avro_writer weir__ice_avro_begin(const char *schema, struct ice_pairs metadata, const char *name, struct weir_buf *out);
void weir__ice_avro_end_record(struct ice_avro_writer *writer);
void weir__ice_avro_finish(struct ice_avro_writer *writer);

#endif
