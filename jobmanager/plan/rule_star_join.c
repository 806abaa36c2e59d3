/*
 * The rule `star_join` keeps a chain of joins from storing the same row in each join. It applies where
 * an updating base table with a key is joined with dimensions, each on a unique key. The joins then
 * get only the base table's key and the columns that they compare, and ASSEMBLE adds the rest
 * (common/plan/spec_assemble.h). Its changes are ordered by that key, so a sink needs no MATERIALIZE.
 *
 * Joins that do not depend on each other become separate arms. A join stays in the arm of one whose
 * columns it reads, and in that of an earlier inner join, which may drop most rows.
 *
 * The rule runs after all others, and keeps every column of the last join. So its state depends only
 * on what the chain would have stored, and an edit that would keep that state keeps this one.
 */
#include "common/base/mem.h"
#include "common/plan/spec_assemble.h"
#include "jobmanager/plan/join_parts.h"
#include "jobmanager/plan/replay_keys.h"
#include "jobmanager/plan/rule.h"

enum { JOINS_MAX = WEIR_ASSEMBLE_ARMS_MAX, STAR_COLUMNS_MAX = WEIR_COLUMNS_MAX / 2 };

/* What is known about a rel, and about the longest chain that ends in it. */
struct chain {
    bool has_ttl;    /* here or upstream */
    bool feeds_sink; /* only through filters and projections */
    bool sink_has_key, sink_expires;
    bool is_inside; /* a longer chain has replaced it */
    bool has_key;   /* it is a base table, or has all key columns of one */
    bool has_hint;
    struct weir_column_set key;
    struct weir_column_set sink_key; /* the columns that become the primary key of such a sink */
    uint32_t njoins, side;           /* side: the input that leads to the base table */
    uint32_t width;                  /* of all its tables */
};

/* --- finding chains --------------------------------------------------------------------------- */

/* Whether the join gives each row of this side at most one match, and gives no other rows. */
static bool looks_up(struct weir_planner *planner, const struct weir_rel *join, uint32_t side)
{
    if (!weir_join_emits_pairs(join->u.join.kind) || weir__join_pads(join->u.join.kind, side) || join->uid != NULL ||
        weir_bound_may_fail(join->u.join.condition) || weir_bound_find_volatile(join->u.join.condition) != NULL) {
        return false;
    }
    struct weir_exprs keys = weir__join_parts(planner, join).keys[1 - side];
    struct weir_column_set columns = {0};
    for (uint32_t i = 0; i < keys.count; i++) {
        weir__join_add_key_column(&columns, keys.items[i]);
    }
    return keys.count > 0 && weir__rows_are_unique(planner, join->inputs.items[1 - side], columns);
}

static void extend_by_join(struct weir_planner *planner, const struct weir_rel *join, uint32_t side, const struct chain *below,
                           struct chain *chain)
{
    uint32_t width = below->width + weir_rel_width(join->inputs.items[1 - side]);
    if (below->njoins < chain->njoins || below->njoins == JOINS_MAX || width >= STAR_COLUMNS_MAX || !looks_up(planner, join, side)) {
        return;
    }
    *chain = (struct chain){.has_key = true, .njoins = below->njoins + 1, .side = side, .width = width};
    chain->has_hint = below->has_hint || join->u.join.broadcasts[0] || join->u.join.broadcasts[1];
    struct weir_columns key = weir_column_set_list(planner, below->key);
    for (uint32_t i = 0; i < key.count; i++) {
        weir_column_set_add(&chain->key, weir__join_first_column(join, side) + key.items[i]);
    }
}

static void extend_by_projection(const struct weir_rel *rel, const struct chain *below, struct chain *chain)
{
    struct weir_column_set found = {0};
    *chain = (struct chain){.has_hint = below->has_hint, .njoins = below->njoins, .width = below->width};
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        uint32_t column = rel->u.project.exprs.items[i]->column;
        if (weir_column_set_has(&below->key, column) && !weir_column_set_has(&found, column)) {
            weir_column_set_add(&found, column);
            weir_column_set_add(&chain->key, i);
        }
    }
    chain->has_key = weir_column_set_within(below->key, found);
}

