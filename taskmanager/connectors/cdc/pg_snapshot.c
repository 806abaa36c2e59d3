#include "taskmanager/connectors/cdc/pg_snapshot.h"

#include "common/data/number.h"
#include "common/expr/scan.h"

void weir__pg_snapshot_fini(struct weir_pg_snapshot *snapshot)
{
    weir_buf_fini(&snapshot->running);
    *snapshot = (struct weir_pg_snapshot){0};
}

static bool read_xid(struct weir_slice *text, const char *separator, uint32_t *out_xid)
{
    int64_t number = 0;
    bool is_number = weir_i64_read(weir__scan_until(text, separator), &number) == WEIR_OK;
    (void)weir__scan_word(text, separator);
    *out_xid = (uint32_t)number;
    return is_number;
}

/* The text is "OLDEST:NEXT:RUNNING,RUNNING,...". */
bool weir__pg_snapshot_read(struct weir_pg_snapshot *snapshot, struct weir_slice text)
{
    uint32_t xid = 0;
    bool is_valid = read_xid(&text, ":", &xid) && read_xid(&text, ":", &snapshot->next);
    weir_buf_clear(&snapshot->running);
    while (is_valid && text.len > 0) {
        is_valid = read_xid(&text, ",", &xid);
        weir_buf_put_u32(&snapshot->running, xid);
    }
    return is_valid;
}

bool weir__pg_snapshot_sees(const struct weir_pg_snapshot *snapshot, uint32_t xid)
{
    bool sees = (int32_t)(xid - snapshot->next) < 0;
    for (size_t at = 0; sees && at < snapshot->running.len; at += sizeof(xid)) {
        sees = weir_le_get_u32(snapshot->running.data + at) != xid;
    }
    return sees;
}
