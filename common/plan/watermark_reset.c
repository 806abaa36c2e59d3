#include "common/plan/watermark_reset.h"

#include "common/base/assert.h"
#include "common/data/datetime.h"

enum weir_rc weir_watermark_reset_read(const char *text, struct weir_job_start *start, struct weir_error *err)
{
    if (text == NULL) {
        return WEIR_OK;
    }
    int64_t micros = 0;
    bool is_none = strcmp(text, "none") == 0;
    if (!is_none && weir_timestamp_read_loose(weir_slice_str(text), &micros) != WEIR_OK) {
        return weir_error_set(err, WEIR_INVALID,
                              "the watermark cannot be set back to \"%.64s\"; expected a time such as "
                              "\"2026-03-01 10:00:00\", or \"none\"",
                              text);
    }
    start->resets_watermark = true;
    start->watermark_ms = is_none ? INT64_MIN : micros / 1000 - (micros % 1000 < 0);
    return WEIR_OK;
}

void weir_watermark_reset_explain(const struct weir_job_start *start, struct weir_buf *out)
{
    weir_assert(start->resets_watermark);
    char time[WEIR_TIME_TEXT_MAX];
    if (start->watermark_ms == INT64_MIN) {
        weir_buf_put_str(out, "Watermarks that are ahead of the clock are set back to none. A window that was written already");
    } else {
        weir_buf_put_fmt(out,
                         "Watermarks that are ahead of the clock are set back to %s. A window that ends after that time and was "
                         "written already",
                         weir_event_time_text(start->watermark_ms, time));
    }
    weir_buf_put_str(out,
                     " is written a second time if rows still come for it, and then without its earlier rows (each aggregate "
                     "of a HOP may keep some of them); joins, rankings and "
                     "OVER have likewise forgotten what the watermark had passed. Rows that were dropped as late do not come back, and "
                     "rows with a wrong time stay in the state.");
}

const char *weir_event_time_text(int64_t time_ms, char out[WEIR_TIME_TEXT_MAX])
{
    const int64_t first_ms = INT64_C(-62135596800000), last_ms = INT64_C(253402300799999); /* the years 1 to 9999 */
    int64_t shown_ms = time_ms < first_ms ? first_ms : time_ms > last_ms ? last_ms : time_ms;
    out[weir_timestamp_write(shown_ms * 1000, shown_ms % 1000 == 0 ? 0 : 3, ' ', out)] = '\0';
    return out;
}
