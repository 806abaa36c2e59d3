/*
 * MAP. The entries of each key form a B+ tree whose nodes (map_node.h) are ordinary slots of the
 * delta, so a checkpoint writes only the nodes that have changed.
 *
 * [MAP-1] The root stands under the key itself, and a key with few entries has no other node. A
 *     child stands under `key | u32 number`, and its hash has WEIR_SCATTER_MARK.
 * [MAP-2] No node is empty. Nodes are not merged, but they give back the memory of what they lose,
 *     and a root's only child takes its place.
 * [MAP-3] Making or loading a slot may move all others, so nodes are then found again by their numbers.
 * [MAP-4] Entries that are added at a key's end fill one leaf after the other, and full leaves are
 *     not copied.
 */
#include "taskmanager/state/state_private.h"

#include "common/base/assert.h"
#include "taskmanager/state/state_pages.h"

enum { ROOT = 0, LOAD_ROWS = 32, RUN_ENTRIES = 64, NODE_EFFORT = 128, ENTRY_EFFORT = 16, PASSED_ENTRY_EFFORT = 2, CACHE_LINE_BYTES = 64 };
enum { PREFETCHED_LEVELS = 3, PREFETCHED_KEY_BYTES_MAX = 60 };
enum { SPARE_BYTES_MAX = 256 }; /* that a full leaf keeps unused */

struct tree {
    struct weir_state *state;
    int64_t space;
    uint64_t hash; /* of the root */
    struct weir_slice key;
};

struct step {
    const struct weir_map_node *node;
    uint32_t number;
    uint32_t index; /* of the child that was taken; in the leaf, how many entries have a lower order */
};

/* The way from the root to a place in a leaf. */
struct path {
    struct step steps[WEIR_MAP_LEVELS_MAX];
    uint32_t leaf; /* index of the last step */
    bool found;    /* the leaf has the order that was sought */
};

static struct tree tree_of(struct weir_state *state, const struct weir_state_rows *rows, uint32_t row)
{
    return (struct tree){.state = state,
                         .space = rows->spaces == NULL ? 0 : rows->spaces[row],
                         .hash = scattered_row_hash(state, rows, row),
                         .key = rows->keys[row]};
}

static struct weir_slice keep_copy(struct weir_buf *buf, struct weir_slice bytes)
{
    buf->len = 0;
    weir_buf_put_slice(buf, bytes);
    return weir_buf_slice(buf);
}

/* --- nodes in the delta ------------------------------------------------------------------------ */

/* MAP-1. The key is borrowed until the next call. */
static struct weir_delta_entry name_of(const struct tree *tree, uint32_t number)
{
    if (number == ROOT) {
        return (struct weir_delta_entry){.hash = tree->hash, .key = tree->key};
    }
    keep_copy(&tree->state->child_key, tree->key);
    weir_buf_put_u32(&tree->state->child_key, number);
    struct weir_slice key = weir_buf_slice(&tree->state->child_key);
    return (struct weir_delta_entry){.hash = child_hash(key, tree->hash), .key = key};
}

/* If it has to be loaded, other nodes move, and the state's version changes. */
static const struct weir_map_node *find_node(const struct tree *tree, uint32_t number)
{
    struct weir_delta_entry name = name_of(tree, number);
    tree->state->env->effort->spent += NODE_EFFORT;
    const uint8_t *node = weir_delta_find(tree->state->delta, tree->space, name.hash, name.key);
    if (node == NULL && weir__state_load(tree->state, &(struct weir_disk_keys){&tree->space, &name.hash, &name.key, 1}, &node)) {
        node = weir_delta_find(tree->state->delta, tree->space, name.hash, name.key);
    }
    return (const void *)node;
}

static struct weir_map_node *make_node(const struct tree *tree, uint32_t number)
{
    struct weir_delta_entry name = name_of(tree, number);
    tree->state->reshapings++;
    return (void *)weir_delta_make(tree->state->delta, tree->space, name.hash, name.key);
}

static struct weir_map_node *make_root(const struct tree *tree)
{
    struct weir_map_node *root = make_node(tree, ROOT);
    *root = (struct weir_map_node){.until = INT64_MAX, .expires = tree->state->expires};
    return root;
}

static struct weir_map_node *writable(const struct tree *tree, const struct weir_map_node *node)
{
    weir_assert(node != NULL);
    return (void *)weir_delta_touch(tree->state->delta, tree->space, (const uint8_t *)node);
}

/* Puts a node into the delta, and returns its number. */
static uint32_t add_child(const struct tree *tree, struct weir_map_node child)
{
    uint32_t number = find_node(tree, ROOT)->last_child;
    while (find_node(tree, ++number) != NULL) { /* the numbers have wrapped around */
    }
    writable(tree, find_node(tree, ROOT))->last_child = number;
    *make_node(tree, number) = child;
    note_until(tree->state, child.until);
    return number;
}

/* --- searching --------------------------------------------------------------------------------- */

