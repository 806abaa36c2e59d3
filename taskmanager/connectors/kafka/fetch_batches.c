/*
 * A batch is a header of 61 bytes and its records, which are compressed together or not at all. A
 * record is, with zigzag varints for all numbers: its size, a byte of attributes, its timestamp and
 * its offset as differences from the batch's, its key and its value behind their lengths, and its
 * headers behind their count.
 */
#include "taskmanager/connectors/kafka/fetch_batches.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "taskmanager/connectors/kafka/fetch_codec.h"

/* Where the fields of a batch's header lie. The size counts from AT_EPOCH on, and the checksum
 * covers all from AT_ATTRIBUTES on. */
enum {
    AT_FIRST_OFFSET = 0,
    AT_SIZE = 8,
    AT_EPOCH = 12,
    AT_VERSION = 16,
    AT_CRC = 17,
    AT_ATTRIBUTES = 21,
    AT_LAST_DELTA = 23,
    AT_BASE_TIME = 27,
    AT_MAX_TIME = 35,
    AT_PRODUCER = 43,
    AT_COUNT = 57,
    HEADER_BYTES = 61,
};

enum { CODEC_MASK = 7, IS_LOG_APPEND_TIME = 8, IS_TRANSACTIONAL = 16, IS_CONTROL = 32 };

enum {
    VERSION = 2,
    OLDER_BYTES_MIN = 26, /* of a message of version 0, with its offset and size */
    VARINT_BYTES_MAX = 10,
    MARKER_KEY_BYTES = 4, /* a version and a type */
    MARKER_ABORT = 0,

    PIECE_BYTES = 256 << 10,    /* unpacked at a time, so that it is read from the cache */
    PIECE_BYTES_MIN = 64 << 10, /* with less room than a block, LZ4 copies once more */
    KEEP_BYTES = 4 << 20,       /* larger buffers and contexts are freed between answers */
    CALL_BYTES = 1 << 20,       /* a call ends once it has checked and unpacked so much */
    PIECE_COST_BYTES = 256,     /* what a piece counts for besides its size, which may be 0 */
};

static uint32_t be32(const uint8_t *from)
{
    uint32_t value;
    memcpy(&value, from, sizeof(value));
    return __builtin_bswap32(value);
}

static uint64_t be64(const uint8_t *from)
{
    uint64_t value;
    memcpy(&value, from, sizeof(value));
    return __builtin_bswap64(value);
}

/* The whole size of the batch or older message that begins here; it may be impossible. */
static int64_t size_of(const uint8_t *header)
{
    return (int64_t)(int32_t)be32(header + AT_SIZE) + AT_EPOCH;
}

static int32_t epoch_of(const uint8_t *header)
{
    int32_t epoch = (int32_t)be32(header + AT_EPOCH);
    return epoch < 0 ? -1 : epoch;
}

/* --- measuring --- */

/* Adds a whole batch to the extent. */
static enum weir_rc measure_batch(const uint8_t *header, struct weir_kafka_extent *extent, struct weir_error *err)
{
    int64_t first = (int64_t)be64(header + AT_FIRST_OFFSET);
    int32_t last_delta = (int32_t)be32(header + AT_LAST_DELTA);
    if (first < 0 || last_delta < 0 || first >= INT64_MAX - last_delta) {
        return weir_error_set(err, WEIR_CORRUPT, "a record batch has impossible offsets: %" PRId64 " and %" PRId32 " more", first, last_delta);
    }
    if (first < extent->next) {
        return weir_error_set(err, WEIR_CORRUPT, "a record batch begins at offset %" PRId64 ", but the one before it ends at %" PRId64, first,
                              extent->next - 1);
    }
    extent->bytes += (size_t)size_of(header);
    extent->next = first + last_delta + 1;
    extent->epoch = epoch_of(header);
    return WEIR_OK;
}

