#include "taskmanager/connectors/builtin/table/faker_expression.h"

#include "common/base/config.h"
#include "common/base/level.h"
#include "common/base/vec.h"
#include "common/catalog/connector_desc.h"
#include "common/data/datetime.h"
#include "common/json/json.h"
#include "taskmanager/connectors/builtin/table/faker_pattern.h"

#include <ctype.h>
#include <math.h>
#include <strings.h>

enum { SHOWN_MAX = 60, CALLS_MAX = 256, DIGITS_MAX = 18, YEARS_MAX = 1000 };
static const int64_t YEAR_MS = 31556952000;

struct parser {
    struct weir_arena *arena;
    struct weir_error *err;
    uint32_t depth, calls;
};

struct call {
    const struct name *name;
    const char **args;
    uint32_t nargs;
};

/* Each returns NULL if the arguments are wrong. It may say why in the parser's error. */
typedef const struct faker_node *maker_fn(struct parser *parser, const struct call *call);

struct name {
    const char *name;
    maker_fn *make;
    const char *text;    /* for `make` */
    const char *example; /* of its arguments; NULL: it takes none */
    uint32_t level;      /* the first level that has it; 0: the connector's */
};

/* `marks` has those of the characters # and ? that stand for a digit and a letter. */
static const struct faker_node *parse_text(struct parser *parser, const char *text, const char *marks);

static struct faker_node *new_node(struct parser *parser, struct faker_node node)
{
    return weir__faker_node(parser->arena, node);
}

static const struct faker_node *wrap(struct parser *parser, struct faker_node node, const struct faker_node *part)
{
    weir__faker_node_add(parser->arena, &node, part);
    return part != NULL ? new_node(parser, node) : NULL;
}

/* Reads the first `count` arguments. False unless all are whole numbers from min to max. */
static bool read_numbers(const struct call *call, uint32_t count, int64_t min, int64_t max, int64_t *out_numbers)
{
    bool fits = count <= call->nargs;
    for (uint32_t i = 0; fits && i < count; i++) {
        fits = weir_option_parse_int(weir_slice_str(call->args[i]), &out_numbers[i]) && out_numbers[i] >= min && out_numbers[i] <= max;
    }
    return fits;
}

static int64_t power_of_ten(int64_t exponent)
{
    return exponent == 0 ? 1 : 10 * power_of_ten(exponent - 1);
}

/* --- texts --- */

static const struct faker_node *make_words(struct parser *parser, const struct call *call)
{
    struct faker_node *choice = new_node(parser, (struct faker_node){.kind = FAKER_ONE_OF});
    for (const char *at = call->name->text; *at != '\0'; at += *at == '|') {
        struct weir_slice word = weir_slice(at, strcspn(at, "|"));
        weir__faker_node_add(parser->arena, choice, new_node(parser, (struct faker_node){.kind = FAKER_TEXT, .text = word}));
        at += word.len;
    }
    return choice;
}

static const struct faker_node *make_text(struct parser *parser, const struct call *call)
{
    return parse_text(parser, call->name->text, "#");
}

static const struct faker_node *make_lower(struct parser *parser, const struct call *call)
{
    return wrap(parser, (struct faker_node){.kind = FAKER_LOWER}, make_text(parser, call));
}

static const struct faker_node *make_pattern(struct parser *parser, const struct call *call)
{
    return weir__faker_pattern(weir_slice_str(call->name->text), parser->arena, parser->err);
}

static const struct faker_node *make_regexify(struct parser *parser, const struct call *call)
{
    return call->nargs == 1 ? weir__faker_pattern(weir_slice_str(call->args[0]), parser->arena, parser->err) : NULL;
}

/* A second argument, true, asks for capital letters. */
static const struct faker_node *make_marked(struct parser *parser, const struct call *call)
{
    bool is_upper = call->nargs == 2 && strcasecmp(call->args[1], "true") == 0;
    if (call->nargs != 1 && !is_upper && (call->nargs != 2 || strcasecmp(call->args[1], "false") != 0)) {
        return NULL;
    }
    return parse_text(parser, call->args[0], weir_arena_fmt(parser->arena, "%s%s", call->name->text, is_upper ? "A" : ""));
}

