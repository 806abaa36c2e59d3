#include "client/embedded/local_settings.h"

#include "client/local/local_contract.h"
#include "client/local/state_folder.h"
#include "client/program.h"
#include "common/base/arena.h"
#include "common/base/mem.h"

struct row {
    enum weir_config_key key;
    const char *value;
};

static enum weir_rc set(struct weir_config *config, struct row row, struct weir_error *err)
{
    return weir_config_set(config, weir_slice_str(weir_config_name(row.key)), weir_slice_str(row.value), "--local", WEIR_SCOPE_DAEMON, err);
}

static enum weir_rc set_default(struct weir_config *config, struct row row, struct weir_error *err)
{
    return weir_config_is_set(config, row.key) ? WEIR_OK : set(config, row, err);
}

/* These keep the daemons private to one user and one command. */
static enum weir_rc set_fixed(const struct weir_local_settings *settings, struct weir_config *config, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char *dir = settings->state_dir != NULL ? settings->state_dir : settings->run_dir;
    const struct row rows[] = {
        {WEIR_CFG_JM_RPC_ADDRESS, WEIR_PRIVATE_HOST},
        {WEIR_CFG_REST_ADDRESS, WEIR_PRIVATE_HOST},
        {WEIR_CFG_TM_HOST, WEIR_PRIVATE_HOST},
        {WEIR_CFG_JM_RPC_PORT, weir_arena_fmt(arena, "%d", WEIR_LOCAL_JM_PORT)},
        {WEIR_CFG_REST_PORT, weir_arena_fmt(arena, "%d", WEIR_LOCAL_REST_PORT)},
        {WEIR_CFG_TM_RPC_PORT, weir_arena_fmt(arena, "%d", WEIR_LOCAL_TM_PORT)},
        {WEIR_CFG_TM_DATA_PORT, weir_arena_fmt(arena, "%d", WEIR_LOCAL_DATA_PORT)},
        {WEIR_CFG_JOBMANAGERS, ""},
        {WEIR_CFG_JM_JOIN, "false"},
        {WEIR_CFG_TLS_ENABLED, "false"},
        {WEIR_CFG_REST_TLS_ENABLED, "false"},
        {WEIR_CFG_REST_TOKENS_FILE, ""},
        {WEIR_CFG_JM_DATA_DIR, weir_arena_fmt(arena, "%s/" WEIR_STATE_LOG, dir)},
        {WEIR_CFG_CHECKPOINTS_DIR, weir_arena_fmt(arena, "%s/" WEIR_STATE_CHECKPOINTS, dir)},
        {WEIR_CFG_TM_TMP_DIR, settings->run_dir},
        {WEIR_CFG_JOBSTORE_EXPIRATION, "36500 d"}, /* a job that is forgotten would run again */
    };
    enum weir_rc rc = WEIR_OK;
    for (size_t i = 0; rc == WEIR_OK && i < sizeof(rows) / sizeof(rows[0]); i++) {
        rc = !weir_config_is_set(config, rows[i].key)
                 ? set(config, rows[i], err)
                 : weir_error_set(err, WEIR_INVALID, "-D %s: --local chooses this setting itself; --state and TMPDIR choose its folders",
                                  weir_config_name(rows[i].key));
    }
    weir_arena_destroy(arena);
    return rc;
}

/* The daemons and the client end together, so none of them needs to suspect another. */
static enum weir_rc set_defaults(const struct weir_local_settings *settings, struct weir_config *config, struct weir_error *err)
{
    static const struct row rows[] = {
        {WEIR_CFG_TM_SLOTS, "1024"},      {WEIR_CFG_HEARTBEAT_TIMEOUT, "1 h"}, {WEIR_CFG_FENCING_TIMEOUT, "0"},
        {WEIR_CFG_CLIENT_TIMEOUT, "1 d"}, {WEIR_CFG_LOCAL_BACKUP, "false"},    {WEIR_CFG_UPGRADE_HOLD, "0"},
        {WEIR_CFG_FUNCTIONS_CODE, "on"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (set_default(config, rows[i], err) != WEIR_OK) {
            return err->rc;
        }
    }
    if (set_default(config, (struct row){WEIR_CFG_PYTHON_EXECUTABLE, weir_program_default_interpreter()}, err) != WEIR_OK) {
        return err->rc;
    }
    if (settings->state_dir != NULL) {
        return set_default(config, (struct row){WEIR_CFG_CHECKPOINT_INTERVAL, "1 s"}, err);
    }
    /* Below the checkpoints' folder, a savepoint would be removed with it. */
    char *savepoints = weir_strfmt("%s/savepoints", settings->base_dir);
    enum weir_rc rc = set_default(config, (struct row){WEIR_CFG_SAVEPOINTS_DIR, savepoints}, err);
    weir_free(savepoints);
    return rc;
}

enum weir_rc weir_local_settings_apply(const struct weir_local_settings *settings, struct weir_config *config, struct weir_error *err)
{
    for (uint32_t i = 0; i < settings->ngiven; i++) {
        if (weir_config_set_pair(config, settings->given[i], err) != WEIR_OK) {
            return err->rc;
        }
    }
    if (set_fixed(settings, config, err) != WEIR_OK || set_defaults(settings, config, err) != WEIR_OK) {
        return err->rc;
    }
    return weir_config_check(config, err);
}
