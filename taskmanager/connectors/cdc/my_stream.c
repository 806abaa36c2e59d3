#include "taskmanager/connectors/cdc/my_stream.h"

#include "common/base/failpoint.h"
#include "common/base/hash.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/table_facts.h"
#include "taskmanager/connectors/cdc/cdc_record.h"
#include "taskmanager/connectors/cdc/my_check.h"
#include "taskmanager/connectors/cdc/my_server.h"
#include "taskmanager/connectors/cdc/my_watch.h"
#include "taskmanager/connectors/cdc/table/mysql_cdc_table.h"
#include "taskmanager/connectors/jdbc/driver_mysql.h"

#include <inttypes.h>
#include <poll.h>

enum { COM_BINLOG_DUMP = 0x12, COM_BINLOG_DUMP_GTID = 0x1e, NO_WAITING = 1, THROUGH_GTID = 4 };
enum { LOG_UNREADABLE = 1236, SAME_SERVER_ID = 4052 };
enum { EVENT_BYTES_MAX = 1 << 30, SILENCE_MS_MAX = 60000 };

struct stream {
    struct weir_jdbc_session session; /* it carries the log */
    struct weir_my_events events;
    struct weir_my_log log;
    struct weir_my_watch watch;
    uint32_t server_id;
    bool has_file;    /* the server has begun to send one */
    bool has_rotated; /* that file itself has named the next one */
    bool has_heard;   /* a packet has come since the last `tend` */
    int64_t heard_ms; /* when `tend` last saw that */
    uint64_t charged_bytes;
};

static enum weir_rc resolve(void *client, const char *text, const char **out_text, struct weir_error *err)
{
    return weir_client_resolve(client, text, out_text, err);
}

/* The session has no database of its own, since one log serves the tables of all. */
static enum weir_rc complete_url(struct weir_client *client, struct weir_arena *arena, struct weir_jdbc_url *url, struct weir_error *err)
{
    struct weir_jdbc_url given;
    if (weir_mysql_cdc_properties(weir_client_table(client), &(struct weir_jdbc_secrets){resolve, client}, arena, &given, err) != WEIR_OK) {
        return err->rc;
    }
    given.hosts[0] = url->hosts[0];
    given.server = url->server;
    given.user = url->user;
    given.password = url->password != NULL ? url->password : given.password;
    *url = given;
    return WEIR_OK;
}

/* --- where to begin --- */

static enum weir_rc read_offset_options(struct stream *stream, struct weir_cdc_link *link, struct weir_error *err)
{
    const struct weir_table_spec *table = weir_client_table(link->client);
    struct weir_my_position *position = &stream->log.position;
    const char *gtids = weir_table_option(table, WEIR_MYSQL_CDC_GTID_SET);
    if (gtids != NULL) {
        return weir__my_gtids_add_text(&position->gtids, weir_slice_str(gtids))
                   ? WEIR_OK
                   : weir_error_set(err, WEIR_INVALID, "option \"" WEIR_MYSQL_CDC_GTID_SET "\": expected GTIDs as in the server's %s",
                                    position->gtids.is_mariadb ? "gtid_binlog_pos" : "gtid_executed");
    }
    struct weir_my_place place;
    int64_t offset = 0;
    if (!weir__my_place_init(&place, weir_slice_str(weir_table_option(table, WEIR_MYSQL_CDC_FILE)))) {
        return weir_error_set(err, WEIR_INVALID, "option \"" WEIR_MYSQL_CDC_FILE "\": expected a name as in SHOW BINARY LOGS");
    }
    if (weir_connector_number(table, WEIR_MYSQL_CDC_POS, &offset, err) != WEIR_OK) {
        return err->rc;
    }
    place.offset = (uint64_t)offset;
    const char *fault = NULL;
    if (weir__my_server_check_offset(&link->session, &place, &fault, err) != WEIR_OK) {
        return err->rc;
    }
    if (fault != NULL) {
        return weir_error_set(err, WEIR_INVALID,
                              "option \"" WEIR_MYSQL_CDC_POS "\": offset %" PRId64 " of %.100s %s; give the Pos of a GTID event in SHOW "
                              "BINLOG EVENTS, or the file's end",
                              offset, place.file, fault);
    }
    if (position->gtids.is_mariadb) {
        return weir__my_server_gtids_at(&link->session, &place, &position->gtids, err);
    }
    position->is_by_file = true;
    position->place = place;
    return WEIR_OK;
}

