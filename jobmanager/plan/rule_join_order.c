/*
 * The rule `join_order` avoids joins without a key. `FROM a, b, c WHERE a.x = c.x AND b.y = c.y` would
 * pair all rows of a and b, so b waits until c has been joined. Tables otherwise keep their order
 * here; only `join_sizes` goes by their sizes.
 *
 * The rule `join_keys` orders joins of updating rows by the tables' unique keys. If the written order
 * stores the result of a many-to-many join, it looks for one in which each row has at most one match.
 *
 * A chain is an inner join together with the inner joins on its left side. Its other inputs are called
 * tables here. The chain numbers the columns of all its tables, in the order in which they are written.
 */
#include "jobmanager/plan/join_parts.h"
#include "jobmanager/plan/rule.h"

enum { TABLES_MAX = 64 }; /* a set of tables is a uint64_t */
enum { KEYED_TABLES_MAX = 16 }; /* bounds the search of `join_keys` */

struct chain {
    struct weir_planner *planner;
    struct weir_rels tables;
    struct weir_columns columns[TABLES_MAX];
    struct weir_column_set column_sets[TABLES_MAX];
    bool broadcasts[TABLES_MAX];
    uint32_t width;
    struct weir_exprs conjuncts; /* in the order in which they are evaluated */
    struct weir_columns output;  /* the columns of the last join */
    bool keeps_output;           /* from being pruned, so that an edit can still select one without losing state */
};

/* The tables that the two sides of an equality read. Both sets are empty for other conjuncts. */
struct link {
    uint64_t sides[2];
};

static bool has_conjunct(const struct weir_expr *condition, bool (*test)(const struct weir_expr *))
{
    if (!weir_bound_is_call(condition, "AND")) {
        return test(condition);
    }
    bool found = false;
    for (uint32_t i = 0; i < condition->nargs && !found; i++) {
        found = has_conjunct(condition->args[i], test);
    }
    return found;
}

/* --- finding the chain ------------------------------------------------------------------------ */

/* A key is computed for all rows of its side, and in another join these would be other rows. */
static bool must_stay(const struct weir_expr *conjunct)
{
    return weir_bound_find_volatile(conjunct) != NULL || (weir_bound_is_equality(conjunct) && weir_bound_may_fail(conjunct));
}

bool weir__rule_is_movable_join(const struct weir_rel *rel)
{
    return rel->kind == WEIR_REL_JOIN && rel->u.join.kind == WEIR_JOIN_INNER && rel->uid == NULL &&
           !rel->ttl[0].given && !rel->ttl[1].given && !has_conjunct(rel->u.join.condition, must_stay);
}

bool weir__rule_only_picks_columns(const struct weir_rel *rel)
{
    bool picks = rel->kind == WEIR_REL_PROJECT && !rel->u.project.apart;
    for (uint32_t i = 0; picks && i < rel->u.project.exprs.count; i++) {
        picks = rel->u.project.exprs.items[i]->kind == WEIR_EXPR_COLUMN;
    }
    return picks;
}

/* The chain's first table. With only_keyless, NULL if each join below `last` has an equality. */
static const struct weir_rel *find_first_table(const struct weir_pass *pass, const struct weir_rel *last, bool only_keyless)
{
    const struct weir_rel *first = last->inputs.items[0];
    uint32_t ntables = 2, right_columns = weir_rel_width(last->inputs.items[1]);
    bool lacks_key = false;
    for (const struct weir_rel *rel = first; !weir__pass_is_shared(pass, rel); rel = rel->inputs.items[0]) {
        if (weir__rule_only_picks_columns(rel)) {
            continue;
        }
        if (!weir__rule_is_movable_join(rel) || ntables == TABLES_MAX || right_columns + weir_rel_width(rel) > WEIR_COLUMNS_MAX) {
            break;
        }
        ntables++;
        right_columns += weir_rel_width(rel->inputs.items[1]);
        lacks_key = lacks_key || !has_conjunct(rel->u.join.condition, weir_bound_is_equality);
        first = rel->inputs.items[0];
    }
    return lacks_key || !only_keyless ? first : NULL;
}

