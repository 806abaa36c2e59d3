/* Finds a REST server's own explanation in the body of an error response. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_REFUSAL_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_REFUSAL_H

#include "common/base/arena.h"
#include "common/base/slice.h"

/* Returns one printable line, which may be empty. It knows the JSON of Iceberg, AWS and OAuth, and takes
 * any other body as plain text unless `needs_json` is set.
 *
 * A server may repeat the request. So the text ends where a header with credentials would begin, and
 * is shortened only between words: a client could not hide a part of a secret. */
const char *weir__ice_refusal_text(struct weir_slice body, bool needs_json, struct weir_arena *arena);

#endif
