#include "common/expr/json_index.h"

#include "common/json/json.h"
#include "common/json/json_plain.h"

/* Places count from the start of the document. */
struct weir_json_member {
    uint32_t name_at, name_len;
    uint32_t value_at, value_len;
    uint16_t first_sibling; /* identifies the object that has the member */
    uint16_t end;           /* of the members within its value, which follow it */
};

struct indexing {
    struct weir_json json;
    const uint8_t *start;
    uint32_t count;
    struct weir_json_member members[WEIR_JSON_INDEX_MEMBERS_MAX];
    uint8_t tags[WEIR_JSON_INDEX_MEMBERS_MAX];
};

static uint8_t tag_of(struct weir_slice name)
{
    return name.len < 2
               ? 0
               : (uint8_t)(name.len * 97 + (size_t)name.data[0] * 41 + (size_t)name.data[name.len - 2] * 11 + name.data[name.len - 1]);
}

/* --- listing --- */

static bool list_object(struct indexing *indexing, uint32_t depth);

static bool pass_value(struct indexing *indexing, uint32_t depth)
{
    struct weir_json *json = &indexing->json;
    const uint8_t *after = weir_json_plain_scalar_end(json->at, json->end);
    if (after != NULL) {
        json->at = after;
        return true;
    }
    return depth < WEIR_JSON_DEPTH_MAX && weir_json_accept(json, '{') ? list_object(indexing, depth + 1) : weir_json_skip(json, depth);
}

/* Reads what follows the opening brace. False if that is not JSON, or cannot be listed. */
static bool list_object(struct indexing *indexing, uint32_t depth)
{
    struct weir_json *json = &indexing->json;
    uint16_t first = (uint16_t)indexing->count;
    weir_json_skip_blank(json);
    for (bool more = json->at < json->end && *json->at != '}'; more; more = weir_json_accept(json, ',')) {
        struct weir_json_string name;
        weir_json_skip_blank(json);
        if (indexing->count == WEIR_JSON_INDEX_MEMBERS_MAX || !weir_json_string(json, &name) || name.escaped) {
            return false;
        }
        weir_json_skip_blank(json);
        bool has_colon = weir_json_accept(json, ':');
        weir_json_skip_blank(json);
        uint32_t number = indexing->count++;
        const uint8_t *value = json->at;
        if (!has_colon || !pass_value(indexing, depth)) {
            return false;
        }
        indexing->tags[number] = tag_of(name.raw);
        indexing->members[number] = (struct weir_json_member){.name_at = (uint32_t)(name.raw.data - indexing->start),
                                                              .name_len = (uint32_t)name.raw.len,
                                                              .value_at = (uint32_t)(value - indexing->start),
                                                              .value_len = (uint32_t)(json->at - value),
                                                              .first_sibling = first,
                                                              .end = (uint16_t)indexing->count};
        weir_json_skip_blank(json);
    }
    return weir_json_accept(json, '}');
}

const struct weir_json_index *weir__json_index_make(struct weir_slice text, struct weir_arena *arena)
{
    struct indexing indexing;
    indexing.json = weir_json(text);
    weir_json_skip_blank(&indexing.json);
    indexing.start = indexing.json.at;
    indexing.count = 0;
    bool is_listed = pass_value(&indexing, 0);
    struct weir_slice document = weir_slice(indexing.start, (size_t)(indexing.json.at - indexing.start));
    weir_json_skip_blank(&indexing.json);
    if (!is_listed || indexing.json.at != indexing.json.end) {
        document = weir__json_value(text);
        indexing.count = 0;
    }
    size_t members_bytes = indexing.count * sizeof(struct weir_json_member);
    struct weir_json_index *index = weir_arena_alloc(arena, sizeof(*index) + indexing.count + members_bytes);
    *index = (struct weir_json_index){.document = document,
                                      .members = memcpy(index + 1, indexing.members, members_bytes),
                                      .tags = memcpy((uint8_t *)(index + 1) + members_bytes, indexing.tags, indexing.count),
                                      .count = indexing.count};
    return index;
}

/* --- searching --- */

/* The last member of that name in the parent's value, or in the document for NULL. */
static const struct weir_json_member *find_member(const struct weir_json_index *index, const struct weir_json_member *parent,
                                                  struct weir_slice name)
{
    const uint8_t *first = index->tags + (parent != NULL ? parent - index->members + 1 : 0);
    const uint8_t *tag = index->tags + (parent != NULL ? parent->end : index->count);
    while ((tag = memrchr(first, tag_of(name), (size_t)(tag - first))) != NULL) {
        const struct weir_json_member *member = &index->members[tag - index->tags];
        if (member->first_sibling == first - index->tags &&
            weir_slice_eq(name, weir_slice(index->document.data + member->name_at, member->name_len))) {
            return member;
        }
    }
    return NULL;
}

struct weir_slice weir__json_index_find(const struct weir_json_index *index, struct weir_json_walk *walk, const struct weir_json_path *path)
{
    const struct weir_json_member *member = NULL;
    struct weir_slice value = index->document;
    uint32_t step = 0;
    for (; index->count > 0 && step < path->count && path->steps[step].kind == WEIR_JSON_MEMBER && !path->steps[step].at_any_depth;
         step++) {
        member = find_member(index, member, path->steps[step].name);
        if (member == NULL) {
            return weir_slice_str(path->gives_list && path->lax ? "[]" : "");
        }
        value = weir_slice(index->document.data + member->value_at, member->value_len);
    }
    return step == path->count ? value : weir__json_find(walk, path, step, value);
}
