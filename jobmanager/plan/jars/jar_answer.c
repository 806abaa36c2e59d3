#include "jobmanager/plan/jars/jar_answer.h"

#include "common/base/limits.h"
#include "common/catalog/connector_desc.h"

enum { WORDS_MAX = 7, CHAINS_MAX = 64 };

struct line {
    const char *words[WORDS_MAX];
    uint32_t count;
};

static bool is(const struct line *line, const char *first, uint32_t count)
{
    return line->count == count && strcmp(line->words[0], first) == 0;
}

static bool read_number(const char *word, int64_t end, uint32_t *out_number)
{
    int64_t number = 0;
    bool is_valid = weir_option_parse_int(weir_slice_str(word), &number) && number >= 0 && number < end;
    *out_number = is_valid ? (uint32_t)number : 0;
    return is_valid;
}

static bool read_chain(const struct line *line, struct weir_arena *arena, struct weir_jar_chains *chains)
{
    const char *input = line->words[2];
    struct weir_jar_chain chain = {.uid = line->words[1],
                                   .reads_query = strcmp(input, "query") == 0,
                                   .feeds_query = line->words[3][0] == '1',
                                   .spec = {.source = strcmp(input, "bounded") == 0     ? WEIR_HOSTED_BOUNDED_SOURCE
                                                      : strcmp(input, "unbounded") == 0 ? WEIR_HOSTED_UNBOUNDED_SOURCE
                                                                                        : WEIR_HOSTED_NO_SOURCE,
                                            .commits = line->words[5][0] == '1',
                                            .has_union_state = line->words[6][0] == '1'}};
    bool is_valid = read_number(line->words[4], WEIR_HOSTED_PORTS_MAX, &chain.nports) && chain.uid[0] != '\0' && chains->count < CHAINS_MAX;
    WEIR_SQL_ADD(arena, *chains, chain);
    return is_valid;
}

static bool read_detail(const struct line *line, struct weir_arena *arena, struct weir_jar_chains chains)
{
    struct weir_jar_chain *chain = &chains.items[chains.count - 1];
    if (is(line, "shown", 3)) {
        chain->name = line->words[2];
        return read_number(line->words[1], WEIR_PARALLELISM_MAX + 1, &chain->parallelism);
    }
    if (is(line, "state", 3) && chain->spec.nstates == 0) {
        struct weir_hosted_state *state = weir_arena_alloc(arena, sizeof(*state));
        *state = (struct weir_hosted_state){.id = line->words[1], .name = line->words[2]};
        chain->spec.states = state;
        chain->spec.nstates = 1;
        return true;
    }
    struct weir_jar_input input = {0};
    if (!is(line, "input", 3) || !read_number(line->words[1], chains.count - 1, &input.chain) ||
        !read_number(line->words[2], chains.items[input.chain].nports, &input.port)) {
        return false;
    }
    WEIR_SQL_ADD(arena, chain->inputs, input);
    return true;
}

static bool read_line(const struct line *line, struct weir_arena *arena, struct weir_jar_answer *answer)
{
    if (is(line, "table", 4)) {
        answer->changes = strcmp(line->words[1], "inserts") == 0   ? WEIR_STREAM_INSERTS
                          : strcmp(line->words[1], "upserts") == 0 ? WEIR_STREAM_UPSERTS
                                                                   : WEIR_STREAM_ALL_CHANGES;
        answer->ends = line->words[2][0] == '1';
        answer->shape = line->words[3];
        return true;
    }
    if (is(line, "notice", 2)) {
        WEIR_SQL_ADD(arena, answer->notices, line->words[1]);
        return true;
    }
    return is(line, "chain", WORDS_MAX) ? read_chain(line, arena, &answer->chains)
                                        : answer->chains.count > 0 && read_detail(line, arena, answer->chains);
}

static bool is_complete(const struct weir_jar_answer *answer, bool is_sink)
{
    uint32_t borders = 0;
    for (uint32_t i = 0; i < answer->chains.count; i++) {
        const struct weir_jar_chain *chain = &answer->chains.items[i];
        bool is_head = chain->reads_query || chain->spec.source != WEIR_HOSTED_NO_SOURCE;
        if (chain->parallelism == 0 || is_head != (chain->inputs.count == 0) || (is_sink ? chain->feeds_query : chain->reads_query)) {
            return false;
        }
        borders += chain->reads_query || chain->feeds_query;
    }
    return borders == 1 && answer->shape != NULL;
}

bool weir_jar_answer_decode(const char *text, bool is_sink, struct weir_arena *arena, struct weir_jar_answer *out_answer)
{
    *out_answer = (struct weir_jar_answer){0};
    char *lines = weir_arena_strdup(arena, text);
    for (char *rest = strsep(&lines, "\n"); lines != NULL; rest = strsep(&lines, "\n")) {
        struct line line = {0};
        while (rest != NULL && line.count < WORDS_MAX) {
            line.words[line.count++] = strsep(&rest, "\t");
        }
        if (!read_line(&line, arena, out_answer)) {
            return false;
        }
    }
    return is_complete(out_answer, is_sink);
}
