/* Outside catalogs in the planner, against a made-up server that answers its questions. */
#include "jobmanager/sql/outside_table.h"

#include "common/base/level.h"
#include "common/catalog/copy_marks.h"
#include "jobmanager/sql/copy_tables.h"
#include "jobmanager/sql/database_copy.h"
#include "jobmanager/sql/sql_plan.h"
#include "proto/question_codec.h"

#include <check.h>
#include <fnmatch.h>

#define CATALOG(name, more) \
    "CREATE CATALOG " name " WITH ('type' = 'jdbc', 'base-url' = 'jdbc:postgresql://" name ":5432', 'default-database' = 'main'" more ");"
#define BOTH CATALOG("shop", "") CATALOG("mart", "")
#define CHANGES \
    "CREATE CATALOG log WITH ('type' = 'postgres-cdc', 'hostname' = 'shop', 'username' = 'u', 'database-name' = 'd', 'password' = 'tiger');"
#define LAKE "CREATE CATALOG lake WITH ('type' = 'iceberg', 'catalog-type' = 'rest', 'uri' = 'http://shop');"
#define ICEBERG(options) "CREATE CATALOG c WITH ('type' = 'iceberg', " options ")"
#define REPLACE "DROP TABLE IF EXISTS lake.main.orders; CREATE TABLE lake.main.orders AS SELECT 1 AS id;"
#define FOLLOW "CREATE DATABASE mart.main WITH ('sink.max-retries' = '3') AS DATABASE log.main INCLUDING ALL TABLES EXCLUDING TABLE 'maps'"
#define CHECKPOINTS "SET 'execution.checkpointing.interval' = '1 s'; SET 'state.checkpoints.dir' = '/saved';"
#define COPY "CREATE DATABASE mart.main AS DATABASE shop.main "
#define ORDERS "CREATE TABLE found (id BIGINT NOT NULL, note VARCHAR(9) NOT NULL, PRIMARY KEY (id) NOT ENFORCED)"
#define ASSERT_HAS(text, part) ck_assert_msg(strstr(text, part) != NULL, "\"%s\" lacks \"%s\"", text, part)

/* Each server has the one database `main`. */
static struct table {
    const char *server, *name, *text;
    bool is_unreadable;
} tables[8];

static struct weir_config *defaults;
static struct weir_sql_plan *plan;
static struct weir_sql_request request;
static struct weir_stored_catalog stored;
static struct weir_arena *kept; /* what outlives a plan */
static uint32_t asked;
static struct weir_running_copy running;
static struct weir_jobgraph *running_graph;

static void setup(void)
{
    defaults = weir_config_create();
    kept = weir_arena_create(0);
    plan = NULL;
    running_graph = NULL;
    stored = (struct weir_stored_catalog){0};
    request = (struct weir_sql_request){.file_name = "sql", .defaults = defaults, .catalog = &stored};
    memset(tables, 0, sizeof(tables));
    tables[0] = (struct table){"shop", "orders", ORDERS, false};
    tables[1] = (struct table){"shop", "it's `odd`", ORDERS, false};
    tables[2] = (struct table){"shop", "maps", "column \"area\" is geometry", true};
}

static void teardown(void)
{
    weir_sql_plan_destroy(plan);
    weir_jobgraph_destroy(running_graph);
    weir_stored_catalog_fini(&stored);
    weir_arena_destroy(kept);
    weir_config_destroy(defaults);
}

static struct weir_question decode(struct weir_slice bytes)
{
    struct weir_question question;
    struct weir_error err;
    ck_assert_int_eq(weir_question_decode(bytes, plan->owner->arena, &question, &err), WEIR_OK);
    return question;
}

static void answer(struct weir_slice bytes, struct weir_answers *answers)
{
    struct weir_question question = decode(bytes);
    struct weir_catalog_answer found = {.is_absent = strcmp(question.database, "main") != 0};
    bool tries = question.kind == WEIR_QUESTION_TRY_TABLE;
    bool identifies = question.kind == WEIR_QUESTION_IDENTITY;
    ck_assert(tries || identifies || question.kind <= WEIR_QUESTION_SHAPES); /* (QUESTION-1) */
    if (tries && memmem(question.definition.data, question.definition.len, "DATE", 4) != NULL) {
        WEIR_SQL_ADD(plan->owner->arena, found.entries, ((struct weir_catalog_entry){question.table.name, "it has no dates", true}));
    }
    for (const struct table *table = tables; !tries && question.kind != WEIR_QUESTION_DATABASES && !found.is_absent && table->name != NULL;
         table++) {
        bool is_meant = (question.kind != WEIR_QUESTION_SHAPE && !identifies) || strcmp(table->name, question.table.name) == 0;
        const char *url = weir_table_option(&question.table, strcmp(question.table.connector, "iceberg") == 0 ? "uri" : "url");
        if (is_meant && strstr(url != NULL ? url : weir_table_option(&question.table, "hostname"), table->server) != NULL) {
            WEIR_SQL_ADD(plan->owner->arena, found.entries, ((struct weir_catalog_entry){table->name, table->text, table->is_unreadable}));
        }
    }
    if (question.kind == WEIR_QUESTION_DATABASES) {
        WEIR_SQL_ADD(plan->owner->arena, found.entries, ((struct weir_catalog_entry){.name = "main", .text = ""}));
    }
    struct weir_buf text = {0};
    weir_catalog_answer_encode(&found, &text);
    weir_buf_put_str(&text, strcmp(question.database, "damaged") == 0 ? "T9:" : "");
    weir_answers_add(answers, bytes, WEIR_ANSWER_GIVEN, weir_buf_slice(&text));
    weir_buf_fini(&text);
    asked++;
}