/* A TTL would let the parts of a row expire at different times. */
static struct chain find_chain(struct weir_planner *planner, const struct weir_rel *rel, const uint32_t *readers,
                               struct chain *const *chains)
{
    struct chain chain = {.has_ttl = planner->options.state_ttl_ms > 0 || rel->ttl[0].ms > 0 || rel->ttl[1].ms > 0};
    for (uint32_t i = 0; i < rel->inputs.count; i++) {
        chain.has_ttl |= chains[rel->inputs.items[i]->id]->has_ttl;
    }
    if (chain.has_ttl || rel->traits->updates == NULL) {
        return chain;
    }
    if (rel->traits->has_key) {
        return (struct chain){
            .has_key = !weir_column_set_is_empty(rel->traits->key), .key = rel->traits->key, .width = weir_rel_width(rel)};
    }
    for (uint32_t side = 0; side < rel->inputs.count; side++) {
        const struct chain *below = chains[rel->inputs.items[side]->id];
        if (!below->has_key || (below->njoins > 0 && readers[rel->inputs.items[side]->id] > 1)) {
            continue;
        }
        if (rel->kind == WEIR_REL_JOIN) {
            extend_by_join(planner, rel, side, below, &chain);
        } else if (weir__rule_only_picks_columns(rel)) {
            extend_by_projection(rel, below, &chain);
        }
    }
    return chain;
}

/* --- taking a chain apart --------------------------------------------------------------------- */

/* A star numbers the columns of the base table first, then those of each dimension. */
struct lookup {
    const struct weir_rel *dimension;
    const struct weir_expr *condition;
    struct weir_expr_pos pos;
    struct weir_columns columns;
    bool is_inner;
    uint32_t last; /* the last lookup of its arm */
};

struct star {
    struct weir_planner *planner;
    struct chain *const *chains;
    const struct weir_rel *const *replacements;
    const struct weir_rel *base;
    struct weir_column_set key;
    struct lookup lookups[JOINS_MAX];
    uint32_t nlookups, width;
    struct weir_field fields[STAR_COLUMNS_MAX];
};

static struct weir_columns add_table(struct star *star, const struct weir_rel *table, bool is_padded)
{
    struct weir_columns columns = weir_columns_range(star->planner, star->width, weir_rel_width(table));
    for (uint32_t i = 0; i < columns.count; i++) {
        star->fields[star->width] = *weir_schema_field(table->schema, i);
        star->fields[star->width++].type.not_null &= !is_padded;
    }
    return columns;
}

static void add_lookup(struct star *star, struct lookup lookup)
{
    struct weir_column_set reads = weir_bound_reads(lookup.condition);
    uint64_t merged = 0; /* a bit for each arm that the lookup continues */
    for (const struct lookup *earlier = star->lookups; earlier < star->lookups + star->nlookups; earlier++) {
        merged |= (uint64_t)(earlier->is_inner || weir_column_set_overlaps(reads, weir_column_set_of(earlier->columns))) << earlier->last;
    }
    lookup.last = star->nlookups;
    for (struct lookup *earlier = star->lookups; earlier < star->lookups + star->nlookups; earlier++) {
        earlier->last = (merged >> earlier->last & 1) != 0 ? lookup.last : earlier->last;
    }
    star->lookups[star->nlookups++] = lookup;
}

/* Returns the star's numbers for the rel's columns. The recursion is bounded by WEIR_REL_DEPTH_MAX. */
static struct weir_columns collect(struct star *star, const struct weir_rel *rel)
{
    const struct chain *chain = star->chains[rel->id];
    if (chain->njoins == 0) {
        star->base = star->replacements[rel->id];
        star->key = chain->key;
        return add_table(star, rel, false);
    }
    struct weir_columns below = collect(star, rel->inputs.items[chain->side]);
    uint32_t *columns = weir_planner_array(star->planner, weir_rel_width(rel), sizeof(*columns));
    if (rel->kind == WEIR_REL_PROJECT) {
        for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
            columns[i] = below.items[rel->u.project.exprs.items[i]->column];
        }
        return (struct weir_columns){columns, weir_rel_width(rel)};
    }
    const struct weir_rel *dimension = rel->inputs.items[1 - chain->side];
    struct lookup lookup = {
        .dimension = star->replacements[dimension->id], .pos = rel->pos, .is_inner = rel->u.join.kind == WEIR_JOIN_INNER};
    lookup.columns = add_table(star, dimension, !lookup.is_inner);
    memcpy(columns + weir__join_first_column(rel, chain->side), below.items, below.count * sizeof(*columns));
    memcpy(columns + weir__join_first_column(rel, 1 - chain->side), lookup.columns.items, lookup.columns.count * sizeof(*columns));
    lookup.condition = weir_bound_remap(star->planner, rel->u.join.condition, columns);
    add_lookup(star, lookup);
    return (struct weir_columns){columns, weir_rel_width(rel)};
}

