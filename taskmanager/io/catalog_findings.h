/* How a catalog's `describe` answers the questions of a database copy (common/catalog/copy_marks.h). */
#ifndef WEIR_TASKMANAGER_IO_CATALOG_FINDINGS_H
#define WEIR_TASKMANAGER_IO_CATALOG_FINDINGS_H

#include "common/catalog/copy_marks.h"
#include "taskmanager/io/outside_catalog.h"

/* True if a copy asks, and the call's database has this role in it. */
static inline bool weir_catalog_has_role(const struct weir_catalog_call *call, const char *role)
{
    const char *asked = weir_table_option(call->inference.table, WEIR_MARK_COPY_ROLE);
    return asked != NULL && strcmp(asked, role) == 0;
}

/* Copies the text. */
static inline void weir_catalog_add_finding(struct weir_catalog_call *call, const char *kind, const char *text)
{
    struct weir_inference *inference = &call->inference;
    weir_inference_add_option(inference, weir_arena_fmt(inference->arena, "%s.%u", kind, inference->found.options.count), text);
}

#endif
