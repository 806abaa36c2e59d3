/*
 * Splits the body of a request or of an answer into records. With a JSON format these are the elements
 * of an array, or values that follow each other; a line that is not JSON is one record, so that it
 * spoils no other. With a format of text they are lines, as in a file. Otherwise the body is one record. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_HTTP_HTTP_BODY_H
#define WEIR_TASKMANAGER_CONNECTORS_HTTP_HTTP_BODY_H

#include "taskmanager/formats/format.h"

typedef enum weir_rc weir__http_record_fn(void *arg, struct weir_slice record, struct weir_error *err);

/* Calls `each` for the records until it fails. DATA: a JSON array is broken, or scan.records.field is missing. */
enum weir_rc weir__http_body_split(const struct weir_table_spec *table, const struct weir_decoder *decoder,
                                   struct weir_slice body, weir__http_record_fn *each, void *arg,
                                   struct weir_error *err) WEIR_CHECKED;

/* Finds the JSON text of an object's member. */
bool weir__http_body_member(struct weir_slice object, const char *name, struct weir_slice *out_value);

#endif
