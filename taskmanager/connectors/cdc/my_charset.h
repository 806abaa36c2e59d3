/*
 * The log has each text in its column's character set, and a SELECT gives it as UTF-8. For the sets
 * that are not Unicode, the server itself says what each character becomes, since libraries disagree
 * with it about some. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_CHARSET_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_CHARSET_H

#include "common/base/buf.h"

enum weir_my_encoding { WEIR_MY_BINARY, WEIR_MY_UTF8, WEIR_MY_UCS2, WEIR_MY_UTF16, WEIR_MY_UTF16LE, WEIR_MY_UTF32, WEIR_MY_LISTED };

enum { WEIR_MY_CHARSET_NAME_BYTES_MAX = 32, WEIR_MY_CHARACTERS_MAX = 1 << 17 };

struct weir_my_character {
    uint32_t bytes; /* one to four, as a number */
    uint32_t code;
};

struct weir_my_charset {
    char name[WEIR_MY_CHARSET_NAME_BYTES_MAX + 1];
    enum weir_my_encoding encoding;

    /* LISTED */
    struct weir_my_character *characters; /* sorted */
    size_t count, cap;
    size_t same_count; /* so many characters from 0 on are what they are in UTF-8 */
};

/* False if the name is none that may stand in a statement. */
bool weir__my_charset_init(struct weir_my_charset *charset, struct weir_slice name);
void weir__my_charset_fini(struct weir_my_charset *charset);

/* Appends a SELECT that lists the characters of a LISTED set in their order: each one's bytes, and its UTF-8. */
void weir__my_charset_put_question(const struct weir_my_charset *charset, struct weir_buf *sql);

/* Takes one row of the answer. False if it is none. */
bool weir__my_charset_learn(struct weir_my_charset *charset, struct weir_slice bytes, struct weir_slice utf8);

/* Returns the text as UTF-8, which is either the text itself or all of `scratch`. */
struct weir_slice weir__my_charset_convert(const struct weir_my_charset *charset, struct weir_slice text, struct weir_buf *scratch);

#endif
