/*
 * Bulk formats make whole files, which cannot be divided into records as those of format.h can.
 * Readers and writers block on their files, so they never run on a task's thread. Both borrow all
 * that they are created with, and after an error both can only be destroyed.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_BULK_FORMAT_H
#define WEIR_TASKMANAGER_FORMATS_BULK_FORMAT_H

#include "common/catalog/formats/record_part.h"
#include "common/data/losses.h"
#include "common/data/value.h"
#include "common/fs/fs.h"

struct weir_bulk_reader;
struct weir_bulk_writer;

/* A column, or a part of one, in a file of a lake's table. Such a file knows its fields by ids. */
struct weir_bulk_field {
    int32_t id;
    const struct weir_bulk_field *parts; /* one for each part of a nested type */

    /* For a writer, whose caller has checked that the values fit. */
    bool is_required;
    struct weir_type stored; /* of a scalar; it may be wider than the column's type */
    uint32_t fixed_bytes;    /* unless it is 0, each value is stored in so many bytes */
    bool is_uuid;
    bool is_constant; /* all its values are equal, so a dictionary pays */

    /* For a reader. Both may be NULL. */
    const char *const *names;        /* under which a file without any ids may have it, up to a NULL */
    const struct weir_value *absent; /* its value, if the file lacks it */
};

struct weir_bulk_file {
    struct weir_fs_file *file;
    const struct weir_record_part *part; /* which of the table's columns are in the file */
    struct weir_mem *mem;
    struct weir_losses *losses; /* where a reader notes the values that it changes; may be NULL */
    const struct weir_bulk_field *fields; /* only for Parquet: one for each of the part's columns; NULL: names count */
    int32_t compression_level;            /* only for a writer of Parquet; 0: the codec's default */
};

/* Which rows of a file are read. Ranges that cover a file yield each of its rows once. */
struct weir_bulk_range {
    uint64_t start, end; /* bytes */
    uint64_t first_row;  /* the file's rows before this one are left out */
    size_t row_bytes_max;
    /* If it is set, the reader may also leave out single rows, as the table's WEIR_MARK_KEY_FILTERS allows. */
    const struct weir_key_sets *key_sets;
};

struct weir_bulk_format {
    const char *name; /* also the ending of files */

    /* INVALID: the file is of another format, or its columns do not fit. CORRUPT, LIMIT, UNSUPPORTED. */
    enum weir_rc (*reader_create)(struct weir_bulk_file file, struct weir_bulk_range range,
                                  struct weir_bulk_reader **out_reader, struct weir_error *err);
    void (*reader_destroy)(struct weir_bulk_reader *reader);

    /* Adds rows to a builder of the whole table, which has room, and fills the part's columns.
     * *next_row becomes the first_row with which to go on. END: the range has no further rows.
     * DATA: the row before *next_row was bad and is left out; reading may continue. */
    enum weir_rc (*read)(struct weir_bulk_reader *reader, struct weir_batch_builder *builder, uint64_t *next_row,
                         struct weir_error *err);

    /* Gives the columns that the file has, in the arena. file.part is NULL. */
    enum weir_rc (*describe)(struct weir_bulk_file file, struct weir_arena *arena, const struct weir_field **out_columns,
                             uint32_t *out_count, struct weir_error *err);

    /* Appends the size of a table (common/plan/table_size.h) that has so many files like this one.
     * file.part is NULL. The hook is NULL if the files do not tell their size. */
    enum weir_rc (*measure)(struct weir_bulk_file file, double files, struct weir_buf *out, struct weir_error *err);

    /* The rest is NULL for a format that can only be read. Pure. DATA: `write` cannot take one of these rows. */
    enum weir_rc (*check_rows)(const struct weir_batch *batch, struct weir_error *err);

    enum weir_rc (*writer_create)(struct weir_bulk_file file, struct weir_bulk_writer **out_writer, struct weir_error *err);
    void (*writer_destroy)(struct weir_bulk_writer *writer);

    /* Takes a batch of the whole table, without a selection. */
    enum weir_rc (*write)(struct weir_bulk_writer *writer, const struct weir_batch *batch, struct weir_error *err);

    /* Completes the file, without syncing it. */
    enum weir_rc (*finish)(struct weir_bulk_writer *writer, struct weir_error *err);
};

/* Gives the table's format, or NULL if that is one of records. UNSUPPORTED: this build lacks it. */
enum weir_rc weir_bulk_format_find(const struct weir_table_spec *table, const struct weir_bulk_format **out_format,
                                   struct weir_error *err) WEIR_CHECKED;

extern const struct weir_bulk_format weir__avro_file_format, weir__arrow_file_format;

/* It is linked only if its library is installed. */
extern const struct weir_bulk_format weir__parquet_format;

#endif
