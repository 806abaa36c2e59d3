/* Batches of Kafka's Java producer, and batches built here for what it rarely writes. */
#include "taskmanager/connectors/kafka/fetch_batches.h"

#include "common/base/crc32c.h"
#include "common/base/rand.h"
#include "taskmanager/connectors/kafka/fetch_wire_test_kit.h"
#include "tests/lib/hot_assert.h"

#include <inttypes.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

enum packing { NONE, GZIP, XERIAL, LZ4, ZSTD, RAW_SNAPPY, SIZED_ZSTD, LINKED_LZ4, PACKINGS };
enum { APPEND_TIME = 8, TRANSACTIONAL = 16, CONTROL = 32 };
enum { ABORT = 0, COMMIT = 1 };

#define BYTES(literal) weir_slice(literal, sizeof(literal) - 1)

static const char *const java_files[] = {"batches-none", "batches-gzip", "batches-snappy", "batches-lz4", "batches-zstd"};

static struct weir_arena *arena;
static struct weir_mem *mem;
static struct weir_fetch_batches *reader;
static struct weir_buf log_bytes, records;
static uint32_t nrecords;
static struct weir_error err;

static void use_reader(uint64_t limit_bytes, bool checks_crcs)
{
    weir__fetch_batches_destroy(reader);
    weir_mem_destroy(mem); /* asserts that nothing is charged */
    mem = weir_mem_create("test", limit_bytes, NULL);
    reader = weir__fetch_batches_create(mem, checks_crcs);
}

static void setup(void)
{
    arena = weir_arena_create(0);
    use_reader(0, true);
}

static void teardown(void)
{
    weir__fetch_batches_destroy(reader);
    weir_mem_destroy(mem);
    reader = NULL;
    mem = NULL;
    weir_buf_fini(&log_bytes);
    weir_buf_fini(&records);
    weir_arena_destroy(arena);
}

/* --- writing --- */

static void put_signed(struct weir_buf *out, int64_t number)
{
    weir_buf_put_varint(out, number < 0 ? 2 * (uint64_t)(-(number + 1)) + 1 : 2 * (uint64_t)number);
}

static void put_nullable(struct weir_buf *out, struct weir_slice bytes)
{
    put_signed(out, bytes.data == NULL ? -1 : (int64_t)bytes.len);
    weir_buf_put_slice(out, bytes);
}

static void add_record(int64_t delta, int64_t time_delta, struct weir_slice key, struct weir_slice value)
{
    struct weir_buf fields = {0};
    weir_buf_put_u8(&fields, 0);
    put_signed(&fields, time_delta);
    put_signed(&fields, delta);
    put_nullable(&fields, key);
    put_nullable(&fields, value);
    put_signed(&fields, 0);
    put_nullable(&records, weir_buf_slice(&fields));
    weir_buf_fini(&fields);
    nrecords++;
}

static void add_value(int64_t delta, const char *value)
{
    add_record(delta, 0, weir_slice(NULL, 0), weir_slice_str(value));
}

static size_t pack_gzip(struct weir_slice in, uint8_t *to, size_t room)
{
    z_stream stream = {.next_in = (Bytef *)(uintptr_t)in.data, .avail_in = in.len, .next_out = to, .avail_out = room};
    WEIR_HOT_ASSERT(deflateInit2(&stream, 1, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY) == Z_OK && deflate(&stream, Z_FINISH) == Z_STREAM_END);
    deflateEnd(&stream);
    return stream.total_out;
}

static size_t pack_snappy(struct weir_slice in, uint8_t *to, size_t room)
{
    WEIR_HOT_ASSERT(snappy_compress((const char *)in.data, in.len, (char *)to, &room) == SNAPPY_OK);
    return room;
}

static size_t pack_xerial(struct weir_slice in, uint8_t *to, size_t room)
{
    memcpy(to, "\202SNAPPY\0\0\0\0\1\0\0\0\1", 16);
    size_t bytes = 16;
    for (size_t at = 0; at < in.len; at += 32768) {
        size_t block = pack_snappy(weir_slice(in.data + at, in.len - at < 32768 ? in.len - at : 32768), to + bytes + 4, room - bytes - 4);
        weir_be_set(to + bytes, 4, block);
        bytes += 4 + block;
    }
    return bytes;
}

