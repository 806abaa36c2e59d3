#include "proto/sample_codec.h"

#include "common/plan/table_health.h"
#include "proto/pb.h"
#include "proto/sample.pb-c.h"

enum { INTERVAL_MS_MIN = 50 };

#define RATE_MAX 1e18F

int64_t weir_sample_interval_ms(int64_t window_ms)
{
    int64_t half_ms = window_ms / 2 > INTERVAL_MS_MIN ? window_ms / 2 : INTERVAL_MS_MIN;
    return half_ms < WEIR_SAMPLE_INTERVAL_MS ? half_ms : WEIR_SAMPLE_INTERVAL_MS;
}

/* --- writing --------------------------------------------------------------------------------------------------------- */

static char *borrow(const char *text)
{
    return (char *)(uintptr_t)text;
}

static ProtobufCBinaryData borrow_bytes(const char *text)
{
    return weir_pb_bytes(weir_slice_str(text));
}

static Weir__Sample__Memory encode_memory(const struct weir_memory_shares *shares)
{
    Weir__Sample__Memory memory = WEIR__SAMPLE__MEMORY__INIT;
    memory.state = shares->state;
    memory.rows = shares->rows;
    memory.network = shares->network;
    memory.connectors = shares->connectors;
    return memory;
}

static Weir__Sample__Rates encode_rates(const struct weir_task_rates *from)
{
    Weir__Sample__Rates rates = WEIR__SAMPLE__RATES__INIT;
    rates.records_in = from->records_in;
    rates.records_out = from->records_out;
    rates.bytes_in = from->bytes_in;
    rates.bytes_out = from->bytes_out;
    rates.late = from->late;
    rates.skipped = from->skipped;
    rates.keys_asked = from->keys_asked;
    rates.keys_fetched = from->keys_fetched;
    rates.busy = from->busy;
    rates.connector = from->connector;
    rates.backpressured = from->backpressured;
    rates.idle = from->idle;
    return rates;
}

static Weir__Sample__Split encode_split(const struct weir_split_sample *from)
{
    Weir__Sample__Split split = WEIR__SAMPLE__SPLIT__INIT;
    split.name = borrow_bytes(from->name);
    split.position = from->position;
    split.end = from->end;
    split.event_time_ms = from->event_time_ms;
    split.silent_ms = from->silent_ms > 0 ? (uint64_t)from->silent_ms : 0;
    split.skipped = from->skipped;
    split.holds_watermark = from->holds_watermark;
    return split;
}

static Weir__Sample__Function encode_function(const struct weir_function_sample *from)
{
    Weir__Sample__Function function = WEIR__SAMPLE__FUNCTION__INIT;
    function.name = borrow_bytes(from->name);
    function.rows = from->rows;
    function.time_ms = from->time_ms;
    function.call_ms = from->call_ms;
    function.memory_bytes = from->memory_bytes;
    function.share = from->share;
    return function;
}

void weir_sample_put_sender(const char *tm_id, uint64_t leader_epoch, struct weir_buf *out)
{
    Weir__Sample__SampleRequest request = WEIR__SAMPLE__SAMPLE_REQUEST__INIT;
    request.tm_id = borrow(tm_id);
    request.leader_epoch = leader_epoch;
    weir_pb_encode(&request.base, out);
}

void weir_sample_put_process(const struct weir_process_sample *from, struct weir_buf *out)
{
    Weir__Sample__Memory memory = encode_memory(&from->memory);
    Weir__Sample__Process process = WEIR__SAMPLE__PROCESS__INIT;
    process.cpu_ms = from->cpu_ms;
    process.cpu_load = from->cpu_load;
    process.resident_bytes = from->resident_bytes;
    process.disk_free_bytes = from->disk_free_bytes;
    process.open_files = from->open_files;
    process.memory = &memory;
    process.certificate_ends_ms = (uint64_t)from->certificate_ends_ms;
    Weir__Sample__SampleRequest request = WEIR__SAMPLE__SAMPLE_REQUEST__INIT;
    request.process = from->known ? &process : NULL;
    weir_pb_encode(&request.base, out);
}