static const struct faker_node *make_option(struct parser *parser, const struct call *call)
{
    struct faker_node *choice = new_node(parser, (struct faker_node){.kind = FAKER_ONE_OF});
    for (uint32_t i = 0; i < call->nargs; i++) {
        const struct faker_node *option = parse_text(parser, call->args[i], "");
        if (option == NULL) {
            return NULL;
        }
        weir__faker_node_add(parser->arena, choice, option);
    }
    return choice->count > 0 ? choice : NULL;
}

/* One argument is the number of repetitions, and two are its range. */
static const struct faker_node *repeat(struct parser *parser, const struct call *call, const char *between)
{
    int64_t counts[2] = {0};
    if (call->nargs > 2 || !read_numbers(call, call->nargs, 0, WEIR_FAKER_TEXT_BYTES_MAX, counts) || counts[call->nargs - 1] < counts[0]) {
        return NULL;
    }
    struct faker_node node = {.kind = FAKER_REPEAT, .min = counts[0], .max = counts[call->nargs - 1], .text = weir_slice_str(between)};
    return wrap(parser, node, make_text(parser, call));
}

static const struct faker_node *make_characters(struct parser *parser, const struct call *call)
{
    return repeat(parser, call, "");
}

static const struct faker_node *make_phrase(struct parser *parser, const struct call *call)
{
    return repeat(parser, call, " ");
}

/* A second argument is how many words may be added to those of the first. */
static const struct faker_node *make_sentence(struct parser *parser, const struct call *call)
{
    int64_t counts[2] = {0};
    if (call->nargs > 2 || !read_numbers(call, call->nargs, 0, WEIR_FAKER_TEXT_BYTES_MAX, counts)) {
        return NULL;
    }
    struct faker_node node = {.kind = FAKER_REPEAT, .min = counts[0], .max = counts[0] + counts[1], .text = weir_slice_str(" ")};
    return wrap(parser, node, make_text(parser, call));
}

/* --- numbers --- */

/* As in Java's library, the greater number is left out, and the two may come in any order. */
static const struct faker_node *make_between(struct parser *parser, const struct call *call)
{
    int64_t ends[2];
    if (call->nargs != 2 || !read_numbers(call, 2, INT64_MIN, INT64_MAX, ends)) {
        return NULL;
    }
    int64_t min = ends[ends[1] < ends[0]], max = ends[ends[1] >= ends[0]];
    return new_node(parser, (struct faker_node){.kind = FAKER_NUMBER, .min = min, .max = max - (max > min)});
}

/* Both ends are included, and a single number is the first that is not. */
static const struct faker_node *make_next_int(struct parser *parser, const struct call *call)
{
    int64_t ends[2] = {0};
    if (call->nargs > 2 || !read_numbers(call, call->nargs, INT64_MIN + 1, INT64_MAX, ends)) {
        return NULL;
    }
    struct faker_node node = {.kind = FAKER_NUMBER, .min = call->nargs == 1 ? 0 : ends[0], .max = call->nargs == 1 ? ends[0] - 1 : ends[1]};
    return node.min <= node.max ? new_node(parser, node) : NULL;
}

static const struct faker_node *number_of(struct parser *parser, int64_t scale, const char *const *texts)
{
    double ends[2];
    for (size_t i = 0; i < 2; i++) {
        if (!weir_option_parse_double(weir_slice_str(texts[i]), &ends[i]) || fabs(ends[i] *= (double)power_of_ten(scale)) > 9e18) {
            return NULL;
        }
    }
    int64_t min = llround(ends[ends[1] < ends[0]]), max = llround(ends[ends[1] >= ends[0]]);
    return new_node(parser, (struct faker_node){.kind = FAKER_NUMBER, .min = min, .max = max, .scale = (uint8_t)scale});
}

static const struct faker_node *make_double(struct parser *parser, const struct call *call)
{
    int64_t scale = 0;
    return call->nargs == 3 && read_numbers(call, 1, 0, DIGITS_MAX, &scale) ? number_of(parser, scale, call->args + 1) : NULL;
}

