#include "client/embedded/testing/test_script.h"

#include "client/sql/script_files.h"
#include "client/submission.h"
#include "common/base/assert.h"
#include "common/base/clock.h"
#include "common/base/source_map.h"
#include "common/base/vec.h"
#include "common/plan/spec_call.h"
#include "common/plan/table_facts.h"
#include "jobmanager/jobfile/jobfile.h"
#include "jobmanager/sql/sql_plan.h"
#include "proto/plan_codec.h"

/* Checkpoints are taken after each step, whatever this says. Operators only ask whether it is 0. */
enum { CHECKPOINT_INTERVAL_MS = 1000 };

struct planning {
    struct weir_test_script *script;
    const struct weir_config *config;
    struct weir_script_files files;
    struct weir_local_hosts *hosts;
    const struct weir_code_files *code;
    struct weir_answers answers;
    struct weir_buf text;
    struct weir_buf problems;
    bool is_wide; /* the second planning is under way */
};

const char *weir_test_table_name(const struct weir_table_spec *table)
{
    return weir_table_facts(table).is_result ? "" : table->name;
}

const struct weir_test_use *weir_test_script_find(const struct weir_test_script *script, const char *name, enum weir_op_tag tag)
{
    for (size_t i = 0; i < script->nuses; i++) {
        if (script->uses[i].op->tag == tag && strcmp(script->uses[i].name, name) == 0) {
            return &script->uses[i];
        }
    }
    return NULL;
}

static void add_use(struct planning *planning, const struct weir_jobgraph *graph, const struct weir_opspec *op)
{
    struct weir_test_script *script = planning->script;
    const struct weir_table_spec *table = op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK ? op->u.io.table : weir_call_table(op);
    if (table == NULL || strcmp(table->connector, WEIR_VALUES_CONNECTOR) == 0) {
        return;
    }
    const char *name = weir_test_table_name(table);
    const struct weir_test_use *earlier = weir_test_script_find(script, name, op->tag);
    if (earlier != NULL && name[0] == '\0') {
        weir_buf_put_fmt(&planning->problems, "%s: a script with more than one SELECT cannot be tested yet\n", script->name);
    } else if (earlier != NULL &&
               (strcmp(earlier->table->connector, table->connector) != 0 ||
                weir_schema_count(weir_table_physical(earlier->table)) != weir_schema_count(weir_table_physical(table)))) {
        weir_buf_put_fmt(&planning->problems, "%s: two tables are called `%s`, and a test cannot tell them apart yet\n", script->name,
                         name);
    }
    script->has_idle_timeout |= op->tag == WEIR_OP_SOURCE && weir_connector_idle_timeout_ms(table, graph->settings.idle_timeout_ms) > 0;
    script->uses = weir_vec_grow(script->uses, &script->uses_cap, sizeof(*script->uses), script->nuses + 1);
    script->uses[script->nuses++] = (struct weir_test_use){.name = name, .op = op, .table = table};
}

/* The graph passes the codec, as on its way to a TaskManager. It starts from no savepoint. */
static void add_graph(struct planning *planning, struct weir_jobgraph *graph, size_t idx)
{
    struct weir_test_script *script = planning->script;
    graph->settings.level = WEIR_LEVEL_NEWEST;
    graph->settings.checkpoint_interval_ms = CHECKPOINT_INTERVAL_MS;
    graph->settings.start = (struct weir_job_start){0};
    struct weir_buf bytes = {0};
    weir_plan_encode(graph, &bytes);
    struct weir_slice encoded = weir_arena_slice(script->arena, weir_buf_slice(&bytes));
    weir_buf_fini(&bytes);
    if (planning->is_wide) {
        weir_assert(idx < script->njobs);
        script->jobs[idx].wide = encoded;
        return;
    }
    struct weir_test_job job = {.narrow = encoded};
    struct weir_error err;
    if (weir_plan_decode(encoded, &job.graph, &err) != WEIR_OK) {
        weir_buf_put_fmt(&planning->problems, "%s: %s\n", script->name, err.text);
        return;
    }
    script->jobs = weir_vec_grow(script->jobs, &script->jobs_cap, sizeof(*script->jobs), script->njobs + 1);
    script->jobs[script->njobs++] = job;
    for (uint32_t v = 0; v < job.graph->nvertices; v++) {
        for (uint32_t i = 0; i < job.graph->vertices[v].nops; i++) {
            add_use(planning, job.graph, job.graph->vertices[v].ops[i]);
        }
    }
}

