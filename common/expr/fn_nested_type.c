/*
 * The types of functions over nested values. fn_nested.h explains their signatures.
 */
#include "common/expr/fn_nested.h"

/* What K and V of a signature stand for. */
struct variables {
    struct weir_type key, value;
};

/* False if the type is beyond a limit. */
static bool nest(enum weir_type_id id, const struct weir_field *fields, uint32_t count, struct weir_type *out_type)
{
    struct weir_error ignored;
    return weir_type_nest(id, fields, count, out_type, &ignored) == WEIR_OK;
}

static bool array_of(struct weir_type element, struct weir_type *out_type)
{
    return nest(WEIR_TYPE_ARRAY, &(struct weir_field){.type = element}, 1, out_type);
}

static bool row_of(const struct weir_type *types, uint32_t count, struct weir_type *out_type)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_field *fields = weir_arena_alloc(arena, count * sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        fields[i] = (struct weir_field){weir_arena_fmt(arena, "EXPR$%u", i), types[i]};
    }
    bool made = nest(WEIR_TYPE_ROW, fields, count, out_type);
    weir_arena_destroy(arena);
    return made;
}

bool weir__nested_common(struct weir_type a, struct weir_type b, struct weir_type *out_type)
{
    if (a.id != b.id || a.parts->count != b.parts->count) {
        return false;
    }
    if (a.parts->count == 0) {
        *out_type = (struct weir_type){.id = a.id, .parts = a.parts};
        return true;
    }
    struct weir_field *fields = weir_calloc(a.parts->count, sizeof(*fields));
    bool found = true;
    for (uint32_t i = 0; found && i < a.parts->count; i++) {
        fields[i].name = a.parts->fields[i].name;
        found = weir__type_common(a.parts->fields[i].type, b.parts->fields[i].type, &fields[i].type);
    }
    found = found && nest(a.id, fields, a.parts->count, out_type);
    weir_free(fields);
    return found;
}

bool weir__nested_all_parts(struct weir_type from, struct weir_type to, bool (*holds)(struct weir_type, struct weir_type))
{
    bool all = from.id == to.id && from.parts->count == to.parts->count;
    for (uint32_t i = 0; all && i < from.parts->count; i++) {
        struct weir_type a = from.parts->fields[i].type, b = to.parts->fields[i].type;
        all = a.id == WEIR_TYPE_NULL || holds(a, b);
    }
    return all;
}

static bool widen(struct weir_type *variable, struct weir_type type)
{
    return weir__type_common(*variable, type, variable);
}

/* True if an argument fits a letter. Widens the variables so that they include it. */
static bool admit(char letter, struct weir_type type, struct variables *variables)
{
    bool array = type.id == WEIR_TYPE_ARRAY;
    switch (type.id == WEIR_TYPE_NULL ? 'x' : letter) {
    case 'k': return widen(&variables->key, type);
    case 'v': return widen(&variables->value, type);
    case 'a': return array && widen(&variables->key, weir_nested_item_type(type, 0));
    case 'A': return array && widen(&variables->value, weir_nested_item_type(type, 0));
    case 'S': return array && admit('s', weir_nested_item_type(type, 0), variables);
    case 'm':
        return type.id == WEIR_TYPE_MAP && widen(&variables->key, weir_nested_item_type(type, 0)) &&
               widen(&variables->value, weir_nested_item_type(type, 1));
    case 'c': return array || weir_type_is_map(type.id);
    case 's': return type.id == WEIR_TYPE_VARCHAR;
    case 'i': return weir_type_is_integer(type.id);
    case 'b': return type.id == WEIR_TYPE_BOOLEAN;
    default: return true;
    }
}

/* Sets *type to what a letter stands for; letters that take several types leave it as it is. */
static bool substitute(char letter, const struct variables *variables, struct weir_type *type)
{
    struct weir_field entry[] = {{"key", variables->key}, {"value", variables->value}};
    switch (letter) {
    case 'k': *type = variables->key; return true;
    case 'v': *type = variables->value; return true;
    case 'a': return array_of(variables->key, type);
    case 'A': return array_of(variables->value, type);
    case 'm': return nest(WEIR_TYPE_MAP, entry, 2, type);
    case 'e': return nest(WEIR_TYPE_ROW, entry, 2, type) && array_of(*type, type);
    default: return true;
    }
}

bool weir__nested_match(const struct weir_fn *fn, struct weir_type *arg_types, uint32_t nargs, struct weir_type *out_type)
{
    char letters[8];
    uint32_t count = 0, optional = 0;
    for (const char *s = fn->signature; *s != '\0' && *s != '+'; s++) {
        weir_assert(count < sizeof(letters));
        if (*s == '?') {
            optional++;
        } else {
            letters[count++] = *s;
        }
    }
    weir_assert(count > 0);
    bool repeats = strchr(fn->signature, '+') != NULL;
    bool fits = nargs >= count - optional && (repeats ? nargs % count == 0 : nargs <= count);
    struct variables variables = {weir_type_of(WEIR_TYPE_NULL), weir_type_of(WEIR_TYPE_NULL)};
    for (uint32_t i = 0; fits && i < nargs; i++) {
        fits = admit(letters[i % count], arg_types[i], &variables);
    }
    for (uint32_t i = 0; fits && i < nargs; i++) {
        fits = substitute(letters[i % count], &variables, &arg_types[i]);
    }
    if (!fits) {
        return false;
    }
    if (strlen(fn->result) > 1) {
        struct weir_error ignored;
        return weir_type_parse(weir_slice_str(fn->result), out_type, &ignored) == WEIR_OK;
    }
    return fn->result[0] == 'r' ? row_of(arg_types, nargs, out_type) : substitute(fn->result[0], &variables, out_type);
}

void weir__nested_describe(const struct weir_fn *fn, struct weir_buf *out)
{
    static const char *const texts[128] = {
        ['k'] = "T",         ['v'] = "V",      ['a'] = "ARRAY<T>",      ['A'] = "ARRAY<V>", ['c'] = "ARRAY or MAP",
        ['m'] = "MAP<T, V>", ['s'] = "STRING", ['S'] = "ARRAY<STRING>", ['i'] = "INT",      ['b'] = "BOOLEAN",
        ['x'] = "any",       ['+'] = "...",    ['?'] = " (optional)",
    };
    weir_buf_put_fmt(out, "%s(", fn->name);
    for (const char *s = fn->signature; *s != '\0'; s++) {
        weir_buf_put_fmt(out, "%s%s", s == fn->signature || *s == '?' ? "" : ", ", texts[(uint8_t)*s]);
    }
    weir_buf_put_str(out, ")");
}
