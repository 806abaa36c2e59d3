/*
 * Many messages list all connectors or all formats. Tests expect CONNECTORS, SINKS, LOOKUPS or FORMATS
 * in the list's place, so that a new connector changes none of them.
 */
#ifndef WEIR_TESTS_LIB_SHORT_LISTS_H
#define WEIR_TESTS_LIB_SHORT_LISTS_H

#include "common/catalog/connector_desc.h"

static inline void weir_test_shorten_lists(char *text)
{
    static const struct {
        const char *word;
        uint32_t roles;
    } lists[] = {{"CONNECTORS", WEIR_ROLE_ALL}, {"SINKS", WEIR_ROLE_SINK}, {"LOOKUPS", WEIR_ROLE_LOOKUP}, {"FORMATS", 0}};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        struct weir_buf list = {0};
        if (lists[i].roles == 0) {
            weir_format_desc_list(&list);
        } else {
            weir_connector_desc_list(lists[i].roles, &list);
        }
        size_t len = strlen(lists[i].word);
        for (char *at; (at = memmem(text, strlen(text), list.data, list.len)) != NULL;) {
            memcpy(at, lists[i].word, len);
            memmove(at + len, at + list.len, strlen(at + list.len) + 1);
        }
        weir_buf_fini(&list);
    }
}

#endif