/* Makes the step behind `parent` the child that it takes. False: the state is damaged. */
static bool step_down(const struct tree *tree, struct path *path, struct step *parent)
{
    uint32_t number = (uint32_t)weir_map_node_entry(parent->node, parent->index).count;
    uint64_t version = tree->state->version;
    const struct weir_map_node *node = find_node(tree, number);
    for (struct step *step = path->steps; version != tree->state->version && step <= parent; step++) {
        step->node = find_node(tree, step->number); /* MAP-3 */
    }
    if (node == NULL || node->level != parent->node->level - 1) {
        tree->state->damaged = true;
        return false;
    }
    parent[1] = (struct step){.node = node, .number = number};
    return true;
}

/* Extends a path from its last step down to an order, or with NULL to the first or last place. */
static bool descend(const struct tree *tree, struct path *path, const struct weir_slice *order, bool to_last)
{
    path->found = false;
    for (struct step *step = &path->steps[path->leaf];; step++, path->leaf++) {
        step->index = order != NULL ? weir_map_node_search(step->node, *order, &path->found) : to_last ? step->node->count : 0;
        if (step->node->level == 0) {
            return true;
        }
        step->index -= step->index > 0 && !path->found ? 1 : 0;
        if (!step_down(tree, path, step)) {
            return false;
        }
    }
}

/* False: the key has no entries, or the state is damaged. */
static bool find_path(const struct tree *tree, struct path *path, const struct weir_slice *order, bool to_last)
{
    path->leaf = 0;
    path->steps[0] = (struct step){.node = find_node(tree, ROOT), .number = ROOT};
    return path->steps[0].node != NULL && descend(tree, path, order, to_last);
}

/* Moves a path to the nearer end of the neighbouring leaf. False: there is none. */
static bool move_to_neighbour(const struct tree *tree, struct path *path, bool backwards)
{
    for (; path->leaf > 0; path->leaf--) {
        struct step *parent = &path->steps[path->leaf - 1];
        if (backwards ? parent->index > 0 : parent->index + 1 < parent->node->count) {
            parent->index = backwards ? parent->index - 1 : parent->index + 1;
            return step_down(tree, path, parent) && descend(tree, path, NULL, backwards);
        }
    }
    return false;
}

/* --- growing and shrinking --------------------------------------------------------------------- */

/* Moves the root's entries to a new, only child, and returns the child's number. */
static uint32_t raise_root(const struct tree *tree)
{
    struct weir_map_entry entry = {.count = add_child(tree, *writable(tree, find_node(tree, ROOT)))};
    struct weir_map_node *root = writable(tree, find_node(tree, ROOT));
    weir_assert(root->level + 1 < WEIR_MAP_LEVELS_MAX);
    *root = (struct weir_map_node){.until = INT64_MAX, .last_child = root->last_child, .level = (uint8_t)(root->level + 1)};
    weir_map_node_insert(root, 0, &entry, &tree->state->blobs);
    return (uint32_t)entry.count;
}

/* The shortest order that parts two neighbours, borrowed from the upper one. */
static struct weir_slice separator(const struct weir_map_node *lower, const struct weir_map_node *upper)
{
    struct weir_slice above = weir_map_node_entry(upper, 0).order;
    if (upper->level > 0) {
        return above;
    }
    struct weir_slice below = weir_map_node_entry(lower, lower->count - 1u).order;
    size_t common = 0;
    while (common < below.len && below.data[common] == above.data[common]) {
        common++;
    }
    return weir_slice(above.data, common + 1);
}

/* Returns the upper half. The lower one may be a root, which goes on numbering its children. */
static struct weir_map_node split_node(struct weir_map_node *node, bool appending, struct weir_blobs *blobs)
{
    uint32_t last_child = node->last_child;
    struct weir_map_node upper = weir_map_node_split(node, appending, blobs);
    node->last_child = last_child;
    return upper;
}

/* Puts a node behind the one at this depth of a path, and splits each ancestor that becomes overfull
 * by that (MAP-3). */
static void add_sibling(const struct tree *tree, const struct path *path, uint32_t depth, struct weir_map_node upper, bool appending)
{
    struct weir_blobs *blobs = &tree->state->blobs;
    for (;; depth--) {
        uint32_t number = depth == 0 ? raise_root(tree) : path->steps[depth].number;
        struct step above = depth == 0 ? (struct step){.number = ROOT} : path->steps[depth - 1];
        struct weir_map_entry entry = {.order = separator(find_node(tree, number), &upper)};
        entry.count = add_child(tree, upper);
        struct weir_map_node *parent = writable(tree, find_node(tree, above.number));
        weir_map_node_insert(parent, above.index + 1, &entry, blobs);
        if (!weir_map_node_is_overfull(parent)) {
            return;
        }
        upper = split_node(parent, appending, blobs);
    }
}