static enum weir_rc choose_position(struct stream *stream, struct weir_cdc_link *link, bool follows_gap, struct weir_error *err)
{
    const struct weir_table_spec *table = weir_client_table(link->client);
    struct weir_jdbc_session *session = &link->session;
    struct weir_my_position *position = &stream->log.position;
    if (!follows_gap && weir_connector_option_is(table, "scan.startup.mode", "specific-offset")) {
        return read_offset_options(stream, link, err);
    }
    int64_t has_gtids = 1;
    if (!position->gtids.is_mariadb) {
        weir__jdbc_put(session, "SELECT @@gtid_mode = 'ON'");
        if (weir__jdbc_run(session, &has_gtids, err) != WEIR_OK) {
            return err->rc;
        }
    }
    position->is_seeking = !follows_gap && weir_connector_option_is(table, "scan.startup.mode", "timestamp");
    bool is_earliest = position->is_seeking || (!follows_gap && weir_connector_option_is(table, "scan.startup.mode", "earliest-offset"));
    position->is_by_file = has_gtids == 0;
    if (position->is_by_file) {
        return is_earliest ? weir__my_server_beginning(session, &position->place, err)
                           : weir__my_server_end(session, &position->place, NULL, err);
    }
    return weir__my_server_gtids(session, is_earliest ? WEIR_MY_PURGED : WEIR_MY_COMMITTED, &position->gtids, err);
}

static enum weir_rc restore_position(struct stream *stream, struct weir_slice bytes, struct weir_error *err)
{
    return weir__my_position_decode(bytes, &stream->log.position)
               ? WEIR_OK
               : weir_error_set(err, WEIR_CORRUPT, "the stored position is not a binlog position");
}

/* A job that loads nothing must begin at the same place again if it restarts before its first checkpoint. */
static enum weir_rc find_beginning(struct stream *stream, struct weir_cdc_link *link, struct weir_cdc_start start, struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(link->client);
    enum weir_rc rc = choose_position(stream, link, start.follows_gap, err);
    if (rc != WEIR_OK || start.follows_gap || start.is_temporary || weir_table_facts(ctx->table).loads_rows ||
        ctx->level < WEIR_LEVEL_0_9) {
        return rc;
    }
    struct weir_buf bytes = {0};
    weir__my_position_encode(&stream->log.position, ctx->level, &bytes);
    weir__my_gtids_fini(&stream->log.position.gtids);
    if (weir__cdc_record_keep_start(ctx, start.founder, &bytes, err) == WEIR_OK) {
        rc = restore_position(stream, weir_buf_slice(&bytes), err);
    } else {
        rc = err->rc = err->rc == WEIR_CORRUPT ? WEIR_CORRUPT : WEIR_EXTERNAL;
    }
    weir_buf_fini(&bytes);
    return rc;
}

/* (CDC-7) The server itself refuses a file that it lacks and an offset beyond its end, and MYPLACE-1 shows a reset. */
static enum weir_rc check_place(struct stream *stream, uint64_t identity, struct weir_error *err)
{
    const struct weir_my_position *position = &stream->log.position;
    if (position->server != identity) {
        return weir__cdc_log_gap(stream->log.shapes.log, err,
                                 "another server has taken over, and the job's position is an offset in a file, not a set of GTIDs");
    }
    if (position->place.offset > UINT32_MAX) {
        return weir__cdc_log_gap(stream->log.shapes.log, err, "the server cannot send %.100s from beyond 4 GB", position->place.file);
    }
    return WEIR_OK;
}