static size_t pack_zstd(struct weir_slice in, uint8_t *to, size_t room, bool sized)
{
    ZSTD_CCtx *context = ZSTD_createCCtx();
    ZSTD_CCtx_setParameter(context, ZSTD_c_contentSizeFlag, sized);
    size_t bytes = ZSTD_compress2(context, to, room, in.data, in.len);
    ZSTD_freeCCtx(context);
    return bytes;
}

static void put_packed(struct weir_buf *out, enum packing packing, struct weir_slice in)
{
    size_t room = 2 * in.len + 1000, bytes = 0;
    uint8_t *to = weir_buf_reserve(out, room);
    if (packing == NONE) {
        weir_buf_put_slice(out, in);
    } else if (packing == GZIP) {
        bytes = pack_gzip(in, to, room);
    } else if (packing == XERIAL || packing == RAW_SNAPPY) {
        bytes = (packing == XERIAL ? pack_xerial : pack_snappy)(in, to, room);
    } else if (packing == ZSTD || packing == SIZED_ZSTD) {
        bytes = pack_zstd(in, to, room, packing == SIZED_ZSTD);
    } else {
        LZ4F_preferences_t independent = {.frameInfo = {.blockMode = LZ4F_blockIndependent}};
        LZ4F_preferences_t linked = {.frameInfo = {.blockSizeID = LZ4F_max1MB, .contentSize = in.len, .contentChecksumFlag = 1}};
        bytes = LZ4F_compressFrame(to, room, in.data, in.len, packing == LZ4 ? &independent : &linked);
    }
    WEIR_HOT_ASSERT(bytes <= room);
    out->len += bytes;
}

struct batch {
    int64_t first, last;
    int32_t epoch;
    int flags;
    enum packing packing;
    int64_t producer;
    size_t split_at;  /* the records are packed as two frames, of which the first has so many bytes */
    size_t cut_bytes; /* are missing at its end */
};

/* Appends a batch of the records that have been added. Its times are 1000 and, at most, 5000. */
static void add_batch(struct batch batch)
{
    static const int codecs[PACKINGS] = {0, 1, 2, 3, 4, 2, 4, 3};
    size_t start = log_bytes.len;
    const int64_t fields[][2] = {{8, batch.first}, {4, 0}, {4, batch.epoch}, {1, 2}, {4, 0}, {2, batch.flags | codecs[batch.packing]},
                                 {4, batch.last - batch.first}, {8, 1000}, {8, 5000}, {8, batch.producer}, {2, 0}, {4, 0}, {4, nrecords}};
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        weir_be_put(&log_bytes, fields[i][0], fields[i][1]);
    }
    if (batch.split_at > 0) {
        put_packed(&log_bytes, batch.packing, weir_slice(records.data, batch.split_at));
    }
    if (records.len > 0) {
        put_packed(&log_bytes, batch.packing, weir_slice(records.data + batch.split_at, records.len - batch.split_at));
    }
    log_bytes.len -= batch.cut_bytes;
    weir_be_set(log_bytes.data + start + 8, 4, log_bytes.len - start - 12);
    weir_be_set(log_bytes.data + start + 17, 4, weir_crc32c(0, log_bytes.data + start + 21, log_bytes.len - start - 21));
    weir_buf_clear(&records);
    nrecords = 0;
}

static void add_single(int64_t offset, int flags, int64_t producer, const char *value)
{
    add_value(0, value);
    add_batch((struct batch){offset, offset, .flags = flags, .producer = producer});
}

static void add_marker(int64_t offset, int64_t producer, uint8_t type)
{
    add_record(0, 0, weir_slice((uint8_t[]){0, 0, 0, type}, 4), BYTES("\0\0\0\0\0\0"));
    add_batch((struct batch){offset, offset, .flags = TRANSACTIONAL | CONTROL, .producer = producer});
}

/* --- reading --- */

static void begin(struct weir_slice batches, int64_t from, const struct weir_kafka_aborted *aborted, uint32_t naborted)
{
    struct weir_kafka_extent extent;
    WEIR_HOT_ASSERT_EQ(weir__fetch_batches_measure(batches, &extent, &err), WEIR_OK);
    WEIR_HOT_ASSERT_EQ(extent.bytes, batches.len);
    weir__fetch_batches_begin(reader, batches, from, aborted, naborted);
}

