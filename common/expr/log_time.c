#include "common/expr/log_time.h"

#include "common/data/datetime.h"
#include "common/expr/scan.h"

static const int64_t SECOND_MICROS = 1000000;

static bool scan_one_of(struct weir_slice *rest, const char *set)
{
    return weir__scan_bytes(rest, weir__scan_sees(*rest, set)).len > 0;
}

/* Takes one of the separators and a number of up to two digits. Returns -1 if either is missing. */
static int32_t scan_part(struct weir_slice *rest, const char *separators)
{
    return scan_one_of(rest, separators) ? (int32_t)weir__scan_number(rest, 2) : -1;
}

static int32_t scan_month_name(struct weir_slice *rest)
{
    static const char *const names[] = {"/jan/", "/feb/", "/mar/", "/apr/", "/may/", "/jun/",
                                        "/jul/", "/aug/", "/sep/", "/oct/", "/nov/", "/dec/"};
    for (int32_t i = 0; i < 12; i++) {
        if (weir__scan_any_case(rest, weir_slice_str(names[i]))) {
            return i + 1;
        }
    }
    return -1;
}

static int32_t scan_fraction(struct weir_slice *rest)
{
    int32_t micros = 0;
    bool has_fraction = scan_one_of(rest, ".,");
    for (int32_t unit = 100000; has_fraction && weir__scan_sees(*rest, "0123456789"); unit /= 10) {
        micros += unit * (int32_t)weir__scan_number(rest, 1);
    }
    return micros;
}

static bool read_offset(struct weir_slice rest, int64_t *out_minutes)
{
    (void)weir__scan_word(&rest, " ");
    if (rest.len == 0 || weir_slice_eq_str(rest, "Z") || weir_slice_eq_str(rest, "UTC")) {
        *out_minutes = 0;
        return true;
    }
    int64_t sign = rest.data[0] == '-' ? -1 : 1;
    int64_t hours = scan_part(&rest, "+-");
    int64_t minutes = weir__scan_word(&rest, ":") || rest.len == 2 ? weir__scan_number(&rest, 2) : 0;
    *out_minutes = sign * (hours * 60 + minutes);
    return rest.len == 0 && hours >= 0 && hours <= 18 && minutes >= 0 && minutes < 60;
}

static bool exists(const struct weir_civil *time)
{
    return time->year >= 1000 && time->month >= 1 && time->month <= 12 && time->day >= 1 && time->day <= 31 &&
           time->hour >= 0 && time->hour < 24 && time->minute >= 0 && time->minute < 60 &&
           time->second >= 0 && time->second < 60 && weir_civil_from_micros(weir_civil_to_micros(time)).day == time->day;
}

bool weir_log_time_read(struct weir_slice text, int64_t *out_micros)
{
    struct weir_slice rest = text;
    struct weir_civil time = {0};
    int64_t first = weir__scan_number(&rest, 10);
    size_t digits = text.len - rest.len;
    if (digits >= 9) {
        *out_micros = first * SECOND_MICROS + scan_fraction(&rest);
        return rest.len == 0;
    }
    if (digits == 4) {
        time.year = (int32_t)first;
        time.month = scan_part(&rest, "-/");
        time.day = scan_part(&rest, "-/");
    } else {
        time.day = (int32_t)first;
        time.month = scan_month_name(&rest);
        time.year = (int32_t)weir__scan_number(&rest, 4);
    }
    time.hour = scan_part(&rest, ":T ");
    time.minute = scan_part(&rest, ":");
    if (weir__scan_sees(rest, ":")) {
        time.second = scan_part(&rest, ":");
        time.micros = scan_fraction(&rest);
    }
    int64_t offset_minutes = 0;
    if (!exists(&time) || !read_offset(rest, &offset_minutes)) {
        return false;
    }
    *out_micros = weir_civil_to_micros(&time) - offset_minutes * 60 * SECOND_MICROS;
    return true;
}
