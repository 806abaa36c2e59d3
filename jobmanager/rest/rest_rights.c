#include "jobmanager/rest/rest_rights.h"

#include <string.h>

static bool has_segment(const char *pattern, const char *segment)
{
    size_t len = strlen(segment);
    for (const char *slash = strchr(pattern, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        if (strcspn(slash + 1, "/") == len && memcmp(slash + 1, segment, len) == 0) {
            return true;
        }
    }
    return false;
}

struct weir_rest_rights weir_rest_rights_of(const char *method, const char *pattern)
{
    /* The last two are commands of Flink that are sent as GET. */
    static const char *const of_operators[] = {"results", "rows", "records", "state", "stdout", "log", "logs", "yarn-cancel", "yarn-stop"};
    bool is_post = strcmp(method, "POST") == 0;
    if (is_post && strcmp(pattern, "/ingest/:table") == 0) {
        return (struct weir_rest_rights){.is_open = true};
    }
    bool needs_operator = strcmp(method, "GET") != 0 && !(is_post && strcmp(pattern, "/sql/check") == 0);
    for (size_t i = 0; i < sizeof(of_operators) / sizeof(of_operators[0]); i++) {
        needs_operator = needs_operator || has_segment(pattern, of_operators[i]);
    }
    return (struct weir_rest_rights){.needs_operator = needs_operator};
}