/* What remains to be read: each run as "[offset=value ... >next@epoch]", then how it ends. */
static const char *transcript(void)
{
    struct weir_buf text = {0};
    struct weir_kafka_run run;
    enum weir_rc rc;
    while ((rc = weir__fetch_batches_next(reader, &run, &err)) == WEIR_OK) {
        weir_buf_put_str(&text, "[");
        for (uint32_t i = 0; i < run.count; i++) {
            weir_buf_put_fmt(&text, "%" PRId64 "=%.*s ", run.messages[i].offset, WEIR_SLICE_ARG(run.values[i]));
        }
        weir_buf_put_fmt(&text, ">%" PRId64 "@%d] ", run.next, run.leader_epoch);
    }
    weir_buf_put_str(&text, weir_rc_name(rc));
    WEIR_HOT_ASSERT_EQ(weir__fetch_batches_next(reader, &run, &err), rc);
    const char *copy = weir_arena_strndup(arena, text.data, text.len);
    weir_buf_fini(&text);
    return copy;
}

static const char *read_log(int64_t from)
{
    begin(weir_buf_slice(&log_bytes), from, NULL, 0);
    return transcript();
}

static bool is_filled_with(struct weir_slice bytes, uint8_t byte)
{
    return bytes.len == 0 || (bytes.data[0] == byte && memcmp(bytes.data, bytes.data + 1, bytes.len - 1) == 0);
}

/* As writeLog in Capture.java has sent it. */
static void check_java_message(int i, bool compressed, struct weir_kafka_message message, struct weir_slice value)
{
    WEIR_HOT_ASSERT_EQ(message.offset, i);
    WEIR_HOT_ASSERT_EQ(message.timestamp_ms, 1700000000000 + (i % 2 == 0 ? i * 1000 : -i));
    WEIR_HOT_ASSERT_EQ(message.key.data == NULL, i % 3 == 0);
    WEIR_HOT_ASSERT(weir_slice_eq_str(message.key, i % 3 == 0 || i % 7 == 1 ? "" : weir_arena_fmt(arena, "key %d", i)));
    WEIR_HOT_ASSERT(weir_slice_eq_str(message.headers, i % 5 == 0 ? "\2\2h\2v" : ""));
    WEIR_HOT_ASSERT_EQ(value.data == NULL, i % 11 == 5);
    WEIR_HOT_ASSERT_EQ(value.len, i % 11 == 5 ? 0 : i == 41 && compressed ? 300000 : 2 * (size_t)i);
    WEIR_HOT_ASSERT(is_filled_with(value, 'a' + i % 26));
}

START_TEST(what_java_wrote_is_read_from_every_offset)
{
    struct weir_slice batches = captured_file(arena, java_files[_i]);
    ck_assert_int_eq(batches.data[22], _i); /* the codec */
    for (int from = 0; from <= 44; from++) {
        begin(batches, from, NULL, 0);
        int expected = from;
        struct weir_kafka_run run;
        enum weir_rc rc;
        while ((rc = weir__fetch_batches_next(reader, &run, &err)) == WEIR_OK) {
            for (uint32_t i = 0; i < run.count; i++) {
                check_java_message(expected++, _i != NONE, run.messages[i], run.values[i]);
            }
            WEIR_HOT_ASSERT(run.next == expected && run.leader_epoch == 0 && run.time_type == WEIR_KAFKA_CREATE_TIME);
        }
        ck_assert_int_eq(rc, WEIR_END);
        ck_assert_int_eq(expected, from < 43 ? 43 : from);
    }
}
END_TEST

START_TEST(transactions_of_a_real_broker)
{
    struct weir_kafka_response response;
    ck_assert_int_eq(weir__fetch_wire_read_fetch(12, captured_call(arena, WEIR_KAFKA_FETCH, 12).body, arena, &response, &err), WEIR_OK);
    const struct weir_kafka_answer *answer = response.answers;
    while (strcmp(answer->topic, "txn") != 0) {
        answer++;
    }
    begin(answer->batches, 0, answer->aborted, answer->naborted);
    ck_assert_str_eq(transcript(), "[2=P1 4=B2 7=A3 12=B4 >14@0] END");
    begin(answer->batches, 5, answer->aborted, answer->naborted);
    ck_assert_str_eq(transcript(), "[7=A3 12=B4 >14@0] END");
    begin(answer->batches, 0, NULL, 0);
    ck_assert_str_eq(transcript(), "[0=a1 1=b1 2=P1 4=B2 5=a2 7=A3 9=b3 12=B4 >14@0] END");
}
END_TEST