/* Returns the first problem, or "". The session and the stored catalog go on to the next script. */
static const char *run(const char *text)
{
    struct weir_answers answers = {0};
    request.text = weir_slice_str(text);
    request.answers = &answers;
    request.run_id++;
    asked = 0;
    do {
        struct weir_sql_plan *next = weir_sql_plan_create(&request);
        weir_sql_plan_destroy(plan);
        plan = next;
        request.session = plan->session;
        for (uint32_t i = 0; i < plan->questions.count; i++) {
            answer(plan->questions.items[i].bytes, &answers);
        }
    } while (plan->questions.count > 0);
    for (uint32_t i = 0; i < plan->nresults; i++) {
        (void)weir_stored_catalog_apply(&stored, plan->results[i].change);
    }
    request.answers = NULL;
    weir_answers_fini(&answers);
    return plan->problems.count > 0 ? plan->problems.items[0].message : "";
}

static const struct weir_sql_result *result_of(const char *text)
{
    ck_assert_str_eq(run(text), "");
    return &plan->results[plan->nresults - 1];
}

static const char *first_column(const char *text)
{
    const struct weir_sql_answer *rows = &result_of(text)->answer;
    const char *joined = "";
    for (size_t i = 0; i < rows->nrows; i++) {
        joined = weir_arena_fmt(plan->owner->arena, "%s%s%s", joined, i == 0 ? "" : "|", rows->cells[i * rows->ncolumns]);
    }
    return joined;
}

static const struct weir_table_spec *find_table(const struct weir_jobgraph *graph, enum weir_op_tag tag, const char *name)
{
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            if (vertex->ops[i]->tag == tag && strcmp(vertex->ops[i]->u.io.table->name, name) == 0) {
                return vertex->ops[i]->u.io.table;
            }
        }
    }
    return NULL;
}

START_TEST(a_definition_asks_nobody_and_lasts_for_the_session)
{
    ck_assert_str_eq(first_column(BOTH "USE CATALOG shop; SHOW CATALOGS"), "cluster|default_catalog|mart|shop");
    ck_assert_uint_eq(asked, 0);
    ck_assert_str_eq(first_column("SHOW CURRENT DATABASE"), "main");
    ck_assert_str_eq(first_column("CREATE TEMPORARY VIEW v AS SELECT * FROM orders; SHOW TABLES"), "it's `odd`|maps|orders|v");
    ck_assert_str_eq(first_column("USE CATALOG default_catalog; DESCRIBE shop.main.v"), "id|note");
    ck_assert_str_eq(first_column("SHOW DATABASES FROM shop"), "main");
    ck_assert_str_eq(first_column("DROP CATALOG shop; DROP CATALOG IF EXISTS shop; SHOW CATALOGS"), "cluster|default_catalog|mart");
    ASSERT_HAS(run("SELECT * FROM shop.main.orders"), "there is no catalog `shop`");
}
END_TEST

START_TEST(a_table_has_the_options_of_its_catalog_and_its_hint)
{
    const struct weir_sql_result *result =
        result_of(BOTH "SELECT shop.main.`it's ``odd```.id FROM shop.main.`it's ``odd``` /*+ OPTIONS('scan.fetch-size' = '7') */");
    const struct weir_table_spec *table = find_table(result->graph, WEIR_OP_SOURCE, "it's `odd`");
    ck_assert_str_eq(weir_table_option(table, "url"), "jdbc:postgresql://shop:5432");
    ck_assert_str_eq(weir_table_option(table, "catalog-database"), "main");
    ck_assert_str_eq(weir_table_option(table, "table-name"), "it's `odd`");
    ck_assert_str_eq(weir_table_option(table, "scan.fetch-size"), "7");
    ck_assert_uint_eq(asked, 1);
}
END_TEST

/* (OUTSIDE-1) */
START_TEST(a_stored_password_serves_all_tables_and_no_other_server)
{
    const char *shown = first_column("USE CATALOG cluster;" CATALOG("shop", ", 'password' = 'tiger'") "SHOW CREATE CATALOG shop");
    ASSERT_HAS(shown, "'base-url' = 'jdbc:postgresql://shop:5432',\n  'default-database' = 'main',\n  'password' = '${secret:");
    ck_assert_ptr_null(strstr(stored.entries[0].text, "tiger"));
    request.session = (struct weir_slice){0};
    const struct weir_table_spec *table = find_table(result_of("SELECT * FROM shop.main.orders")->graph, WEIR_OP_SOURCE, "orders");
    ASSERT_HAS(stored.entries[0].text, weir_table_option(table, "password"));
    ASSERT_HAS(run("SELECT * FROM shop.main.orders /*+ OPTIONS('url' = 'jdbc:postgresql://other:5432') */"), "given for another server");
    ck_assert_str_eq(run("CREATE VIEW cluster.default_database.v AS SELECT id FROM shop.main.orders"), "");
    ck_assert_str_eq(first_column("DROP CATALOG shop; SHOW CATALOGS"), "cluster|default_catalog");
    ck_assert_str_eq(first_column("SHOW TABLES FROM cluster.default_database"), "v");
}
END_TEST

