#include "jobmanager/script/copy_sweep.h"

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/catalog/copy_marks.h"
#include "common/plan/table_health.h"

enum { RETRY_MS = 10000, RETRY_DOUBLINGS_MAX = 9 };

void weir_copy_sweep_init(struct weir_copy_sweep *sweep, const struct weir_jobgraph *graph)
{
    *sweep = (struct weir_copy_sweep){0};
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        const struct weir_opspec *op = vertex->ops[vertex->nops - 1];
        enum weir_sweep_mode mode = op->tag == WEIR_OP_SINK ? weir_copy_sweep_of(op->u.io.table) : WEIR_SWEEP_NONE;
        if (mode != WEIR_SWEEP_NONE) {
            sweep->tables = weir_realloc(sweep->tables, (sweep->count + 1) * sizeof(*sweep->tables));
            struct weir_swept_table *table = &sweep->tables[sweep->count++];
            *table = (struct weir_swept_table){.deletes = mode == WEIR_SWEEP_DELETE,
                                               .is_rebuilt = weir_copy_rebuild_of(op->u.io.table) == WEIR_REBUILD_FILL};
            weir_table_health_set_text(table->name, sizeof(table->name), op->u.io.table->name);
        }
    }
}

void weir_copy_sweep_fini(struct weir_copy_sweep *sweep)
{
    weir_free(sweep->tables);
    *sweep = (struct weir_copy_sweep){0};
}

/* A verification without the target proves nothing about it. If the sweep only reports, the alert about differences takes over. */
static bool is_swept(const struct weir_swept_table *table, const struct weir_verification *last)
{
    bool is_new = table->requests > 0 && last->time_ms != table->verdict_ms && last->verdict != WEIR_VERDICT_UNVERIFIED;
    bool lacks_rows = last->findings.counts[WEIR_VERIFY_MISSING] + last->findings.counts[WEIR_VERIFY_DIFFERENT] > 0;
    bool may_differ = !table->deletes && !(table->is_rebuilt && lacks_rows);
    return is_new && last->method == WEIR_VERIFY_WITH_TARGET && (last->verdict != WEIR_VERDICT_DIFFERENT || may_differ);
}

static void ask(struct weir_copy_sweep *sweep, struct weir_swept_table *table, int64_t now_ms, uint64_t seed)
{
    sweep->request = (struct weir_verify_request){.id = weir_hash_slice(weir_slice_str(table->name), seed) | 1,
                                                  .allows = table->deletes      ? WEIR_VERIFY_REPAIR | WEIR_VERIFY_FORCE
                                                            : table->is_rebuilt ? WEIR_VERIFY_REPAIR
                                                                                : 0,
                                                  .table = weir_slice_str(table->name)};
    table->due_ms = now_ms + ((int64_t)RETRY_MS << (table->requests < RETRY_DOUBLINGS_MAX ? table->requests : RETRY_DOUBLINGS_MAX));
    table->requests++;
}

static void begin_again(struct weir_swept_table *table)
{
    table->is_done = false;
    table->offers = 0;
    table->requests = 0;
}

void weir_copy_sweep_step(struct weir_copy_sweep *sweep, const struct weir_table_status *statuses, uint32_t count, int64_t now_ms,
                          uint64_t seed)
{
    for (uint32_t k = 0; k < sweep->count; k++) {
        struct weir_swept_table *table = &sweep->tables[k];
        const struct weir_table_status *status = NULL;
        for (uint32_t i = 0; i < count && (!table->is_done || table->is_rebuilt); i++) {
            status = strcmp(statuses[i].name, table->name) == 0 ? &statuses[i] : status;
        }
        if (status != NULL && table->is_rebuilt && status->state != WEIR_TABLE_STREAMING) { /* its shadow table may lack rows again */
            begin_again(table);
        }
        if (status == NULL || status->state != WEIR_TABLE_STREAMING || status->stage != WEIR_VERIFY_IDLE) {
            continue;
        }
        table->is_done = is_swept(table, &status->verification);
        if (!table->is_done && sweep->request.id == 0 && (table->requests == 0 || now_ms >= table->due_ms)) {
            table->verdict_ms = table->requests == 0 ? status->verification.time_ms : table->verdict_ms;
            ask(sweep, table, now_ms, seed);
        }
    }
}

bool weir_copy_sweep_offer(struct weir_swept_table *table)
{
    table->offers = table->is_done ? table->offers + 1 : 0;
    return table->is_done;
}

static bool swaps(const struct weir_jobgraph *graph, const struct weir_swept_table *table)
{
    for (uint32_t i = 0; table->is_rebuilt && i < graph->nvertices; i++) {
        const struct weir_opspec *op = graph->vertices[i].ops[graph->vertices[i].nops - 1];
        if (op->tag == WEIR_OP_SINK && strcmp(op->u.io.table->name, table->name) == 0) {
            return weir_copy_rebuild_of(op->u.io.table) == WEIR_REBUILD_SWAP;
        }
    }
    return false;
}

bool weir_copy_sweep_admit(struct weir_copy_sweep *sweep, const struct weir_jobgraph *planned)
{
    bool is_stale = false;
    for (uint32_t i = 0; i < sweep->count; i++) {
        const struct weir_swept_table *table = &sweep->tables[i];
        is_stale |= swaps(planned, table) && (!table->is_done || table->offers != 1);
    }
    for (uint32_t i = 0; is_stale && i < sweep->count; i++) { /* all, or else two tables could keep each other stale */
        if (swaps(planned, &sweep->tables[i])) {
            begin_again(&sweep->tables[i]);
        }
    }
    return !is_stale;
}