START_TEST(only_an_abort_marker_of_its_producer_ends_the_skipping) /* BATCHES-3 */
{
    add_single(10, TRANSACTIONAL, 7, "began before the answer");
    add_single(11, TRANSACTIONAL, 8, "a");
    add_marker(12, 8, COMMIT);
    add_marker(13, 9, ABORT);
    add_single(14, 0, 7, "b");
    add_single(15, TRANSACTIONAL, 7, "aborted");
    add_marker(16, 7, ABORT);
    add_single(17, TRANSACTIONAL, 7, "c");
    add_marker(18, 7, COMMIT);
    add_batch((struct batch){19, 19, .flags = TRANSACTIONAL | CONTROL, .producer = 6}); /* emptied by compaction */
    add_single(22, TRANSACTIONAL, 8, "its first record was compacted away");
    add_single(23, TRANSACTIONAL, 7, "its marker is in the next answer");
    begin(weir_buf_slice(&log_bytes), 10, (struct weir_kafka_aborted[]){{7, 3}, {9, 4}, {6, 5}, {8, 20}, {7, 23}, {5, 99}}, 6);
    ck_assert_str_eq(transcript(), "[11=a 14=b 17=c >24@0] END");

    weir_buf_clear(&log_bytes);
    add_single(24, TRANSACTIONAL, 7, "d");
    ck_assert_str_eq(read_log(24), "[24=d >25@0] END"); /* nothing is remembered of the last answer */
    add_single(25, TRANSACTIONAL | CONTROL, 7, "no key");
    begin(weir_buf_slice(&log_bytes), 24, (struct weir_kafka_aborted[]){{7, 24}}, 1);
    ck_assert_str_eq(transcript(), "[>25@0] DATA");
}
END_TEST

START_TEST(the_position_moves_over_gaps_and_empty_batches) /* BATCHES-1, BATCHES-2 */
{
    add_value(2, "a");
    add_value(70000, "b");
    add_batch((struct batch){10, 80000, .packing = _i});
    add_batch((struct batch){90000, 90009, .packing = _i});
    ck_assert_str_eq(read_log(0), "[12=a 70010=b >90010@0] END");
    ck_assert_str_eq(read_log(13), "[70010=b >90010@0] END");
    ck_assert_str_eq(read_log(70011), "[>90010@0] END");
    ck_assert_str_eq(read_log(90010), "END");
    ck_assert_str_eq(read_log(99999), "END");
}
END_TEST

START_TEST(a_run_has_one_epoch_and_one_kind_of_time)
{
    const struct batch batches[] = {{0, 0, .epoch = -1}, {1, 1, .epoch = 3}, {2, 2, .epoch = 3, .packing = LZ4}, {3, 3, .epoch = 3, .flags = APPEND_TIME},
                                    {4, 4, .epoch = 4, .flags = CONTROL}};
    for (int i = 0; i < 5; i++) {
        add_record(0, i == 1 ? -1001 : INT64_C(1) << 50, weir_slice(NULL, 0), weir_slice_str("v"));
        add_batch(batches[i]);
    }
    ck_assert_str_eq(read_log(0), "[0=v >1@-1] [1=v 2=v >3@3] [3=v >4@3] [>5@4] END");
    begin(weir_buf_slice(&log_bytes), 1, NULL, 0);
    struct weir_kafka_run run;
    ck_assert_int_eq(weir__fetch_batches_next(reader, &run, &err), WEIR_OK);
    ck_assert(run.time_type == WEIR_KAFKA_CREATE_TIME && run.messages[0].timestamp_ms == -1);
    ck_assert_int_eq(run.messages[1].timestamp_ms, 1000 + (INT64_C(1) << 50));
    ck_assert_int_eq(weir__fetch_batches_next(reader, &run, &err), WEIR_OK);
    ck_assert(run.time_type == WEIR_KAFKA_LOG_APPEND_TIME && run.messages[0].timestamp_ms == 5000);
}
END_TEST

START_TEST(batches_of_one_record_fill_a_run)
{
    for (int i = 0; i <= WEIR_KAFKA_RUN_MAX; i++) {
        add_value(0, "v");
        add_batch((struct batch){i, i, .packing = _i});
    }
    const char *text = read_log(0);
    ck_assert_str_eq(strchr(text, '>'), ">1024@0] [1024=v >1025@0] END");
}
END_TEST

