/*
 * How long the parts of nested types live. Types are copied by value, so the copies are not counted.
 * Instead, whoever makes a plan does so within a scope, and keeps the scope as long as the plan.
 *
 * [TYPEPARTS-1] Parts live while a scope in which they were made, a schema or other parts hold them.
 * [TYPEPARTS-2] Parts that are made outside of any scope live as long as the process. A daemon makes
 *     only built-in types that way.
 * [TYPEPARTS-3] Each scope may hold WEIR_TYPES_BYTES_MAX, whatever other scopes hold.
 */
#ifndef WEIR_COMMON_DATA_TYPE_PARTS_H
#define WEIR_COMMON_DATA_TYPE_PARTS_H

#include "common/data/type.h"

struct weir_type_scope;

/* Creates a scope, which holds the types that this thread makes until it ends the scope. If scopes
 * are nested, the innermost one holds them. */
struct weir_type_scope *weir_type_scope_begin(void);
void weir_type_scope_end(struct weir_type_scope *scope);

/* Releases the types of a scope that has ended. Any thread; accepts NULL. */
void weir_type_scope_destroy(struct weir_type_scope *scope);

/* The type ROW<>. Only a declaration makes it: weir_type_nest refuses a ROW without fields, so that
 * no inferred type has one. LIMIT. */
enum weir_rc weir__type_empty_row(struct weir_type *out_type, struct weir_error *err) WEIR_CHECKED;

/* True if the type is ROW<>, or has that on some level. Releases before 0.14.0 cannot read such a type. */
bool weir_type_has_empty_row(struct weir_type type);

/* For schemas. Any thread; both accept NULL. */
void weir__type_parts_ref(const struct weir_type_parts *parts);
void weir__type_parts_unref(const struct weir_type_parts *parts);

#endif