/* (CDC-7) The server itself refuses a position in front of its log, but not always one beyond it. A replica
 * may still catch up. */
static enum weir_rc check_history(struct stream *stream, struct weir_cdc_link *link, struct weir_error *err)
{
    const struct weir_my_gtids *ours = &stream->log.position.gtids;
    struct weir_my_gtids logged = {.is_mariadb = ours->is_mariadb};
    enum weir_rc rc = weir__my_server_gtids(&link->session, WEIR_MY_LOGGED, &logged, err);
    bool has_ours = weir__my_gtids_contain(&logged, ours);
    weir__my_gtids_fini(&logged);
#ifdef WEIR_FAILPOINTS
    has_ours |= weir_failpoint_is("binlog.no_history_check");
#endif
    if (rc != WEIR_OK || has_ours) {
        return rc;
    }
    int64_t is_read_only = 0;
    weir__jdbc_put(&link->session, link->session.dialect->is_read_only);
    if (weir__jdbc_run(&link->session, &is_read_only, err) != WEIR_OK) {
        return err->rc;
    }
    if (is_read_only != 0) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server is read-only, and does not have all transactions yet that the job has read");
    }
    return weir__cdc_log_gap(stream->log.shapes.log, err,
                             "the server lacks transactions that the job has read, as after a failover or a restore");
}

/* MariaDB logs only whole seconds. */
static enum weir_rc read_sought_time(struct stream *stream, const struct weir_table_spec *table, struct weir_error *err)
{
    int64_t time_ms = 0;
    if (weir_table_option(table, WEIR_MYSQL_CDC_TIME) != NULL &&
        weir_connector_number(table, WEIR_MYSQL_CDC_TIME, &time_ms, err) != WEIR_OK) {
        return err->rc;
    }
    stream->log.sought_us = (stream->log.shapes.is_mariadb ? time_ms - time_ms % 1000 : time_ms) * 1000;
    return WEIR_OK;
}

static enum weir_rc take_position(struct stream *stream, struct weir_cdc_link *link, struct weir_cdc_start start, struct weir_error *err)
{
    struct weir_my_position *position = &stream->log.position;
    bool is_mariadb = stream->log.shapes.is_mariadb;
    uint64_t identity = 0, of_link = 0;
    if (weir__my_server_identity(&stream->session, &identity, err) != WEIR_OK ||
        weir__my_server_identity(&link->session, &of_link, err) != WEIR_OK) {
        return err->rc;
    }
    if (identity != of_link) {
        return weir_error_set(err, WEIR_EXTERNAL, "two connections have reached different servers; the option \"hostname\" must name one");
    }
    position->gtids.is_mariadb = is_mariadb;
    position->server = identity;
    if ((start.position.len > 0 ? restore_position(stream, start.position, err) : find_beginning(stream, link, start, err)) != WEIR_OK) {
        return err->rc;
    }
    if (position->gtids.is_mariadb != is_mariadb) {
        return weir__cdc_log_gap(stream->log.shapes.log, err, "the job's position is one of %s", is_mariadb ? "MySQL" : "MariaDB");
    }
    if ((position->is_by_file || position->is_seeking) && weir_client_ctx(link->client)->level < WEIR_LEVEL_0_9) {
        return weir_error_set(
            err, WEIR_INVALID,
            "a job can begin at a time, or read MySQL without GTIDs, only when the whole cluster runs %s; finish the upgrade",
            weir_level_release(WEIR_LEVEL_0_9));
    }
    if (read_sought_time(stream, weir_client_table(link->client), err) != WEIR_OK ||
        (position->is_by_file ? check_place(stream, identity, err) : check_history(stream, link, err)) != WEIR_OK) {
        return err->rc;
    }
    if (position->server != identity) {
        position->server = identity;
        position->place = (struct weir_my_place){0};
        position->unlogged = 0;
        weir__cdc_log_failover(stream->log.shapes.log);
    }
    stream->log.offset = position->place.offset;
    return weir__my_watch_replica(&stream->watch, err);
}

