/*
 * Builds ROWs, MAPs and MULTISETs from JSON objects, and ARRAYs from JSON arrays. The recursion
 * follows the type, so its depth does not depend on the record.
 */
#include "common/json/json_plain.h"
#include "taskmanager/formats/fmt_json_read.h"

#include <float.h>

/* Reads one member of a ROW's object. *before is the field that was read last. */
static enum outcome read_field(struct json_decoder *decoder, struct weir_json *json, struct json_object *row, uint32_t *before,
                               struct failure *failure)
{
    uint32_t idx;
    if (!next_member(decoder, row, *before, json, &idx) || (idx == row->count && !weir_json_skip(json, 1))) {
        return failed(failure, BROKEN, json->at, json->problem, NULL);
    }
    if (idx == row->count) {
        return FINE;
    }
    *before = idx;
    row->members[idx].seen = row->visit;
    return weir__json_read_item(decoder, json, &row->members[idx], failure);
}

/* Adds the fields in the declared order, once the whole object has been read. */
static enum outcome add_fields(const struct json_decoder *decoder, const struct weir_json *json, struct json_member *row,
                               struct failure *failure)
{
    for (uint32_t i = 0; i < row->parts.count; i++) {
        const struct json_member *field = &row->parts.members[i];
        bool missing = field->seen != row->parts.visit;
        if (missing && decoder->fail_on_missing) {
            return failed(failure, UNFIT, json->at - 1, "expected a value", field->path);
        }
        weir_nested_add(&row->value->writer, missing ? (struct weir_item){.is_null = true} : field->value->item);
    }
    return FINE;
}

/* Reads and adds an element of an ARRAY, or a key or value of a MAP. */
static enum outcome read_part(struct json_decoder *decoder, struct weir_json *json, struct json_member *collection,
                              uint32_t part, struct failure *failure)
{
    struct json_member *member = &collection->parts.members[part];
    weir_json_skip_blank(json);
    enum outcome outcome = weir__json_read_item(decoder, json, member, failure);
    if (outcome == FINE) {
        weir_nested_add(&collection->value->writer, member->value->item);
    }
    return outcome;
}

static enum outcome read_entry(struct json_decoder *decoder, struct weir_json *json, struct json_member *map,
                               struct failure *failure)
{
    weir_json_skip_blank(json);
    if (!next_is(json, '"')) {
        return failed(failure, BROKEN, json->at, "expected a key in quotes", NULL);
    }
    enum outcome outcome = read_part(decoder, json, map, 0, failure);
    if (outcome != FINE) {
        return outcome;
    }
    weir_json_skip_blank(json);
    if (!weir_json_accept(json, ':')) {
        return failed(failure, BROKEN, json->at, "expected ':' after a key", NULL);
    }
    return read_part(decoder, json, map, 1, failure);
}

/* Reads what follows the opening bracket into the member's writer. */
static enum outcome read_contents(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                  struct failure *failure)
{
    bool row = member->type.id == WEIR_TYPE_ROW, array = member->type.id == WEIR_TYPE_ARRAY;
    uint8_t closer = array ? ']' : '}';
    uint32_t before = member->parts.count;
    member->parts.visit++;
    weir_nested_writer_reset(&member->value->writer);
    weir_json_skip_blank(json);
    for (bool more = !next_is(json, closer); more; more = weir_json_accept(json, ',')) {
        enum outcome outcome = row     ? read_field(decoder, json, &member->parts, &before, failure)
                               : array ? read_part(decoder, json, member, 0, failure)
                                       : read_entry(decoder, json, member, failure);
        if (outcome != FINE || member->value->writer.too_large) { /* the caller rejects a value that is too large */
            return outcome;
        }
        weir_json_skip_blank(json);
    }
    if (!weir_json_accept(json, closer)) {
        return failed(failure, BROKEN, json->at, array ? "expected ',' or ']'" : "expected ',' or '}'", NULL);
    }
    return row ? add_fields(decoder, json, member, failure) : FINE;
}

/* Reads the usual spellings of the usual scalars. False, with nothing read, for all others. */
static inline bool read_plain_item(struct weir_json *json, const struct json_member *member)
{
    struct json_value *value = member->value;
    struct weir_json rest = *json;
    enum weir_type_id id = member->type.id;
    struct weir_json_number number;
    int64_t integer;
    double real;
    if (id == WEIR_TYPE_VARCHAR && !member->has_coded_text && (rest.at = weir_json_plain_string_end(json->at, json->end)) != NULL) {
        value->item.bytes = weir_slice(json->at + 1, (size_t)(rest.at - json->at) - 2);
    } else if ((id == WEIR_TYPE_BIGINT || id == WEIR_TYPE_INT) && weir_json_plain_integer(&rest, &integer) &&
               (id == WEIR_TYPE_BIGINT || integer == (int32_t)integer)) {
        weir_le_put_u64(value->room.bytes, (uint64_t)integer);
        value->item.bytes = weir_slice(value->room.bytes, id == WEIR_TYPE_BIGINT ? sizeof(int64_t) : sizeof(int32_t));
    } else if (id == WEIR_TYPE_DOUBLE && weir_json_number(&rest, &number) && number.text.len <= DBL_DIG &&
               weir_json_number_f64(&number, &real) == WEIR_OK) {
        real += 0.0; /* NESTED-1 */
        value->item.bytes = weir_slice(memcpy(value->room.bytes, &real, sizeof(real)), sizeof(real));
    } else {
        return false;
    }
    value->item.is_null = false;
    json->at = rest.at;
    return true;
}

__attribute__((noinline)) static enum outcome read_any_item(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                                            struct failure *failure)
{
    const uint8_t *start = json->at;
    struct weir_item *item = &member->value->item;
    *item = (struct weir_item){.is_null = next_is(json, 'n') && weir_json_accept_word(json, "null")};
    if (item->is_null) {
        return FINE;
    }
    bool array = member->type.id == WEIR_TYPE_ARRAY;
    enum outcome outcome;
    if (!weir_type_is_nested(member->type.id)) {
        outcome = weir__json_read_scalar(decoder, json, member);
    } else if (!weir_json_accept(json, array ? '[' : '{')) {
        outcome = unfit(json, array ? "expected an array" : "expected an object");
    } else {
        outcome = read_contents(decoder, json, member, failure);
        if (outcome != FINE) {
            return outcome;
        }
        if (!weir_nested_finish(&member->value->writer, member->type, &item->bytes)) {
            _Static_assert(WEIR_RECORD_BYTES_MAX == 64 << 20, "the message names the limit");
            outcome = unfit(json, "expected a value that takes at most 64 MiB in memory");
        }
    }
    if (outcome == FINE) {
        return FINE;
    }
    *item = (struct weir_item){.is_null = true};
    return weir__json_reject(decoder, json, member, start, outcome, failure);
}

enum outcome weir__json_read_item(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                  struct failure *failure)
{
    return read_plain_item(json, member) ? FINE : read_any_item(decoder, json, member, failure);
}