/* True if the path takes the last child of each inner node. */
static bool is_in_last_leaf(const struct path *path)
{
    for (const struct step *step = path->steps; step < path->steps + path->leaf; step++) {
        if (step->index + 1 != step->node->count) {
            return false;
        }
    }
    return true;
}

/* Splits the overfull leaf of a path, which is writable. */
static void split(const struct tree *tree, const struct path *path, struct weir_map_node *leaf)
{
    bool appending = is_in_last_leaf(path) && path->steps[path->leaf].index + 1 == leaf->count;
    add_sibling(tree, path, path->leaf, split_node(leaf, appending, &tree->state->blobs), appending);
}

/* MAP-2 */
static void lower_root(const struct tree *tree, const struct weir_map_node *found_root)
{
    struct path path;
    struct step *top = path.steps;
    *top = (struct step){.node = found_root, .number = ROOT};
    while (top->node->level > 0 && top->node->count == 1 && step_down(tree, &path, top)) {
        struct weir_map_node *root = writable(tree, top->node);
        struct weir_map_node *child = writable(tree, top[1].node);
        weir_blob_resize(&root->blob, 0, &tree->state->blobs);
        child->last_child = root->last_child;
        *root = *child;
        note_until(tree->state, root->until);
        tree->state->reshapings++;
        weir_delta_erase(tree->state->delta, tree->space, (uint8_t *)child);
    }
}

/* Removes the leaf of a path if it is empty, and each ancestor that becomes empty by that (MAP-2). */
static void prune(const struct tree *tree, const struct path *path)
{
    for (const struct step *step = &path->steps[path->leaf]; step->node->count == 0; step--) {
        tree->state->reshapings++;
        weir_delta_erase(tree->state->delta, tree->space, (uint8_t *)writable(tree, step->node));
        if (step == path->steps) {
            return;
        }
        weir_map_node_remove(writable(tree, step[-1].node), step[-1].index, &tree->state->blobs);
    }
    lower_root(tree, path->steps[0].node);
}

/* A root that is a leaf is its key's only node, so no path is needed. */
static void expire_root(struct weir_state *state, int64_t space, const uint8_t *payload)
{
    struct weir_map_node *root = (void *)weir_delta_touch(state->delta, space, payload);
    state->env->effort->spent += NODE_EFFORT + (uint64_t)root->count * ENTRY_EFFORT;
    weir_map_node_expire(root, state->floor, &state->blobs);
    note_until(state, root->until);
    if (root->count == 0) {
        weir_delta_erase(state->delta, space, (uint8_t *)root);
    }
}

void weir__state_expire_leaf(struct weir_state *state, int64_t space, const struct weir_delta_entry *slot)
{
    const struct weir_map_node *leaf = (const void *)slot->payload;
    if ((slot->hash & WEIR_SCATTER_MARK) == 0) {
        expire_root(state, space, slot->payload);
        return;
    }
    size_t number_bytes = slot->key.len >= 4 ? 4 : 0;
    /* The key is copied because erasing a slot may move long keys. */
    struct weir_slice key = keep_copy(&state->copy, weir_slice(slot->key.data, slot->key.len - number_bytes));
    struct tree tree = {.state = state, .space = space, .hash = scattered_hash(key, slot->hash & WEIR_SCATTER_GROUP_MASK), .key = key};
    struct weir_slice order = weir_map_node_entry(leaf, 0).order;
    struct path path;
    const uint8_t *entries = leaf->blob.data; /* they stay where they are if the leaf moves */
    if (!find_path(&tree, &path, &order, false) || path.steps[path.leaf].node->blob.data != entries) {
        state->damaged = true;
        return;
    }
    leaf = path.steps[path.leaf].node;
    state->env->effort->spent += NODE_EFFORT + (uint64_t)leaf->count * ENTRY_EFFORT;
    weir_map_node_expire(writable(&tree, leaf), state->floor, &state->blobs);
    note_until(state, leaf->until);
    prune(&tree, &path);
}

/* --- editing ----------------------------------------------------------------------------------- */

static bool lies_in(const struct weir_map_node *node, struct weir_slice bytes)
{
    return (uintptr_t)bytes.data - (uintptr_t)node->blob.data < node->blob.len;
}

static void put_entry(const struct tree *tree, const struct path *path, struct weir_map_entry *entry)
{
    struct weir_state *state = tree->state;
    const struct step *step = &path->steps[path->leaf];
    struct weir_map_node *leaf = writable(tree, step->node);
    bool in_place = path->found && weir_map_node_entry(leaf, step->index).value.len == entry->value.len;
    if (!in_place && (lies_in(leaf, entry->order) || lies_in(leaf, entry->value))) {
        (void)weir_buf_reserve(&state->copy, 1);
        keep_copy(&state->copy, entry->order);
        weir_buf_put_slice(&state->copy, entry->value);
        entry->order.data = state->copy.data;
        entry->value.data = state->copy.data + entry->order.len;
    }
    if (path->found) {
        weir_map_node_replace(leaf, step->index, entry, &state->blobs);
    } else {
        weir_map_node_insert(leaf, step->index, entry, &state->blobs);
        state->sweep_slots += SWEEP_SLOTS_PER_ITEM;
    }
    if (!in_place) {
        state->version++;
        if (weir_map_node_is_overfull(leaf)) {
            split(tree, path, leaf);
        }
    }
}