void weir_sample_put_task(const struct weir_sampled_task *from, struct weir_buf *out)
{
    const struct weir_task_sample *sample = &from->sample;
    Weir__Sample__Rates rates = encode_rates(&from->rates);
    Weir__Sample__Memory memory = encode_memory(&sample->memory);
    Weir__Sample__Task task = WEIR__SAMPLE__TASK__INIT;
    task.job_id = borrow(from->job_id);
    task.attempt = from->attempt;
    task.vertex = from->vertex;
    task.subtask = from->subtask;
    task.rates = from->rates.known ? &rates : NULL;
    task.memory = &memory;
    task.records_refused = sample->records_refused;
    task.barrier_checkpoint = sample->barrier.checkpoint_id;
    task.barrier_waited_ms = (uint64_t)sample->barrier.waited_ms;
    task.barrier_vertex = sample->barrier.from_vertex;
    task.barrier_subtask = sample->barrier.from_subtask;
    task.has_fullest = sample->has_fullest;
    task.fullest_vertex = sample->fullest_vertex;
    task.fullest_subtask = sample->fullest_subtask;

    uint32_t groups[WEIR_SAMPLE_KEY_GROUPS_MAX];
    float shares[WEIR_SAMPLE_KEY_GROUPS_MAX];
    for (uint32_t i = 0; i < sample->nkey_groups; i++) {
        groups[i] = sample->key_groups[i].key_group;
        shares[i] = sample->key_groups[i].share;
    }
    task.key_groups = groups;
    task.key_group_shares = shares;
    task.n_key_groups = task.n_key_group_shares = sample->nkey_groups;
    task.keyed_vertex = sample->keyed_vertex;
    task.hot_key = borrow_bytes(sample->hot_key.text);
    task.hot_key_share = sample->hot_key.share;

    Weir__Sample__Split splits[WEIR_SAMPLE_SPLITS_MAX], *split_list[WEIR_SAMPLE_SPLITS_MAX];
    for (uint32_t i = 0; i < sample->nsplits; i++) {
        splits[i] = encode_split(&sample->splits[i]);
        split_list[i] = &splits[i];
    }
    task.splits = split_list;
    task.n_splits = sample->nsplits;
    task.splits_total = sample->splits_total;
    task.leading_split = borrow_bytes(sample->ahead.leading.split);
    task.leading_time_ms = sample->ahead.leading.time_ms;
    task.ignored_split = borrow_bytes(sample->ahead.ignored.split);
    task.ignored_time_ms = sample->ahead.ignored.time_ms;
    task.ignored_rows = sample->ahead.ignored_rows;
    task.ignored_at_ms = (uint64_t)sample->ahead.ignored_at_ms;
    task.is_held = sample->alignment.is_held;
    task.lead_ms = (uint64_t)sample->alignment.lead_ms;
    task.paused_splits = sample->alignment.paused_splits;
    task.checked_rows = sample->alignment.checked_rows;

    Weir__Sample__Function functions[WEIR_SAMPLE_FUNCTIONS_MAX], *function_list[WEIR_SAMPLE_FUNCTIONS_MAX];
    for (uint32_t i = 0; i < sample->nfunctions; i++) {
        functions[i] = encode_function(&sample->functions[i]);
        function_list[i] = &functions[i];
    }
    task.functions = function_list;
    task.n_functions = sample->nfunctions;
    task.program_metrics = weir_pb_bytes(sample->program_metrics);

    Weir__Sample__Task *task_list = &task;
    Weir__Sample__SampleRequest request = WEIR__SAMPLE__SAMPLE_REQUEST__INIT;
    request.tasks = &task_list;
    request.n_tasks = 1;
    weir_pb_encode(&request.base, out);
}