static void add_table(struct chain *chain, const struct weir_rel *table)
{
    uint32_t count = weir_rel_width(table);
    chain->columns[chain->tables.count] = weir_columns_range(chain->planner, chain->width, count);
    chain->column_sets[chain->tables.count] = weir_column_set_range(chain->width, count);
    weir_rels_add(chain->planner, &chain->tables, table);
    chain->width += count;
}

/* Adds the tables and conjuncts from `first` up to `rel`, and writes the chain's numbers for the
 * columns of `rel` to `places`. The recursion is bounded by WEIR_REL_DEPTH_MAX. */
static void collect(struct chain *chain, const struct weir_rel *first, const struct weir_rel *rel, uint32_t *places)
{
    if (rel != first && rel->kind == WEIR_REL_PROJECT) {
        uint32_t *below = weir_planner_array(chain->planner, weir_schema_count(rel->scope), sizeof(*below));
        collect(chain, first, rel->inputs.items[0], below);
        for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
            places[i] = below[rel->u.project.exprs.items[i]->column];
        }
        return;
    }
    if (rel != first) {
        collect(chain, first, rel->inputs.items[0], places);
    }
    add_table(chain, rel == first ? rel : rel->inputs.items[1]);
    struct weir_columns added = chain->columns[chain->tables.count - 1];
    memcpy(places + weir_rel_width(rel) - added.count, added.items, added.count * sizeof(*places));
    if (rel != first) {
        chain->broadcasts[0] |= chain->tables.count == 2 && rel->u.join.broadcasts[0];
        chain->broadcasts[chain->tables.count - 1] = rel->u.join.broadcasts[1];
        struct weir_exprs conjuncts = weir_bound_conjuncts(chain->planner, rel->u.join.condition);
        for (uint32_t i = 0; i < conjuncts.count; i++) {
            weir_exprs_add(chain->planner, &chain->conjuncts, weir_bound_remap(chain->planner, conjuncts.items[i], places));
        }
    }
}

/* On streams, the order decides which conditions on time make an interval or window join. */
static bool may_reorder(const struct chain *chain)
{
    struct weir_column_set times = {0};
    for (uint32_t table = 0; table < chain->tables.count && !weir_planner_is_batch(chain->planner); table++) {
        for (uint32_t i = 0; i < chain->columns[table].count; i++) {
            struct weir_time_traits time = chain->tables.items[table]->traits->columns[i].time;
            if (time.attribute != WEIR_TIME_PLAIN || time.part != WEIR_PART_NONE || time.bounded) {
                weir_column_set_add(&times, chain->columns[table].items[i]);
            }
        }
    }
    uint64_t nodes = 0;
    for (uint32_t i = 0; i < chain->conjuncts.count; i++) {
        nodes += chain->conjuncts.items[i]->nodes + 1;
        if (nodes > WEIR_EXPR_NODES_MAX || weir_column_set_overlaps(times, weir_bound_reads(chain->conjuncts.items[i]))) {
            return false;
        }
    }
    return true;
}

/* --- choosing the order ----------------------------------------------------------------------- */

static uint64_t tables_read(const struct chain *chain, const struct weir_expr *expr)
{
    struct weir_column_set reads = weir_bound_reads(expr);
    uint64_t tables = 0;
    for (uint32_t i = 0; i < chain->tables.count; i++) {
        tables |= (uint64_t)weir_column_set_overlaps(reads, chain->column_sets[i]) << i;
    }
    return tables;
}

/* The other tables whose join with the `joined` ones would have a key. */
static uint64_t tables_with_key(const struct link *links, uint32_t nlinks, uint64_t joined)
{
    uint64_t tables = 0;
    for (uint32_t i = 0; i < nlinks; i++) {
        for (uint32_t side = 0; side < 2; side++) {
            uint64_t own = links[i].sides[side], other = links[i].sides[1 - side];
            if (other != 0 && (other & ~joined) == 0 && __builtin_popcountll(own) == 1) {
                tables |= own;
            }
        }
    }
    return tables & ~joined;
}