static const struct faker_node *make_price(struct parser *parser, const struct call *call)
{
    return call->nargs == 2 ? number_of(parser, 2, call->args) : NULL;
}

/* A second argument, true, asks for exactly so many digits. */
static const struct faker_node *make_random_number(struct parser *parser, const struct call *call)
{
    int64_t digits = 0;
    bool is_strict = call->nargs == 2 && strcasecmp(call->args[1], "true") == 0;
    if ((call->nargs != 1 && !is_strict && (call->nargs != 2 || strcasecmp(call->args[1], "false") != 0)) ||
        !read_numbers(call, 1, 1, DIGITS_MAX, &digits)) {
        return NULL;
    }
    int64_t end = power_of_ten(digits);
    return new_node(parser, (struct faker_node){.kind = FAKER_NUMBER, .min = is_strict ? end / 10 : 0, .max = end - 1});
}

/* --- times --- */

/* 0 for any other name. */
static int64_t unit_ms(const char *name)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"MILLISECONDS", 1}, {"MILLIS", 1}, {"SECONDS", 1000}, {"MINUTES", 60000}, {"HOURS", 3600000}, {"DAYS", 86400000}};
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (strcasecmp(name, units[i].name) == 0) {
            return units[i].ms;
        }
    }
    return 0;
}

/* The arguments are the greatest distance from now, perhaps the least, and their unit. */
static const struct faker_node *make_distance(struct parser *parser, const struct call *call)
{
    int64_t counts[2] = {0};
    int64_t unit = unit_ms(call->args[call->nargs - 1]);
    if (call->nargs < 2 || call->nargs > 3 || unit == 0 || !read_numbers(call, call->nargs - 1, 0, YEARS_MAX * YEAR_MS / unit, counts) ||
        counts[0] < counts[1]) {
        return NULL;
    }
    int64_t most = counts[0] * unit, least = counts[1] * unit;
    bool is_past = call->name->text[0] == '-';
    return new_node(parser, (struct faker_node){.kind = call->name->text[1] == 't' ? FAKER_TIME : FAKER_MOMENT,
                                                .min = is_past ? -most : least,
                                                .max = is_past ? -least : most});
}

static const struct faker_node *make_birthday(struct parser *parser, const struct call *call)
{
    int64_t ages[2];
    if (call->nargs != 2 || !read_numbers(call, 2, 0, YEARS_MAX, ages) || ages[1] < ages[0]) {
        return NULL;
    }
    return new_node(parser, (struct faker_node){.kind = FAKER_MOMENT, .min = -ages[1] * YEAR_MS, .max = -ages[0] * YEAR_MS});
}

static const struct faker_node *make_period(struct parser *parser, const struct call *call)
{
    int64_t from_us = 0, to_us = 0;
    if (call->nargs != 2 || weir_timestamp_read_loose(weir_slice_str(call->args[0]), &from_us) != WEIR_OK ||
        weir_timestamp_read_loose(weir_slice_str(call->args[1]), &to_us) != WEIR_OK || to_us < from_us) {
        return NULL;
    }
    return new_node(parser, (struct faker_node){.kind = FAKER_MOMENT, .min = from_us / 1000, .max = to_us / 1000, .is_fixed = true});
}

/* --- names --- */

static const struct name names[] = {
#define WORDS(name, words) {name, make_words, words, NULL, 0},
#define NEW_WORDS(name, level, words) {name, make_words, words, NULL, level},
#define TEXT(name, text) {name, make_text, text, NULL, 0},
#define LOWER(name, text) {name, make_lower, text, NULL, 0},
#define PATTERN(name, pattern) {name, make_pattern, pattern, NULL, 0},
#define CALL(name, maker, text, example) {name, make_##maker, text, example, 0},
#include "taskmanager/connectors/builtin/table/faker_names.def"
};

enum { NAMES = sizeof(names) / sizeof(names[0]) };

const char *weir__faker_name_at(uint32_t i)
{
    return i < NAMES ? names[i].name : NULL;
}