/* --- making the arms -------------------------------------------------------------------------- */

struct arm {
    uint32_t last;
    bool is_inner;
    struct weir_column_set references, values;
};

static struct arm describe_arm(const struct star *star, uint32_t last, struct weir_columns output)
{
    struct arm arm = {.last = last};
    for (const struct lookup *lookup = star->lookups; lookup <= star->lookups + last; lookup++) {
        if (lookup->last != last) {
            continue;
        }
        arm.is_inner |= lookup->is_inner;
        arm.references = weir_column_set_union(arm.references,
                                               weir_column_set_slice(weir_bound_reads(lookup->condition), 0, weir_rel_width(star->base)));
        for (uint32_t i = 0; i < lookup->columns.count; i++) {
            if (weir_columns_find(output, lookup->columns.items[i]) != WEIR_NOWHERE) {
                weir_column_set_add(&arm.values, lookup->columns.items[i]);
            }
        }
    }
    if (weir_column_set_is_empty(arm.values)) { /* a row needs a column */
        weir_column_set_add(&arm.values, star->lookups[last].columns.items[0]);
    }
    return arm;
}

/* Joins the arm's dimensions, and gives the columns `results` and the arm's number. The rule `prune` narrows the joins later. */
static const struct weir_rel *make_arm(const struct star *star, const struct arm *arm, uint32_t number, struct weir_columns results)
{
    struct weir_planner *planner = star->planner;
    uint32_t places[STAR_COLUMNS_MAX];
    for (uint32_t i = 0; i < STAR_COLUMNS_MAX; i++) {
        places[i] = i;
    }
    const struct weir_rel *rel = star->base;
    for (const struct lookup *lookup = star->lookups; rel != NULL && lookup <= star->lookups + arm->last; lookup++) {
        if (lookup->last != arm->last) {
            continue;
        }
        for (uint32_t i = 0; i < lookup->columns.count; i++) {
            places[lookup->columns.items[i]] = weir_rel_width(rel) + i;
        }
        struct weir_rel join = {
            .kind = WEIR_REL_JOIN, .pos = lookup->pos, .u.join.kind = lookup->is_inner ? WEIR_JOIN_INNER : WEIR_JOIN_LEFT};
        join.u.join.condition = weir_bound_remap(planner, lookup->condition, places);
        rel = weir_rel_make2(planner, rel, lookup->dimension, join);
    }
    struct weir_column_set own = weir_column_set_union(weir_column_set_union(star->key, arm->references), arm->values);
    struct weir_exprs exprs = {0};
    const char **names = (const char **)weir_planner_array(planner, results.count + 1, sizeof(*names));
    for (uint32_t i = 0; rel != NULL && i < results.count; i++) {
        uint32_t column = results.items[i];
        names[i] = star->fields[column].name;
        weir_exprs_add(planner, &exprs,
                       weir_column_set_has(&own, column) ? weir_bound_column(planner, rel->schema, places[column])
                                                         : weir_bound_null(planner, star->fields[column].type));
    }
    names[results.count] = "$join";
    weir_exprs_add(planner, &exprs, weir_bound_bigint(planner, number));
    return weir_rel_project(planner, rel, exprs, names);
}

static void append_set(struct weir_planner *planner, struct weir_columns *list, struct weir_column_set set)
{
    struct weir_columns added = weir_column_set_list(planner, set);
    for (uint32_t i = 0; i < added.count; i++) {
        weir_columns_add(planner, list, added.items[i]);
    }
}

