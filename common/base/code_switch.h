/*
 * Decides whether a daemon may run users' code. Who submits code acts as the daemons' user, so the
 * setting functions.code is off by default, and needs daemons that know who is calling.
 *
 * [CODE-3] With functions.code off, a JobManager and a TaskManager each refuse all code.
 * [CODE-4] A daemon starts with it on only if it has TLS between daemons, and a JobManager only if
 *     its API asks for tokens. That holds on loopback too, and security.insecure does not lift it.
 *     A trusted proxy on loopback would let every local user in, so it is refused as well.
 *     The embedded mode needs neither, since only its own user can reach it.
 * [CODE-OPEN-1] The value "open" allows code without the guards of CODE-4, and the daemon warns of
 *     it. Listening beyond loopback without TLS still needs security.insecure.
 *
 * Pure; any thread.
 */
#ifndef WEIR_COMMON_BASE_CODE_SWITCH_H
#define WEIR_COMMON_BASE_CODE_SWITCH_H

#include "common/base/config.h"

bool weir_config_has_code(const struct weir_config *config);
bool weir_config_has_open_code(const struct weir_config *config); /* CODE-OPEN-1 */

/* REFUSED: code is off. The message says how to turn it on (CODE-3). */
enum weir_rc weir_config_check_code(const struct weir_config *config, struct weir_error *err) WEIR_CHECKED;

/* INVALID: code is on, and strangers could reach the daemon (CODE-4). */
enum weir_rc weir_config_check_code_guards(const struct weir_config *config, bool is_jobmanager, struct weir_error *err) WEIR_CHECKED;

#endif
