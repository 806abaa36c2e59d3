/*
 * The text begins with + or, for an absent place, with -. An entry is T or, if it is unreadable, U.
 * Its name and its text follow, each behind its length and a colon.
 */
#include "common/catalog/catalog_answer.h"

#include <stdlib.h>

void weir_catalog_answer_encode(const struct weir_catalog_answer *answer, struct weir_buf *out)
{
    weir_buf_put_str(out, answer->is_absent ? "-" : "+");
    for (uint32_t i = 0; i < answer->entries.count; i++) {
        const struct weir_catalog_entry *entry = &answer->entries.items[i];
        weir_buf_put_fmt(out, "%c%zu:%s%zu:%s", entry->is_unreadable ? 'U' : 'T', strlen(entry->name), entry->name, strlen(entry->text),
                         entry->text);
    }
}

/* NULL if the text is damaged. */
static const char *take_field(const char **rest, struct weir_arena *arena)
{
    enum { DIGITS_MAX = 9 };
    size_t digits = strspn(*rest, "0123456789");
    if (digits == 0 || digits > DIGITS_MAX || (*rest)[digits] != ':') {
        return NULL;
    }
    size_t len = strtoul(*rest, NULL, 10);
    const char *field = *rest + digits + 1;
    if (strnlen(field, len) != len) {
        return NULL;
    }
    *rest = field + len;
    return weir_arena_strndup(arena, field, len);
}

static int compare_names(const void *left, const void *right)
{
    return strcmp(((const struct weir_catalog_entry *)left)->name, ((const struct weir_catalog_entry *)right)->name);
}

bool weir_catalog_answer_decode(const char *text, struct weir_arena *arena, struct weir_catalog_answer *out_answer)
{
    struct weir_catalog_answer answer = {.is_absent = text[0] == '-'};
    if (text[0] != '+' && text[0] != '-') {
        return false;
    }
    for (const char *rest = text + 1; *rest != '\0';) {
        char kind = *rest++;
        struct weir_catalog_entry entry = {.name = take_field(&rest, arena), .is_unreadable = kind == 'U'};
        entry.text = entry.name != NULL ? take_field(&rest, arena) : NULL;
        if (entry.text == NULL || (kind != 'T' && kind != 'U')) {
            return false;
        }
        WEIR_SQL_ADD(arena, answer.entries, entry);
    }
    if (answer.entries.count > 0) {
        qsort(answer.entries.items, answer.entries.count, sizeof(*answer.entries.items), compare_names);
    }
    *out_answer = answer;
    return true;
}

const struct weir_catalog_entry *weir_catalog_answer_find(const struct weir_catalog_answer *answer, const char *name)
{
    const struct weir_catalog_entry wanted = {.name = name};
    return answer->entries.count == 0 ? NULL
                                      : bsearch(&wanted, answer->entries.items, answer->entries.count, sizeof(wanted), compare_names);
}
