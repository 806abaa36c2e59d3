#include "common/store/s3_xml.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistr.h>

enum { TAG_BYTES = 64, UTF8_BYTES = 4, LAST_CODE_POINT = 0x10FFFF };

/* Moves `rest` behind the next such tag, and gives what stood before the tag. */
static bool pass_tag(struct weir_slice *rest, const char *opening, const char *name, struct weir_slice *out_before)
{
    char tag[TAG_BYTES];
    size_t len = (size_t)snprintf(tag, sizeof(tag), "%s%s>", opening, name);
    const uint8_t *found = rest->len == 0 ? NULL : memmem(rest->data, rest->len, tag, len);
    if (found == NULL) {
        return false;
    }
    *out_before = weir_slice(rest->data, (size_t)(found - rest->data));
    *rest = weir_slice(found + len, rest->len - out_before->len - len);
    return true;
}

bool weir__s3_xml_next(struct weir_slice *rest, const char *name, struct weir_slice *out_content)
{
    struct weir_slice skipped;
    return pass_tag(rest, "<", name, &skipped) && pass_tag(rest, "</", name, out_content);
}

/* The character that a reference such as "amp" or "#x41" stands for, or 0. */
static uint32_t character_of(const char *reference)
{
    static const char *const names[] = {"amp", "lt", "gt", "quot", "apos"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(reference, names[i]) == 0) {
            return (uint8_t)"&<>\"'"[i];
        }
    }
    if (reference[0] != '#') {
        return 0;
    }
    char *end = NULL;
    unsigned long code = reference[1] == 'x' ? strtoul(reference + 2, &end, 16) : strtoul(reference + 1, &end, 10);
    return *end == '\0' && code <= LAST_CODE_POINT ? (uint32_t)code : 0;
}

const char *weir__s3_xml_text(struct weir_slice xml, const char *name, struct weir_arena *arena)
{
    struct weir_slice content;
    if (!weir__s3_xml_next(&xml, name, &content)) {
        return "";
    }
    char *text = weir_arena_strndup(arena, content.data, content.len);
    char *to = text; /* no character is longer than its reference */
    for (char *from = text; *from != '\0';) {
        if (*from++ != '&') {
            *to++ = from[-1];
            continue;
        }
        uint32_t character = character_of(strsep(&from, ";"));
        int len = from == NULL || character == 0 ? -1 : u8_uctomb((uint8_t *)to, character, UTF8_BYTES);
        if (len < 0) {
            return "";
        }
        to += len;
    }
    *to = '\0';
    return text;
}
