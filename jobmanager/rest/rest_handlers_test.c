#include "jobmanager/rest/rest_request.h"

#include <check.h>

/* Users' tokens depend on these roles. A route that is not listed here must need an operator. */
static const struct recorded {
    const char *method, *pattern;
    enum weir_rest_role role;
} record[] = {
    {"GET", "/overview", WEIR_REST_VIEWER},
    {"GET", "/openapi.yml", WEIR_REST_VIEWER},
    {"GET", "/schemas.yml", WEIR_REST_VIEWER},
    {"GET", "/config", WEIR_REST_VIEWER},
    {"GET", "/jobs", WEIR_REST_VIEWER},
    {"POST", "/jobs", WEIR_REST_OPERATOR},
    {"GET", "/jobs/overview", WEIR_REST_VIEWER},
    {"GET", "/jobs/metrics", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid", WEIR_REST_VIEWER},
    {"PATCH", "/jobs/:jobid", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/status", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/execution-result", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/rescale", WEIR_REST_VIEWER},
    {"POST", "/jobs/:jobid/rescale", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/resource-requirements", WEIR_REST_VIEWER},
    {"PUT", "/jobs/:jobid/resource-requirements", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/jobmanager/config", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/jobmanager/environment", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/why", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/inboxes", WEIR_REST_VIEWER},
    {"POST", "/jobs/:jobid/gc", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/config", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/plan", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/exceptions", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/source", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/rejected", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/audit", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/state", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/state/:operator", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/checkpoints", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/checkpoints/config", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/server-check", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/checkpoints/dir-check", WEIR_REST_VIEWER},
    {"POST", "/jobs/:jobid/checkpoints/dir-check", WEIR_REST_OPERATOR},
    {"POST", "/jobs/:jobid/checkpoints", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/checkpoints/:triggerid", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/checkpoints/details/:checkpointid", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/checkpoints/details/:checkpointid/subtasks/:vertexid", WEIR_REST_VIEWER},
    {"GET", "/history", WEIR_REST_VIEWER},
    {"GET", "/events", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/metrics", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/jm-operator-metrics", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/subtasks/metrics", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/subtasks/:subtaskindex/metrics", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/backpressure", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/watermarks", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/subtasktimes", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/taskmanagers", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/accumulators", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/subtasks/accumulators", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/subtasks/:subtask", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/subtasks/:subtask/attempts/:attempt", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/vertices/:vertexid/subtasks/:subtask/attempts/:attempt/accumulators", WEIR_REST_VIEWER},
    {"POST", "/ingest/:table", WEIR_REST_OPEN},
    {"POST", "/jobs/:jobid/savepoints", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/savepoints/:triggerid", WEIR_REST_VIEWER},
    {"POST", "/jobs/:jobid/stop", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/releases", WEIR_REST_VIEWER},
    {"POST", "/jobs/:jobid/releases", WEIR_REST_OPERATOR},
    {"PUT", "/jobs/:jobid/project", WEIR_REST_OPERATOR},
    {"GET", "/projects", WEIR_REST_VIEWER},
    {"POST", "/savepoints", WEIR_REST_OPERATOR},
    {"POST", "/savepoint-disposal", WEIR_REST_OPERATOR},
    {"GET", "/savepoint-disposal/:triggerid", WEIR_REST_VIEWER},
    {"GET", "/state", WEIR_REST_OPERATOR},
    {"GET", "/state/flink", WEIR_REST_OPERATOR},
    {"GET", "/state/rows", WEIR_REST_OPERATOR},
    {"GET", "/state/steps", WEIR_REST_OPERATOR},
    {"POST", "/state/plan", WEIR_REST_OPERATOR},
    {"GET", "/catalog", WEIR_REST_VIEWER},
    {"GET", "/catalog/:name", WEIR_REST_VIEWER},
    {"GET", "/dashboards", WEIR_REST_VIEWER},
    {"POST", "/dashboards", WEIR_REST_OPERATOR},
    {"GET", "/dashboards/:name", WEIR_REST_VIEWER},
    {"DELETE", "/dashboards/:name", WEIR_REST_OPERATOR},
    {"GET", "/dashboards/:name/panels/:number", WEIR_REST_VIEWER},
    {"POST", "/sql", WEIR_REST_READER},
    {"POST", "/sql/check", WEIR_REST_VIEWER},
    {"POST", "/sql/plan", WEIR_REST_OPERATOR},
    {"GET", "/sql/words", WEIR_REST_VIEWER},
    {"GET", "/sql/results/:id", WEIR_REST_READER},
    {"DELETE", "/sql/results/:id", WEIR_REST_READER},
    {"GET", "/cluster", WEIR_REST_VIEWER},
    {"GET", "/cluster/decommission", WEIR_REST_VIEWER},
    {"POST", "/cluster/decommission", WEIR_REST_OPERATOR},
    {"GET", "/cluster/backups", WEIR_REST_VIEWER},
    {"POST", "/cluster/jobmanagers/replace", WEIR_REST_OPERATOR},
    {"POST", "/cluster/upgrade", WEIR_REST_OPERATOR},
    {"GET", "/taskmanagers", WEIR_REST_VIEWER},
    {"GET", "/taskmanagers/metrics", WEIR_REST_VIEWER},
    {"GET", "/taskmanagers/:id", WEIR_REST_VIEWER},
    {"GET", "/taskmanagers/:id/log", WEIR_REST_OPERATOR},
    {"GET", "/taskmanagers/:id/logs", WEIR_REST_OPERATOR},
    {"GET", "/taskmanagers/:id/logs/:file", WEIR_REST_OPERATOR},
    {"GET", "/taskmanagers/:id/memory", WEIR_REST_VIEWER},
    {"GET", "/jobmanager/logs", WEIR_REST_OPERATOR},
    {"GET", "/jobmanager/logs/:file", WEIR_REST_OPERATOR},
    {"GET", "/jobmanager/environment", WEIR_REST_VIEWER},
    {"GET", "/jobmanager/config", WEIR_REST_VIEWER},
    {"GET", "/jobmanager/leader", WEIR_REST_VIEWER},
    {"GET", "/whoami", WEIR_REST_ANY_ROLE},
    {"GET", "/jobmanager/log", WEIR_REST_OPERATOR},
    {"GET", "/jobmanager/metrics", WEIR_REST_VIEWER},
    {"GET", "/metrics", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/metrics", WEIR_REST_VIEWER},
    {"GET", "/taskmanagers/:id/metrics", WEIR_REST_VIEWER},
    {"GET", "/alerts", WEIR_REST_VIEWER},
    {"PUT", "/log-level", WEIR_REST_OPERATOR},
    {"GET", "/jars", WEIR_REST_VIEWER},
    {"GET", "/datasets", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/accumulators", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/jobmanager/log-url", WEIR_REST_VIEWER},
    {"GET", "/jobs/:jobid/taskmanagers/:id/log-url", WEIR_REST_VIEWER},
    {"PATCH", "/jobs/:jobid/clientHeartbeat", WEIR_REST_OPERATOR},
    {"DELETE", "/cluster", WEIR_REST_OPERATOR},
    {"POST", "/jars/upload", WEIR_REST_OPERATOR},
    {"DELETE", "/jars/:id", WEIR_REST_OPERATOR},
    {"GET", "/jars/:id/plan", WEIR_REST_VIEWER},
    {"POST", "/jars/:id/plan", WEIR_REST_OPERATOR},
    {"POST", "/jars/:id/run", WEIR_REST_OPERATOR},
    {"DELETE", "/datasets/:id", WEIR_REST_OPERATOR},
    {"GET", "/datasets/delete/:triggerid", WEIR_REST_VIEWER},
    {"PATCH", "/jobs/:jobid/rescaling", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/rescaling/:triggerid", WEIR_REST_VIEWER},
    {"POST", "/jobs/:jobid/coordinators/:uid", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/yarn-cancel", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/yarn-stop", WEIR_REST_OPERATOR},
    {"GET", "/jobs/:jobid/vertices/:vertexid/flamegraph", WEIR_REST_VIEWER},
    {"GET", "/jobmanager/stdout", WEIR_REST_OPERATOR},
    {"GET", "/jobmanager/thread-dump", WEIR_REST_VIEWER},
    {"GET", "/jobmanager/profiler", WEIR_REST_VIEWER},
    {"POST", "/jobmanager/profiler", WEIR_REST_OPERATOR},
    {"GET", "/jobmanager/profiler/:file", WEIR_REST_VIEWER},
    {"GET", "/taskmanagers/:id/stdout", WEIR_REST_OPERATOR},
    {"GET", "/taskmanagers/:id/thread-dump", WEIR_REST_VIEWER},
    {"GET", "/taskmanagers/:id/profiler", WEIR_REST_VIEWER},
    {"POST", "/taskmanagers/:id/profiler", WEIR_REST_OPERATOR},
    {"GET", "/taskmanagers/:id/profiler/:file", WEIR_REST_VIEWER},
    {"GET", "/views/:name", WEIR_REST_READER},
    {"GET", "/views", WEIR_REST_ANY_ROLE},
    {"GET", "/v3/info", WEIR_REST_READER},
    {"GET", "/v3/api_versions", WEIR_REST_READER},
    {"POST", "/v3/sessions", WEIR_REST_READER},
    {"GET", "/v3/sessions/:session", WEIR_REST_READER},
    {"DELETE", "/v3/sessions/:session", WEIR_REST_READER},
    {"POST", "/v3/sessions/:session/heartbeat", WEIR_REST_READER},
    {"POST", "/v3/sessions/:session/configure-session", WEIR_REST_READER},
    {"GET", "/v3/sessions/:session/complete-statement", WEIR_REST_READER},
    {"POST", "/v3/sessions/:session/statements", WEIR_REST_READER},
    {"GET", "/v3/sessions/:session/operations/:operation/status", WEIR_REST_READER},
    {"GET", "/v3/sessions/:session/operations/:operation/result/:token", WEIR_REST_READER},
    {"POST", "/v3/sessions/:session/operations/:operation/cancel", WEIR_REST_READER},
    {"DELETE", "/v3/sessions/:session/operations/:operation/close", WEIR_REST_READER},
};

enum { RECORDED = sizeof(record) / sizeof(record[0]) };

static const struct recorded *find_recorded(const struct weir_rest_route *route)
{
    for (size_t i = 0; i < RECORDED; i++) {
        if (strcmp(record[i].method, route->method) == 0 && strcmp(record[i].pattern, route->pattern) == 0) {
            return &record[i];
        }
    }
    return NULL;
}

START_TEST(each_route_needs_its_recorded_role)
{
    size_t found = 0;
    for (const struct weir_rest_route *route = weir_rest_routes; route->method != NULL; route++) {
        const struct recorded *recorded = find_recorded(route);
        enum weir_rest_role role = WEIR_REST_OPERATOR;
        if (recorded != NULL) {
            role = recorded->role;
            found++;
        }
        ck_assert_msg(route->role == role, "%s %s", route->method, route->pattern);
    }
    ck_assert_uint_eq(found, RECORDED);
}
END_TEST

/* (RIGHTS-1) (RIGHTS-3) */
START_TEST(no_command_of_the_table_is_a_viewers)
{
    int open = 0;
    for (const struct weir_rest_route *route = weir_rest_routes; route->method != NULL; route++) {
        bool only_reads = strcmp(route->method, "GET") == 0 || strcmp(route->pattern, "/sql/check") == 0;
        open += route->role == WEIR_REST_OPEN;
        ck_assert_msg((route->role != WEIR_REST_VIEWER && route->role != WEIR_REST_ANY_ROLE) || only_reads, "%s %s", route->method,
                      route->pattern);
    }
    ck_assert_int_eq(open, 1);
}
END_TEST

static bool has_segment(const char *pattern, const char *segment)
{
    size_t len = strlen(segment);
    for (const char *slash = strchr(pattern, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        if (strcspn(slash + 1, "/") == len && memcmp(slash + 1, segment, len) == 0) {
            return true;
        }
    }
    return false;
}

/* (RIGHTS-2) */
START_TEST(data_is_for_operators)
{
    static const char *const data[] = {"results", "rows", "records", "state", "stdout", "log", "logs"};
    for (const struct weir_rest_route *route = weir_rest_routes; route->method != NULL; route++) {
        for (size_t i = 0; i < sizeof(data) / sizeof(data[0]); i++) {
            bool is_own_result = route->role == WEIR_REST_READER && strcmp(route->pattern, "/sql/results/:id") == 0;
            ck_assert_msg(route->role == WEIR_REST_OPERATOR || is_own_result || !has_segment(route->pattern, data[i]), "%s",
                          route->pattern);
        }
    }
}
END_TEST

Suite *rest_handlers_suite(void);
Suite *rest_handlers_suite(void)
{
    Suite *suite = suite_create("rest_handlers");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, each_route_needs_its_recorded_role);
    tcase_add_test(tc, no_command_of_the_table_is_a_viewers);
    tcase_add_test(tc, data_is_for_operators);
    suite_add_tcase(suite, tc);
    return suite;
}