/* With `plural`, the written name may end with a further s. */
static bool is_name(struct weir_slice written, const char *name, bool plural)
{
    for (size_t i = 0; i < written.len; i++) {
        int letter = tolower(written.data[i]);
        if (letter == tolower((unsigned char)*name)) {
            name++;
        } else if (letter != '_' && !(plural && letter == 's' && i + 1 == written.len)) {
            return false;
        }
    }
    return *name == '\0';
}

/* Of the rows with that name, it prefers one that agrees about having arguments. NULL: there is none. */
static const struct name *find_name(struct weir_slice written, bool has_args)
{
    const struct name *found = NULL;
    for (int plural = 0; plural < 2 && found == NULL; plural++) {
        for (const struct name *name = names; name < names + NAMES; name++) {
            if (is_name(written, name->name, plural) && (found == NULL || (name->example != NULL) == has_args)) {
                found = name;
            }
        }
    }
    return found;
}

/* A name with a slip in it; else one of another provider; else one of the same provider; else NULL. */
static const char *nearest_name(struct weir_slice written)
{
    const char *all[NAMES], *of_others = NULL, *of_provider = NULL;
    const uint8_t *dot = memchr(written.data, '.', written.len);
    size_t provider_len = dot == NULL ? 0 : (size_t)(dot - written.data) + 1;
    for (size_t i = NAMES; i-- > 0;) {
        const char *own = strchr(all[i] = names[i].name, '.');
        if (own != NULL && is_name(weir_slice(written.data + provider_len, written.len - provider_len), own + 1, true)) {
            of_others = all[i];
        } else if (provider_len > 0 && strncasecmp(all[i], (const char *)written.data, provider_len) == 0) {
            of_provider = all[i];
        }
    }
    const char *slip = weir_nearest_name(written, all, NAMES);
    return slip != NULL ? slip : of_others != NULL ? of_others : of_provider;
}

/* --- parsing --- */