static inline bool is_positive(const struct weir_state *state, const struct weir_map_node *leaf, uint32_t index)
{
    struct weir_map_entry entry = weir_map_node_entry(leaf, index);
    return entry.count > 0 && entry.until >= state->floor;
}

/* The path leads to the edit's order, if the key has entries. */
static void apply_edit(const struct tree *tree, struct path *path, bool has_key, const struct weir_state_rows *rows, uint32_t row,
                       struct weir_state_edit *edit)
{
    struct weir_state *state = tree->state;
    struct step *step = &path->steps[path->leaf];
    path->found = has_key && path->found;
    struct weir_map_entry entry = {.until = INT64_MIN};
    if (path->found && weir_map_node_entry(step->node, step->index).until >= state->floor) {
        entry = weir_map_node_entry(step->node, step->index);
    }
    bool adds = edit->kind == WEIR_STATE_ADD;
    edit->before = entry.count;
    edit->after = adds ? (int64_t)((uint64_t)entry.count + (uint64_t)edit->add) : edit->kind == WEIR_STATE_PUT;
    edit->after = edit->after < 0 && edit->stops_at_zero ? 0 : edit->after;
    edit->was_inner = edit->add < 0 && path->found && step->index > 0 && step->index + 1 < step->node->count &&
                      is_positive(state, step->node, step->index - 1) && is_positive(state, step->node, step->index + 1);
    if (edit->after == 0 && path->found) {
        state->version++;
        weir_map_node_remove(writable(tree, step->node), step->index, &state->blobs);
        prune(tree, path);
    }
    if (edit->after == 0 || state->damaged) {
        return;
    }
    if (!has_key) {
        step->node = make_root(tree);
    }
    entry.order = edit->order;
    entry.count = edit->after;
    entry.value = adds && edit->value.data == NULL ? entry.value : edit->value;
    if (state->expires && !(adds && edit->add == 0)) {
        entry.until = renewed_until(state, rows, row, entry.until);
    }
    put_entry(tree, path, &entry);
}

void weir__state_edit_row(struct weir_state *state, const struct weir_state_rows *rows, uint32_t row, struct weir_state_edit *edit)
{
    struct tree tree = tree_of(state, rows, row);
    struct path path;
    apply_edit(&tree, &path, find_path(&tree, &path, &edit->order, false), rows, row, edit);
}

static inline bool repeats_key(const struct weir_state_rows *rows, uint32_t row)
{
    struct weir_slice key = rows->keys[row], before = rows->keys[row - 1];
    return rows->hashes[row] == rows->hashes[row - 1] && (rows->spaces == NULL || rows->spaces[row] == rows->spaces[row - 1]) &&
           (key.data == before.data ? key.len == before.len : weir_slice_eq(key, before));
}

/* True if the edit makes a small entry where there is none. */
static inline bool can_append(const struct weir_state_edit *edit)
{
    return edit->kind == WEIR_STATE_ADD && edit->add > 0 && edit->order.len + edit->value.len < WEIR_MAP_NODE_BYTES;
}

/* The edits of one key, from `first` to before `end`. */
struct run {
    const struct weir_state_rows *rows;
    struct weir_state_edit *edits;
    uint32_t first, end;
};

/* True if the first edit of a run adds an entry behind all others of a key that has some. */
static bool goes_last(const struct path *path, const struct run *run)
{
    const struct step *step = &path->steps[path->leaf];
    const struct weir_state_edit *edit = &run->edits[run->first];
    return !path->found && step->index == step->node->count && is_in_last_leaf(path) && !lies_in(step->node, edit->order) &&
           !lies_in(step->node, edit->value);
}

/* Applies the run's first edit to a leaf, and as many further ones as ascend and fit in. */
static void fill_leaf(struct weir_state *state, struct weir_map_node *leaf, struct run *run)
{
    struct weir_map_entry entries[RUN_ENTRIES];
    uint32_t count = 0;
    size_t bytes = leaf->blob.len;
    for (; count < RUN_ENTRIES && run->first < run->end; count++, run->first++) {
        struct weir_state_edit *edit = &run->edits[run->first];
        entries[count] = (struct weir_map_entry){.order = edit->order, .value = edit->value, .count = edit->add};
        bytes += weir_map_node_entry_bytes(leaf, &entries[count]);
        if (count > 0 && (bytes > WEIR_MAP_NODE_BYTES || !can_append(edit) || weir_map_order_cmp(edit[-1].order, edit->order) >= 0)) {
            break;
        }
        entries[count].until = state->expires ? renewed_until(state, run->rows, run->first, INT64_MIN) : INT64_MAX;
        edit->before = 0;
        edit->after = edit->add;
    }
    weir_map_node_append(leaf, entries, count, &state->blobs);
    state->sweep_slots += count * SWEEP_SLOTS_PER_ITEM;
    state->version++;
}

