/*
 * The table function HOSTED, which the client writes for each chain of a DataStream program:
 *
 *     HOSTED(TABLE upstream, 0, code => 'job', uid => 'chain_1', name => 'Window -> Sink', state => 'ID NAME')
 *
 * docs/internals/hosted-chains.md lists its arguments. binding.h says how a problem is passed on.
 */
#ifndef WEIR_JOBMANAGER_SQL_BIND_HOSTED_H
#define WEIR_JOBMANAGER_SQL_BIND_HOSTED_H

#include "jobmanager/sql/bind_function.h"

/* The items are variables. */
struct weir_selection weir__bind_hosted(const struct weir_scope *scope, const struct weir_sql_from *from);

#endif
