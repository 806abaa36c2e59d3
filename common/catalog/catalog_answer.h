/*
 * A TaskManager's answer to a question about an outside catalog (question.h). It is a text that says
 * whether the place exists, and then lists entries. Names may have any character but NUL. Pure.
 */
#ifndef WEIR_COMMON_CATALOG_CATALOG_ANSWER_H
#define WEIR_COMMON_CATALOG_CATALOG_ANSWER_H

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/sql/sql_ast.h"

struct weir_catalog_entry {
    const char *name;
    const char *text;   /* as the answer to WEIR_QUESTION_COLUMNS; empty in a mere list of names */
    bool is_unreadable; /* the text says instead why the table cannot be described */
};
WEIR_SQL_LIST(weir_catalog_entries, struct weir_catalog_entry);

struct weir_catalog_answer {
    bool is_absent;
    struct weir_catalog_entries entries;
};

void weir_catalog_answer_encode(const struct weir_catalog_answer *answer, struct weir_buf *out);

/* The entries lie in the arena, sorted by name. False if the text is no such answer. */
bool weir_catalog_answer_decode(const char *text, struct weir_arena *arena, struct weir_catalog_answer *out_answer);

/* NULL if there is none. */
const struct weir_catalog_entry *weir_catalog_answer_find(const struct weir_catalog_answer *answer, const char *name);

#endif