START_TEST(a_job_makes_its_table_and_the_script_sees_it)
{
    ck_assert_str_eq(first_column(BOTH "CREATE TABLE mart.fresh.t (PRIMARY KEY (id) NOT ENFORCED) WITH ('sink.max-retries' = '3') AS "
                                       "SELECT id, 1 AS one FROM shop.main.orders; INSERT INTO mart.fresh.t VALUES (1, 2); "
                                       "SHOW TABLES FROM mart.fresh"),
                     "t");
    for (uint32_t i = 2; i < 4; i++) {
        const struct weir_table_spec *table = find_table(plan->results[i].graph, WEIR_OP_SINK, "t");
        ck_assert_str_eq(weir_table_option(table, WEIR_MARK_MAKE), "fresh");
        ck_assert_str_eq(weir_table_option(table, "sink.max-retries"), "3");
        ck_assert_uint_eq(table->nprimary_key, 1);
        ck_assert_ptr_null(plan->results[i].clash);
        ck_assert_uint_eq(plan->results[i].order.len, 0);
    }
    ck_assert_uint_eq(find_table(result_of("CREATE TABLE mart.main.t AS TABLE shop.main.orders")->graph, WEIR_OP_SINK, "t")->nprimary_key,
                      1);
    ck_assert_uint_eq(
        find_table(result_of("CREATE TABLE mart.main.t AS SELECT * FROM shop.main.orders")->graph, WEIR_OP_SINK, "t")->nprimary_key, 0);
    ASSERT_HAS(result_of("CREATE TABLE shop.main.orders AS SELECT 1 AS id")->clash, "`shop`.`main`.`orders` exists already");
    ck_assert(!plan->results[plan->nresults - 1].accepts_clash);
    const struct weir_sql_result *adding = result_of("CREATE TABLE IF NOT EXISTS shop.main.orders AS SELECT 1 AS id");
    ASSERT_HAS(adding->clash, "keeps the rows that the query does not replace");
    ck_assert(adding->accepts_clash);
    ck_assert_str_eq(first_column("CREATE TABLE IF NOT EXISTS shop.main.orders AS SELECT 1 AS id; DESCRIBE shop.main.orders"), "id|note");
    const struct weir_table_spec *plain =
        find_table(result_of("INSERT INTO shop.main.orders VALUES (1, 'a')")->graph, WEIR_OP_SINK, "orders");
    ck_assert_ptr_null(weir_table_option(plain, WEIR_MARK_MAKE));
}
END_TEST

START_TEST(a_definition_without_a_job_is_an_order)
{
    struct weir_question order = decode(result_of(BOTH "CREATE TABLE mart.main.t LIKE shop.main.orders")->order);
    ck_assert_int_eq(order.kind, WEIR_QUESTION_MAKE_TABLE);
    ck_assert_str_eq(weir_table_option(&order.table, "url"), "jdbc:postgresql://mart:5432");
    ck_assert(weir_slice_eq_str(order.definition, "CREATE TABLE wanted (\n  `id` BIGINT NOT NULL,\n  `note` VARCHAR(9) NOT NULL,\n"
                                                  "  PRIMARY KEY (`id`) NOT ENFORCED\n)"));
    ck_assert_str_eq(decode(result_of("CREATE DATABASE mart.fresh")->order).database, "fresh");
    ck_assert_uint_eq(result_of("CREATE DATABASE IF NOT EXISTS mart.main")->order.len, 0);
    ck_assert_uint_eq(result_of("CREATE TABLE IF NOT EXISTS shop.main.orders (other INT)")->order.len, 0);
    request.preview = &(struct weir_sql_preview){.user = ""};
    ck_assert_uint_eq(result_of("CREATE TABLE mart.main.t (id INT)")->order.len, 0);
    ck_assert_int_eq(result_of(COPY "INCLUDING ALL TABLES")->kind, WEIR_SQL_RESULT_DONE);
    ck_assert_str_eq(plan->notices.items[0].message, "the copy of a database has no preview; SELECT from one of its tables");
}
END_TEST

static bool is_awaited(const struct weir_sql_result *result)
{
    return result->wait;
}

START_TEST(what_follows_an_awaited_job_is_left_to_a_later_request)
{
    request.ends_part = is_awaited;
    const struct weir_sql_result *result =
        result_of(BOTH "SET 'table.dml-sync' = 'true'; CREATE TABLE shop.main.t AS SELECT 1 AS a;" COPY "INCLUDING TABLE 't'");
    ck_assert_int_eq(result[-1].kind, WEIR_SQL_RESULT_JOB);
    ck_assert_int_eq(result->kind, WEIR_SQL_RESULT_DONE);
}
END_TEST

/* (OUTSIDE-4) The made-up server gives a table's text as its identity. */
START_TEST(a_drop_is_an_order_and_the_script_sees_no_table)
{
    const struct weir_sql_result *made = result_of(LAKE CHECKPOINTS REPLACE);
    ck_assert(made[-1].drops_table);
    ck_assert_int_eq(decode(made[-1].order).kind, WEIR_QUESTION_DROP_TABLE);
    ck_assert(weir_slice_eq_str(decode(made[-1].order).definition, ORDERS));
    ck_assert_ptr_null(made->clash);
    ck_assert_str_eq(first_column("DROP TABLE lake.main.orders; DROP TABLE lake.main.maps; SHOW TABLES FROM lake.main"), "it's `odd`");
    ck_assert_uint_eq(result_of("DROP TABLE IF EXISTS lake.main.absent")->order.len, 0);
    ASSERT_HAS(result_of("DROP TABLE lake.main.orders; DROP TABLE lake.main.orders")->clash, "write DROP TABLE IF EXISTS");
    ck_assert_uint_eq(
        decode(result_of("DROP TABLE lake.main.orders; CREATE TABLE lake.main.orders (a INT); DROP TABLE lake.main.orders")->order)
            .definition.len,
        0);
    ck_assert_str_eq(run(REPLACE "DROP TABLE lake.main.orders"), /* DROP-3 */
                     "an earlier job of this script uses `orders`, and may still be running when the table is dropped; put "
                     "SET 'table.dml-sync' = 'true' before that job, or drop the table in a later script");
    ck_assert(result_of(REPLACE "DROP TABLE lake.main.maps")->drops_table);
    ASSERT_HAS(run("CREATE TEMPORARY TABLE lake.main.orders (a INT); DROP TABLE lake.main.orders"), "use DROP TEMPORARY");
    request.level = WEIR_LEVEL_0_11;
    ck_assert_str_eq(run("DROP TABLE lake.main.orders"),
                     "tables of an external catalog can be dropped only when all daemons have release 0.12.0; upgrade the cluster");
}
END_TEST

