#include "jobmanager/release/release_compare.h"

#include "common/base/secret_scan.h"
#include "common/base/source_map.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/python_behavior.h"
#include "common/plan/spec_call.h"
#include "jobmanager/release/release_text.h"

#include <strings.h>

static bool options_equal(const struct weir_meta_secrets *secrets, const struct weir_option *options, const struct weir_option *others,
                          uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(options[i].key, others[i].key) != 0 ||
            !weir_meta_secrets_texts_equal(secrets, options[i].value, others[i].value, NULL)) {
            return false;
        }
    }
    return true;
}

/* The graph of an earlier release lacks the options that it ignored. None of them is ever hidden. */
static const struct weir_option *next_compared(const struct weir_table_spec *table, uint32_t *idx)
{
    const struct weir_connector_desc *connector = weir_connector_desc_find(weir_slice_str(table->connector));
    while (*idx < table->noptions) {
        const struct weir_option *option = &table->options[(*idx)++];
        const struct weir_option_desc *desc = connector != NULL ? weir_connector_find_option(connector, NULL, option->key) : NULL;
        if (desc == NULL || !desc->was_ignored) {
            return option;
        }
    }
    return NULL;
}

static bool table_options_equal(const struct weir_meta_secrets *secrets, const struct weir_table_spec *table,
                                const struct weir_table_spec *other)
{
    for (uint32_t i = 0, k = 0;;) {
        const struct weir_option *option = next_compared(table, &i), *other_option = next_compared(other, &k);
        if (option == NULL || other_option == NULL || !options_equal(secrets, option, other_option, 1)) {
            return option == NULL && other_option == NULL;
        }
    }
}

static bool tables_equal(const struct weir_meta_secrets *secrets, const struct weir_table_spec *table, const struct weir_table_spec *other)
{
    for (; table != NULL && other != NULL; table = table->error_table, other = other->error_table) {
        if (strcmp(table->name, other->name) != 0 || !table_options_equal(secrets, table, other)) {
            return false;
        }
    }
    return table == other;
}

static const struct weir_table_spec *table_of(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK ? op->u.io.table : weir_call_table(op);
}

/* A graph's tables in order. */
struct table_cursor {
    const struct weir_jobgraph *graph;
    uint32_t vertex, op;
};

/* The next table with this name, or with any name for NULL. */
static const struct weir_table_spec *next_table(struct table_cursor *at, const char *name)
{
    for (; at->vertex < at->graph->nvertices; at->vertex++, at->op = 0) {
        while (at->op < at->graph->vertices[at->vertex].nops) {
            const struct weir_table_spec *table = table_of(at->graph->vertices[at->vertex].ops[at->op++]);
            if (table != NULL && (name == NULL || strcmp(table->name, name) == 0)) {
                return table;
            }
        }
    }
    return NULL;
}

static bool has_table(const struct weir_meta_secrets *secrets, const struct weir_jobgraph *graph, const struct weir_table_spec *table)
{
    struct table_cursor at = {.graph = graph};
    const struct weir_table_spec *found = next_table(&at, table->name);
    while (found != NULL && !tables_equal(secrets, found, table)) {
        found = next_table(&at, table->name);
    }
    return found != NULL;
}

/* A URL in an expression may have a hidden part, which is not compared. */
static bool has_url_in_expression(const struct weir_opspec *op)
{
    struct weir_buf text = {0};
    weir_opspec_format(op, &text);
    bool has_url = memmem(text.data, text.len, "://", 3) != NULL;
    weir_buf_fini(&text);
    return has_url;
}

/* The values that a text hides are in its graph, as options of tables or as job parameters. */
static bool hidden_values_equal(const struct weir_meta_secrets *secrets, const struct weir_jobgraph *running,
                                const struct weir_jobgraph *next)
{
    for (uint32_t v = 0; v < next->nvertices; v++) {
        for (uint32_t i = 0; i < next->vertices[v].nops; i++) {
            const struct weir_table_spec *table = table_of(next->vertices[v].ops[i]);
            if (table != NULL ? !has_table(secrets, running, table) : has_url_in_expression(next->vertices[v].ops[i])) {
                return false;
            }
        }
    }
    uint32_t nparameters = weir_python_behavior_own_parameters(&next->settings);
    return weir_python_behavior_own_parameters(&running->settings) == nparameters &&
           options_equal(secrets, running->settings.parameters, next->settings.parameters, nparameters);
}