/* One for each conjunct. */
static const struct link *find_links(const struct chain *chain)
{
    uint32_t nlinks = chain->conjuncts.count;
    struct link *links = weir_planner_array(chain->planner, nlinks, sizeof(*links));
    for (uint32_t i = 0; i < nlinks; i++) {
        const struct weir_expr *conjunct = chain->conjuncts.items[i];
        if (weir_bound_is_equality(conjunct)) {
            links[i] = (struct link){{tables_read(chain, conjunct->args[0]), tables_read(chain, conjunct->args[1])}};
        }
    }
    return links;
}

/* Always takes the first table that has a key. False unless more joins then have one than before. */
static bool choose_order(const struct chain *chain, uint32_t *order)
{
    uint32_t nlinks = chain->conjuncts.count;
    const struct link *links = find_links(chain);
    uint64_t joined = 0, keys_written = 0, keys_chosen = 0;
    for (uint32_t i = 0; i < chain->tables.count; i++) {
        uint64_t keyed = tables_with_key(links, nlinks, joined);
        order[i] = (uint32_t)__builtin_ctzll(keyed != 0 ? keyed : ~joined);
        joined |= 1ULL << order[i];
        keys_chosen += keyed != 0;
        keys_written += (tables_with_key(links, nlinks, (1ULL << i) - 1) >> i) & 1;
    }
    return keys_chosen > keys_written;
}

/* The other tables in which a row of the `joined` ones has at most one match. */
static uint64_t tables_looked_up(const struct chain *chain, const struct link *links, uint64_t joined)
{
    struct weir_column_set given = {0};
    for (uint32_t i = 0; i < chain->conjuncts.count; i++) {
        for (uint32_t side = 0; side < 2; side++) {
            if (links[i].sides[1 - side] != 0 && (links[i].sides[1 - side] & ~joined) == 0) {
                weir__join_add_key_column(&given, chain->conjuncts.items[i]->args[side]);
            }
        }
    }
    uint64_t tables = 0;
    for (uint32_t i = 0; i < chain->tables.count; i++) {
        const struct weir_traits *rows = chain->tables.items[i]->traits;
        struct weir_column_set own = weir_column_set_slice(given, chain->columns[i].items[0], chain->columns[i].count);
        tables |= (uint64_t)(rows->has_key && weir_column_set_within(rows->key, own)) << i;
    }
    return tables & ~joined;
}

/* Whether the join of the first `count` tables may have more rows than each of them. */
static bool may_multiply(const struct chain *chain, const struct link *links, uint32_t count)
{
    uint64_t all = (1ULL << count) - 1, reached = 0;
    for (uint32_t root = 0; root < count && reached != all; root++) {
        reached = 0;
        for (uint64_t more = 1ULL << root; more != 0; more = tables_looked_up(chain, links, reached) & all) {
            reached |= more;
        }
    }
    return reached != all;
}

/* False if a join would multiply the rows of `root`. The last one may, since no join stores its result. */
static bool order_lookups(const struct chain *chain, const struct link *links, uint32_t root, uint32_t *order)
{
    uint64_t joined = 1ULL << root;
    order[0] = root;
    for (uint32_t i = 1; i < chain->tables.count; i++) {
        uint64_t keyed = tables_with_key(links, chain->conjuncts.count, joined);
        uint64_t next = tables_looked_up(chain, links, joined) | (i + 1 == chain->tables.count ? keyed : 0);
        if (next == 0) {
            return false;
        }
        order[i] = (uint32_t)__builtin_ctzll((next & keyed) != 0 ? next & keyed : next);
        joined |= 1ULL << order[i];
    }
    return true;
}

static bool choose_order_by_keys(const struct chain *chain, uint32_t *order)
{
    const struct link *links = find_links(chain);
    bool multiplies = false;
    for (uint32_t count = 2; count < chain->tables.count && !multiplies; count++) {
        multiplies = may_multiply(chain, links, count);
    }
    for (uint32_t root = 0; multiplies && root < chain->tables.count; root++) {
        if (order_lookups(chain, links, root, order)) {
            return true;
        }
    }
    return false;
}