/* The value at an offset is a part of these bytes, which can be compressed somewhat. */
static struct weir_slice value_at(const uint8_t *noise, int64_t offset)
{
    uint64_t mixed = (uint64_t)offset * 0x9e3779b97f4a7c15 >> 32;
    return weir_slice(noise + mixed % 9973, mixed % (offset % 3001 == 3000 ? 600000 : offset % 101 == 0 ? 20000 : 200));
}

START_TEST(mixed_batches_of_all_sizes_are_read_exactly)
{
    struct weir_rand rand;
    weir_rand_init(&rand, _i);
    uint8_t *noise = weir_arena_alloc(arena, 610000);
    for (size_t i = 0; i < 610000; i++) {
        noise[i] = i % 16 == 0 ? weir_rand_u64(&rand) : i % 16;
    }
    int64_t end = 0;
    for (int i = 0; i < 3 * PACKINGS; i++) {
        int64_t count = 1 + weir_rand_below(&rand, (uint64_t[]){3, 300, 5000}[weir_rand_below(&rand, 3)]);
        for (int64_t delta = 0; delta < count; delta++) {
            add_record(delta, delta, weir_slice(NULL, 0), value_at(noise, end + delta));
        }
        enum packing packing = weir_rand_below(&rand, PACKINGS);
        size_t split_at = packing != RAW_SNAPPY && i % 2 == 0 ? weir_rand_below(&rand, records.len) : 0;
        add_batch((struct batch){end, end + count - 1, .packing = packing, .split_at = split_at});
        end += count;
    }
    for (int round = 0; round < 6; round++) {
        int64_t expected = round == 0 ? 0 : weir_rand_below(&rand, end);
        int64_t stop = round % 2 == 0 ? INT64_MAX : expected + 1; /* the next round then begins in the middle of a batch */
        begin(weir_buf_slice(&log_bytes), expected, NULL, 0);
        struct weir_kafka_run run;
        enum weir_rc rc = WEIR_OK;
        while (expected < stop && (rc = weir__fetch_batches_next(reader, &run, &err)) == WEIR_OK) {
            for (uint32_t i = 0; i < run.count; i++, expected++) {
                WEIR_HOT_ASSERT(run.messages[i].offset == expected && weir_slice_eq(run.values[i], value_at(noise, expected)));
            }
            WEIR_HOT_ASSERT_EQ(run.next, expected);
        }
        ck_assert_msg(expected >= stop || (rc == WEIR_END && expected == end), "%s", err.text);
    }
}
END_TEST

/* --- memory (BATCHES-4) --- */

static void add_zeros(enum packing packing, int count, size_t bytes)
{
    struct weir_slice zeros = weir_slice(weir_arena_zalloc(arena, bytes), bytes);
    for (int i = 0; i < count; i++) {
        add_record(i, 0, weir_slice(NULL, 0), zeros);
    }
    add_batch((struct batch){0, count - 1, .packing = packing});
}

START_TEST(a_large_batch_is_unpacked_in_pieces)
{
    use_reader(4 << 20, true);
    add_zeros(_i, 1000, 10000);
    const char *text = read_log(999);
    ck_assert_ptr_nonnull(strstr(text, "[999= >1000@0] END"));
    ck_assert_ptr_eq(strstr(text, "[>999@-1] [>999@-1] [>999@-1] "), text); /* no call takes long */
}
END_TEST

START_TEST(a_record_must_fit_the_budget)
{
    add_zeros(_i, 1, 6 << 20);
    use_reader(4 << 20, true);
    ck_assert_ptr_nonnull(strstr(read_log(0), "LIMIT"));
    ck_assert_ptr_nonnull(strstr(err.text, "the record batch of offsets 0 to 0 does not fit the job's memory: "));
    ck_assert_uint_le(weir_mem_held(mem), 4 << 20);
    use_reader(16 << 20, true);
    ck_assert_ptr_nonnull(strstr(read_log(0), "[0= >1@0] END"));
    ck_assert_uint_lt(weir_mem_held(mem), 4 << 20); /* the large buffer is not kept */
}
END_TEST

START_TEST(a_codecs_context_must_fit_the_budget)
{
    add_zeros(_i == 0 ? ZSTD : LINKED_LZ4, 300, 10000);
    use_reader(1 << 20, true);
    ck_assert_str_eq(read_log(0), "LIMIT");
    ck_assert_ptr_nonnull(strstr(err.text, "it was compressed with settings that take"));
}
END_TEST