/* --- the request --- */

/* A server ends an older reader that has the same UUID, or else the same id. Both follow from the job, so
 * that a new attempt ends the connection of a lost one, and no other. */
static enum weir_rc introduce(struct stream *stream, bool is_temporary, struct weir_error *err)
{
    struct weir_jdbc_session *session = &stream->session;
    const struct weir_conn_ctx *ctx = weir_client_ctx(session->client);
    uint64_t hash = weir_hash_slice(weir_slice_str(ctx->uid), weir_hash_slice(weir_slice_str(ctx->job_id), 0));
    stream->server_id = is_temporary ? 0 : weir_mysql_cdc_server_id(ctx->table);
    stream->server_id = stream->server_id != 0 ? stream->server_id : (uint32_t)hash | 1U << 30;
    weir__jdbc_put(session, "SET @master_binlog_checksum = @@global.binlog_checksum, @master_heartbeat_period = 1000000000, ");
    if (stream->log.shapes.is_mariadb) {
        weir__jdbc_put(session, "@mariadb_slave_capability = 4, @slave_gtid_strict_mode = 1, @slave_connect_state = '");
        weir__my_gtids_put_text(&stream->log.position.gtids, &session->statement.sql);
        weir__jdbc_put(session, "'");
    } else {
        /* MySQL has renamed its variables, and a SET does not see its own assignments. */
        const char *uuid = weir_arena_fmt(session->arena, "77656972-0000-4000-%04" PRIx64 "-%012" PRIx64, hash >> 48, hash << 16 >> 16);
        weir__jdbc_put(session, "@source_binlog_checksum = @@global.binlog_checksum, @source_heartbeat_period = 1000000000, ");
        weir__jdbc_put(session, "@replica_uuid = ?, @slave_uuid = ?", uuid, uuid);
    }
    return weir__jdbc_run(session, NULL, err);
}

static enum weir_rc ask_for_log(struct stream *stream, struct weir_error *err)
{
    struct weir_buf request = {0};
    const struct weir_my_position *position = &stream->log.position;
    bool sends_gtids = !position->gtids.is_mariadb && !position->is_by_file;
    if (!sends_gtids) { /* MariaDB has got its GTIDs as a variable */
        weir_buf_put_u32(&request, position->is_by_file ? (uint32_t)position->place.offset : WEIR_MY_FIRST_OFFSET);
        weir_buf_put_u16(&request, 0);
        weir_buf_put_u32(&request, stream->server_id);
        weir_buf_put_str(&request, position->is_by_file ? position->place.file : "");
    } else {
        weir_buf_put_u16(&request, THROUGH_GTID);
        weir_buf_put_u32(&request, stream->server_id);
        weir_buf_put_u32(&request, 0); /* the length of a file's name */
        weir_buf_put_u64(&request, WEIR_MY_FIRST_OFFSET);
        size_t length_at = request.len;
        weir_buf_put_u32(&request, 0);
        weir__my_gtids_put_request(&position->gtids, &request);
        weir_buf_set_u32(&request, length_at, (uint32_t)(request.len - length_at - 4));
    }
    weir__jdbc_renew_deadline(&stream->session);
    enum weir_rc rc =
        weir__jdbc_mysql_command(stream->session.link, sends_gtids ? COM_BINLOG_DUMP_GTID : COM_BINLOG_DUMP, weir_buf_slice(&request), err);
    weir_buf_fini(&request);
    return rc;
}

