/*
 * Visits the server of an outside catalog (outside_catalog.h): to answer the planner's questions, and
 * to make the tables that a job is to write. Everything here blocks, on any thread.
 */
#ifndef WEIR_TASKMANAGER_IO_CATALOG_VISIT_H
#define WEIR_TASKMANAGER_IO_CATALOG_VISIT_H

#include "common/base/mem.h"
#include "common/catalog/question.h"
#include "common/fs/fs.h"
#include "common/plan/jobgraph.h"

/* Appends the answer to a question that names a database (common/catalog/catalog_answer.h). */
enum weir_rc weir_catalog_visit_answer(const struct weir_question *question, struct weir_fs *fs, struct weir_mem *mem,
                                       struct weir_arena *arena, struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

/* Creates or widens each sink's table that has the mark WEIR_MARK_MAKE. EXTERNAL: it may succeed later. */
enum weir_rc weir_catalog_visit_make_targets(const struct weir_jobgraph *graph, struct weir_fs *fs, struct weir_error *err) WEIR_CHECKED;

#endif