/* The marks in a program's script have paths, which depend on the directory that it was run from. */
static const char *without_source_marks(const char *text, struct weir_buf *out)
{
    while (*text != '\0') {
        size_t len = strcspn(text, "\n");
        len += text[len] == '\n';
        if (strncmp(text, WEIR_SOURCE_LINE_MARK, strlen(WEIR_SOURCE_LINE_MARK)) != 0 &&
            strncmp(text, WEIR_SOURCE_FILE_MARK, strlen(WEIR_SOURCE_FILE_MARK)) != 0) {
            weir_buf_put(out, text, len);
        }
        text += len;
    }
    weir_buf_put_u8(out, 0);
    return (const char *)out->data;
}

bool weir_release_is_unchanged(const struct weir_meta_secrets *secrets, struct weir_release_version running,
                               struct weir_release_version next)
{
    struct weir_buf running_text = {0}, next_text = {0};
    bool is_same_text = weir_meta_secrets_texts_equal(secrets, without_source_marks(running.text, &running_text),
                                                      without_source_marks(next.text, &next_text), WEIR_RELEASE_HIDDEN);
    weir_buf_fini(&running_text);
    weir_buf_fini(&next_text);
    return next.text[0] != '\0' && is_same_text &&
           (strstr(running.text, WEIR_RELEASE_HIDDEN) == NULL || hidden_values_equal(secrets, running.graph, next.graph));
}

static bool follows_bare_key(const char *value, struct weir_password password)
{
    const char *start = (const char *)password.text.data;
    size_t len = strlen("key=");
    return (size_t)(start - value) > len && strchr("?&;", *(start - len - 1)) != NULL && strncasecmp(start - len, "key=", len) == 0;
}

/* True if the option has a stored value that may select data, such as `?key=`, `?model_key=` or a header X-Tenant. */
static bool is_ambiguous(const struct weir_option *option)
{
    for (struct weir_password password = {0}; weir_password_next(option->key, option->value, &password);) {
        bool may_select = (password.suspicion & ~(unsigned)WEIR_SUSPECTED_NAME) != 0 || follows_bare_key(option->value, password);
        if (may_select && !weir_password_is_literal(password)) {
            return true;
        }
    }
    return false;
}

static bool ambiguous_options_equal(const struct weir_meta_secrets *secrets, const struct weir_table_spec *older,
                                    const struct weir_table_spec *table)
{
    for (const struct weir_option *option = table->options; option < table->options + table->noptions; option++) {
        const char *value = older != NULL ? weir_table_option(older, option->key) : NULL;
        if (is_ambiguous(option) && (value == NULL || !weir_meta_secrets_texts_equal(secrets, value, option->value, NULL))) {
            return false;
        }
    }
    return true;
}

/* Hints can give each use of a table other options, so the uses are compared in order. */
static bool uses_keep_values(const struct weir_meta_secrets *secrets, struct table_cursor running, struct table_cursor next,
                             const char *name)
{
    for (const struct weir_table_spec *table = next_table(&next, name); table != NULL; table = next_table(&next, name)) {
        if (!ambiguous_options_equal(secrets, next_table(&running, name), table)) {
            return false;
        }
    }
    return true;
}

bool weir_release_keeps_ambiguous_values(const struct weir_meta_secrets *secrets, const struct weir_jobgraph *running,
                                         const struct weir_jobgraph *next)
{
    struct table_cursor at = {.graph = next};
    for (const struct weir_table_spec *table = next_table(&at, NULL); table != NULL; table = next_table(&at, NULL)) {
        if (!uses_keep_values(secrets, (struct table_cursor){.graph = running}, (struct table_cursor){.graph = next}, table->name)) {
            return false;
        }
    }
    return true;
}
