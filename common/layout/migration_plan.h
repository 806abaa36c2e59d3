/*
 * Decides what becomes of each field and map of a user's function in its next release (USERSTATE-1,
 * USERSTATE-2). The JobManager uses the plan to accept a release, and the operator to carry it out.
 *
 * [MIGRATION-1] A map or list may become a field of the same name, if the function has a version.
 * [MIGRATION-2] If the version has risen, the function's hook is called for each key. Whatever cannot
 *     be converted then starts empty, and the hook gets its old value. Broadcast maps have no key, so
 *     they must be convertible.
 *
 * Pure; any thread.
 */
#ifndef WEIR_COMMON_LAYOUT_MIGRATION_PLAN_H
#define WEIR_COMMON_LAYOUT_MIGRATION_PLAN_H

#include "common/expr/conversion.h"

enum weir_move_kind { WEIR_MOVE_DROP, WEIR_MOVE_TO_FIELD, WEIR_MOVE_TO_MAP };

struct weir_move {
    enum weir_move_kind kind;
    uint32_t target;                   /* among the new fields or maps */
    struct weir_conversion conversion; /* of a field, or of a map's values */
};

struct weir_migration_plan {
    const char *obstacle;            /* why the state does not fit; NULL if it does */
    struct weir_move *fields, *maps; /* for each saved one */
    uint32_t saved_version;
    bool calls_hook;
    bool rewrites; /* a process function cannot read the state unless every key is rewritten */
};

/* The plan lies in the scope's arena. */
struct weir_migration_plan weir_migration_plan_make(const struct weir_conversion_scope *scope);

#endif