enum weir_rc weir__fetch_batches_measure(struct weir_slice batches, struct weir_kafka_extent *out_extent, struct weir_error *err)
{
    struct weir_kafka_extent extent = {.next = -1, .epoch = -1};
    while (extent.bytes < batches.len) {
        const uint8_t *header = batches.data + extent.bytes;
        size_t left = batches.len - extent.bytes;
        int64_t bytes = left < AT_EPOCH ? HEADER_BYTES : size_of(header);
        int version = left > AT_VERSION ? header[AT_VERSION] : -1;
        if (version > VERSION || bytes < (version == VERSION ? HEADER_BYTES : OLDER_BYTES_MIN)) {
            return weir_error_set(err, WEIR_CORRUPT, "the record batch at offset %" PRId64 " has an impossible size (%" PRId64 ") or version (%d)",
                                  (int64_t)be64(header + AT_FIRST_OFFSET), bytes, version);
        }
        if (version == 0 || version == 1) {
            extent.then_older = true;
            break;
        }
        if ((size_t)bytes > left) {
            extent.cut_bytes = (size_t)bytes;
            break;
        }
        enum weir_rc rc = measure_batch(header, &extent, err);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    *out_extent = extent;
    return WEIR_OK;
}

/* --- records --- */

/* The records of one batch, as far as they are at hand. */
struct records {
    const uint8_t *at, *end;
    uint32_t left;       /* by the header's count */
    int64_t first, last; /* the batch's offsets */
    uint64_t delta_min;  /* the least offset, counted from `first`, that the next record may have */
    uint64_t base_time;
    uint64_t time_mask; /* 0 if all records have base_time, else all ones */
};

struct varint {
    const uint8_t *behind; /* NULL: it is too long, or does not end in time */
    uint64_t zigzag;       /* twice the number if that is not negative; else odd, and 1 for -1 */
};

__attribute__((noinline)) static struct varint long_varint(const uint8_t *at, const uint8_t *end)
{
    uint64_t zigzag = 0;
    for (unsigned i = 0; i < VARINT_BYTES_MAX && at < end; i++) {
        uint64_t byte = *at++;
        zigzag |= (byte & 0x7f) << (7 * i);
        if (byte < 0x80) {
            return (struct varint){at, zigzag};
        }
    }
    return (struct varint){NULL, 0};
}

static inline struct varint varint(const uint8_t *at, const uint8_t *end)
{
    if (__builtin_expect(end - at >= 2, 1)) {
        uint64_t low = at[0];
        if (low < 0x80) {
            return (struct varint){at + 1, low};
        }
        uint64_t high = at[1];
        if (__builtin_expect(high < 0x80, 1)) {
            return (struct varint){at + 2, low - 0x80 + (high << 7)};
        }
    }
    return long_varint(at, end);
}

/* The number, or one of at least 2^63 if it is negative. So one comparison checks both bounds. */
static inline uint64_t natural(struct varint number)
{
    return number.zigzag >> 1 | number.zigzag << 63;
}

/* Reads a key or a value, and returns what follows it, or NULL. */
static inline const uint8_t *read_bytes(const uint8_t *at, const uint8_t *end, struct weir_slice *out_bytes)
{
    struct varint length = varint(at, end);
    if (length.behind == NULL) {
        return NULL;
    }
    if (natural(length) <= (size_t)(end - length.behind)) {
        *out_bytes = weir_slice(length.behind, natural(length));
        return length.behind + natural(length);
    }
    *out_bytes = weir_slice(NULL, 0);
    return length.zigzag == 1 ? length.behind : NULL;
}

/* Reads the fields of one record, which lie between `at` and `end`. False if they are not valid. */
static inline bool read_record(struct records *records, const uint8_t *at, const uint8_t *end, struct weir_kafka_message *message,
                               struct weir_slice *value)
{
    if (at == end) {
        return false;
    }
    struct varint time = varint(at + 1, end);
    if (time.behind == NULL) {
        return false;
    }
    message->timestamp_ms = (int64_t)(records->base_time + (((time.zigzag >> 1) ^ -(time.zigzag & 1)) & records->time_mask));
    struct varint delta = varint(time.behind, end);
    if (delta.behind == NULL || natural(delta) < records->delta_min || natural(delta) > (uint64_t)(records->last - records->first)) {
        return false;
    }
    records->delta_min = natural(delta) + 1;
    message->offset = records->first + (int64_t)natural(delta);
    at = read_bytes(delta.behind, end, &message->key);
    if (at == NULL) {
        return false;
    }
    at = read_bytes(at, end, value);
    if (at == NULL || at == end) {
        return false;
    }
    message->headers = weir_slice(at, end - at == 1 && *at == 0 ? 0 : (size_t)(end - at));
    return true;
}

enum outcome {
    ALL_READ,  /* as many as were wanted */
    CUT_OFF,   /* the bytes at hand end before the next record does */
    MALFORMED, /* the next record is not valid */
};

/* Reads up to `wanted` records. Every message of a topic passes through this loop. */
static enum outcome read_records(struct records *batch, uint32_t wanted, struct weir_kafka_message *restrict messages,
                                 struct weir_slice *restrict values)
{
    weir_assert(wanted <= batch->left);
    struct records records = *batch; /* a copy, which the stores below cannot be thought to change */
    enum outcome outcome = ALL_READ;
    const struct weir_slice *first = values, *stop = values + wanted;
    for (; values < stop; values++, messages++) {
        struct varint size = varint(records.at, records.end);
        if (size.behind == NULL) {
            outcome = records.end - records.at < VARINT_BYTES_MAX ? CUT_OFF : MALFORMED;
            break;
        }
        if (natural(size) > (size_t)(records.end - size.behind)) {
            outcome = natural(size) <= INT32_MAX ? CUT_OFF : MALFORMED;
            break;
        }
        const uint8_t *end = size.behind + natural(size);
        if (!read_record(&records, size.behind, end, messages, values)) {
            outcome = MALFORMED;
            break;
        }
        records.at = end;
    }
    batch->at = records.at;
    batch->delta_min = records.delta_min;
    batch->left -= (uint32_t)(values - first);
    return outcome;
}

/* --- the reader --- */

/* A producer that has an aborted transaction in this answer. */
struct producer {
    int64_t id;
    bool aborting; /* the batches read so far end within such a transaction */
};

struct weir_fetch_batches {
    struct weir_mem *mem;
    bool checks_crcs;
    struct weir_slice rest; /* the batches that have not been opened */