/* --- damage --- */

START_TEST(a_damaged_batch_gives_nothing)
{
    add_single(0, 0, 0, "a");
    size_t start = log_bytes.len;
    add_value(0, "b");
    add_value(1, "c");
    add_batch((struct batch){1, 2, .packing = _i});
    for (size_t at = start + 17; at < log_bytes.len; at++) {
        log_bytes.data[at] ^= 0x10;
        WEIR_HOT_ASSERT(strcmp(read_log(0), "[0=a >1@0] DATA") == 0);
        log_bytes.data[at] ^= 0x10;
    }
    ck_assert_ptr_nonnull(strstr(err.text, "the record batch of offsets 1 to 2 is damaged: its checksum is "));
    log_bytes.data[start + 17] ^= 1;
    use_reader(0, false);
    ck_assert_str_eq(read_log(0), "[0=a 1=b 2=c >3@0] END");
}
END_TEST

/* The checksums are right: the producer has written nonsense. */
START_TEST(a_batch_that_ends_early_is_damaged)
{
    size_t whole_bytes = 0;
    for (size_t cut = 0; cut == 0 || cut <= whole_bytes - 61; cut++) {
        weir_buf_clear(&log_bytes);
        add_value(0, "a");
        add_value(1, "b");
        add_batch((struct batch){0, 1, .packing = _i, .cut_bytes = cut});
        whole_bytes = log_bytes.len + cut;
        ck_assert_str_eq(read_log(0), cut == 0 ? "[0=a 1=b >2@0] END" : "DATA");
    }
    weir_buf_clear(&log_bytes);
    add_value(0, "c");
    add_batch((struct batch){0, 0, .packing = _i});
    ck_assert_str_eq(read_log(0), "[0=c >1@0] END"); /* the codec has recovered */
}
END_TEST

START_TEST(records_must_be_well_formed)
{
#define GOOD "\16\0\0\2\1\2v\0" /* at offset 1 */
    const struct {
        struct weir_slice records;
        uint32_t count;
    } cases[] = {
        {BYTES(GOOD), 0},
        {BYTES(GOOD), 2},
        {BYTES(GOOD), UINT32_MAX},
        {BYTES(GOOD "\0"), 1},
        {BYTES(GOOD "\0"), 2},
        {BYTES(GOOD GOOD), 2},                                         /* an offset twice */
        {BYTES("\16\0\0\10\1\2v\0"), 1},                               /* an offset behind the batch */
        {BYTES("\16\0\0\1\1\2v\0"), 1},                                /* an offset before it */
        {BYTES("\17\0\0\2\1\2v\0"), 1},                                /* a negative size */
        {BYTES("\16\0\0\2\3\2v\0"), 1},                                /* a key of -2 bytes */
        {BYTES("\16\0\0\2\1\6v\0" GOOD), 2},                           /* a value that is longer than its record */
        {BYTES("\14\0\0\2\1\2v"), 1},                                  /* no count of headers */
        {BYTES("\376\377\377\377\17\0\0\2\1\2v\0"), 1},                /* a size of 2 GiB */
        {BYTES("\200\200\200\200\200\200\200\200\200\200\0" GOOD), 1}, /* a varint of 11 bytes */
        {BYTES(GOOD), 1},
    };
    use_reader(4 << 20, true);
    size_t ncases = sizeof(cases) / sizeof(cases[0]);
    for (size_t i = 0; i < ncases; i++) {
        weir_buf_clear(&log_bytes);
        weir_buf_put_slice(&records, cases[i].records);
        nrecords = cases[i].count;
        add_batch((struct batch){0, 3, .packing = _i});
        const char *text = read_log(0);
        ck_assert_msg(strcmp(text, i + 1 < ncases ? "DATA" : "[1=v >4@0] END") == 0, "case %zu: %s", i, text);
    }
}
END_TEST

START_TEST(an_unknown_codec_is_refused)
{
    add_single(0, 5, 0, "a");
    ck_assert_str_eq(read_log(0), "DATA");
    ck_assert_str_eq(err.text, "the record batch of offsets 0 to 0 is damaged: its compression type 5 is none of gzip, Snappy, LZ4 and zstd");
}
END_TEST

/* --- measuring --- */