/* Appends to the key's last leaf. If that is full, a new leaf is begun, and no entry is moved (MAP-4). */
static void append(const struct tree *tree, const struct path *path, struct run *run)
{
    struct weir_state *state = tree->state;
    const struct weir_map_node *last = path->steps[path->leaf].node;
    const struct weir_state_edit *edit = &run->edits[run->first];
    size_t bytes = weir_map_node_entry_bytes(last, &(struct weir_map_entry){.order = edit->order, .value = edit->value});
    if (last->blob.len + bytes <= WEIR_MAP_NODE_BYTES) {
        fill_leaf(state, writable(tree, last), run);
        return;
    }
    struct weir_map_node next = {.until = INT64_MAX, .expires = state->expires};
    if (bytes <= SPARE_BYTES_MAX) {
        weir_blob_fit(&next.blob, WEIR_MAP_NODE_BYTES, &state->blobs);
    }
    fill_leaf(state, &next, run);
    if (last->blob.cap - last->blob.len > SPARE_BYTES_MAX) {
        weir_blob_fit(&writable(tree, last)->blob, last->blob.len, &state->blobs);
    }
    add_sibling(tree, path, path->leaf, next, true);
}

/* Applies at least the first edit of a run. */
static void edit_some(const struct tree *tree, struct run *run)
{
    struct weir_state_edit *edit = &run->edits[run->first];
    struct path path;
    bool has_key = find_path(tree, &path, &edit->order, false);
    if (tree->state->damaged || !can_append(edit) || (has_key && !goes_last(&path, run))) {
        apply_edit(tree, &path, has_key, run->rows, run->first++, edit);
    } else if (has_key) {
        append(tree, &path, run);
    } else {
        fill_leaf(tree->state, make_root(tree), run);
    }
}

/* Starts to load a node's last entry, its offsets and the room behind them into the processor's cache.
 * Unless it is inlined, gcc takes it for a function without effect, and drops its calls. */
static inline __attribute__((always_inline)) void prefetch_end(const struct weir_map_node *node)
{
    uint32_t offsets_at = node->blob.len - 4u * node->count;
    const uint8_t *last = node->blob.data + offsets_at - offsets_at / node->count;
    __builtin_prefetch(last);
    __builtin_prefetch(last + WEIR_MAP_ENTRY_HEAD_BYTES + 16);
    __builtin_prefetch(node->blob.data + offsets_at, 1);
    __builtin_prefetch(node->blob.data + node->blob.len, 1);
    __builtin_prefetch(node->blob.data + node->blob.len + CACHE_LINE_BYTES, 1);
}

/* Starts to load the roots of up to LOAD_ROWS rows into the processor's cache, all at once. */
static void load_block(struct weir_state *state, const struct weir_state_rows *rows, uint32_t first, bool *out_any)
{
    uint64_t hashes[LOAD_ROWS] = {0};
    const uint8_t *roots[LOAD_ROWS];
    uint32_t count = rows->count - first < LOAD_ROWS ? rows->count - first : LOAD_ROWS;
    for (uint32_t i = 0; i < count; i++) {
        hashes[i] = scattered_row_hash(state, rows, first + i);
    }
    weir_delta_find_many(state->delta, rows->spaces == NULL ? NULL : rows->spaces + first, hashes, rows->keys + first, count, roots);
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_map_node *root = (const void *)roots[i];
        if (out_any != NULL) {
            out_any[first + i] = root != NULL;
        }
        if (root != NULL) {
            __builtin_prefetch(root->blob.data);
            prefetch_end(root);
        }
    }
}

/* Fetches the evicted roots of all rows together (DISK-3). */
static void fetch_roots(struct weir_state *state, const struct weir_state_rows *rows)
{
    if (disk_of(state) == NULL || rows->count == 0) {
        return;
    }
    uint64_t *hashes = (uint64_t *)(void *)weir_buf_reserve(&state->hashes, rows->count * sizeof(*hashes));
    const uint8_t **roots = (const uint8_t **)(void *)weir_buf_reserve(&state->found, rows->count * sizeof(*roots));
    for (uint32_t i = 0; i < rows->count; i++) {
        hashes[i] = scattered_row_hash(state, rows, i);
    }
    weir_delta_find_many(state->delta, rows->spaces, hashes, rows->keys, rows->count, roots);
    weir_disk_count_asked(disk_of(state), rows->count);
    (void)weir__state_load(state, &(struct weir_disk_keys){rows->spaces, hashes, rows->keys, rows->count}, roots);
}