/* (DROP-1) */
START_TEST(a_script_that_takes_over_state_drops_nothing)
{
    request.gets_state = _i == 0;
    const struct weir_sql_result *last =
        result_of(_i == 0   ? LAKE CHECKPOINTS REPLACE "RESET 'pipeline.name'"
                  : _i == 1 ? LAKE CHECKPOINTS REPLACE "SET 'execution.savepoint.path' = '/saved/1'"
                            : "SET 'execution.savepoint.path' = '/saved/1';" LAKE CHECKPOINTS REPLACE "RESET 'pipeline.name'");
    ck_assert_uint_eq(last[-2].order.len, 0);
    bool is_told = false;
    for (uint32_t i = 0; i < plan->notices.count; i++) {
        is_told |= strcmp(plan->notices.items[i].message,
                          "a release or a start from a savepoint skips this DROP TABLE, so `orders` keeps its rows") == 0;
    }
    ck_assert(is_told);
    ck_assert_ptr_null(weir_table_option(find_table(last[-1].graph, WEIR_OP_SINK, "orders"), WEIR_MARK_ABSENT));
}
END_TEST

START_TEST(an_unknown_option_of_a_new_table_is_a_property)
{
    const struct weir_sql_result *made =
        result_of(LAKE "CREATE TABLE IF NOT EXISTS lake.main.orders WITH ('owner' = 'ann') AS SELECT 1 AS id");
    ck_assert_str_eq(weir_table_option(find_table(made->graph, WEIR_OP_SINK, "orders"), "property.owner"), "ann");
    ck_assert_uint_eq(plan->notices.count, 1);
    ck_assert_str_eq(plan->notices.items[0].message,
                     "\"owner\" is not an option of the connector, so it is only stored as a property of a new table");
}
END_TEST

START_TEST(a_copy_is_one_job)
{
    tables[3] = (struct table){"mart", "orders", "CREATE TABLE found (id BIGINT NOT NULL, remark INT, own DATE NOT NULL)", false};
    const struct weir_sql_result *result = result_of(BOTH COPY "INCLUDING ALL TABLES EXCLUDING TABLE 'm.*|order'");
    ck_assert_uint_eq(asked, 4);
    ck_assert_str_eq(result->graph->name, "mart.main");
    ck_assert_ptr_null(weir_database_copy_shape(result->graph));
    ck_assert_uint_eq(weir_schema_count(find_table(result->graph, WEIR_OP_SINK, "it's `odd`")->schema), 2);
    const struct weir_schema *orders = find_table(result->graph, WEIR_OP_SINK, "orders")->schema;
    ck_assert_uint_eq(weir_schema_count(orders), 2); /* (COPY-2) */
    ASSERT_HAS(result->clash, "has the table `orders` already");
    ck_assert_ptr_null(find_table(result_of(COPY "INCLUDING TABLE 'it.*'")->graph, WEIR_OP_SINK, "orders"));
    result = result_of(
        ICEBERG("'catalog-type' = 'rest', 'uri' = 'http://mart'") ";CREATE DATABASE c.main AS DATABASE shop.main INCLUDING TABLE 'orders'");
    ck_assert_uint_eq(weir_schema_count(find_table(result->graph, WEIR_OP_SINK, "orders")->schema), 3);
    ck_assert_str_eq(plan->notices.items[0].message,
                     "only the target has the column `remark` of `orders`. This target replaces whole rows, "
                     "so the column becomes NULL in each row that the copy writes");
}
END_TEST

#define KEYED(columns) "CREATE TABLE found (id BIGINT NOT NULL, " columns ", PRIMARY KEY (id) NOT ENFORCED)"

/* Makes the newest plan's job the running copy, and returns its text. */
static const char *let_run(void)
{
    const struct weir_sql_result *result = &plan->results[plan->nresults - 1];
    weir_jobgraph_destroy(running_graph);
    running_graph = weir_jobgraph_ref(result->graph);
    running = (struct weir_running_copy){.graph = running_graph, .arena = kept};
    request.running_copy = &running;
    return weir_arena_strdup(kept, result->own_text);
}

static const struct weir_jobgraph *follow(const char *text)
{
    request.session = (struct weir_slice){0};
    return result_of(text)->graph;
}

/* Starts a copy of `orders` and the odd table, and makes them in the target. */
static const char *start_copy(const char *orders)
{
    tables[0].text = orders;
    (void)result_of("USE CATALOG cluster;" CHECKPOINTS BOTH CHANGES FOLLOW);
    ck_assert_ptr_nonnull(weir_table_option(find_table(plan->results[plan->nresults - 1].graph, WEIR_OP_SINK, "orders"), WEIR_MARK_ABSENT));
    tables[3] = (struct table){"mart", "orders", orders, false};
    tables[4] = (struct table){"mart", tables[1].name, ORDERS, false};
    return let_run();
}

