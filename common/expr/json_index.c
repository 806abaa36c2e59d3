#include "common/expr/json_index.h"

#include "common/json/json.h"
#include "common/json/json_plain.h"

/* Arrays are listed only while the index is small, so that they leave room for the other members. */
enum { MEMBERS_WITH_ARRAYS_MAX = 96 };

/* An element of an array is a member without a name. Places count from the start of the document. */
struct weir_json_member {
    uint32_t name_at, name_len;
    uint32_t value_at, value_len;
    uint16_t first_sibling; /* identifies the object that has the member */
    uint16_t end;           /* of the members within its value, which follow it */
};

struct indexing {
    struct weir_json json;
    const uint8_t *start;
    uint32_t count, count_max;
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

static bool pass_value(struct indexing *indexing, uint32_t depth);

/* Also passes the colon. */
static bool read_name(struct weir_json *json, struct weir_slice *out_name)
{
    struct weir_json_string name;
    if (!weir_json_string(json, &name) || name.escaped) {
        return false;
    }
    *out_name = name.raw;
    weir_json_skip_blank(json);
    bool has_colon = weir_json_accept(json, ':');
    weir_json_skip_blank(json);
    return has_colon;
}

/* Reads an object or an array. False if that is not JSON, or cannot be listed. */
static bool list_members(struct indexing *indexing, uint32_t depth)
{
    struct weir_json *json = &indexing->json;
    uint16_t first = (uint16_t)indexing->count;
    uint8_t closer = *json->at++ == '{' ? '}' : ']';
    weir_json_skip_blank(json);
    for (bool more = json->at < json->end && *json->at != closer; more; more = weir_json_accept(json, ',')) {
        struct weir_slice name = weir_slice(indexing->start, 0);
        weir_json_skip_blank(json);
        if (indexing->count >= indexing->count_max || (closer == '}' && !read_name(json, &name))) {
            return false;
        }
        uint32_t number = indexing->count++;
        const uint8_t *value = json->at;
        if (!pass_value(indexing, depth)) {
            return false;
        }
        indexing->tags[number] = tag_of(name);
        indexing->members[number] = (struct weir_json_member){.name_at = (uint32_t)(name.data - indexing->start),
                                                              .name_len = (uint32_t)name.len,
                                                              .value_at = (uint32_t)(value - indexing->start),
                                                              .value_len = (uint32_t)(json->at - value),
                                                              .first_sibling = first,
                                                              .end = (uint16_t)indexing->count};
        weir_json_skip_blank(json);
    }
    return weir_json_accept(json, closer);
}

/* An array that lies in no other is listed completely, or else skipped. */
static bool pass_outer_array(struct indexing *indexing, uint32_t depth)
{
    const uint8_t *start = indexing->json.at;
    uint32_t count = indexing->count;
    indexing->count_max = MEMBERS_WITH_ARRAYS_MAX;
    bool is_listed = list_members(indexing, depth + 1);
    indexing->count_max = WEIR_JSON_INDEX_MEMBERS_MAX;
    if (!is_listed) {
        indexing->json.at = start;
        indexing->count = count;
    }
    return is_listed || weir_json_skip(&indexing->json, depth);
}

static bool pass_value(struct indexing *indexing, uint32_t depth)
{
    struct weir_json *json = &indexing->json;
    const uint8_t *after = weir_json_plain_scalar_end(json->at, json->end);
    if (after != NULL) {
        json->at = after;
        return true;
    }
    uint8_t opener = depth < WEIR_JSON_DEPTH_MAX && json->at < json->end ? *json->at : 0;
    if (opener == '[' && indexing->count_max == WEIR_JSON_INDEX_MEMBERS_MAX) {
        return pass_outer_array(indexing, depth);
    }
    return opener == '{' || opener == '[' ? list_members(indexing, depth + 1) : weir_json_skip(json, depth);
}

const struct weir_json_index *weir__json_index_make(struct weir_slice text, struct weir_arena *arena)
{
    struct indexing indexing;
    indexing.json = weir_json(text);
    weir_json_skip_blank(&indexing.json);
    indexing.start = indexing.json.at;
    indexing.count = 0;
    indexing.count_max = WEIR_JSON_INDEX_MEMBERS_MAX;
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

/* NULL if the parent's array has no such element, or was not listed. */
static const struct weir_json_member *find_element(const struct weir_json_index *index, const struct weir_json_member *parent,
                                                   int64_t place)
{
    const struct weir_json_member *element = parent != NULL ? parent + 1 : index->members;
    const struct weir_json_member *end = index->members + (parent != NULL ? parent->end : index->count);
    for (; element < end && place > 0; place--) {
        element = index->members + element->end;
    }
    return element < end ? element : NULL;
}

struct weir_slice weir__json_index_find(const struct weir_json_index *index, struct weir_json_walk *walk, const struct weir_json_path *path)
{
    const struct weir_json_member *member = NULL;
    struct weir_slice value = index->document;
    uint32_t done = 0;
    for (; index->count > 0 && done < path->count && !path->steps[done].at_any_depth; done++) {
        const struct weir_json_step *step = &path->steps[done];
        if (step->kind == WEIR_JSON_MEMBER) {
            member = value.data[0] == '{' ? find_member(index, member, step->name) : NULL;
            if (member == NULL) {
                return weir_slice_str(path->gives_list && path->lax ? "[]" : "");
            }
        } else {
            bool is_one = step->kind == WEIR_JSON_ELEMENTS && !path->gives_list && step->first >= 0 && value.data[0] == '[';
            member = is_one ? find_element(index, member, step->first) : NULL;
            if (member == NULL) {
                break;
            }
        }
        value = weir_slice(index->document.data + member->value_at, member->value_len);
    }
    return done == path->count ? value : weir__json_find(walk, path, done, value);
}