void weir_state_load(struct weir_state *state, const struct weir_state_rows *rows, bool *out_any)
{
    weir_assert(state->desc.kind == WEIR_STATE_MAP);
    fetch_roots(state, rows);
    for (uint32_t first = 0; first < rows->count; first += LOAD_ROWS) {
        load_block(state, rows, first, out_any);
    }
}

/* Up to LOAD_ROWS runs that follow each other. */
struct block {
    uint32_t count;
    uint32_t starts[LOAD_ROWS + 1];
    int64_t spaces[LOAD_ROWS];
    uint64_t hashes[LOAD_ROWS]; /* of the roots */
    struct weir_slice keys[LOAD_ROWS];
};

static void find_runs(const struct weir_state *state, const struct weir_state_rows *rows, uint32_t row, struct block *block)
{
    for (block->count = 0; row < rows->count && block->count < LOAD_ROWS; block->count++) {
        block->starts[block->count] = row;
        block->spaces[block->count] = rows->spaces == NULL ? 0 : rows->spaces[row];
        block->hashes[block->count] = scattered_row_hash(state, rows, row);
        block->keys[block->count] = rows->keys[row];
        while (++row < rows->count && repeats_key(rows, row)) {
        }
    }
    block->starts[block->count] = row;
}

/* Starts to load the nodes that the first edits of a block's keys need into the processor's cache. All
 * keys go down a level together, so that they wait for memory at the same time. Sets the leaves that it reaches. */
static void prefetch_paths(struct weir_state *state, const struct block *block, const struct weir_state_edit *edits,
                           const struct weir_map_node **out_leaves)
{
    uint32_t runs[LOAD_ROWS];
    uint8_t names[LOAD_ROWS][PREFETCHED_KEY_BYTES_MAX + sizeof(uint32_t)];
    const uint8_t *nodes[LOAD_ROWS];
    struct block level = *block;
    for (uint32_t depth = 0; level.count > 0 && depth < PREFETCHED_LEVELS; depth++) {
        weir_delta_find_many(state->delta, level.spaces, level.hashes, level.keys, level.count, nodes);
        for (uint32_t i = 0; i < level.count; i++) {
            if (nodes[i] != NULL) {
                prefetch_end((const void *)nodes[i]);
            }
        }
        uint32_t count = 0;
        for (uint32_t i = 0; i < level.count; i++) {
            const struct weir_map_node *node = (const void *)nodes[i];
            size_t key_len = level.keys[i].len - (depth == 0 ? 0 : sizeof(uint32_t));
            uint32_t run = depth == 0 ? i : runs[i];
            out_leaves[run] = node != NULL && node->level == 0 ? node : NULL;
            if (node == NULL || node->level == 0 || key_len == 0 || key_len > PREFETCHED_KEY_BYTES_MAX) {
                continue;
            }
            memmove(names[count], level.keys[i].data, key_len);
            bool found;
            uint32_t index = weir_map_node_search(node, edits[block->starts[run]].order, &found);
            weir_le_put_u32(names[count] + key_len, (uint32_t)weir_map_node_entry(node, index - !found).count);
            runs[count] = run;
            level.keys[count] = weir_slice(names[count], key_len + sizeof(uint32_t));
            level.hashes[count] = child_hash(level.keys[count], level.hashes[i]);
            level.spaces[count++] = level.spaces[i];
        }
        level.count = count;
    }
}

/* Applies a run's only edit without searching for its leaf again. False if the leaf may split or become empty. */
static bool edit_leaf(const struct tree *tree, const struct weir_map_node *leaf, const struct run *run)
{
    struct weir_state_edit *edit = &run->edits[run->first];
    size_t bytes = weir_map_node_entry_bytes(leaf, &(struct weir_map_entry){.order = edit->order, .value = edit->value});
    if (run->first + 1 < run->end || leaf->count == 1 || leaf->blob.len + bytes > WEIR_MAP_NODE_BYTES) {
        return false;
    }
    struct path path;
    path.leaf = 0;
    path.steps[0] = (struct step){.node = leaf, .index = weir_map_node_search(leaf, edit->order, &path.found)};
    tree->state->env->effort->spent += NODE_EFFORT;
    apply_edit(tree, &path, true, run->rows, run->first, edit);
    return true;
}

static enum weir_rc edit_run(const struct tree *tree, struct run run, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK && run.first < run.end) {
        size_t bytes = run.edits[run.first].order.len + run.edits[run.first].value.len;
        if (bytes > WEIR_STATE_ITEM_BYTES_MAX) {
            return weir__state_too_large(bytes, err);
        }
        edit_some(tree, &run);
        rc = is_accounted(tree->state) ? WEIR_OK : weir__state_check(tree->state, err);
    }
    return rc;
}

