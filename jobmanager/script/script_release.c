#include "jobmanager/script/script_release.h"

#include "common/base/arena.h"
#include "common/catalog/secret.h"
#include "common/sql/sql_code_paths.h"
#include "jobmanager/api/jm_commands.h"
#include "jobmanager/release/release_definitions.h"
#include "jobmanager/release/release_text.h"

static bool has_other_jobs(const struct weir_sql_plan *plan, uint32_t statement)
{
    for (uint32_t i = 0; i < plan->nresults; i++) {
        if (i != statement && (plan->results[i].kind != WEIR_SQL_RESULT_DONE || plan->results[i].skipped_job != NULL)) {
            return true;
        }
    }
    return false;
}

/* A script with several jobs is cut down to one job and the definitions before it, so that the text
 * can be released again. */
static void put_script(const struct weir_script *script, uint32_t statement, struct weir_buf *out)
{
    const struct weir_sql_plan *plan = script->plan;
    weir_buf_put_slice(out, script->session);
    if (!has_other_jobs(plan, statement)) {
        weir_release_text_put_sql(plan->problems.text, (struct weir_expr_pos){.line = 1, .column = 1}, plan->keeper.edits, out);
        return;
    }
    for (uint32_t i = 0; i <= statement && out->len <= WEIR_RELEASE_TEXT_BYTES_MAX; i++) {
        const struct weir_sql_result *result = &plan->results[i];
        if (i == statement || (result->kind == WEIR_SQL_RESULT_DONE && result->skipped_job == NULL && result->change.count == 0)) {
            weir_release_text_put_sql(weir_slice_str(result->text), result->pos, plan->keeper.edits, out);
            weir_buf_put_str(out, ";\n");
        }
    }
}

void weir_script_release_describe(const struct weir_script *script, uint32_t statement, struct weir_arena *arena,
                                  struct weir_ha_release *release)
{
    struct weir_buf text = {0};
    if (script->plan->results[statement].own_text != NULL) {
        weir_buf_put_str(&text, script->plan->results[statement].own_text);
    } else if (script->session.len <= WEIR_RELEASE_TEXT_BYTES_MAX) {
        put_script(script, statement, &text);
    }
    if (script->files.count > 0) { /* so the text shows when the code has changed, and needs no upload to be released again */
        struct weir_buf with_paths = text;
        text = (struct weir_buf){0};
        weir_sql_code_paths_replace(weir_buf_slice(&with_paths), &script->files, &text);
        weir_buf_fini(&with_paths);
    }
    const struct weir_sql_result *result = &script->plan->results[statement];
    struct weir_sql_definitions used = has_other_jobs(script->plan, statement) ? result->left : result->found; /* see put_script */
    release->definitions = weir_release_definitions_encode(used.items, used.count, arena);
    release->language = WEIR_RELEASE_SQL;
    release->text = weir_release_text_hide(weir_buf_slice(&text), WEIR_RELEASE_SQL, arena);
    release->explain = weir_release_text_hide(weir_slice_str(script->plan->results[statement].explain), WEIR_RELEASE_SQL, arena);
    weir_buf_fini(&text);
}

/* The options of the graph that name stored secrets know their places in the job file. */
static struct weir_secret_edits find_edits(const struct weir_jobgraph *graph, struct weir_arena *arena)
{
    struct weir_secret_edits edits = {0};
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        for (uint32_t k = 0; k < graph->vertices[v].nops; k++) {
            const struct weir_opspec *op = graph->vertices[v].ops[k];
            const struct weir_table_spec *table = op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK ? op->u.io.table : NULL;
            for (; table != NULL; table = table->error_table) {
                for (uint32_t i = 0; i < table->noptions; i++) {
                    if (strstr(table->options[i].value, WEIR_SECRET_HEAD) != NULL) {
                        WEIR_SQL_ADD(arena, edits, table->options[i]);
                    }
                }
            }
        }
    }
    return edits;
}

void weir_script_release_describe_job_file(struct weir_slice text, const struct weir_jobgraph *graph, struct weir_arena *arena,
                                           struct weir_ha_release *release)
{
    struct weir_buf explain = {0};
    weir_jobgraph_format(graph, &explain);
    release->language = WEIR_RELEASE_YAML;
    release->text = weir_release_text_hide_job_file(text, find_edits(graph, arena), arena);
    release->explain = weir_release_text_hide(weir_buf_slice(&explain), WEIR_RELEASE_SQL, arena);
    weir_buf_fini(&explain);
}

bool weir_script_release_keep(struct weir_jm *jm, const char *user, const struct weir_script *script, uint32_t statement,
                              weir_jm_done_fn *done, void *ctx)
{
    struct weir_ha_release first = {.job_id = script->jobs[statement].id, .user = user, .parallelism = script->parallelism};
    if (script->plan->results[statement].kind != WEIR_SQL_RESULT_JOB || !weir_jm_releases_wants_text(jm, first.job_id)) {
        return false;
    }
    struct weir_arena *arena = weir_arena_create(0);
    weir_script_release_describe(script, statement, arena, &first);
    weir_jm_releases_keep_text(jm, &first, done, ctx);
    weir_arena_destroy(arena);
    return true;
}