    /* The open batch. */
    bool open, compressed;
    struct records records;
    int32_t epoch;

    /* The run that is being gathered. Its position and epoch carry over to the next. */
    struct weir_kafka_run run;
    size_t spent_bytes; /* checked and unpacked for it */
    bool full;          /* nothing more can be added */

    const struct weir_kafka_aborted *aborted; /* those that begin behind the batches read so far */
    uint32_t naborted;
    struct producer *producers; /* sorted by id */
    uint32_t nproducers;
    size_t producers_bytes;

    struct weir_fetch_codec *codec;
    uint8_t *buffer; /* for unpacked records */
    size_t buffer_bytes, filled_bytes;
    bool buffer_lent; /* messages of the run point into it, so it must not move */

    struct weir_error failure; /* once it is set, it is the answer to every call until `begin` */
    struct weir_slice values[WEIR_KAFKA_RUN_MAX];
    struct weir_kafka_message messages[WEIR_KAFKA_RUN_MAX];
};

/* --- aborted transactions (BATCHES-3) --- */

static int compare_producers(const void *a, const void *b)
{
    const struct producer *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

static void list_producers(struct weir_fetch_batches *reader)
{
    weir_assert(reader->producers == NULL);
    reader->producers_bytes = reader->naborted * sizeof(struct producer);
    weir_mem_charge(reader->mem, reader->producers_bytes);
    struct producer *producers = reader->producers = weir_malloc(reader->producers_bytes);
    for (uint32_t i = 0; i < reader->naborted; i++) {
        producers[i] = (struct producer){.id = reader->aborted[i].producer_id};
    }
    qsort(producers, reader->naborted, sizeof(*producers), compare_producers);
    reader->nproducers = 1;
    for (uint32_t i = 1; i < reader->naborted; i++) {
        if (producers[i].id != producers[reader->nproducers - 1].id) {
            producers[reader->nproducers++] = producers[i];
        }
    }
}

static struct producer *find_producer(const struct weir_fetch_batches *reader, int64_t id)
{
    return bsearch(&(struct producer){.id = id}, reader->producers, reader->nproducers, sizeof(struct producer), compare_producers);
}

/* The producer of the batch that is being opened, if the batch belongs to an aborted transaction. */
static struct producer *aborting_producer(struct weir_fetch_batches *reader, int64_t id)
{
    for (; reader->naborted > 0 && reader->aborted->first_offset <= reader->records.last; reader->aborted++, reader->naborted--) {
        struct producer *begins = find_producer(reader, reader->aborted->producer_id);
        weir_assert(begins != NULL);
        begins->aborting = true;
    }
    struct producer *producer = find_producer(reader, id);
    return producer != NULL && producer->aborting ? producer : NULL;
}

/* Ends the producer's aborted transaction if this control batch is its marker. Compaction may have
 * left the batch empty. */
static enum weir_rc read_marker(struct weir_fetch_batches *reader, struct producer *producer, struct weir_error *err)
{
    if (reader->records.left == 0) {
        return WEIR_OK;
    }
    struct weir_kafka_message marker;
    struct weir_slice value;
    if (reader->compressed || read_records(&reader->records, 1, &marker, &value) != ALL_READ || marker.key.len < MARKER_KEY_BYTES) {
        return weir_error_set(err, WEIR_DATA, "it should end a transaction, but holds no valid marker");
    }
    if ((be32(marker.key.data) & 0xffff) == MARKER_ABORT) {
        producer->aborting = false;
    }
    return WEIR_OK;
}

/* --- the buffer of unpacked records (BATCHES-4) --- */

static void free_buffer(struct weir_fetch_batches *reader)
{
    weir_free(reader->buffer);
    weir_mem_uncharge(reader->mem, reader->buffer_bytes);
    reader->buffer = NULL;
    reader->buffer_bytes = 0;
}

/* The buffer grows with the bytes that have come, and not by the size that a record claims. */
static enum weir_rc grow_buffer(struct weir_fetch_batches *reader, size_t bytes_min, struct weir_error *err)
{
    size_t old = reader->buffer_bytes;
    weir_assert(bytes_min > old);
    size_t bytes = old + old / 2;
    if (bytes_min <= PIECE_BYTES) {
        bytes = PIECE_BYTES;
        weir_mem_charge(reader->mem, bytes - old);
    } else if (bytes < bytes_min || !weir_mem_try_charge(reader->mem, bytes - old)) {
        bytes = bytes_min;
        if (!weir_mem_try_charge(reader->mem, bytes - old)) {
            return weir_error_set(err, WEIR_LIMIT, "a record or block of it takes %zu bytes of memory or more when it is unpacked", bytes);
        }
    }
    reader->buffer = weir_realloc(reader->buffer, bytes);
    reader->buffer_bytes = bytes;
    return WEIR_OK;
}

/* Puts the next piece behind the unread bytes, or ends the run if that would move its messages. */
static enum weir_rc unpack_piece(struct weir_fetch_batches *reader, struct weir_error *err)
{
    size_t unread = (size_t)(reader->records.end - reader->records.at);
    size_t needed = weir__fetch_codec_room_min(reader->codec);
    size_t room_min = needed > PIECE_BYTES_MIN ? needed : PIECE_BYTES_MIN;
    if (!reader->buffer_lent) {
        if (unread > 0 && reader->records.at != reader->buffer) {
            memmove(reader->buffer, reader->records.at, unread);
        }
        reader->filled_bytes = unread;
        if (unread + room_min > reader->buffer_bytes && grow_buffer(reader, unread + room_min, err) != WEIR_OK) {
            return err->rc;
        }
    }
    size_t room = reader->buffer_bytes - reader->filled_bytes;
    if (room < room_min) {
        weir_assert(reader->buffer_lent);
        reader->full = true;
        return WEIR_OK;
    }
    size_t room_max = needed > PIECE_BYTES ? needed : PIECE_BYTES;
    size_t bytes;
    enum weir_rc rc = weir__fetch_codec_unpack(reader->codec, reader->buffer + reader->filled_bytes, room < room_max ? room : room_max, &bytes, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    reader->records.at = reader->buffer + reader->filled_bytes - unread;
    reader->filled_bytes += bytes;
    reader->records.end = reader->buffer + reader->filled_bytes;
    reader->spent_bytes += bytes + PIECE_COST_BYTES;
    return WEIR_OK;
}

/* --- batches --- */

static void move_to(struct weir_fetch_batches *reader, int64_t next)
{
    if (next >= reader->run.next) {
        reader->run.next = next;
        reader->run.leader_epoch = reader->epoch;
    }
}

/* Takes the next batch off the rest, and checks what can be checked without its records. */
static enum weir_rc take_batch(struct weir_fetch_batches *reader, unsigned attributes, struct weir_error *err)
{
    const uint8_t *header = reader->rest.data;
    size_t bytes = (size_t)size_of(header);
    weir_assert(bytes >= HEADER_BYTES && bytes <= reader->rest.len); /* it has been measured */
    reader->rest = weir_slice(header + bytes, reader->rest.len - bytes);
    reader->spent_bytes += bytes;

    int64_t first = (int64_t)be64(header + AT_FIRST_OFFSET);
    bool one_time = (attributes & IS_LOG_APPEND_TIME) != 0;
    reader->records = (struct records){
        .at = header + HEADER_BYTES,
        .end = header + bytes,
        .left = be32(header + AT_COUNT),
        .first = first,
        .last = first + be32(header + AT_LAST_DELTA),
        .base_time = be64(header + (one_time ? AT_MAX_TIME : AT_BASE_TIME)),
        .time_mask = one_time ? 0 : UINT64_MAX,
    };
    reader->epoch = epoch_of(header);
    reader->compressed = (attributes & CODEC_MASK) != 0 && bytes > HEADER_BYTES;
    if (reader->checks_crcs) {
        uint32_t crc = weir_crc32c(0, header + AT_ATTRIBUTES, bytes - AT_ATTRIBUTES);
        if (crc != be32(header + AT_CRC)) {
            return weir_error_set(err, WEIR_DATA, "its checksum is %08" PRIx32 ", but its bytes have %08" PRIx32, be32(header + AT_CRC), crc);
        }
    }
    if ((attributes & CODEC_MASK) > WEIR_KAFKA_ZSTD) {
        return weir_error_set(err, WEIR_DATA, "its compression type %u is none of gzip, Snappy, LZ4 and zstd", attributes & CODEC_MASK);
    }
    return WEIR_OK;
}

/* Opens the next batch, passes over it if it has nothing to give, or ends the run before it. */
static enum weir_rc open_batch(struct weir_fetch_batches *reader, struct weir_error *err)
{
    weir_assert(reader->rest.len >= HEADER_BYTES);
    const uint8_t *header = reader->rest.data;
    unsigned attributes = header[AT_ATTRIBUTES + 1];
    bool control = (attributes & IS_CONTROL) != 0;
    enum weir_kafka_time_type time_type = (attributes & IS_LOG_APPEND_TIME) != 0 ? WEIR_KAFKA_LOG_APPEND_TIME : WEIR_KAFKA_CREATE_TIME;
    if (reader->run.count > 0 && (epoch_of(header) != reader->run.leader_epoch || (!control && time_type != reader->run.time_type))) {
        reader->full = true;
        return WEIR_OK;
    }
    enum weir_rc rc = take_batch(reader, attributes, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct producer *aborting = NULL;
    if (reader->nproducers > 0 && (attributes & (IS_TRANSACTIONAL | IS_CONTROL)) != 0) {
        aborting = aborting_producer(reader, (int64_t)be64(header + AT_PRODUCER));
    }
    if (control && aborting != NULL && read_marker(reader, aborting, err) != WEIR_OK) {
        return err->rc;
    }
    if (control || aborting != NULL || reader->records.last < reader->run.next) {
        move_to(reader, reader->records.last + 1); /* BATCHES-2 */
        return WEIR_OK;
    }
    reader->open = true;
    reader->run.time_type = time_type;
    if (reader->compressed) {
        weir__fetch_codec_begin(reader->codec, attributes & CODEC_MASK,
                                weir_slice(reader->records.at, (size_t)(reader->records.end - reader->records.at)));
        reader->records.at = reader->records.end;
    }
    return WEIR_OK;
}

/* Adds to the run the `count` messages that have been read behind it, but none below the position
 * (BATCHES-1). */
static void add_messages(struct weir_fetch_batches *reader, uint32_t count)
{
    struct weir_kafka_message *messages = reader->messages + reader->run.count;
    uint32_t dropped = 0;
    while (dropped < count && messages[dropped].offset < reader->run.next) {
        dropped++;
    }
    if (dropped == count) {
        return;
    }
    count -= dropped;
    if (dropped > 0) {
        struct weir_slice *values = reader->values + reader->run.count;
        memmove(messages, messages + dropped, count * sizeof(*messages));
        memmove(values, values + dropped, count * sizeof(*values));
    }
    reader->run.count += count;
    reader->buffer_lent |= reader->compressed;
    move_to(reader, messages[count - 1].offset + 1);
}

/* Reads on in the open batch until it is closed, the run is full, or the call has done enough. */
static enum weir_rc read_batch(struct weir_fetch_batches *reader, struct weir_error *err)
{
    struct records *records = &reader->records;
    for (;;) {
        uint32_t left = records->left, room = WEIR_KAFKA_RUN_MAX - reader->run.count;
        enum outcome outcome = read_records(records, left < room ? left : room, reader->messages + reader->run.count, reader->values + reader->run.count);
        add_messages(reader, left - records->left);
        bool more_comes = reader->compressed && !weir__fetch_codec_ended(reader->codec);
        if (outcome == MALFORMED) {
            return weir_error_set(err, WEIR_DATA, "a record has an impossible length or offset, with %" PRIu32 " left to read", records->left);
        }
        if (outcome == CUT_OFF && !more_comes) {
            return weir_error_set(err, WEIR_DATA, "it ends with %" PRIu32 " of its records missing or cut off", records->left);
        }
        if (records->left == 0 && records->at != records->end) {
            return weir_error_set(err, WEIR_DATA, "it holds more than the records that its header counts");
        }
        if (records->left == 0 && !more_comes) {
            reader->open = false;
            move_to(reader, records->last + 1); /* BATCHES-2 */
            return WEIR_OK;
        }
        reader->full = (outcome == ALL_READ && records->left > 0) || reader->spent_bytes >= CALL_BYTES;
        if (!reader->full && unpack_piece(reader, err) != WEIR_OK) {
            return err->rc;
        }
        if (reader->full) {
            return WEIR_OK;
        }
    }
}

/* Reads from the open batch or the next. If that fails, the run keeps nothing of that batch. */
static void extend_run(struct weir_fetch_batches *reader)
{
    uint32_t count = reader->run.count;
    int32_t epoch = reader->run.leader_epoch;
    int64_t next = reader->run.next;
    struct weir_error *failure = &reader->failure;
    enum weir_rc rc = reader->open ? WEIR_OK : open_batch(reader, failure);
    if (rc == WEIR_OK && reader->open) {
        rc = read_batch(reader, failure);
    }
    if (rc != WEIR_OK) {
        weir_error_prefix(failure, "the record batch of offsets %" PRId64 " to %" PRId64 " %s", reader->records.first, reader->records.last,
                          rc == WEIR_LIMIT ? "does not fit the job's memory" : "is damaged");
        reader->run.count = count;
        reader->run.leader_epoch = epoch;
        reader->run.next = next;
    }
}

/* Lets go of an answer, and of the memory that the next one will probably not need. */
static void forget_answer(struct weir_fetch_batches *reader, size_t keep_bytes)
{
    reader->rest = weir_slice(NULL, 0);
    reader->open = false;
    reader->failure.rc = WEIR_OK;
    if (reader->producers != NULL) {
        weir_free(reader->producers);
        weir_mem_uncharge(reader->mem, reader->producers_bytes);
        reader->producers = NULL;
        reader->nproducers = 0;
    }
    if (reader->buffer_bytes > keep_bytes) {
        free_buffer(reader);
    }
    weir__fetch_codec_trim(reader->codec, keep_bytes);
}

static size_t bytes_to_keep(const struct weir_fetch_batches *reader)
{
    return weir_mem_room(reader->mem) == 0 ? PIECE_BYTES : KEEP_BYTES;
}

struct weir_fetch_batches *weir__fetch_batches_create(struct weir_mem *mem, bool checks_crcs)
{
    struct weir_fetch_batches *reader = weir_calloc(1, sizeof(*reader));
    weir_mem_charge(mem, sizeof(*reader));
    reader->mem = mem;
    reader->checks_crcs = checks_crcs;
    reader->codec = weir__fetch_codec_create(mem);
    return reader;
}

void weir__fetch_batches_destroy(struct weir_fetch_batches *reader)
{
    if (reader != NULL) {
        forget_answer(reader, 0);
        weir__fetch_codec_destroy(reader->codec);
        weir_mem_uncharge(reader->mem, sizeof(*reader));
        weir_free(reader);
    }
}

void weir__fetch_batches_begin(struct weir_fetch_batches *reader, struct weir_slice batches, int64_t from_offset,
                               const struct weir_kafka_aborted *aborted, uint32_t naborted)
{
    forget_answer(reader, bytes_to_keep(reader));
    reader->rest = batches;
    reader->run = (struct weir_kafka_run){.values = reader->values, .messages = reader->messages, .leader_epoch = -1, .next = from_offset};
    reader->aborted = aborted;
    reader->naborted = naborted;
    if (naborted > 0) {
        list_producers(reader);
    }
}

enum weir_rc weir__fetch_batches_next(struct weir_fetch_batches *reader, struct weir_kafka_run *out_run, struct weir_error *err)
{
    int64_t position = reader->run.next;
    reader->run.count = 0;
    reader->spent_bytes = 0;
    reader->full = reader->buffer_lent = false;
    while (reader->failure.rc == WEIR_OK && (reader->open || reader->rest.len > 0) && !reader->full) {
        extend_run(reader);
        reader->full |= reader->run.count == WEIR_KAFKA_RUN_MAX || reader->spent_bytes >= CALL_BYTES;
    }
    if (reader->run.next == position && reader->failure.rc != WEIR_OK) {
        *err = reader->failure;
        return err->rc;
    }
    if (reader->run.next == position && !reader->open && reader->rest.len == 0) {
        forget_answer(reader, bytes_to_keep(reader));
        return WEIR_END;
    }
    *out_run = reader->run;
    return WEIR_OK;
}
