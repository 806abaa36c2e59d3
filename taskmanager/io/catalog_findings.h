/* How a catalog's `describe` answers the questions of a database copy (common/catalog/copy_marks.h). */
#ifndef WEIR_TASKMANAGER_IO_CATALOG_FINDINGS_H
#define WEIR_TASKMANAGER_IO_CATALOG_FINDINGS_H

#include "common/catalog/copy_marks.h"
#include "taskmanager/io/outside_catalog.h"

/* True if a copy asks, and the call's database has this role in it. */
static inline bool weir_catalog_has_role(const struct weir_catalog_call *call, enum weir_copy_role role)
{
    return weir_copy_role_of(call->inference.table) == role;
}

/* Copies the text. */
static inline void weir_catalog_add_finding(struct weir_catalog_call *call, enum weir_copy_finding kind, const char *text)
{
    struct weir_inference *inference = &call->inference;
    weir_inference_add_option(inference, weir_copy_finding_key(kind, inference->found.options.count, inference->arena), text);
}

#endif