enum weir_rc weir_state_edit(struct weir_state *state, const struct weir_state_rows *rows, struct weir_state_edit *edits,
                             struct weir_error *err)
{
    weir_assert(state->desc.kind == WEIR_STATE_MAP);
    fetch_roots(state, rows);
    struct block block;
    for (uint32_t row = 0; row < rows->count; row = block.starts[block.count]) {
        find_runs(state, rows, row, &block);
        const struct weir_map_node *leaves[LOAD_ROWS];
        uint64_t reshapings = state->reshapings;
        if (block.count > 1) {
            prefetch_paths(state, &block, edits, leaves);
        }
        for (uint32_t i = 0; i < block.count; i++) {
            struct tree tree = {.state = state, .space = block.spaces[i], .hash = block.hashes[i], .key = block.keys[i]};
            struct run run = {rows, edits, block.starts[i], block.starts[i + 1]};
            bool has_leaf = block.count > 1 && leaves[i] != NULL && state->reshapings == reshapings && is_accounted(state); /* MAP-3 */
            enum weir_rc rc = has_leaf && edit_leaf(&tree, leaves[i], &run) ? WEIR_OK : edit_run(&tree, run, err);
            if (rc != WEIR_OK) {
                return rc;
            }
        }
    }
    return rows->count == 0 ? WEIR_OK : weir__state_check(state, err);
}

/* --- scanning ---------------------------------------------------------------------------------- */

void weir_state_scan_begin(struct weir_state_scan *scan, struct weir_state *state, const struct weir_state_rows *rows,
                           uint32_t row, const struct weir_state_range *range)
{
    weir_assert(state->desc.kind != WEIR_STATE_VALUE);
    struct tree tree = tree_of(state, rows, row);
    struct weir_state_range bounds = range != NULL ? *range : (struct weir_state_range){0};
    struct weir_slice from = bounds.backwards ? bounds.high : bounds.low;
    struct weir_slice to = bounds.backwards ? bounds.low : bounds.high;
    scan->priv.state = state;
    scan->priv.space = tree.space;
    scan->priv.hash = tree.hash;
    keep_copy(&scan->priv.key, tree.key);
    keep_copy(&scan->priv.from, from);
    keep_copy(&scan->priv.to, to);
    scan->priv.has_from = from.data != NULL;
    scan->priv.has_to = to.data != NULL;
    scan->priv.backwards = bounds.backwards;
    scan->priv.began = false;
    scan->priv.ended = false;
}

/* True if `order` comes later than `mark` in the scan's direction. */
static bool is_beyond(const struct weir_state_scan *scan, struct weir_slice order, const struct weir_buf *mark)
{
    int side = weir_slice_cmp(order, weir_buf_slice(mark));
    return scan->priv.backwards ? side < 0 : side > 0;
}

/* Finds the first entry from `from` on, or behind it once the scan has begun. False: there is none. */
static bool seek(struct weir_state_scan *scan)
{
    struct tree tree = {.state = scan->priv.state, .space = scan->priv.space, .hash = scan->priv.hash, .key = weir_buf_slice(&scan->priv.key)};
    struct weir_slice from = weir_buf_slice(&scan->priv.from);
    bool backwards = scan->priv.backwards;
    struct path path;
    if (!find_path(&tree, &path, scan->priv.has_from || scan->priv.began ? &from : NULL, backwards)) {
        return false;
    }
    struct step *step = &path.steps[path.leaf];
    step->index += path.found && backwards != scan->priv.began ? 1 : 0;
    if (step->index == (backwards ? 0 : step->node->count)) {
        if (!move_to_neighbour(&tree, &path, backwards)) {
            return false;
        }
        if (!is_beyond(scan, weir_map_node_entry(step->node, backwards ? step->index - 1 : 0).order, &scan->priv.from)) {
            tree.state->damaged = true; /* the scan would go round in a circle */
            return false;
        }
    }
    scan->priv.leaf = step->node;
    scan->priv.index = step->index;
    scan->priv.is_only_leaf = path.leaf == 0;
    scan->priv.version = tree.state->version;
    return true;
}

/* True if the scan stands before an entry, after seeking if need be. */
static bool has_entry(struct weir_state_scan *scan)
{
    if (!scan->priv.began || scan->priv.version != scan->priv.state->version) {
        return seek(scan);
    }
    return scan->priv.index != (scan->priv.backwards ? 0 : scan->priv.leaf->count) || (!scan->priv.is_only_leaf && seek(scan));
}

bool weir_state_scan_next(struct weir_state_scan *scan, struct weir_state_item *out_item)
{
    struct weir_state *state = scan->priv.state;
    while (!scan->priv.ended && has_entry(scan)) {
        struct weir_map_entry entry = weir_map_node_entry(scan->priv.leaf, scan->priv.backwards ? --scan->priv.index : scan->priv.index++);
        if (scan->priv.has_to && is_beyond(scan, entry.order, &scan->priv.to)) {
            break;
        }
        keep_copy(&scan->priv.from, entry.order);
        scan->priv.began = true;
        state->env->effort->spent += ENTRY_EFFORT + entry.order.len / 8;
        if (entry.until >= state->floor) {
            *out_item = (struct weir_state_item){.order = entry.order, .value = entry.value, .count = entry.count};
            return true;
        }
        state->sweep_slots++; /* expired entries that are in the way hasten the sweep */
    }
    scan->priv.ended = true;
    return false;
}

