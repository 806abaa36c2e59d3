/*
 * Regular expressions in Java's syntax, matched by PCRE2 with bounded work. Internal to common/expr.
 *
 * PCRE2's own limit holds for each starting place, so it does not bound a search in a long text.
 * Texts of a few KiB are searched that way, under a limit that falls with their length. Others run a second
 * compilation of the pattern, which reports each of its steps. A short text can still take
 * milliseconds, so samples of the short ones are counted that way, too.
 */
#ifndef WEIR_COMMON_EXPR_REGEX_H
#define WEIR_COMMON_EXPR_REGEX_H

#include "common/base/buf.h"
#include "common/base/error.h"

enum {
    WEIR_REGEX_BYTES_MAX = 16 << 10,        /* of a pattern */
    WEIR_REGEX_EFFORT_MAX = 500000000,      /* of all searches in one text */
    WEIR_REGEX_MEMORY_BYTES_MAX = 16 << 20, /* of one search */
};

struct weir_regex; /* one thread at a time */

/* INVALID: the pattern is wrong. UNSUPPORTED: Java may take it, but PCRE2 has no equivalent. */
enum weir_rc weir__regex_create(struct weir_slice pattern, struct weir_regex **out_regex, struct weir_error *err)
    WEIR_CHECKED;
void weir__regex_destroy(struct weir_regex *regex); /* accepts NULL */

/* For a cache: the size of the compiled pattern, to which its machine code is proportional. */
size_t weir__regex_code_bytes(const struct weir_regex *regex);

/* Frees the memory that searches have kept. The last match is lost. */
void weir__regex_trim(struct weir_regex *regex);

/* With group 0, the whole match. */
uint32_t weir__regex_groups(const struct weir_regex *regex);

/* The name and the number of each named group, by an index from 0; NULL behind the last. */
const char *weir__regex_named_group(const struct weir_regex *regex, uint32_t idx, uint32_t *out_group);

/* The matches in one text, from left to right. The caller sets the first three members. */
struct weir_regex_search {
    struct weir_regex *regex;
    struct weir_slice text; /* valid UTF-8 */
    uint64_t effort_max;
    uint64_t effort;
    uint64_t guessed_effort; /* of the searches that were not counted; it has no limit */
    bool gave_up;      /* the search ran out of effort or memory */
    size_t start, end; /* of the last match */
    size_t next;       /* where the next match may begin */
};

bool weir__regex_next(struct weir_regex_search *search);

/* A group of the last match; 0 is the whole match. False if the group took no part in it. */
bool weir__regex_group(const struct weir_regex_search *search, int64_t group, struct weir_slice *out_text);

/* These append a pattern in another syntax: Java's as PCRE2's, and that of SIMILAR TO as Java's.
 * `escape` is one character, or empty. They return NULL, or a static text that names a problem. */
const char *weir__regex_from_java(struct weir_slice pattern, struct weir_buf *out);
const char *weir__regex_from_similar(struct weir_slice pattern, struct weir_slice escape, struct weir_buf *out);

#endif