static enum weir_rc start_stream(void *reader, struct weir_cdc_link *link, struct weir_cdc_log *log, struct weir_cdc_start start,
                                 struct weir_error *err)
{
    struct stream *stream = reader;
    struct weir_buf prepared = {0};
    stream->events.bytes_max = EVENT_BYTES_MAX;
    stream->has_heard = true;
    int64_t folds_names = 0;
    weir__jdbc_put(&link->session, "SELECT @@lower_case_table_names");
    if (weir__jdbc_run(&link->session, &folds_names, err) != WEIR_OK) {
        return err->rc;
    }
    stream->log.shapes = (struct weir_my_shapes){
        .link = link, .log = log, .is_mariadb = weir__jdbc_mysql_is_mariadb(link->session.link), .ignores_case = folds_names != 0};
    enum weir_rc rc = weir__my_server_prepared(&link->session, &prepared, &stream->log.sees_prepared, err);
    weir_buf_fini(&prepared);
    if (rc != WEIR_OK || weir__my_watch_init(&stream->watch, &stream->log, err) != WEIR_OK ||
        weir__cdc_session_open(&stream->session, link->client, link->database, err) != WEIR_OK ||
        take_position(stream, link, start, err) != WEIR_OK || introduce(stream, start.is_temporary, err) != WEIR_OK) {
        return err->rc;
    }
    return ask_for_log(stream, err);
}

static void close_stream(void *reader)
{
    struct stream *stream = reader;
    if (stream->charged_bytes > 0) {
        weir_mem_uncharge(weir_client_ctx(stream->session.client)->mem, stream->charged_bytes);
    }
    weir__my_watch_fini(&stream->watch);
    weir__my_log_fini(&stream->log);
    weir__my_events_fini(&stream->events);
    weir__jdbc_close(&stream->session);
}

/* --- reading --- */

/* One number stands for all reasons why the server does not send its log, so its words must tell a gap. */
static enum weir_rc judge_refusal(struct stream *stream, struct weir_error *err)
{
    static const char *const gaps[] = {"purged",   "Could not find", "could not find",      "not in the master's binlog",
                                       "diverged", "more GTIDs",     "is missing the GTID", "position > file size",
                                       "GTID_MODE"};
    unsigned number = weir__jdbc_mysql_error(stream->session.link);
    if (number == SAME_SERVER_ID || (number == LOG_UNREADABLE && strstr(err->text, "same server_") != NULL)) {
        return weir_error_set(err, WEIR_EXTERNAL,
                              "another reader has taken the server id %u; leave out the option \"server-id\", or give each "
                              "job its own",
                              stream->server_id);
    }
    for (size_t i = 0; number == LOG_UNREADABLE && i < sizeof(gaps) / sizeof(gaps[0]); i++) {
        if (strstr(err->text, gaps[i]) != NULL) {
            const struct weir_error said = *err;
            return weir__cdc_log_gap(stream->log.shapes.log, err, "the binary log was purged, replaced or changed: %.160s", said.text);
        }
    }
    err->rc = err->rc == WEIR_DATA ? WEIR_UNKNOWN : err->rc;
    return err->rc;
}

/* The library and the decoder each keep a buffer for the largest event so far. */
static void charge(struct stream *stream, size_t packet_bytes)
{
    uint64_t bytes = packet_bytes + stream->events.plain.cap + stream->log.change.scratch.cap;
    if (bytes > stream->charged_bytes) {
        weir_mem_charge(weir_client_ctx(stream->session.client)->mem, bytes - stream->charged_bytes);
        stream->charged_bytes = bytes;
    }
}

static enum weir_rc decode_packet(struct weir_my_events *events, struct weir_slice packet, struct weir_my_event *event,
                                  struct weir_error *err)
{
    if (packet.len == 0 || packet.data[0] != 0) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server has stopped sending its log");
    }
    return weir__my_events_decode(events, weir_slice(packet.data + 1, packet.len - 1), event, err);
}

static enum weir_rc next_event(struct stream *stream, struct weir_my_event *event, struct weir_error *err)
{
    if (stream->events.is_in_payload) {
        return weir__my_events_unpack(&stream->events, event, err);
    }
    struct weir_slice packet = {0};
    enum weir_rc rc = weir__jdbc_mysql_receive(stream->session.link, &packet, err);
    if (rc != WEIR_OK) {
        return rc == WEIR_AGAIN ? rc : judge_refusal(stream, err);
    }
    charge(stream, packet.len);
    return decode_packet(&stream->events, packet, event, err);
}