void weir_sample_put_rejected(const char *job_id, const struct weir_rejected *list, struct weir_buf *out)
{
    for (uint32_t i = 0; i < weir_rejected_count(list); i++) {
        const struct weir_rejected_record *record = weir_rejected_at(list, i);
        Weir__Sample__Rejected rejected = WEIR__SAMPLE__REJECTED__INIT, *rejected_list = &rejected;
        rejected.job_id = borrow(job_id);
        rejected.at_ms = (uint64_t)record->at_ms;
        rejected.number = record->number;
        rejected.vertex = record->vertex;
        rejected.is_refused = record->is_refused;
        rejected.table = borrow_bytes(record->table);
        rejected.position = borrow_bytes(record->position);
        rejected.reason = borrow_bytes(record->reason);
        rejected.head = weir_pb_bytes(weir_slice(record->head, record->head_bytes));
        Weir__Sample__SampleRequest request = WEIR__SAMPLE__SAMPLE_REQUEST__INIT;
        request.rejected = &rejected_list;
        request.n_rejected = 1;
        weir_pb_encode(&request.base, out);
    }
}

/* --- reading --------------------------------------------------------------------------------------------------------- */

/* What is no number becomes 0. */
static float bounded(float value, float max)
{
    return value > max ? max : value > 0 ? value : 0;
}

static int64_t bounded_ms(uint64_t sent_ms)
{
    return sent_ms < INT64_MAX / 2 ? (int64_t)sent_ms : INT64_MAX / 2;
}

static void decode_text(ProtobufCBinaryData bytes, char *to, uint32_t to_bytes)
{
    char text[512];
    size_t len = bytes.len < sizeof(text) ? bytes.len : sizeof(text) - 1;
    if (len > 0) {
        memcpy(text, bytes.data, len);
    }
    text[len] = '\0';
    weir_table_health_set_text(to, to_bytes, text);
}

static struct weir_memory_shares decode_memory(const Weir__Sample__Memory *memory)
{
    if (memory == NULL) {
        return (struct weir_memory_shares){0};
    }
    return (struct weir_memory_shares){
        .state = memory->state, .rows = memory->rows, .network = memory->network, .connectors = memory->connectors};
}

static struct weir_task_rates decode_rates(const Weir__Sample__Rates *rates)
{
    if (rates == NULL) {
        return (struct weir_task_rates){0};
    }
    return (struct weir_task_rates){.known = true,
                                    .records_in = bounded(rates->records_in, RATE_MAX),
                                    .records_out = bounded(rates->records_out, RATE_MAX),
                                    .bytes_in = bounded(rates->bytes_in, RATE_MAX),
                                    .bytes_out = bounded(rates->bytes_out, RATE_MAX),
                                    .late = bounded(rates->late, RATE_MAX),
                                    .skipped = bounded(rates->skipped, RATE_MAX),
                                    .keys_asked = bounded(rates->keys_asked, RATE_MAX),
                                    .keys_fetched = bounded(rates->keys_fetched, RATE_MAX),
                                    .busy = bounded(rates->busy, 1),
                                    .connector = bounded(rates->connector, 1),
                                    .backpressured = bounded(rates->backpressured, 1),
                                    .idle = bounded(rates->idle, 1)};
}

static void decode_split(const Weir__Sample__Split *from, struct weir_split_sample *split)
{
    decode_text(from->name, split->name, sizeof(split->name));
    split->position = from->position >= 0 ? from->position : -1;
    split->end = from->end >= 0 ? from->end : -1;
    split->event_time_ms = from->event_time_ms;
    split->silent_ms = bounded_ms(from->silent_ms);
    split->skipped = from->skipped;
    split->holds_watermark = from->holds_watermark != 0;
}

static void decode_ahead(const Weir__Sample__Task *from, struct weir_ahead_sample *ahead)
{
    *ahead = (struct weir_ahead_sample){.leading.time_ms = from->leading_time_ms, .ignored.time_ms = from->ignored_time_ms,
                                        .ignored_rows = from->ignored_rows, .ignored_at_ms = bounded_ms(from->ignored_at_ms)};
    decode_text(from->leading_split, ahead->leading.split, sizeof(ahead->leading.split));
    decode_text(from->ignored_split, ahead->ignored.split, sizeof(ahead->ignored.split));
}