/* Moves to the leaf of the scan's next entry, and returns how many of that leaf's entries are before `end`. */
static uint32_t find_stop(struct weir_state_scan *scan, struct weir_slice end)
{
    weir_assert(!scan->priv.backwards && !scan->priv.has_to);
    scan->priv.ended = scan->priv.ended || !has_entry(scan);
    bool found;
    return scan->priv.ended ? 0 : end.data == NULL ? scan->priv.leaf->count : weir_map_node_search(scan->priv.leaf, end, &found);
}

/* Moves forward within the leaf. False if the index is not ahead. */
static bool pass_to(struct weir_state_scan *scan, uint32_t index)
{
    if (index <= scan->priv.index) {
        return false;
    }
    scan->priv.state->env->effort->spent += (uint64_t)(index - scan->priv.index) * PASSED_ENTRY_EFFORT;
    keep_copy(&scan->priv.from, weir_map_node_entry(scan->priv.leaf, index - 1).order);
    scan->priv.index = index;
    scan->priv.began = true;
    return true;
}

int64_t weir_state_scan_skip(struct weir_state_scan *scan, struct weir_slice end, int64_t weight_max)
{
    int64_t weight = 0;
    uint32_t index;
    do {
        uint32_t stop = find_stop(scan, end);
        for (index = scan->priv.index; index < stop; index++) {
            struct weir_map_entry entry = weir_map_node_entry(scan->priv.leaf, index);
            int64_t count = entry.count > 0 && entry.until >= scan->priv.state->floor ? entry.count : 0;
            if (count > weight_max - weight) {
                break;
            }
            weight += count;
        }
    } while (pass_to(scan, index) && index == scan->priv.leaf->count);
    return weight;
}

bool weir_state_scan_renew(struct weir_state_scan *scan, struct weir_slice end)
{
    struct weir_state *state = scan->priv.state;
    weir_assert(state->desc.ttl_ms != 0);
    uint32_t stop = find_stop(scan, end);
    if (stop <= scan->priv.index) {
        return false;
    }
    struct weir_map_node *leaf = writable(&(struct tree){.state = state, .space = scan->priv.space}, scan->priv.leaf);
    int64_t until = ttl_until(state);
    for (uint32_t index = scan->priv.index; index < stop; index++) {
        int64_t before = weir_map_node_entry(leaf, index).until;
        if (before >= state->floor && before < until) {
            weir_map_node_renew(leaf, index, until);
        }
    }
    return pass_to(scan, stop);
}

void weir_state_scan_fini(struct weir_state_scan *scan)
{
    weir_buf_fini(&scan->priv.key);
    weir_buf_fini(&scan->priv.from);
    weir_buf_fini(&scan->priv.to);
}

/* --- pages ------------------------------------------------------------------------------------- */

/* Leads a path to the entry at an order, or to the next one in a direction. False: there is none. */
static bool find_nearest(const struct tree *tree, struct path *path, struct weir_slice order, bool backwards)
{
    weir_assert(tree->state->desc.kind == WEIR_STATE_MAP && !tree->state->expires);
    if (!find_path(tree, path, &order, backwards)) {
        return false;
    }
    struct step *step = &path->steps[path->leaf];
    if (!path->found && step->index == (backwards ? 0 : step->node->count) && !move_to_neighbour(tree, path, backwards)) {
        return false;
    }
    step->index -= backwards && !path->found;
    return true;
}

bool weir_state_find_page(struct weir_state *state, const struct weir_state_rows *key, struct weir_slice order, bool backwards,
                          struct weir_state_page *out_page)
{
    struct tree tree = tree_of(state, key, 0);
    struct path path;
    if (!find_nearest(&tree, &path, order, backwards)) {
        return false;
    }
    *out_page = (struct weir_state_page){.leaf = *path.steps[path.leaf].node, .index = path.steps[path.leaf].index};
    return true;
}

enum weir_rc weir_state_erase_range(struct weir_state *state, const struct weir_state_rows *key, const struct weir_state_range *range,
                                    struct weir_error *err)
{
    struct tree tree = tree_of(state, key, 0);
    struct path path;
    for (bool may_have_more = true; may_have_more && find_nearest(&tree, &path, range->low, false);) {
        const struct step *step = &path.steps[path.leaf];
        uint32_t end = step->index;
        while (end < step->node->count && weir_map_order_cmp(weir_map_node_entry(step->node, end).order, range->high) <= 0) {
            end++;
        }
        may_have_more = end == step->node->count && path.leaf > 0;
        if (end > step->index) {
            state->version++;
            weir_map_node_remove_range(writable(&tree, step->node), step->index, end, &state->blobs);
            prune(&tree, &path);
        }
    }
    return weir__state_check(state, err);
}
