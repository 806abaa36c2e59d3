#include "jobmanager/release/replay_effects.h"

#include "common/base/assert.h"
#include "common/catalog/changelog_table.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/hosted_vertex.h"
#include "common/plan/table_facts.h"

static const char *const texts[] = {
    [WEIR_REPLAY_EXACT] = "goes back with the state, and keeps nothing that was written after the restore point",
    [WEIR_REPLAY_OVERWRITTEN] = "gets a row only where the replay changes a result; any other key that an abandoned job wrote or deleted "
                                "may stay stale until its result changes again",
    [WEIR_REPLAY_REPEATED] = "keeps the rows written since the restore point, and gets the results of that input again",
    [WEIR_REPLAY_REFUSED] = "is written exactly once, and its connector does not support a rewind",
};

static void add(struct weir_replay_sinks *sinks, const char *table, enum weir_replay_effect effect)
{
    sinks->items[sinks->count++] = (struct weir_replay_sink){.table = table, .effect = effect, .text = texts[effect]};
}

static bool is_keyed(const struct weir_table_spec *table)
{
    return table->nprimary_key > 0 && weir_connector_writes_by_key(table) && weir_changelog_written(table) != WEIR_SINK_INSERTS;
}

static enum weir_replay_effect judge_table(const struct weir_table_spec *table)
{
    struct weir_table_facts facts = weir_table_facts(table);
    if (facts.connects_jobs || (weir_connector_sink_drains(table) && !facts.can_be_rewound)) {
        return WEIR_REPLAY_REFUSED;
    }
    return is_keyed(table) ? WEIR_REPLAY_OVERWRITTEN : WEIR_REPLAY_REPEATED;
}

struct weir_replay_sinks weir_replay_sinks_judge(const struct weir_jobgraph *graph, struct weir_arena *arena)
{
    struct weir_replay_sinks sinks = {.items = weir_arena_alloc(arena, graph->nvertices * sizeof(*sinks.items))};
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        const struct weir_opspec *last = vertex->ops[vertex->nops - 1];
        const struct weir_hosted_spec *chain = weir_hosted_in(vertex);
        if (chain != NULL && chain->commits) {
            add(&sinks, chain->call->def.name, WEIR_REPLAY_REFUSED);
        } else if (last->tag != WEIR_OP_SINK) {
            continue;
        } else if (weir_table_facts(last->u.io.table).is_view) {
            add(&sinks, last->u.io.table->name, WEIR_REPLAY_EXACT);
        } else if (!weir_table_facts(last->u.io.table).discards_rows) {
            add(&sinks, last->u.io.table->name, judge_table(last->u.io.table));
            sinks.items[sinks.count - 1].is_keyed = is_keyed(last->u.io.table);
            sinks.items[sinks.count - 1].op = last;
        } else if (chain != NULL) { /* a Flink program's own sink */
            add(&sinks, chain->call->def.name, WEIR_REPLAY_REPEATED);
        }
    }
    return sinks;
}

void weir_replay_sink_note_rewrite(struct weir_replay_sink *sink, bool has_rows, const char *stale, struct weir_arena *arena)
{
    weir_assert(sink->effect == WEIR_REPLAY_OVERWRITTEN);
    sink->effect = WEIR_REPLAY_REWRITTEN;
    sink->text =
        weir_arena_fmt(arena,
                       "%sloses the keys that only an abandoned job has, whoever wrote their rows, unless it has undeclared columns"
                       " or, above parallelism 1, a key of a type such as uuid%s%s%s",
                       has_rows ? "is rewritten from the restored state, and " : "",
                       has_rows ? ""
                                : "; its rows cannot be computed from the state, so one that an abandoned job has changed may "
                                  "stay stale unless the replay writes its key",
                       stale != NULL ? "; " : "", stale != NULL ? stale : "");
}

const struct weir_replay_sink *weir_replay_sinks_find(struct weir_replay_sinks sinks, enum weir_replay_effect effect)
{
    for (size_t i = 0; i < sinks.count; i++) {
        if (sinks.items[i].effect == effect) {
            return &sinks.items[i];
        }
    }
    return NULL;
}

enum weir_rc weir_replay_check_tables(const struct weir_jobgraph *graph, struct weir_replay_sinks sinks, struct weir_error *err)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        const struct weir_opspec *first = vertex->ops[0];
        const struct weir_hosted_spec *chain = weir_hosted_in(vertex);
        if (chain != NULL && chain->source != WEIR_HOSTED_NO_SOURCE) {
            return weir_error_set(err, WEIR_STATE, "the program's source %.100s is not known to be replayable", chain->call->def.name);
        }
        if (first->tag == WEIR_OP_SOURCE && weir_table_facts(first->u.io.table).follows_views) {
            return weir_error_set(err, WEIR_STATE,
                                  "the view %.100s cannot be replayed, since it keeps no history; rewind that view, "
                                  "and its followers get the differences",
                                  first->u.io.table->name);
        }
        if (first->tag == WEIR_OP_SOURCE && !weir_table_facts(first->u.io.table).can_read_again) {
            return weir_error_set(err, WEIR_STATE,
                                  "table %.100s cannot be replayed: the rows that were read since the restore point would be lost",
                                  first->u.io.table->name);
        }
    }
    const struct weir_replay_sink *refused = weir_replay_sinks_find(sinks, WEIR_REPLAY_REFUSED);
    return refused == NULL ? WEIR_OK : weir_error_set(err, WEIR_STATE, "table %.100s %s", refused->table, refused->text);
}