static void decode_functions(const Weir__Sample__Task *task, struct weir_arena *arena, struct weir_task_sample *sample)
{
    sample->nfunctions = task->n_functions < WEIR_SAMPLE_FUNCTIONS_MAX ? (uint32_t)task->n_functions : WEIR_SAMPLE_FUNCTIONS_MAX;
    struct weir_function_sample *functions = weir_arena_alloc(arena, sample->nfunctions * sizeof(*functions));
    for (uint32_t i = 0; i < sample->nfunctions; i++) {
        const Weir__Sample__Function *from = task->functions[i];
        functions[i] = (struct weir_function_sample){.rows = from->rows, .time_ms = (uint64_t)bounded_ms(from->time_ms),
                                                     .call_ms = (uint64_t)bounded_ms(from->call_ms), .memory_bytes = from->memory_bytes,
                                                     .share = bounded(from->share, 1)};
        decode_text(from->name, functions[i].name, sizeof(functions[i].name));
    }
    sample->functions = functions;
}

static enum weir_rc decode_task(const Weir__Sample__Task *from, struct weir_arena *arena, struct weir_sampled_task *task,
                                struct weir_error *err)
{
    if (from->n_splits > WEIR_SAMPLE_SPLITS_MAX || from->n_key_groups > WEIR_SAMPLE_KEY_GROUPS_MAX ||
        from->n_key_groups != from->n_key_group_shares) {
        return weir_error_set(err, WEIR_CORRUPT, "the sample of task %u/%u has %zu splits, %zu key groups and %zu shares: expected at "
                              "most %d splits and %d key groups, each with a share", from->vertex, from->subtask, from->n_splits,
                              from->n_key_groups, from->n_key_group_shares, WEIR_SAMPLE_SPLITS_MAX, WEIR_SAMPLE_KEY_GROUPS_MAX);
    }
    struct weir_split_sample *splits = weir_arena_zalloc(arena, from->n_splits * sizeof(*splits));
    for (size_t i = 0; i < from->n_splits; i++) {
        decode_split(from->splits[i], &splits[i]);
    }
    *task = (struct weir_sampled_task){
        .job_id = weir_arena_strdup(arena, from->job_id),
        .attempt = from->attempt,
        .vertex = from->vertex,
        .subtask = from->subtask,
        .rates = decode_rates(from->rates),
        .sample = {.records_refused = from->records_refused,
                   .memory = decode_memory(from->memory),
                   .barrier = {.checkpoint_id = from->barrier_checkpoint,
                               .waited_ms = bounded_ms(from->barrier_waited_ms),
                               .from_vertex = from->barrier_vertex,
                               .from_subtask = from->barrier_subtask},
                   .has_fullest = from->has_fullest != 0,
                   .fullest_vertex = from->fullest_vertex,
                   .fullest_subtask = from->fullest_subtask,
                   .nkey_groups = (uint32_t)from->n_key_groups,
                   .keyed_vertex = from->keyed_vertex,
                   .splits = splits,
                   .nsplits = (uint32_t)from->n_splits,
                   .splits_total = from->splits_total > from->n_splits ? from->splits_total : (uint32_t)from->n_splits},
    };
    decode_ahead(from, &task->sample.ahead);
    task->sample.alignment = (struct weir_alignment_sample){from->is_held != 0, bounded_ms(from->lead_ms), from->paused_splits,
                                                            from->checked_rows};
    decode_functions(from, arena, &task->sample);
    size_t bytes = from->program_metrics.len;
    if (bytes > 0 && bytes <= WEIR_SAMPLE_METRICS_BYTES_MAX) {
        task->sample.program_metrics = weir_slice(memcpy(weir_arena_alloc(arena, bytes), from->program_metrics.data, bytes), bytes);
    }
    decode_text(from->hot_key, task->sample.hot_key.text, sizeof(task->sample.hot_key.text));
    task->sample.hot_key.share = bounded(from->hot_key_share, 1);
    for (size_t i = 0; i < from->n_key_groups; i++) {
        task->sample.key_groups[i] = (struct weir_key_group_share){from->key_groups[i], bounded(from->key_group_shares[i], 1)};
    }
    return WEIR_OK;
}

