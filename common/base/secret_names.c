#include "common/base/secret_names.h"

#include <strings.h>

enum {
    HIDDEN = WEIR_NAME_HIDDEN,
    STORED = WEIR_NAME_STORED, /* unless the option is a header */
    REFUSED = WEIR_NAME_REFUSED,
    STORED_HEADER = 8, /* stored if the option is a header */
};

static const struct {
    const char *ending;
    unsigned flags;
} names[] = {
#define WEIR_SECRET_NAME(ending, flags) {ending, flags},
#include "common/base/secret_names.def"
#undef WEIR_SECRET_NAME
};

static bool ends_with(struct weir_slice name, const char *ending)
{
    size_t len = strlen(ending);
    return name.len >= len && strncasecmp((const char *)name.data + name.len - len, ending, len) == 0;
}

static bool is_header(struct weir_slice name)
{
    return name.len > strlen("header.") &&
           (memcmp(name.data, "header.", strlen("header.")) == 0 || memmem(name.data, name.len, ".header.", strlen(".header.")) != NULL);
}

static bool is_harmless_header(struct weir_slice name)
{
    static const char *const harmless[] = {
        ".content-type", ".content-encoding", ".accept", ".user-agent", ".schema-id", ".message-indexes", ".x-iceberg-access-delegation",
    };
    for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++) {
        if (ends_with(name, harmless[i])) {
            return true;
        }
    }
    return false;
}

bool weir_secret_name_is(struct weir_slice name, enum weir_secret_handling handling)
{
    if (handling == WEIR_NAME_HIDDEN && is_header(name)) {
        return !is_harmless_header(name);
    }
    unsigned wanted = handling == WEIR_NAME_STORED && is_header(name) ? (unsigned)STORED_HEADER : (unsigned)handling;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (((names[i].flags | HIDDEN) & wanted) != 0 && ends_with(name, names[i].ending)) {
            return true;
        }
    }
    return false;
}

static const char *find_earlier(const char *line, const char *part, const char *first)
{
    const char *found = strcasestr(line, part);
    return found != NULL && (first == NULL || found < first) ? found : first;
}

const char *weir_secret_name_find_in_code(const char *line)
{
    static const char *const further[] = {"pass", "auth", "bearer", "jaas", "header", "_key", "-key", ".key'"};
    const char *first = NULL;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        first = find_earlier(line, names[i].ending, first);
    }
    for (size_t i = 0; i < sizeof(further) / sizeof(further[0]); i++) {
        first = find_earlier(line, further[i], first);
    }
    return first;
}