/* (COPY-1, COPY-3) */
START_TEST(the_text_of_a_followed_copy_stands_alone_and_tells_a_new_shape)
{
    const char *text = start_copy(ORDERS);
    ck_assert_ptr_null(strstr(text, "tiger"));
    tables[0].text = KEYED("note VARCHAR(99)");
    tables[2].text = "another excuse";
    ck_assert_ptr_null(follow(text));
    ck_assert_uint_eq(asked, 1);
    tables[0].text = KEYED("note STRING, more INT");
    const struct weir_table_spec *orders = find_table(follow(text), WEIR_OP_SINK, "orders");
    ck_assert_uint_eq(asked, 3);
    ck_assert_str_eq(weir_table_option(orders, "sink.max-retries"), "3");
    ck_assert_ptr_null(weir_table_option(orders, WEIR_MARK_ABSENT));
    ck_assert_str_eq(let_run(), text);
    ck_assert_ptr_null(follow(text));
    request.running_copy = NULL;
    tables[0].text = "CREATE TABLE found (id BIGINT)";
    ck_assert_str_eq(
        run(FOLLOW),
        "table `orders`: it has no primary key, which a copy of its changes needs; a unique index on NOT NULL columns serves too. To copy the others, write EXCLUDING TABLE 'maps|orders'");
}
END_TEST

/* What `orders` becomes, and what a copy then writes into it. NULL: the copy stays as it is. "": it leaves the table out. */
static const struct {
    const char *source, *written, *trouble;
} migrations[] = {
    {KEYED("n SMALLINT, p DECIMAL(6, 1)"), NULL, NULL},
    {"CREATE TABLE found (id INT NOT NULL, n INT, p DECIMAL(8, 2), PRIMARY KEY (id) NOT ENFORCED)", NULL, NULL},
    {KEYED("n BIGINT, p DECIMAL(7, 1)"), "id BIGINT NOT NULL|n BIGINT|p DECIMAL(8, 2)", NULL},
    {KEYED("n INT, p DECIMAL(8, 1)"), "id BIGINT NOT NULL|n INT|p DECIMAL(8, 1)", NULL},
    {KEYED("N INT, p DECIMAL(8, 2)"), "id BIGINT NOT NULL|n INT|p DECIMAL(8, 2)", NULL},
    {KEYED("p DECIMAL(8, 2)"), "id BIGINT NOT NULL|p DECIMAL(8, 2)|n INT", NULL},
    {"CREATE TABLE found (id BIGINT NOT NULL, more INT)", NULL, "the table `orders` is not followed: it has no primary key*"},
    {KEYED("n DATE, p DECIMAL(8, 2)"), "",
     "the table `orders` is not copied until you alter, drop or rename it in the target: it has no dates"},
};

/* (COPY-2, COPY-6, COPY-7, COPY-8) */
START_TEST(a_running_copy_follows_a_migration_or_says_why_not)
{
    const char *text = start_copy(KEYED("n INT, p DECIMAL(8, 2)")), *written = NULL;
    tables[0].text = migrations[_i].source;
    const struct weir_jobgraph *graph = follow(text);
    const struct weir_table_spec *orders = graph != NULL ? find_table(graph, WEIR_OP_SINK, "orders") : NULL;
    written = graph != NULL ? "" : NULL;
    for (uint32_t i = 0; orders != NULL && i < weir_schema_count(orders->schema); i++) {
        const struct weir_field *field = weir_schema_field(orders->schema, i);
        written = weir_arena_fmt(kept, "%s%s%s %s", written, i == 0 ? "" : "|", field->name, weir_type_text(field->type).text);
    }
    ck_assert_pstr_eq(written, migrations[_i].written);
    ck_assert_uint_eq(running.troubles.count, migrations[_i].trouble != NULL);
    ck_assert_msg(migrations[_i].trouble == NULL || fnmatch(migrations[_i].trouble, running.troubles.items[0], 0) == 0, "%s",
                  running.troubles.items[0]);
}
END_TEST

/* (COPY-5, COPY-7) */
START_TEST(a_table_that_comes_back_goes_on_unless_it_was_forgotten)
{
    const char *text = start_copy(ORDERS);
    tables[0].server = "elsewhere";
    ck_assert_ptr_null(follow(text));
    ck_assert(running.has_gone_tables);
    running.forgets_gone_tables = true;
    ck_assert_ptr_null(find_table(follow(text), WEIR_OP_SINK, "orders"));
    (void)let_run();
    tables[0].server = "shop";
    ck_assert_ptr_null(follow(text));
    ASSERT_HAS(running.troubles.items[0], "old rows would stay");
    tables[3].server = "elsewhere";
    ck_assert_ptr_nonnull(find_table(follow(text), WEIR_OP_SINK, "orders"));
    ck_assert_uint_eq(running.troubles.count, 0);
}
END_TEST

START_TEST(a_table_that_the_target_has_lost_is_not_made_anew_with_its_old_state)
{
    const char *text = start_copy(ORDERS);
    tables[3].server = "elsewhere";
    tables[1].text = KEYED("note STRING, more INT");
    ck_assert_ptr_null(find_table(follow(text), WEIR_OP_SINK, "orders"));
    (void)let_run();
    ck_assert_ptr_nonnull(find_table(follow(text), WEIR_OP_SINK, "orders"));
    tables[1].text = KEYED("note DATE");
    tables[0].server = "elsewhere";
    request.session = (struct weir_slice){0};
    ck_assert_str_eq(run(text), "none of its tables can continue; cancel the job, drop them in the target, and run it again");
}
END_TEST