/* Reads a name from behind #{. */
static struct weir_slice take_name(const char **at)
{
    *at += strspn(*at, " ");
    struct weir_slice written = weir_slice(*at, strspn(*at, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."));
    *at += written.len;
    return written;
}

uint32_t weir__faker_expression_level(const char *text)
{
    uint32_t level = 0;
    for (const char *at = strstr(text, "#{"); at != NULL; at = strstr(at, "#{")) {
        at += 2;
        const struct name *name = find_name(take_name(&at), false);
        level = name != NULL && name->level > level ? name->level : level;
    }
    return level;
}

/* Reads an argument from behind its opening quote. Two quotes within it stand for one. NULL: it has no end. */
static const char *take_argument(struct parser *parser, const char **at)
{
    size_t len = 0;
    while ((*at)[len] != '\0' && ((*at)[len] != '\'' || (*at)[len + 1] == '\'')) {
        len += (*at)[len] == '\'' ? 2 : 1;
    }
    if ((*at)[len] == '\0') {
        return NULL;
    }
    char *argument = weir_arena_zalloc(parser->arena, len + 1);
    for (size_t from = 0, to = 0; from < len; from += (*at)[from] == '\'' ? 2 : 1) {
        argument[to++] = (*at)[from];
    }
    *at += len + 1;
    return argument;
}

/* Reads to behind the closing brace. Many scripts have a stray ) before it, from an example of flink-faker. */
static bool take_arguments(struct parser *parser, const char **at, struct call *call)
{
    size_t room = 0;
    const char *argument = "";
    while (argument != NULL && *(*at += strspn(*at, " ,\t\r\n")) == '\'') {
        (*at)++;
        argument = take_argument(parser, at);
        call->args = weir_vec_grow((void *)call->args, &room, sizeof(*call->args), call->nargs + 1);
        call->args[call->nargs++] = argument;
    }
    *at += strspn(*at, ") ");
    return argument != NULL && *(*at)++ == '}';
}

/* Behind #{. The caller frees the list of arguments. */
static const struct faker_node *parse_call(struct parser *parser, const char **at, struct call *call)
{
    struct weir_slice written = take_name(at);
    int shown = written.len < SHOWN_MAX ? (int)written.len : SHOWN_MAX;
    if (written.len == 0 || !take_arguments(parser, at, call)) {
        (void)weir_error_set(parser->err, WEIR_INVALID,
                             "#{%.*s: expected a name, its arguments in quotes, and }; in SQL as in "
                             "'#{number.numberBetween ''1'',''10''}'",
                             shown, (const char *)written.data);
        return NULL;
    }
    call->name = find_name(written, call->nargs > 0);
    if (call->name == NULL) {
        const char *near = nearest_name(written);
        (void)weir_error_set(parser->err, WEIR_INVALID,
                             "#{%.*s} is not known; %s%s%sdocs/reference/connectors/faker.md lists all, and "
                             "#{options.option 'a','b'} takes words of your own",
                             shown, (const char *)written.data, near != NULL ? "the nearest is #{" : "", near != NULL ? near : "",
                             near != NULL ? "}. " : "");
        return NULL;
    }
    const struct faker_node *node = (call->name->example != NULL) == (call->nargs > 0) ? call->name->make(parser, call) : NULL;
    if (node == NULL && parser->err->rc == WEIR_OK) {
        const char *example = call->name->example;
        (void)weir_error_set(parser->err, WEIR_INVALID, "#{%.*s} does not take these arguments; expected #{%s%s%s}", shown,
                             (const char *)written.data, call->name->name, example != NULL ? " " : "", example != NULL ? example : "");
    }
    return node;
}

/* An A among the marks makes the letters capital ones. */
static const struct faker_node *parse_piece(struct parser *parser, const char **at, const char *marks)
{
    if (strncmp(*at, "#{", 2) == 0) {
        *at += 2;
        if (parser->depth == FAKER_DEPTH_MAX || ++parser->calls > CALLS_MAX) {
            (void)weir_error_set(parser->err, WEIR_INVALID, "it has too many parts, or is nested too deeply");
            return NULL;
        }
        struct call call = {0};
        parser->depth++;
        const struct faker_node *node = parse_call(parser, at, &call);
        weir_free((void *)call.args);
        parser->depth--;
        return node;
    }
    struct weir_slice text = weir_slice(*at, 1);
    bool is_mark = strchr("#?", **at) != NULL && strchr(marks, **at) != NULL;
    text.len += is_mark ? 0 : strcspn(*at + 1, "#?");
    *at += text.len;
    if (!is_mark) {
        return new_node(parser, (struct faker_node){.kind = FAKER_TEXT, .text = text});
    }
    const char *range = text.data[0] == '#' ? "09" : strchr(marks, 'A') != NULL ? "AZ" : "az";
    return new_node(parser, (struct faker_node){.kind = FAKER_CHARACTER, .min = range[0], .max = range[1]});
}

static const struct faker_node *parse_text(struct parser *parser, const char *text, const char *marks)
{
    struct faker_node *all = new_node(parser, (struct faker_node){.kind = FAKER_ALL});
    while (*text != '\0') {
        const struct faker_node *piece = parse_piece(parser, &text, marks);
        if (piece == NULL) {
            return NULL;
        }
        weir__faker_node_add(parser->arena, all, piece);
    }
    return all->count == 1 ? all->parts[0] : all;
}

const struct faker_node *weir__faker_expression(const char *text, struct weir_arena *arena, struct weir_error *err)
{
    if (strlen(text) > WEIR_FAKER_TEXT_BYTES_MAX || !weir_utf8_valid(weir_slice_str(text))) {
        (void)weir_error_set(err, WEIR_INVALID, "expected at most %d bytes of UTF-8", WEIR_FAKER_TEXT_BYTES_MAX);
        return NULL;
    }
    struct weir_error why = {0};
    const struct faker_node *root = parse_text(&(struct parser){.arena = arena, .err = &why}, text, "");
    if (root == NULL) {
        *err = why;
    } else if (weir__faker_node_size(root) > WEIR_FAKER_TEXT_BYTES_MAX) {
        (void)weir_error_set(err, WEIR_INVALID, "it can make texts of more than %d bytes; repeat less", WEIR_FAKER_TEXT_BYTES_MAX);
        return NULL;
    }
    return root;
}
