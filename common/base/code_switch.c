#include "common/base/code_switch.h"

#include "common/base/local_mode.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

static bool is_set_to(const struct weir_config *config, const char *wanted)
{
    const char *word = weir_config_string(config, WEIR_CFG_FUNCTIONS_CODE);
    return word != NULL && strcmp(word, wanted) == 0;
}

bool weir_config_has_open_code(const struct weir_config *config)
{
    return is_set_to(config, "open");
}

bool weir_config_has_code(const struct weir_config *config)
{
    return is_set_to(config, "on") || weir_config_has_open_code(config);
}

enum weir_rc weir_config_check_code(const struct weir_config *config, struct weir_error *err)
{
    if (weir_config_has_code(config)) {
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_REFUSED,
                          "user code is disabled on this cluster, since functions.code is off; use --local, start a cluster with "
                          "`start-cluster.sh --code`, or set functions.code to on for all daemons, with TLS and tokens");
}

static bool is_loopback(const char *text)
{
    struct in_addr four;
    struct in6_addr six;
    if (inet_pton(AF_INET6, text, &six) == 1) {
        return IN6_IS_ADDR_LOOPBACK(&six) || (IN6_IS_ADDR_V4MAPPED(&six) && six.s6_addr[12] == IN_LOOPBACKNET);
    }
    return inet_pton(AF_INET, text, &four) == 1 && ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET;
}

static bool has_loopback(const char *addresses)
{
    for (const char *at = addresses; *at != '\0';) {
        char text[INET6_ADDRSTRLEN];
        size_t len = strcspn(at, ", \t");
        (void)snprintf(text, sizeof(text), "%.*s", (int)len, at);
        if (is_loopback(text)) {
            return true;
        }
        at += len > 0 ? len : 1;
    }
    return false;
}

enum weir_rc weir_config_check_code_guards(const struct weir_config *config, bool is_jobmanager, struct weir_error *err)
{
    if (!is_set_to(config, "on") || weir_config_local_mode(config) != NULL) {
        return WEIR_OK;
    }
    const char *origin = weir_config_origin(config, WEIR_CFG_FUNCTIONS_CODE);
    if (!weir_config_bool(config, WEIR_CFG_TLS_ENABLED)) {
        return weir_error_set(err, WEIR_INVALID,
                              "functions.code is on (%s), but security.ssl.internal.enabled is not: anybody who reaches a daemon's port "
                              "could run code as its user; make certificates with `weir certs init`, or use `start-cluster.sh --code`",
                              origin);
    }
    if (is_jobmanager && weir_config_string(config, WEIR_CFG_REST_TOKENS_FILE)[0] == '\0') {
        return weir_error_set(err, WEIR_INVALID,
                              "functions.code is on (%s), but rest.tokens.file is not set: anybody who reaches the HTTP API could run "
                              "code as the daemons' user; make a token with `weir token add`, or use `start-cluster.sh --code`",
                              origin);
    }
    if (is_jobmanager && has_loopback(weir_config_string(config, WEIR_CFG_REST_PROXY_ADDRESSES))) {
        return weir_error_set(err, WEIR_INVALID,
                              "functions.code is on (%s), but rest.trusted-proxy.addresses has a loopback address: every user of this "
                              "machine could run code without a token; put the proxy on another machine, or use tokens",
                              origin);
    }
    return WEIR_OK;
}
