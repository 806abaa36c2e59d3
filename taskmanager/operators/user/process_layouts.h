/*
 * The layouts in which the versions of a process function have stored one kind of row: the fields of
 * its state, or the columns that it reads of a table.
 *
 * A stored row (rowbytes.h) names its layout by number, and checkpoints list all layouts. So most releases
 * rewrite no state, and a row is converted when it is read: columns are found by name, a number may
 * widen, and a column that the row lacks is NULL. LAYOUT-4 has checked the types before.
 * After a migration (process_migration.h) the fields have only the present layout.
 *
 * Pure; one thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_LAYOUTS_H
#define WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_LAYOUTS_H

#include "common/data/rowbytes.h"

struct weir_process_layouts {
    const struct weir_schema *schema; /* of the present version, all nullable; NULL if it has no columns */
    uint32_t present;                 /* its number, from 1; 0 stands for a row without columns */
    struct {
        const struct weir_schema **items;
        uint32_t count;
    } priv;
};

/* INVALID: the fields cannot be columns. */
enum weir_rc weir_process_layouts_init(struct weir_process_layouts *layouts, const struct weir_field *fields, uint32_t count,
                                       struct weir_error *err) WEIR_CHECKED;
void weir_process_layouts_fini(struct weir_process_layouts *layouts); /* accepts zeroed */

/* u32 count | each: u32 columns | each: bytes name, u8 id of its type. All parts of a checkpoint have
 * the same list, since all subtasks have added to it alike. CORRUPT. */
void weir_process_layouts_encode(const struct weir_process_layouts *layouts, struct weir_buf *out);
enum weir_rc weir_process_layouts_decode(struct weir_process_layouts *layouts, struct weir_reader *reader, struct weir_error *err)
    WEIR_CHECKED;

/* Replaces a row of the layout `number` by one of the present layout, which may lie in the arena. An
 * empty row stands for NULLs. CORRUPT. */
enum weir_rc weir_process_layouts_convert(const struct weir_process_layouts *layouts, uint32_t number, struct weir_slice *row,
                                          struct weir_arena *arena, struct weir_error *err) WEIR_CHECKED;

/* The bytes of rows whose columns have the present layout. `sel` is as in weir_rowbytes_encode. */
struct weir_slice *weir_process_layouts_rows(const struct weir_process_layouts *layouts, const struct weir_column *cols,
                                             const uint16_t *sel, uint32_t count, struct weir_arena *arena);

#endif
