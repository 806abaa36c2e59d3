#include "common/base/level.h"

#include "common/base/version.h"

const char *weir_level_release(uint32_t level)
{
    switch (level) {
    case WEIR_LEVEL_0_1: return "0.1.0";
    case WEIR_LEVEL_0_2: return "0.2.0";
    case WEIR_LEVEL_0_3: return "0.3.0";
    case WEIR_LEVEL_0_4: return "0.4.0";
    case WEIR_LEVEL_0_5: return "0.5.0";
    case WEIR_LEVEL_0_6: return "0.6.0";
    case WEIR_LEVEL_0_7: return "0.7.0";
    case WEIR_LEVEL_0_8: return "0.8.0";
    case WEIR_LEVEL_0_9: return "0.9.0";
    case WEIR_LEVEL_0_10: return "0.10.0";
    case WEIR_LEVEL_0_11: return "0.11.0";
    case WEIR_LEVEL_0_12: return "0.12.0";
    case WEIR_LEVEL_0_13:
        return "0.13.0";
    case WEIR_LEVEL_0_14:
        return "0.14.0";
    case WEIR_LEVEL_0_15:
        return "0.15.0";
    case WEIR_LEVEL_0_16:
        return "0.16.0";
    default: return "a newer release";
    }
}

void weir_release_own(struct weir_release *out)
{
    weir_release_read(weir_slice_str(WEIR_VERSION), WEIR_LEVEL_OLDEST, WEIR_LEVEL_NEWEST, out);
}

void weir_release_read(struct weir_slice name, uint32_t oldest, uint32_t newest, struct weir_release *out)
{
    *out = (struct weir_release){.oldest = oldest, .newest = newest};
    for (size_t i = 0; i < name.len && i < sizeof(out->name) - 1; i++) {
        char c = (char)name.data[i];
        out->name[i] = c > 0x20 && c < 0x7f ? c : '?';
    }
}

enum weir_rc weir_release_check(const struct weir_release *release, const char *who, uint32_t level, struct weir_error *err)
{
    if (weir_release_knows(release, level)) {
        return WEIR_OK;
    }
    if (level < release->oldest) {
        return weir_error_set(err, WEIR_REFUSED,
                              "%s is of Weir %s, which cannot work with a cluster of Weir %s: upgrade the cluster to a release between them first", who,
                              release->name, weir_level_release(level));
    }
    return weir_error_set(err, WEIR_REFUSED, "%s is of Weir %s, but the cluster writes what only Weir %s and newer read: start it with the newer release",
                          who, release->name, weir_level_release(level));
}

enum weir_rc weir_level_check(uint32_t level, const char *release, struct weir_error *err)
{
    if (level >= WEIR_LEVEL_OLDEST && level <= WEIR_LEVEL_NEWEST) {
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_UNSUPPORTED,
                          "the cluster is at level %u, which needs Weir %s or newer; this is Weir %s, which knows levels %d to %d: start the newer release",
                          level, release[0] == '\0' ? weir_level_release(level) : release, WEIR_VERSION, WEIR_LEVEL_OLDEST, WEIR_LEVEL_NEWEST);
}