/* A reader with the server id 0 ends no other reader. */
static enum weir_rc ask_for_file(struct weir_jdbc_session *session, const char *file, struct weir_error *err)
{
    weir__jdbc_put(session, "SET @master_binlog_checksum = @@global.binlog_checksum, @source_binlog_checksum = @@global.binlog_checksum, "
                            "@mariadb_slave_capability = 4");
    if (weir__jdbc_run(session, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_buf request = {0};
    weir_buf_put_u32(&request, WEIR_MY_FIRST_OFFSET);
    weir_buf_put_u16(&request, NO_WAITING);
    weir_buf_put_u32(&request, 0);
    weir_buf_put_str(&request, file);
    enum weir_rc rc = weir__jdbc_mysql_command(session->link, COM_BINLOG_DUMP, weir_buf_slice(&request), err);
    weir_buf_fini(&request);
    return rc;
}

/* No statement tells when a file was created, so this reads its first event. The session takes no statement afterwards. */
static enum weir_rc read_file_time(struct weir_jdbc_session *session, const char *file, uint32_t *out_created_s, struct weir_error *err)
{
    struct weir_my_events events = {.bytes_max = EVENT_BYTES_MAX};
    struct weir_my_event event = {0};
    enum weir_rc rc = ask_for_file(session, file, err);
    while (rc == WEIR_OK && event.kind != WEIR_MY_EVENT_FILE_START) {
        struct weir_slice packet = {0};
        rc = weir__jdbc_mysql_receive(session->link, &packet, err);
        if (rc == WEIR_AGAIN) {
            rc = weir_client_wait(session->client, weir__jdbc_mysql_fd(session->link), POLLIN, weir_client_deadline_ms(session->client),
                                  NULL, err);
        } else if (rc == WEIR_OK) {
            rc = decode_packet(&events, packet, &event, err);
        }
    }
    weir__my_events_fini(&events);
    *out_created_s = rc == WEIR_OK ? (uint32_t)(event.time_us / 1000000) : 0;
    return rc;
}

/* (MYPLACE-2, MYPLACE-3) The log itself judges the position's own file and earlier ones. */
static enum weir_rc check_passed_file(struct stream *stream, struct weir_error *err)
{
    const struct weir_my_place *ours = &stream->log.position.place, *first = &stream->log.next_file;
    const struct weir_cdc_link *link = stream->log.shapes.link;
    bool was_announced = stream->has_rotated;
    stream->has_file = true;
    stream->has_rotated = false;
    if (was_announced || ours->created_s == 0 || strcmp(ours->file, first->file) == 0 || weir__my_place_contradicts(ours, first)) {
        return WEIR_OK;
    }
    struct weir_jdbc_session session = {0};
    uint32_t created_s = 0;
    bool is_purged = false;
    enum weir_rc rc = weir__cdc_session_open(&session, link->client, link->database, err);
    if (rc == WEIR_OK && (rc = read_file_time(&session, ours->file, &created_s, err)) != WEIR_OK &&
        weir__jdbc_mysql_error(session.link) == LOG_UNREADABLE) {
        is_purged = strstr(err->text, "find first log file") != NULL;
        rc = WEIR_OK;
    }
    weir__jdbc_close(&session);
    if (rc != WEIR_OK) {
        err->rc = rc == WEIR_DATA ? WEIR_UNKNOWN : rc;
        return err->rc;
    }
    return weir__my_log_judge_passed_file(&stream->log, created_s, is_purged, err);
}

static enum weir_rc read_event(void *reader, struct weir_error *err)
{
    struct stream *stream = reader;
    struct weir_my_event event = {0};
    enum weir_rc rc = next_event(stream, &event, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    stream->has_heard = true;
    stream->has_rotated |= event.kind == WEIR_MY_EVENT_FILE_NAME && event.end_offset != 0 && stream->has_file;
    if (event.kind == WEIR_MY_EVENT_FILE_START && check_passed_file(stream, err) != WEIR_OK) {
        return err->rc;
    }
    return weir__my_log_take(&stream->log, &event, err);
}

static int fd_of(const void *reader)
{
    return weir__jdbc_mysql_fd(((const struct stream *)reader)->session.link);
}

static void put_position(const void *reader, struct weir_buf *out, struct weir_buf *out_text)
{
    const struct stream *stream = reader;
    const struct weir_my_position *position = &stream->log.position;
    weir__my_position_encode(position, weir_client_ctx(stream->session.client)->level, out);
    if (position->is_by_file) {
        weir_buf_put_fmt(out_text, "%s:%" PRIu64, position->place.file, position->place.offset);
    } else {
        weir__my_gtids_put_text(&position->gtids, out_text);
    }
}

static bool has_passed(const void *reader, struct weir_slice end)
{
    const struct weir_my_position *ours = &((const struct stream *)reader)->log.position;
    struct weir_reader rest = weir_reader(end);
    struct weir_my_place place;
    weir__my_place_decode(&rest, &place);
    if (ours->is_by_file) { /* the offset counts only once the server has confirmed the file */
        return ours->place.created_s != 0 && weir__my_place_has_passed(&ours->place, &place);
    }
    struct weir_my_gtids wanted = {.is_mariadb = ours->gtids.is_mariadb};
    bool has_all = weir__my_gtids_add_text(&wanted, rest.rest) && weir__my_gtids_contain(&ours->gtids, &wanted);
    weir__my_gtids_fini(&wanted);
    return has_all;
}

static bool is_whole(const void *reader)
{
    return weir__my_log_is_whole(&((const struct stream *)reader)->log);
}

/* The server keeps its log by age, whoever reads it, so it is told nothing. */
static enum weir_rc tend(void *reader, struct weir_slice committed, bool is_reading, struct weir_cdc_measures *measures,
                         struct weir_error *err)
{
    (void)committed, (void)measures;
    struct stream *stream = reader;
    int64_t now_ms = weir_client_now_ms(stream->session.client);
    stream->heard_ms = stream->has_heard || !is_reading ? now_ms : stream->heard_ms;
    stream->has_heard = false;
    if (now_ms - stream->heard_ms > SILENCE_MS_MAX) {
        return weir_error_set(err, WEIR_TIMEOUT, "the server has sent neither an event nor a heartbeat for %d s", SILENCE_MS_MAX / 1000);
    }
    if (weir__my_watch_tend(&stream->watch, now_ms, err) != WEIR_OK) {
        return err->rc;
    }
    const struct weir_my_place *ours = &stream->log.position.place, *end = &stream->watch.end;
    if (stream->has_file && stream->watch.has_end && weir__my_place_has_passed(ours, end) && !weir__my_place_has_passed(end, ours)) {
        return weir_error_set(err, WEIR_EXTERNAL, "the binlog now ends before the job's position in %.100s", ours->file); /* MYPLACE-3 */
    }
    return WEIR_OK;
}

const struct weir_cdc_database weir__cdc_mysql = {
    .system = WEIR_JDBC_MYSQL,
    .schema_option = "database-name",
    .takes_kinds_from_catalog = true,
    .complete_url = complete_url,
    .check_server = weir__my_check_server,
    .check_table = weir__my_check_table,
    .put_selected = weir__my_put_selected,
    .zero_dates_are_null = true,
    .await_writers = weir__my_await_writers,
    .find_end = weir__my_find_end,
    .reader_bytes = sizeof(struct stream),
    .start = start_stream,
    .close = close_stream,
    .read = read_event,
    .fd = fd_of,
    .position = put_position,
    .has_passed = has_passed,
    .is_whole = is_whole,
    .tend = tend,
};
