/*
 * Casts the RAW values of a Flink program (docs/internals/mixed-jobs.md). Their text is that of
 * `toString()`, so such a cast becomes a call into the program's JVM.
 */
#ifndef WEIR_JOBMANAGER_SQL_BIND_RAW_H
#define WEIR_JOBMANAGER_SQL_BIND_RAW_H

#include "jobmanager/sql/function_call.h"

/* What a CAST must convert in place of its bound operand: the text of a RAW value, or else the operand
 * itself. NULL after a problem or a question. */
const struct weir_expr *weir__raw_cast_operand(const struct weir_call_site *site, const struct weir_expr *cast,
                                               const struct weir_expr *operand);

#endif