/* The plan still has questions if some are not about functions. */
static struct weir_sql_plan *plan_create(struct planning *planning, uint32_t parallelism)
{
    const struct weir_sql_request request = {.text = weir_buf_slice(&planning->text),
                                             .file_name = planning->files.names[0],
                                             .parallelism = parallelism,
                                             .defaults = planning->config,
                                             .clock = weir_clock_real(),
                                             .answers = &planning->answers,
                                             .gets_state = true,
                                             .reads_tables_apart = true,
                                             .files = planning->code};
    for (int round = 0;; round++) {
        struct weir_sql_plan *plan = weir_sql_plan_create(&request);
        bool is_answered = plan->questions.count > 0 && round < WEIR_QUESTION_ROUNDS_MAX;
        for (uint32_t i = 0; is_answered && i < plan->questions.count; i++) {
            is_answered = weir_local_hosts_answer(planning->hosts, plan->questions.items[i].bytes, &planning->answers);
        }
        if (!is_answered) {
            return plan;
        }
        weir_sql_plan_destroy(plan);
    }
}

static void plan_script(struct planning *planning, uint32_t parallelism)
{
    struct weir_sql_plan *plan = plan_create(planning, parallelism);
    if (plan->questions.count > 0) {
        weir_buf_put_fmt(&planning->problems, "%s: a table without declared columns cannot be tested yet; write out its columns\n",
                         planning->script->name);
    } else if (plan->problems.count > 0) {
        weir_sql_problems_format(&plan->problems, &planning->problems);
    }
    size_t count = 0;
    for (uint32_t i = 0; i < plan->nresults && planning->problems.len == 0; i++) {
        if (plan->results[i].graph != NULL) {
            add_graph(planning, plan->results[i].graph, count++);
        }
    }
    weir_sql_plan_destroy(plan);
}

static void plan_job_file(struct planning *planning, uint32_t parallelism)
{
    struct weir_jobgraph *graph = NULL;
    struct weir_error err;
    if (weir_jobfile_plan(weir_buf_slice(&planning->text), planning->script->name, parallelism, planning->config, &graph, &err) !=
        WEIR_OK) {
        weir_buf_put_fmt(&planning->problems, "%s\n", err.text);
        return;
    }
    add_graph(planning, graph, 0);
    weir_jobgraph_destroy(graph);
}

static void read_extras(const struct weir_sql_answer *answer, struct weir_test_use *use, struct weir_arena *arena)
{
    enum { EXTRAS_COLUMN = 4 };
    use->extras = weir_arena_zalloc(arena, (answer->nrows + 1) * sizeof(*use->extras));
    for (size_t i = 0; i < answer->nrows; i++) {
        const char *name = weir_arena_strdup(arena, answer->cells[i * answer->ncolumns]);
        const char *extras = answer->cells[i * answer->ncolumns + EXTRAS_COLUMN];
        if (extras == NULL || extras[0] == '\0') {
            continue;
        }
        struct weir_test_column *column = &use->extras[use->nextras++];
        const char *quote = strchr(extras, '\'');
        column->name = name;
        if (strncmp(extras, "METADATA", strlen("METADATA")) == 0) {
            column->metadata = quote != NULL ? weir_arena_strndup(arena, quote + 1, strcspn(quote + 1, "'")) : name;
        }
    }
}

/* A graph knows metadata only by the connector's keys, and only what the job reads. DESCRIBE has the
 * names, unless the table is out of reach at the script's end. A row cannot give metadata then. */