static enum weir_sweep_mode sweep_of(const struct weir_jobgraph *graph)
{
    return weir_copy_sweep_of(find_table(graph, WEIR_OP_SINK, "orders"));
}

/* (COPY-10) */
START_TEST(a_table_that_was_left_out_continues_with_a_sweep_once_its_target_fits)
{
    const char *text = start_copy(KEYED("n INT")), *orders = "orders";
    tables[0].text = KEYED("n DATE");
    ck_assert_ptr_null(find_table(follow(text), WEIR_OP_SINK, orders));
    (void)let_run();
    tables[0].text = KEYED("n STRING");
    ck_assert_int_eq(sweep_of(follow(text)), WEIR_SWEEP_REPORT);
    (void)let_run();
    ck_assert_ptr_null(follow(text));
    tables[1].text = KEYED("note STRING, more INT");
    ck_assert_int_eq(sweep_of(follow(text)), WEIR_SWEEP_REPORT);
    (void)let_run();
    running.swept = (struct weir_sql_texts){.items = &orders, .count = 1};
    ck_assert_int_eq(sweep_of(follow(text)), WEIR_SWEEP_NONE);
}
END_TEST

START_TEST(a_first_start_reports_all_problems_together)
{
    tables[0].text = KEYED("n INT") " WITH ('$server.0' = 'it is not set up', '$fix.1' = 'CREATE P;', '$fix.2' = 'ADD orders;')";
    tables[1].text = KEYED("n DATE") " WITH ('$fix.0' = 'CREATE P;', '$fix.1' = 'ADD odd;')";
    tables[3] = (struct table){"shop", "a.b", KEYED("n INT") " WITH ('$problem.0' = 'it is deferred')", false};
    const char *const expected[] = {
        "the source: it is not set up", "table `a.b`: it is deferred", "table `it's `odd``: in the target: it has no dates",
        "2 tables cannot be copied. To copy the others, write EXCLUDING TABLE 'maps|a\\.b|it''s `odd`'",
        "some tables cannot be read yet; in the source, have an administrator run: CREATE P; ADD odd; ADD orders;"};
    (void)run(BOTH CHANGES FOLLOW);
    ck_assert_uint_eq(plan->problems.count, sizeof(expected) / sizeof(expected[0]));
    for (uint32_t i = 0; i < plan->problems.count; i++) {
        ck_assert_str_eq(plan->problems.items[i].message, expected[i]);
    }
}
END_TEST

START_TEST(only_the_copy_gets_checkpoints_by_default)
{
    const struct weir_sql_result *result = result_of(BOTH CHANGES FOLLOW);
    ck_assert_int_eq(result->graph->settings.checkpoint_interval_ms, 1000);
    ASSERT_HAS(result->own_text, "SET 'execution.checkpointing.interval' = '1 s';");
    ck_assert_int_eq(result_of(COPY "INCLUDING TABLE 'orders'")->graph->settings.checkpoint_interval_ms, 0);
}
END_TEST

START_TEST(a_large_copy_tells_how_many_connections_it_needs)
{
    request.parallelism = 32;
    (void)result_of(BOTH COPY "INCLUDING ALL TABLES EXCLUDING TABLE 'maps'");
    ck_assert_str_eq(plan->notices.items[0].message,
                     "the copy opens up to 64 connections to `mart`, one for each table and subtask. Check that "
                     "the server's connection limit allows this");
}
END_TEST