static void decode_rejected(const Weir__Sample__Rejected *from, struct weir_rejected_record *record)
{
    record->at_ms = bounded_ms(from->at_ms);
    record->number = from->number;
    record->vertex = from->vertex;
    record->is_refused = from->is_refused != 0;
    decode_text(from->table, record->table, sizeof(record->table));
    decode_text(from->position, record->position, sizeof(record->position));
    decode_text(from->reason, record->reason, sizeof(record->reason));
    record->head_bytes = from->head.len < sizeof(record->head) ? (uint32_t)from->head.len : sizeof(record->head);
    if (from->head.len > 0) {
        memcpy(record->head, from->head.data, record->head_bytes);
    }
}

static struct weir_process_sample decode_process(const Weir__Sample__Process *process)
{
    if (process == NULL) {
        return (struct weir_process_sample){0};
    }
    return (struct weir_process_sample){.known = true,
                                        .cpu_ms = process->cpu_ms,
                                        .cpu_load = bounded(process->cpu_load, 1),
                                        .resident_bytes = process->resident_bytes,
                                        .disk_free_bytes = process->disk_free_bytes,
                                        .open_files = process->open_files,
                                        .memory = decode_memory(process->memory),
                                        .certificate_ends_ms = bounded_ms(process->certificate_ends_ms)};
}

static enum weir_rc decode_request(const Weir__Sample__SampleRequest *request, struct weir_arena *arena,
                                   struct weir_sample_message *message, struct weir_error *err)
{
    if (request->n_tasks > WEIR_SAMPLE_TASKS_MAX || request->n_rejected > WEIR_SAMPLE_REJECTED_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "a sample has %zu tasks and %zu bad records: expected at most %d and %d",
                              request->n_tasks, request->n_rejected, WEIR_SAMPLE_TASKS_MAX, WEIR_SAMPLE_REJECTED_MAX);
    }
    *message = (struct weir_sample_message){.tm_id = weir_arena_strdup(arena, request->tm_id),
                                            .leader_epoch = request->leader_epoch,
                                            .process = decode_process(request->process),
                                            .tasks = weir_arena_alloc(arena, request->n_tasks * sizeof(*message->tasks)),
                                            .ntasks = (uint32_t)request->n_tasks,
                                            .rejected = weir_arena_zalloc(arena, request->n_rejected * sizeof(*message->rejected)),
                                            .nrejected = (uint32_t)request->n_rejected};
    for (uint32_t i = 0; i < message->nrejected; i++) {
        message->rejected[i].job_id = weir_arena_strdup(arena, request->rejected[i]->job_id);
        decode_rejected(request->rejected[i], &message->rejected[i].record);
    }
    for (uint32_t i = 0; i < message->ntasks; i++) {
        if (decode_task(request->tasks[i], arena, &message->tasks[i], err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

enum weir_rc weir_sample_decode(struct weir_slice bytes, struct weir_arena *arena, struct weir_sample_message *out_message,
                                struct weir_error *err)
{
    if (bytes.len > WEIR_SAMPLE_BYTES_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "a sample has %zu bytes: expected at most %d", bytes.len, WEIR_SAMPLE_BYTES_MAX);
    }
    Weir__Sample__SampleRequest *request = NULL;
    enum weir_rc rc = weir_pb_decode(&weir__sample__sample_request__descriptor, bytes, &request, err);
    if (rc == WEIR_OK) {
        rc = decode_request(request, arena, out_message, err);
    }
    weir_pb_free(request);
    return rc;
}

/* --- the answer ------------------------------------------------------------------------------------------------------ */

void weir_sample_reply_encode(struct weir_sample_reply from, struct weir_buf *out)
{
    Weir__Sample__SampleReply reply = WEIR__SAMPLE__SAMPLE_REPLY__INIT;
    reply.leader_epoch = from.leader_epoch;
    reply.window_ms = from.window_ms;
    weir_pb_encode(&reply.base, out);
}

enum weir_rc weir_sample_reply_decode(struct weir_slice bytes, struct weir_sample_reply *out_reply, struct weir_error *err)
{
    Weir__Sample__SampleReply *reply = NULL;
    enum weir_rc rc = weir_pb_decode(&weir__sample__sample_reply__descriptor, bytes, &reply, err);
    if (rc == WEIR_OK) {
        *out_reply = (struct weir_sample_reply){.leader_epoch = reply->leader_epoch, .window_ms = reply->window_ms};
    }
    weir_pb_free(reply);
    return rc;
}
