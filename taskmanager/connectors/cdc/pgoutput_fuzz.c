/*
 * What the connector postgres-cdc reads from its server, and what both connectors of changes read from
 * checkpoints. Each input is taken as all of these.
 */
#include "common/base/hash.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "taskmanager/connectors/cdc/cdc_state.h"
#include "taskmanager/connectors/cdc/pg_messages.h"
#include "tests/fuzz/fuzz.h"

static void *create(void)
{
    return weir_calloc(1, sizeof(struct weir_pg_message));
}

static void destroy(void *message)
{
    weir_free(message);
}

/* Touches all that the message points to. */
static uint64_t hash_message(const struct weir_pg_message *message)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; message->kind >= WEIR_PG_RELATION && i < message->count; i++) {
        if (message->kind == WEIR_PG_RELATION) {
            hash = weir_hash_slice(weir_slice_str(message->names[i]), hash);
        } else if (message->kind == WEIR_PG_TRUNCATE) {
            hash = weir_hash_u64(weir__pg_truncated(message, i), hash);
        }
    }
    return hash;
}

static void read_stored(struct weir_slice input)
{
    struct weir_error err;
    struct weir_cdc_state state = {.tables = weir_calloc(1, sizeof(*state.tables)), .ntables = 1};
    if (weir__cdc_state_decode(&state, input, true, &err) == WEIR_OK) {
        (void)weir__cdc_state_wholeness(&state, true);
    }
    weir__cdc_state_fini(&state);
    struct weir_cdc_lane lane = {0};
    if (weir__cdc_lane_decode(&lane, input, &err) == WEIR_OK) {
        weir__cdc_lane_keep(&lane, NULL, 0);
    }
    weir__cdc_lane_fini(&lane);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_cdc_note note;
    for (uint32_t i = 0, count = weir__cdc_note_decode(input, arena, &note) ? note.nloads : 0; i < count; i++) {
        (void)weir__cdc_load_range_in(&note.loads[i], 0, 8);
    }
    weir_arena_destroy(arena);
}

static void run(void *message, struct weir_slice input)
{
    uint64_t lsn = 0;
    if (weir__pg_message_read(input, message) || weir__pg_lsn_read(input, &lsn)) {
        (void)weir__pg_history_has(input, 1, lsn != 0 ? lsn : hash_message(message));
    }
    (void)weir__pg_history_has(input, 1, 1);
    read_stored(input);
}

static void seed(void *message, weir_fuzz_seed_fn *add, void *ctx)
{
#define DATA(text) {"w\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1" text, 25 + sizeof(text) - 1}
    static const struct {
        const char *bytes;
        size_t len;
    } messages[] = {
        DATA("B\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\4"),
        DATA("R\0\0\0\7public\0t\0d\0\1\1id\0\0\0\0\27\0\0\0\0"),
        DATA("U\0\0\0\7O\0\2t\0\0\0\1"
             "1nN\0\2t\0\0\0\1"
             "2u"),
        DATA("T\0\0\0\1\0\0\0\0\7"),
        DATA("C\0\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4"),
    };
#undef DATA
    for (size_t i = 0; i < sizeof(messages) / sizeof(messages[0]); i++) {
        bool is_valid = weir__pg_message_read(weir_slice(messages[i].bytes, messages[i].len), message);
        weir_assert(is_valid);
        add(ctx, weir_slice(messages[i].bytes, messages[i].len));
    }
    add(ctx, weir_slice_str("1\t16/B374D848\tno recovery target specified\n"));
    struct weir_cdc_table table = {.life.state = WEIR_LIFE_READING, .load = {.generation = 1, .nranges = 1}};
    struct weir_buf bytes = {0};
    weir__cdc_state_encode(&(struct weir_cdc_state){.place.generations = 1, .tables = &table, .ntables = 1}, WEIR_LEVEL_NEWEST, &bytes);
    add(ctx, weir_buf_slice(&bytes));
    weir_buf_clear(&bytes);
    weir__cdc_note_encode(&(struct weir_cdc_note){.parallelism = 1, .loads = &table.load, .nloads = 1}, WEIR_LEVEL_NEWEST, &bytes);
    add(ctx, weir_buf_slice(&bytes));
    weir_buf_clear(&bytes);
    weir__cdc_lane_encode(&(struct weir_cdc_lane){.items = &(struct weir_cdc_progress){.generation = 1}, .count = 1}, &bytes);
    add(ctx, weir_buf_slice(&bytes));
    weir_buf_fini(&bytes);
}

const struct weir_fuzz_target weir_fuzz_pgoutput = {.name = "pgoutput", .create = create, .run = run, .destroy = destroy, .seed = seed};