static void describe_source(struct planning *planning, struct weir_test_use *use)
{
    size_t len = planning->text.len;
    weir_buf_put_str(&planning->text, "\n;DESCRIBE `");
    for (const char *at = use->name; *at != '\0'; at++) {
        weir_buf_put_fmt(&planning->text, "%c%s", *at, *at == '`' ? "`" : "");
    }
    weir_buf_put_str(&planning->text, "`");
    struct weir_sql_plan *plan = plan_create(planning, 1);
    if (plan->nresults > 0) {
        read_extras(&plan->results[plan->nresults - 1].answer, use, planning->script->arena);
    }
    weir_sql_plan_destroy(plan);
    planning->text.len = len;
}

static void plan_all(struct planning *planning)
{
    struct weir_test_script *script = planning->script;
    bool is_sql = weir_submission_is_sql(planning->files.names[0], weir_buf_slice(&planning->text));
    void (*plan)(struct planning *, uint32_t) = is_sql ? plan_script : plan_job_file;
    plan(planning, 1);
    if (planning->problems.len == 0 && script->njobs == 0) {
        weir_buf_put_fmt(&planning->problems, "%s: there is no INSERT or SELECT to test\n", script->name);
    }
    uint32_t parallelism = WEIR_TEST_WIDE_PARALLELISM;
    for (size_t i = 0; i < script->njobs; i++) {
        uint32_t max = script->jobs[i].graph->settings.max_parallelism;
        parallelism = max < parallelism ? max : parallelism;
    }
    planning->is_wide = true;
    if (planning->problems.len == 0) {
        plan(planning, parallelism);
    }
    for (size_t i = 0; is_sql && planning->problems.len == 0 && i < script->nuses; i++) {
        if (weir_test_script_find(script, script->uses[i].name, WEIR_OP_SOURCE) == &script->uses[i]) {
            describe_source(planning, &script->uses[i]);
        }
    }
}

struct weir_test_script *weir_test_script_create(const struct weir_options *options, const struct weir_config *config,
                                                 struct weir_local_hosts *hosts, struct weir_buf *problems)
{
    struct weir_test_script *script = weir_calloc(1, sizeof(*script));
    script->arena = weir_arena_create(0);
    script->name = weir_arena_strdup(script->arena, options->operands[options->noperands - 1]);
    struct planning planning = {.script = script, .config = config, .hosts = hosts};
    struct weir_error err;
    if (weir_script_files_read(&planning.files, options, NULL, &planning.text, &err) != WEIR_OK ||
        weir_local_hosts_add_script(hosts, weir_buf_slice(&planning.text), planning.files.names[0], &planning.files, &planning.code,
                                    &err) != WEIR_OK) {
        weir_buf_put_fmt(problems, "%s\n", err.text);
        weir_test_script_destroy(script);
        script = NULL;
    } else {
        script->launcher = weir_local_hosts_launcher(hosts);
        script->source_map = weir_source_map_extract(weir_buf_slice(&planning.text), script->arena);
        plan_all(&planning);
    }
    if (planning.problems.len > 0) {
        weir_buf_put_u8(&planning.problems, 0);
        char *translated = weir_script_files_translate_copy(&planning.files, (const char *)planning.problems.data);
        weir_buf_put_str(problems, translated);
        weir_free(translated);
        weir_test_script_destroy(script);
        script = NULL;
    }
    weir_answers_fini(&planning.answers);
    weir_buf_fini(&planning.problems);
    weir_buf_fini(&planning.text);
    return script;
}

void weir_test_script_destroy(struct weir_test_script *script)
{
    if (script == NULL) {
        return;
    }
    for (size_t i = 0; i < script->njobs; i++) {
        weir_jobgraph_destroy(script->jobs[i].graph);
    }
    weir_free(script->jobs);
    weir_free(script->uses);
    weir_arena_destroy(script->arena);
    weir_free(script);
}