START_TEST(a_cut_batch_is_not_counted)
{
    add_single(5, 0, 0, "a");
    size_t one = log_bytes.len;
    add_value(0, "b");
    add_batch((struct batch){6, 8, .epoch = 2});
    for (size_t len = 0; len <= 2 * one; len++) {
        struct weir_kafka_extent extent;
        ck_assert_int_eq(weir__fetch_batches_measure(weir_slice(log_bytes.data, len), &extent, &err), WEIR_OK);
        ck_assert_uint_eq(extent.bytes, len / one * one);
        ck_assert_int_eq(extent.next, ((int[]){-1, 6, 9})[len / one]);
        ck_assert_int_eq(extent.epoch, ((int[]){-1, 0, 2})[len / one]);
        ck_assert_uint_eq(extent.cut_bytes, len % one == 0 ? 0 : len % one < 12 ? 61 : one);
        ck_assert(!extent.then_older);
    }
}
END_TEST

START_TEST(older_messages_end_the_extent)
{
    add_single(5, 0, 0, "a");
    size_t one = log_bytes.len;
    weir_buf_put_slice(&log_bytes, BYTES("\0\0\0\0\0\0\0\6" "\0\0\0\16" "crc!" "\0\0" "\377\377\377\377" "\377\377\377\377"));
    for (uint8_t version = 0; version < 2; version++) {
        log_bytes.data[one + 16] = version;
        struct weir_kafka_extent extent;
        ck_assert_int_eq(weir__fetch_batches_measure(weir_buf_slice(&log_bytes), &extent, &err), WEIR_OK);
        ck_assert(extent.then_older && extent.bytes == one && extent.next == 6 && extent.cut_bytes == 0);
    }
}
END_TEST

START_TEST(impossible_headers_are_corrupt)
{
    const struct {
        size_t at, width;
        int64_t value;
    } changes[] = {{0, 8, 5}, {0, 8, -1}, {0, 8, INT64_MAX}, {8, 4, 48}, {8, 4, -1}, {16, 1, 3}, {16, 1, -1}, {23, 4, -1}};
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        weir_buf_clear(&log_bytes);
        add_single(5, 0, 0, "a");
        size_t one = log_bytes.len;
        add_single(6, 0, 0, "b");
        weir_be_set(log_bytes.data + one + changes[i].at, changes[i].width, changes[i].value);
        ck_assert_int_eq(weir__fetch_batches_measure(weir_buf_slice(&log_bytes), &(struct weir_kafka_extent){0}, &err), WEIR_CORRUPT);
    }
}
END_TEST

Suite *fetch_batches_suite(void);
Suite *fetch_batches_suite(void)
{
    Suite *suite = suite_create("fetch_batches");
    TCase *tc = tcase_create("all");
    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, what_java_wrote_is_read_from_every_offset, NONE, ZSTD + 1);
    tcase_add_test(tc, transactions_of_a_real_broker);
    tcase_add_test(tc, only_an_abort_marker_of_its_producer_ends_the_skipping);
    tcase_add_loop_test(tc, the_position_moves_over_gaps_and_empty_batches, NONE, PACKINGS);
    tcase_add_test(tc, a_run_has_one_epoch_and_one_kind_of_time);
    tcase_add_loop_test(tc, batches_of_one_record_fill_a_run, NONE, PACKINGS);
    tcase_add_loop_test(tc, mixed_batches_of_all_sizes_are_read_exactly, 0, 4);
    tcase_add_loop_test(tc, a_large_batch_is_unpacked_in_pieces, GZIP, ZSTD + 1);
    tcase_add_loop_test(tc, a_record_must_fit_the_budget, GZIP, RAW_SNAPPY + 1);
    tcase_add_loop_test(tc, a_codecs_context_must_fit_the_budget, 0, 2);
    tcase_add_loop_test(tc, a_damaged_batch_gives_nothing, NONE, GZIP + 1);
    tcase_add_loop_test(tc, a_batch_that_ends_early_is_damaged, NONE, PACKINGS);
    tcase_add_loop_test(tc, records_must_be_well_formed, NONE, PACKINGS);
    tcase_add_test(tc, an_unknown_codec_is_refused);
    tcase_add_test(tc, a_cut_batch_is_not_counted);
    tcase_add_test(tc, older_messages_end_the_extent);
    tcase_add_test(tc, impossible_headers_are_corrupt);
    suite_add_tcase(suite, tc);
    return suite;
}
