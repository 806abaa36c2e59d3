/* Bytes from outside as a string of a document. Any thread. */
#ifndef WEIR_JOBMANAGER_REST_REST_TEXT_H
#define WEIR_JOBMANAGER_REST_REST_TEXT_H

#include "common/base/slice.h"

/* A new reference. If the bytes are not UTF-8, those beyond ASCII are shown as '?'. */
struct json_t *weir_rest_text(struct weir_slice bytes);

#endif