/* In a problem, * stands for any text. */
static const struct {
    const char *script, *problem;
} refused[] = {
    {"CREATE CATALOG c", "the catalog `c` needs the option 'type'; expected one of *jdbc*"},
    {"CREATE CATALOG c WITH ('type' = 'hive')",
     "catalogs of the type \"hive\" are not supported; expected one of *jdbc*, or ADD JAR with its factory. "
     "To keep tables beyond a session, USE CATALOG cluster"},
    {"CREATE CATALOG c WITH ('type' = 'jdbc', 'base-url' = 'jdbc:mysql://h')",
     "the catalog `c` needs a database's name as 'default-database'"},
    {"CREATE CATALOG c WITH ('type' = 'jdbc', 'default-database' = 'd')", "catalog `c`: it needs the option 'base-url', such as *"},
    {ICEBERG("'catalog-type' = 'Hive', 'uri' = 'thrift://h:9083'"), "*Hive Metastore is not supported. Use the catalog-type rest *"},
    {ICEBERG("'uri' = 'thrift://h:9083'"), "*Flink's default, Hive Metastore, is not supported; reach it through *"},
    {ICEBERG("'catalog-impl' = 'com.example.Own'"), "*expected rest, hadoop, jdbc, glue or nessie*"},
    {ICEBERG("'catalog-type' = 'hadoop', 'catalog-impl' = 'org.apache.iceberg.rest.RESTCatalog'"), "*name different catalogs*"},
    {ICEBERG("'catalog-type' = 'jdbc', 'uri' = 'jdbc:sqlite:/a'"), "*\"uri\" and \"jdbc.*\": expected jdbc:postgresql*"},
    {ICEBERG("'catalog-type' = 'rest', 'uri' = 'http://h', 'ref' = 'main'"), "*needs the catalog-type nessie"},
    {ICEBERG("'catalog-type' = 'glue', 'client.region' = 'other.example/'"), "*is not a region*"},
    {LAKE "CREATE TABLE lake.main.t (a INT) WITH ('sink.unheard-of' = '1')", "*has no option \"sink.unheard-of\"*"},
    {LAKE "CREATE TABLE lake.main.t (a INT) WITH ('property.weir.cursor.x' = '1')", "*sets the properties weir.* itself*"},
    {CATALOG("c", ", 'usrname' = 'u'"), "*usrname*username*"},
    {CATALOG("c", ", 'table-name' = 't'"), "option \"table-name\" follows from a table's name in the catalog `c`; leave it out"},
    {CATALOG("c", ", 'url' = 'jdbc:mysql://h'"), "option \"url\" is given under another name as well; leave one out"},
    {CATALOG("shop", ""), "the catalog `shop` exists already; drop it first, or write IF NOT EXISTS"},
    {CATALOG("cluster", ""), "the catalog `cluster` is built in"},
    {CATALOG("cluster.c", ""), "a catalog's name has one part; to store it, first USE CATALOG cluster"},
    {"CREATE OR REPLACE CATALOG shop", "CREATE OR REPLACE CATALOG is not supported; DROP CATALOG first"},
    {"DROP CATALOG c", "there is no catalog `c`; SHOW CATALOGS lists them"},
    {"DROP TEMPORARY CATALOG c", "there is no temporary catalog `c`; SHOW CATALOGS lists them"},
    {"SHOW CREATE CATALOG cluster", "there is no external catalog `cluster`; define it with CREATE CATALOG"},
    {"USE CATALOG shop; DROP CATALOG shop", "the current catalog cannot be dropped; first USE CATALOG default_catalog"},
    {"USE shop.mian", "the catalog `shop` has no database `mian`; did you mean `main`?"},
    {"DESCRIBE shop.damaged.t", "the columns of `shop`.`damaged`.`t` were not found: the TaskManager's answer is damaged"},
    {"SELECT * FROM shp.main.orders", "there is no catalog `shp`; did you mean `shop`?"},
    {"SELECT * FROM shop.orders", "there is no database `shop`; for the catalog, write `shop`.DATABASE"},
    {"SELECT * FROM shop.main.ordres", "`shop`.`main` has no table `ordres`; did you mean `orders`?"},
    {"SELECT * FROM shop.main.maps", "table `maps`: column \"area\" is geometry"},
    {"SELECT * FROM shop.main.orders /*+ OPTIONS('table-name' = 'other') */", "option \"table-name\" follows from *"},
    {"DROP TABLE IF EXISTS shop.main.orders", "Weir cannot run this statement in the external catalog `shop`; use that system's own tools"},
    {"ALTER TABLE shop.main.orders ADD more INT", "Weir cannot run this statement *"},
    {"DROP DATABASE shop.main", "Weir cannot run this statement *"},
    {"DROP VIEW shop.main.orders", "there is no temporary `orders`"},
    {"CREATE VIEW shop.main.v AS SELECT 1",
     "the catalog `shop` keeps only tables; write CREATE TEMPORARY, or name a database of another catalog"},
    {"CREATE FUNCTION shop.main.f(a INT) RETURN a", "the catalog `shop` keeps only tables*"},
    {"CREATE VIEW cluster.default_database.v AS SELECT id FROM shop.main.orders",
     "a stored view cannot read `orders`, since the catalog `shop` ends with this session; store that, or make the view TEMPORARY"},
    {"CREATE TABLE mart.main.t (a INT) WITH ('connector' = 'print')",
     "the tables of the catalog `mart` have the connector \"jdbc\"; for a table with its own, write CREATE TEMPORARY TABLE"},
    {"CREATE TABLE mart.main.t (a INT, b AS a + 1)",
     "an external catalog keeps no watermark, and no computed or METADATA column; add them by CREATE TEMPORARY TABLE ... LIKE"},
    {"CREATE TABLE mart.main.t (a ROW<b INT>)", "*does not support*"},
    {"CREATE OR REPLACE TABLE mart.main.t AS SELECT 1 AS a",
     "a table of an external catalog cannot be replaced; drop it first, and leave out OR REPLACE"},
    {"CREATE TABLE mart.main.t (a INT); CREATE TABLE mart.main.t (a INT)", "`mart`.`main`.`t` exists already*"},
    {"CREATE TABLE shop.main.t (a INT);" COPY "INCLUDING TABLE 't'",
     "this script has yet to create `t`, so the copy would lack it; copy in a later script"},
    {"CREATE TABLE s (id BIGINT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'postgres-cdc', 'hostname' = 'shop', "
     "'username' = 'u', 'database-name' = 'd', 'schema-name' = 'main', 'table-name' = 'ord.*'); CREATE TABLE mart.main.t AS TABLE s",
     "the key of `s` may repeat across its shards, so declare the new table's PRIMARY KEY: the same one if it is unique, or else one "
     "with the metadata that name the shard"},
    {"CREATE CATALOG c WITH ('type' = 'postgres-cdc', 'hostname' = 'h', 'username' = 'u')",
     "catalog `c`: it needs the option 'database-name'"},
    {CHANGES "CREATE TABLE log.main.t (a INT)",
     "the catalog `log` has the type \"postgres-cdc\", which can only be read; name another catalog, or write CREATE TEMPORARY TABLE"},
    {"SET 'execution.checkpointing.interval' = '0 s';" CHANGES FOLLOW,
     "a copy follows new tables and columns by savepoints; SET 'execution.checkpointing.interval' = '1 s' in streaming mode"},
    {COPY, "expected INCLUDING ALL TABLES or INCLUDING TABLE 'pattern', and then perhaps EXCLUDING TABLE 'pattern'"},
    {COPY "INCLUDING ALL TABLES", "table `maps`: column \"area\" is geometry. To copy the others, write EXCLUDING TABLE 'maps'"},
    {COPY "INCLUDING TABLE '('", "'(' is not a regular expression"},
    {COPY "INCLUDING TABLE 'none'", "`shop`.`main` has no table to copy"},
    {"CREATE TEMPORARY VIEW shop.main.orders AS SELECT 1;" COPY "INCLUDING TABLE 'orders'",
     "the temporary `orders` hides a table of the copy; drop it first"},
    {"CREATE DATABASE d AS DATABASE shop.main INCLUDING ALL TABLES",
     "a copy needs databases of external catalogs; CREATE CATALOG, and write catalog.database"},
    {"CREATE DATABASE shop.main AS DATABASE shop.main INCLUDING ALL TABLES", "a database cannot be copied into itself"},
};

