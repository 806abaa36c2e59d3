#include "common/catalog/connector_choice.h"

#include "common/catalog/jar_connector.h"

bool weir_connector_is_choice(struct weir_slice key)
{
    return weir_slice_eq_str(key, "connector") || weir_slice_eq_str(key, "format") || weir_slice_eq_str(key, "value.format");
}

enum weir_rc weir_connector_choose(struct weir_slice name, const struct weir_connector_desc **out_connector,
                                   struct weir_error *err)
{
    const struct weir_connector_desc *connector = weir_connector_desc_find(name);
    for (uint32_t i = 0; connector == NULL && i < weir_connector_descs_count; i++) {
        const char *other_name = weir_connector_descs[i].other_name;
        connector = other_name != NULL && weir_slice_eq_str(name, other_name) ? &weir_connector_descs[i] : NULL;
    }
    if (connector != NULL && connector != &weir_jar_connector && (connector->roles & WEIR_ROLE_ALL) != 0) {
        *out_connector = connector;
        return WEIR_OK;
    }
    struct weir_buf list = {0};
    weir_connector_desc_list(WEIR_ROLE_ALL, &list);
    (void)weir_error_set(err, WEIR_INVALID, "there is no connector \"%.*s\"; expected one of %.*s", WEIR_SLICE_ARG(name),
                         WEIR_SLICE_ARG(weir_buf_slice(&list)));
    weir_buf_fini(&list);
    return WEIR_INVALID;
}

static bool takes_format_key(const struct weir_connector_desc *connector, const char *key)
{
    for (const char *at = connector->format_keys; *at != '\0';) {
        size_t len = strcspn(at, "|");
        if (weir_slice_eq_str(weir_slice(at, len), key)) {
            return true;
        }
        at += len + (at[len] == '|');
    }
    return false;
}

static enum weir_rc ask_for_format(const struct weir_connector_desc *connector, const char *name, struct weir_error *err)
{
    struct weir_buf list = {0};
    weir_format_desc_list(&list);
    if (name == NULL) {
        (void)weir_error_set(err, WEIR_NOT_FOUND, "connector \"%s\" needs a format; expected %s: one of %.*s", connector->name,
                             takes_format_key(connector, "format") ? "format" : "value.format",
                             WEIR_SLICE_ARG(weir_buf_slice(&list)));
    } else {
        (void)weir_error_set(err, WEIR_INVALID, "there is no format \"%s\"; expected one of %.*s", name,
                             WEIR_SLICE_ARG(weir_buf_slice(&list)));
    }
    weir_buf_fini(&list);
    return err->rc;
}

enum weir_rc weir_connector_check_format_name(const char *name, struct weir_error *err)
{
    return weir_format_desc_find(weir_slice_str(name)) != NULL ? WEIR_OK : ask_for_format(NULL, name, err);
}

enum weir_rc weir_connector_choose_format(const struct weir_connector_desc *connector, struct weir_format_choice choice,
                                          const struct weir_format_desc **out_format, struct weir_error *err)
{
    const char *key = choice.value_format != NULL ? "value.format" : "format";
    const char *name = choice.value_format != NULL ? choice.value_format : choice.format;
    if (choice.format != NULL && choice.value_format != NULL) {
        return weir_error_set(err, WEIR_INVALID, "format and value.format are the same option; expected one of them");
    }
    if (name != NULL && connector->format_keys == NULL) {
        return weir_error_set(err, WEIR_INVALID, "connector \"%s\" takes no format", connector->name);
    }
    if (name != NULL && !takes_format_key(connector, key)) {
        return weir_error_set(err, WEIR_INVALID, "connector \"%s\" has no option \"%s\"; did you mean \"%s\"?",
                              connector->name, key, connector->format_keys);
    }
    name = name != NULL ? name : connector->default_format;
    const struct weir_format_desc *format = name == NULL ? NULL : weir_format_desc_find(weir_slice_str(name));
    if (format == NULL && connector->format_keys != NULL && (name != NULL || !connector->format_is_optional)) {
        return ask_for_format(connector, name, err);
    }
    *out_format = format;
    return WEIR_OK;
}
