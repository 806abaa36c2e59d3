/*
 * The release of this tree, as daemons, client and HTTP API show it, and the releases of others.
 *
 * Clients and JobManagers of one major release work together. A client names its release in the header Weir-Release of each request, and a JobManager
 * in the same header of each answer. Release 0.1.0 knew neither: its client sends Weir-Version, and its JobManager refuses every other value of that
 * header than its own, so that nobody else may send it. Whoever sends no such header (a browser, curl, Flink's tools) is served.
 */
#ifndef WEIR_COMMON_BASE_VERSION_H
#define WEIR_COMMON_BASE_VERSION_H

#include <stdbool.h>
#include <stdint.h>

#define WEIR_VERSION "0.16.2"
#define WEIR_RELEASE_HEADER "Weir-Release"
#define WEIR_VERSION_HEADER "Weir-Version" /* of the client of 0.1.0 */

struct weir_version {
    uint32_t parts[3]; /* major, minor, patch */
};

/* "1.2.3", also with more behind a '-'. False: it is no release. */
bool weir_version_parse(const char *text, struct weir_version *out_version);

/* Less than 0: a is the older one; 0: they are the same. */
int weir_version_compare(const struct weir_version *a, const struct weir_version *b);

#endif
