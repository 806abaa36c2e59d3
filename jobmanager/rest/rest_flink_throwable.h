/*
 * A failure as Flink's API shows it. Flink's Java clients ignore the fields with text. They read
 * "serialized-throwable", a Java object in base64, and cannot read the answer without it.
 */
#ifndef WEIR_JOBMANAGER_REST_REST_FLINK_THROWABLE_H
#define WEIR_JOBMANAGER_REST_REST_FLINK_THROWABLE_H

struct json_t;

/* {"class", "stack-trace", "serialized-throwable"}; a new reference. text need not be UTF-8. */
struct json_t *weir_rest_throwable(const char *class_name, const char *text);

#endif
