/*
 * FROM_STREAM and TO_STREAM convert between a table and the *elements* of a DataStream. A table has
 * row kinds, and its watermarks and idleness are events of the engine. For a hosted chain all of these
 * are insert-only rows (HOSTED-3). An element has the table's columns, then its kind, then a watermark.
 *
 * [ELEMENT-1] A row is late downstream of FROM_STREAM exactly if it was late among the elements. A
 *     watermark that makes no row late is passed on at the end of its batch.
 * [ELEMENT-2] FROM_STREAM begins a task, and stops the task's input while it holds a part of a batch.
 *     So no barrier finds it with rows, and neither operator has state.
 * [ELEMENT-3] In upsert mode, TO_STREAM drops a -U if the next row is the +U of its key. Any other -U
 *     becomes a -D, since a filter may have removed its +U.
 */
#ifndef WEIR_COMMON_PLAN_SPEC_STREAM_H
#define WEIR_COMMON_PLAN_SPEC_STREAM_H

#include "common/plan/opspec.h"

/* These follow the numbers of enum weir_row_kind, and are on the wire. ENDED comes from a subtask that has read
 * its input, but finishes later. It must not become idle: the first of several idle subtasks to finish would end
 * event time downstream, and the last rows of the others would be late. */
enum { WEIR_STREAM_WATERMARK = 4, WEIR_STREAM_IDLE = 5, WEIR_STREAM_ACTIVE = 6, WEIR_STREAM_ENDED = 7 };

/* The columns that follow the table's. The kind is a TINYINT. The watermark is a timestamp for
 * FROM_STREAM, since SQL computes it, and a BIGINT of milliseconds from TO_STREAM. */
enum { WEIR_STREAM_KIND, WEIR_STREAM_MARK, WEIR_STREAM_COLUMNS };

struct weir_from_stream_spec {
    bool has_changes;
    bool has_event_time;
    uint32_t event_time;
    bool rows_have_marks; /* each row has the value of the table's WATERMARK expression */
};

struct weir_to_stream_spec {
    bool passes_watermarks;
    bool gives_upserts;
    const uint32_t *key; /* of the upserts */
    uint32_t nkey;
};

#endif