/* Finds some columns of the base table in both inputs of ASSEMBLE. */
static void locate(struct weir_planner *planner, struct weir_column_set set, struct weir_columns results, struct weir_spec_keys out_keys[2])
{
    struct weir_columns left = weir_column_set_list(planner, set), right = {0};
    for (uint32_t i = 0; i < left.count; i++) {
        weir_columns_add(planner, &right, weir_columns_find(results, left.items[i]));
    }
    out_keys[0] = (struct weir_spec_keys){left.items, left.count, left.count};
    out_keys[1] = (struct weir_spec_keys){right.items, right.count, right.count};
}

static struct weir_assemble_arm specify_arm(const struct star *star, const struct arm *arm, struct weir_columns results)
{
    struct weir_columns values = weir_column_set_list(star->planner, arm->values);
    struct weir_field *fields = weir_planner_array(star->planner, values.count, sizeof(*fields));
    for (uint32_t i = 0; i < values.count; i++) {
        fields[i] = star->fields[values.items[i]];
    }
    struct weir_assemble_arm spec = {.values = weir_rel_schema(star->planner, fields, values.count, star->base->pos),
                                     .is_inner = arm->is_inner};
    locate(star->planner, arm->references, results, spec.references);
    return spec;
}

static const struct weir_rel *assemble(struct star *star, const struct weir_rel *top)
{
    struct weir_planner *planner = star->planner;
    struct weir_columns output = collect(star, top), results = {0};
    struct weir_column_set of_base = star->key;
    struct arm arms[JOINS_MAX];
    uint32_t narms = 0;
    for (uint32_t i = 0; i < star->nlookups; i++) {
        if (star->lookups[i].last == i) {
            arms[narms] = describe_arm(star, i, output);
            append_set(planner, &results, arms[narms].values);
            of_base = weir_column_set_union(of_base, arms[narms++].references);
        }
    }
    append_set(planner, &results, of_base);
    struct weir_assemble_arm *specs = weir_planner_array(planner, narms, sizeof(*specs));
    struct weir_rel all = {.kind = WEIR_REL_UNION, .pos = top->pos};
    for (uint32_t i = 0; i < narms; i++) {
        specs[i] = specify_arm(star, &arms[i], results);
        weir_rels_add(planner, &all.inputs, specs[i].values != NULL ? make_arm(star, &arms[i], i, results) : NULL);
    }
    struct weir_assemble_spec *spec = weir_arena_alloc(planner->arena, sizeof(*spec));
    *spec = (struct weir_assemble_spec){.arms = specs, .narms = narms};
    locate(planner, star->key, results, spec->keys);
    const struct weir_rel *rel = weir_rel_make2(planner, star->base, narms == 1 ? all.inputs.items[0] : weir_rel_make(planner, all),
                                                (struct weir_rel){.kind = WEIR_REL_ASSEMBLE, .pos = top->pos, .u.assemble = spec});
    struct weir_exprs exprs = {0};
    for (uint32_t i = 0; rel != NULL && i < output.count; i++) {
        uint32_t column = output.items[i], nbase = weir_rel_width(star->base);
        weir_exprs_add(planner, &exprs,
                       weir_bound_column(planner, rel->schema, column < nbase ? column : nbase + weir_columns_find(results, column)));
    }
    return weir__rule_project_like(planner, rel, exprs, top);
}

/* --- choosing chains -------------------------------------------------------------------------- */

static bool has_assemble(const struct weir_jobgraph *graph)
{
    for (uint32_t v = 0; graph != NULL && v < graph->nvertices; v++) {
        if (graph->vertices[v].ops[0]->tag == WEIR_OP_ASSEMBLE) {
            return true;
        }
    }
    return false;
}

/* ASSEMBLE stores the result, which pays off for a sink but hardly for an aggregate. It also combines
 * the updates of a row that waits for its arms. Neither reason may cost a job its state. */
