/*
 * SET and RESET. A key is a job setting of common/base/config.def, or a row of sql_settings.def.
 */
#ifndef WEIR_JOBMANAGER_SQL_SQL_SETTINGS_H
#define WEIR_JOBMANAGER_SQL_SQL_SETTINGS_H

#include "common/sql/sql_ast.h"
#include "jobmanager/plan/plan_options.h"

struct weir_sql_settings {
    struct weir_sql_options values; /* what is set and has an effect, each key once */
    struct weir_config *config;     /* the defaults with the values applied */
    const struct weir_config *defaults;
    uint32_t parallelism;
    bool gets_state, reads_tables_apart; /* as in struct weir_sql_request */
    uint32_t level; /* the cluster's; 0: the newest */
    struct weir_expr_pos invalid_since; /* the statement that made the settings invalid, if any */
    struct weir_sql_problems *problems, *notices;
    struct weir_secret_keeper *keeper; /* gets the passwords that are written out; may be NULL */
};

/* Borrows its arguments until fini. parallelism comes from -p; 0: not given. */
void weir_sql_settings_init(struct weir_sql_settings *settings, const struct weir_config *defaults, uint32_t parallelism,
                            struct weir_sql_problems *problems, struct weir_sql_problems *notices);
void weir_sql_settings_fini(struct weir_sql_settings *settings);

void weir_sql_settings_set(struct weir_sql_settings *settings, struct weir_sql_option option);

/* A key without text resets all settings. */
void weir_sql_settings_reset(struct weir_sql_settings *settings, struct weir_sql_name key);

/* The value that was set, or NULL. */
const char *weir_sql_settings_get(const struct weir_sql_settings *settings, const char *key);

/* Checks the settings as a whole. SET does not, since the next SET may make them fit again. Returns
 * false after a problem. */
bool weir_sql_settings_read(struct weir_sql_settings *settings, struct weir_plan_options *out_options);

/* True if pipeline.name could have this value. */
bool weir_sql_settings_is_job_name(const char *name);

#endif
