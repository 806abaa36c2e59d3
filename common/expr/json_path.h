/*
 * Paths into JSON texts, and the form in which SQL's JSON functions write values. Nothing builds a
 * tree: a value is a slice of a text that weir__json_value has accepted. Internal to common/expr.
 */
#ifndef WEIR_COMMON_EXPR_JSON_PATH_H
#define WEIR_COMMON_EXPR_JSON_PATH_H

#include "common/base/buf.h"

enum { WEIR_JSON_PATH_STEPS_MAX = 64, WEIR_JSON_WALK_BYTES_MAX = 256 << 20 };

struct weir_json_step {
    enum { WEIR_JSON_MEMBER, WEIR_JSON_ELEMENTS, WEIR_JSON_ALL, WEIR_JSON_LENGTH, WEIR_JSON_FILTER } kind;
    bool at_any_depth;
    struct weir_slice name; /* MEMBER */
    struct weir_slice condition; /* FILTER */
    int64_t first, last;    /* ELEMENTS, both included; negative ones count from the end */
};

struct weir_json_path {
    struct weir_json_step steps[WEIR_JSON_PATH_STEPS_MAX];
    uint32_t count;
    bool lax;
    bool gives_list; /* it can match several values, so its result is an array of them */
};

/* Reads "[lax|strict] $.a[0]"; the path borrows the text. False if it is wrong or not supported. */
bool weir__json_path_parse(struct weir_slice text, struct weir_json_path *out_path);

/* Takes 'text' or "text" off `rest`. False if there is none, or if it has a backslash. */
bool weir__json_scan_quoted(struct weir_slice *rest, struct weir_slice *out_text);

/* Work on the JSON of one row. A walk that has read more than bytes_max stops with a wrong result. */
struct weir_json_walk {
    uint64_t bytes, bytes_max;
    struct weir_buf found, text, members;
    bool rounds; /* numbers are compared and written as doubles, even if that changes their value */
};

void weir__json_walk_fini(struct weir_json_walk *walk);

/* The value that a text consists of, without the blanks around it. Empty if the text is not JSON. */
struct weir_slice weir__json_value(struct weir_slice text);

/* What the path finds in a value from a step on, valid until the next call. Empty if there is nothing. */
struct weir_slice weir__json_find(struct weir_json_walk *walk, const struct weir_json_path *path, uint32_t first_step, struct weir_slice value);

/* Takes the next element or member off `rest`, which is an array or object at first. False at the
 * end. A member's name is a JSON string; an element's is empty. */
struct weir_json_child {
    struct weir_slice name, value;
};
bool weir__json_next_child(struct weir_slice *rest, struct weir_json_child *out_child);

/* The value's last member of this name. Empty if it has none. */
struct weir_slice weir__json_member(struct weir_json_walk *walk, struct weir_slice value, struct weir_slice name);

/* The text of a JSON string, valid until the walk is used again. */
struct weir_slice weir__json_text(struct weir_json_walk *walk, struct weir_slice string);

/* The exact order of two numbers of the form [+-]ddd[.ddd][e[+-]ddd]: negative, 0 or positive. */
int weir__json_number_order(struct weir_slice left, struct weir_slice right);

/* Appends a text as a JSON string. */
void weir__json_put_string(struct weir_buf *out, struct weir_slice text);

/* These append a value without blanks. The first is for what a path has found: members keep their
 * order, and fractions are written as a DOUBLE is unless that changes their value. The second is
 * for what SQL has made: members are sorted by name, and the last one of a name wins. */
void weir__json_put_found(struct weir_json_walk *walk, struct weir_slice value, struct weir_buf *out);
void weir__json_put_sorted(struct weir_json_walk *walk, struct weir_slice value, struct weir_buf *out);

/* --- json_filter.c --- */

/* Takes a condition in parentheses off `rest` and returns it. Empty if it is wrong or not supported. */
struct weir_slice weir__json_filter_scan(struct weir_slice *rest);

/* Whether a condition that weir__json_filter_scan has returned holds with `value` as its @. */
bool weir__json_filter_holds(struct weir_json_walk *walk, struct weir_slice condition, struct weir_slice value);

#endif