static bool is_wanted(struct weir_planner *planner, const struct weir_rel *top, const struct chain *chain)
{
    if (top->kind != WEIR_REL_JOIN || chain->is_inside || chain->njoins == 0) {
        return false;
    }
    /* Either input of a one-to-one inner join could be the base table, so an edit that swaps them would change the state. */
    if (chain->njoins == 1 && looks_up(planner, top, 1 - chain->side)) {
        return false;
    }
    /* ASSEMBLE drops unchanged rows. They would renew a sink's row, or become the newest of its primary key. */
    bool keys_sink = weir_column_set_within(chain->key, chain->sink_key);
    if (chain->sink_expires || (chain->sink_has_key && !keys_sink)) {
        return false;
    }
    bool replaces_materialize = planner->options.materialize == WEIR_MATERIALIZE_AUTO && keys_sink;
    bool pays_off = chain->feeds_sink && (chain->njoins > 1 || replaces_materialize) && !chain->has_hint &&
                    !planner->options.settings.emits_every_update;
    if (!pays_off) {
        return has_assemble(planner->options.earlier) && weir_planner_must_reshape(planner, WEIR_RULE_OF_STAR_JOIN, top->pos);
    }
    return weir_planner_has_version(planner, WEIR_LEVEL_0_15, top->pos) &&
           weir_planner_may_reshape(planner, WEIR_RULE_OF_STAR_JOIN, top->pos);
}

/* Tells the input of a sink, or of a filter or projection that leads to one, about that sink. */
static void note_sink(const struct weir_rel *rel, const struct chain *chain, struct chain *input)
{
    struct weir_column_set key = rel->kind == WEIR_REL_FILTER ? chain->sink_key : (struct weir_column_set){0};
    if (rel->kind == WEIR_REL_SINK) {
        key = weir_column_set_of((struct weir_columns){rel->u.sink.table->primary_key, rel->u.sink.table->nprimary_key});
    }
    for (uint32_t i = 0; rel->kind == WEIR_REL_PROJECT && i < weir_rel_width(rel); i++) {
        if (weir_column_set_has(&chain->sink_key, i)) {
            weir__join_add_key_column(&key, rel->u.project.exprs.items[i]);
        }
    }
    input->feeds_sink = true;
    input->sink_has_key |= chain->sink_has_key || (rel->kind == WEIR_REL_SINK && rel->u.sink.table->nprimary_key > 0);
    input->sink_expires |= chain->sink_expires || weir__join_sink_expires(rel);
    input->sink_key = weir_column_set_union(input->sink_key, key);
}

void weir__rule_star_join(struct weir_planner *planner, struct weir_rels rels, const struct weir_rel **replacements)
{
    const uint32_t *readers = weir_rels_count_readers(planner, rels);
    struct chain *chains = weir_calloc(rels.count, sizeof(*chains));
    struct chain **by_id = (struct chain **)weir_calloc(planner->nrels, sizeof(*by_id));
    bool *is_star = weir_planner_array(planner, rels.count, sizeof(*is_star));
    for (uint32_t i = 0; i < rels.count; i++) {
        chains[i] = find_chain(planner, rels.items[i], readers, by_id);
        by_id[rels.items[i]->id] = &chains[i];
    }
    for (uint32_t i = rels.count; i-- > 0;) {
        const struct weir_rel *rel = rels.items[i];
        is_star[i] = is_wanted(planner, rel, &chains[i]);
        if ((is_star[i] || chains[i].is_inside) && chains[i].njoins > 0) {
            by_id[rel->inputs.items[chains[i].side]->id]->is_inside = true;
        }
        if (rel->kind == WEIR_REL_SINK || (chains[i].feeds_sink && (rel->kind == WEIR_REL_PROJECT || rel->kind == WEIR_REL_FILTER))) {
            note_sink(rel, &chains[i], by_id[rel->inputs.items[0]->id]);
        }
    }
    for (uint32_t i = 0; i < rels.count; i++) {
        const struct weir_rel *rel = rels.items[i];
        replacements[rel->id] = is_star[i]
                                    ? assemble(&(struct star){.planner = planner, .chains = by_id, .replacements = replacements}, rel)
                                    : weir__rule_reconnect(planner, rel, replacements);
        if (replacements[rel->id] == NULL) {
            break;
        }
    }
    weir_free((void *)by_id);
    weir_free(chains);
}
