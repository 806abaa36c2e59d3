/*
 * Dashboards' files: whatever the text, a definition or an error that names the file.
 */
#include "common/base/mem.h"
#include "jobmanager/dashboard/panel_cache.h"
#include "tests/fuzz/fuzz.h"

static void *create(void)
{
    return NULL;
}

static void run(void *state, struct weir_slice input)
{
    (void)state;
    static const char name[] = "dashboard.yaml";
    struct weir_panel_cache *cache = NULL;
    struct weir_error err = {0};
    if (weir_panel_cache_create(input, name, &cache, &err) != WEIR_OK) {
        weir_assert(strncmp(err.text, name, sizeof(name) - 1) == 0);
        return;
    }
    weir_assert(weir_slice_eq_str(input, cache->text));
    weir_assert(cache->def->npanels > 0);
    weir_panel_cache_destroy(cache);
}

static const char *const tokens[] = {"- ", ": ", "{", "}", "[", "]", "\"", "'", "`", "\n", "\\0", "job: ", "table: ",
                                     "red: ", "width: ", "<>", ">=", "true", "1e999", "99999999999999999999", NULL};

const struct weir_fuzz_target weir_fuzz_dashboard = {
    .name = "dashboard", .tokens = tokens, .also = "examples/engines", .create = create, .run = run, .destroy = weir_free};