/* Joins the tables with all conjuncts in the last join. The rule `join_form` moves them down from
 * there, but for those that may fail. */
static const struct weir_rel *rejoin(const struct weir_pass *pass, const struct chain *chain, const uint32_t *order,
                                     const struct weir_rel *last)
{
    struct weir_planner *planner = chain->planner;
    uint32_t *places = weir_planner_array(planner, chain->width, sizeof(*places));
    struct weir_rel cross = *last;
    cross.u.join.condition = weir_bound_bool(planner, true);
    const struct weir_rel *rel = NULL;
    for (uint32_t i = 0, place = 0; i < chain->tables.count; i++) {
        for (uint32_t j = 0; j < chain->columns[order[i]].count; j++) {
            places[chain->columns[order[i]].items[j]] = place++;
        }
        const struct weir_rel *table = chain->tables.items[order[i]];
        cross.u.join.broadcasts[0] = i == 1 && chain->broadcasts[order[0]];
        cross.u.join.broadcasts[1] = chain->broadcasts[order[i]];
        bool keeps = chain->keeps_output && i + 1 == chain->tables.count;
        cross.u.join.kept = keeps ? weir_columns_pick(planner, (struct weir_columns){places, chain->width}, chain->output) : (struct weir_columns){0};
        rel = i == 0 ? table : weir_rel_make2(planner, rel, table, cross);
    }
    struct weir_exprs conjuncts = {0}, output = {0};
    for (uint32_t i = 0; i < chain->conjuncts.count; i++) {
        weir_exprs_add(planner, &conjuncts, weir_bound_remap(planner, chain->conjuncts.items[i], places));
    }
    struct weir_pass forming = {.planner = planner, .rule = weir__rule_join_form, .shared = pass->shared};
    rel = weir__pass_filter(&forming, rel, conjuncts);
    for (uint32_t i = 0; rel != NULL && i < chain->output.count; i++) {
        weir_exprs_add(planner, &output, weir_bound_column(planner, rel->schema, places[chain->output.items[i]]));
    }
    return rel == NULL ? NULL : weir__rule_project_like(planner, rel, output, last);
}

const struct weir_rel *weir__rule_join_order(struct weir_pass *pass, const struct weir_rel *rel)
{
    bool may_link = weir__rule_is_movable_join(rel) && has_conjunct(rel->u.join.condition, weir_bound_is_equality);
    const struct weir_rel *first = may_link ? find_first_table(pass, rel, true) : NULL;
    if (first == NULL) {
        return rel;
    }
    uint32_t output[WEIR_COLUMNS_MAX], order[TABLES_MAX];
    struct chain chain = {.planner = pass->planner, .output = {output, weir_rel_width(rel)}};
    collect(&chain, first, rel, output);
    return may_reorder(&chain) && choose_order(&chain, order) ? rejoin(pass, &chain, order, rel) : rel;
}

/* With a TTL, the order decides which rows a change renews. */
const struct weir_rel *weir__rule_join_keys(struct weir_pass *pass, const struct weir_rel *rel)
{
    struct weir_planner *planner = pass->planner;
    if (!weir__rule_is_movable_join(rel) || rel->traits->updates == NULL || planner->options.state_ttl_ms > 0) {
        return rel;
    }
    uint32_t output[WEIR_COLUMNS_MAX], order[TABLES_MAX];
    struct chain chain = {.planner = planner, .output = {output, weir_rel_width(rel)}, .keeps_output = true};
    collect(&chain, find_first_table(pass, rel, false), rel, output);
    bool reorders = chain.tables.count <= KEYED_TABLES_MAX && may_reorder(&chain) && choose_order_by_keys(&chain, order) &&
                    weir_planner_has_version(planner, WEIR_LEVEL_0_15, rel->pos) && weir_planner_may_reshape(planner, WEIR_RULE_OF_JOIN_KEYS, rel->pos);
    return reorders ? rejoin(pass, &chain, order, rel) : rel;
}
