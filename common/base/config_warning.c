#include "common/base/config_warning.h"

#include "common/base/code_switch.h"
#include "common/base/mem.h"
#include "common/base/slip.h"

char *weir_config_warning_copy(const struct weir_config *config, enum weir_config_key key)
{
    if (!weir_config_is_set(config, key)) {
        return NULL;
    }
    if (key == WEIR_CFG_FUNCTIONS_CODE && weir_config_has_open_code(config)) {
        return weir_strfmt("%s: functions.code is open: without TLS and tokens, anyone who can reach a daemon can run code as its user",
                           weir_config_origin(config, key));
    }
    char *text = weir_config_text_copy(config, key);
    struct weir_slip slip = weir_config_key_type(key) == WEIR_CONFIG_DURATION
                                ? weir_slip_bare_duration(weir_slice_str(text))
                                : weir_slip_character(weir_slice_str(text));
    weir_free(text);
    if (slip.text[0] == '\0') {
        return NULL;
    }
    return weir_strfmt("%s: %s: %s", weir_config_origin(config, key), weir_config_name(key), slip.text);
}