START_TEST(each_refusal_says_why)
{
    ck_assert_str_eq(run(BOTH), "");
    const char *problem = run(refused[_i].script);
    ck_assert_msg(fnmatch(refused[_i].problem, problem, 0) == 0, "%s: %s", refused[_i].script, problem);
}
END_TEST

START_TEST(an_older_cluster_has_no_catalogs)
{
    request.level = WEIR_LEVEL_0_7;
    ck_assert_str_eq(run(BOTH), "catalogs can be defined only when all daemons have release 0.8.0; upgrade the cluster");
    ck_assert_str_eq(first_column("CREATE TABLE catalog (a INT); DESCRIBE catalog"), "a");
}
END_TEST

START_TEST(a_damaged_stored_catalog_can_be_dropped)
{
    struct weir_stored_entry entry = {WEIR_STORED_OUTSIDE, WEIR_DEFAULT_DATABASE, "c" WEIR_STORED_OUTSIDE_MARK, "USE c",
                                      .since_version = 0};
    ck_assert(weir_stored_catalog_apply(&stored, (struct weir_stored_change){&entry, 1}));
    ck_assert_str_eq(run("USE CATALOG c"), "the stored definition of the catalog `c` is not valid; drop it");
    ck_assert_str_eq(first_column("DROP CATALOG c; SHOW CATALOGS"), "cluster|default_catalog");
}
END_TEST

START_TEST(a_cut_answer_is_damaged)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_catalog_answer found;
    const char whole[] = "+U1:b3:whyT1:a0:";
    for (size_t len = 0; len < sizeof(whole); len++) {
        bool is_valid = weir_catalog_answer_decode(weir_arena_strndup(arena, whole, len), arena, &found);
        ck_assert_int_eq(is_valid, len == 1 || len == 10 || len == 16);
    }
    ck_assert_str_eq(found.entries.items[0].name, "a");
    ck_assert_str_eq(weir_catalog_answer_find(&found, "b")->text, "why");
    weir_arena_destroy(arena);
}
END_TEST

Suite *outside_table_suite(void);
Suite *outside_table_suite(void)
{
    Suite *suite = suite_create("outside_table");
    TCase *tcase = tcase_create("all");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, a_definition_asks_nobody_and_lasts_for_the_session);
    tcase_add_test(tcase, a_table_has_the_options_of_its_catalog_and_its_hint);
    tcase_add_test(tcase, a_stored_password_serves_all_tables_and_no_other_server);
    tcase_add_test(tcase, a_job_makes_its_table_and_the_script_sees_it);
    tcase_add_test(tcase, a_definition_without_a_job_is_an_order);
    tcase_add_test(tcase, what_follows_an_awaited_job_is_left_to_a_later_request);
    tcase_add_test(tcase, a_drop_is_an_order_and_the_script_sees_no_table);
    tcase_add_loop_test(tcase, a_script_that_takes_over_state_drops_nothing, 0, 3);
    tcase_add_test(tcase, an_unknown_option_of_a_new_table_is_a_property);
    tcase_add_test(tcase, a_copy_is_one_job);
    tcase_add_test(tcase, the_text_of_a_followed_copy_stands_alone_and_tells_a_new_shape);
    tcase_add_loop_test(tcase, a_running_copy_follows_a_migration_or_says_why_not, 0, sizeof(migrations) / sizeof(migrations[0]));
    tcase_add_test(tcase, a_table_that_comes_back_goes_on_unless_it_was_forgotten);
    tcase_add_test(tcase, a_table_that_the_target_has_lost_is_not_made_anew_with_its_old_state);
    tcase_add_test(tcase, a_table_that_was_left_out_continues_with_a_sweep_once_its_target_fits);
    tcase_add_test(tcase, a_first_start_reports_all_problems_together);
    tcase_add_test(tcase, only_the_copy_gets_checkpoints_by_default);
    tcase_add_test(tcase, a_large_copy_tells_how_many_connections_it_needs);
    tcase_add_loop_test(tcase, each_refusal_says_why, 0, sizeof(refused) / sizeof(refused[0]));
    tcase_add_test(tcase, an_older_cluster_has_no_catalogs);
    tcase_add_test(tcase, a_damaged_stored_catalog_can_be_dropped);
    tcase_add_test(tcase, a_cut_answer_is_damaged);
    suite_add_tcase(suite, tcase);
    return suite;
}
