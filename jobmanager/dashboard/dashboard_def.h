/*
 * Reads and checks the YAML file that defines a dashboard (docs/how-to/dashboards.md). Clusters store these
 * files, so what is accepted once must stay valid. Pure.
 */
#ifndef WEIR_JOBMANAGER_DASHBOARD_DASHBOARD_DEF_H
#define WEIR_JOBMANAGER_DASHBOARD_DASHBOARD_DEF_H

#include "common/base/arena.h"
#include "common/base/yaml.h"

enum {
    WEIR_DASHBOARD_BYTES_MAX = 64 << 10,
    WEIR_DASHBOARD_NAME_BYTES_MAX = 64,
    WEIR_DASHBOARD_LABEL_BYTES_MAX = 500, /* of each text but `sql` */
    WEIR_DASHBOARD_PANELS_MAX = 24,
    WEIR_DASHBOARD_JOBS_MAX = 8,
};

/* Which rows the page draws in red. */
struct weir_red_rule {
    const char *op;     /* "=", "<>", "<", "<=", ">", ">=", or "all"; NULL: no row */
    const char *column; /* NULL unless op compares */
    const char *text;   /* what the column is compared with; NULL: the number */
    double number;      /* TRUE is 1 and FALSE is 0 */
};

struct weir_panel_def {
    const char *title, *draw, *unit;
    uint32_t width;                      /* in twelfths of the page */
    const struct weir_yaml *table, *sql; /* scalars, with their places in the file; without a table, the query reads materialized views */
    struct weir_red_rule red;
};

struct weir_dashboard_def {
    const char *name, *title, *description;
    int64_t refresh_ms;
    const char *jobs[WEIR_DASHBOARD_JOBS_MAX];
    uint32_t njobs;
    bool job_is_implied; /* the file names none, so `jobs` has the dashboard's own name */
    struct weir_panel_def panels[WEIR_DASHBOARD_PANELS_MAX];
    uint32_t npanels;
};

/* The definition lies in the arena. INVALID, with "file:line:column: "; LIMIT. */
enum weir_rc weir_dashboard_def_parse(struct weir_slice text, const char *file, struct weir_arena *arena,
                                      const struct weir_dashboard_def **out_def, struct weir_error *err) WEIR_CHECKED;

#endif
