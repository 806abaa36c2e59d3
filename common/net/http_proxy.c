#include "common/net/http_proxy.h"

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/mem.h"
#include "common/runtime/process_config.h"

#include <curl/curl.h>
#include <string.h>

/* libcurl would repeat a wrong URL in its message, with the password. */
static bool is_valid(const char *text)
{
    if (strncmp(text, "http://", strlen("http://")) != 0 && strncmp(text, "https://", strlen("https://")) != 0) {
        return false;
    }
    if (strchr(text, '@') != strrchr(text, '@')) { /* libcurl would look the rest of the password up as a host */
        return false;
    }
    CURLU *url = curl_url();
    weir_assert(url != NULL);
    bool is_read = curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK;
    curl_url_cleanup(url);
    return is_read;
}

static bool can_match(struct weir_slice host)
{
    const uint8_t *colon = memchr(host.data, ':', host.len);
    bool has_port = colon != NULL && colon == memrchr(host.data, ':', host.len); /* an address of IPv6 has several colons */
    return !has_port && memchr(host.data, '*', host.len) == NULL && host.data[0] != '[';
}

enum weir_rc weir_http_proxy_read_bypass(const char *text, char **out_bypass, struct weir_error *err)
{
    static const char separators[] = ",| \t";
    struct weir_buf list = {0};
    for (const char *at = text + strspn(text, separators); *at != '\0'; at += strspn(at, separators)) {
        at += strncmp(at, "*.", 2) == 0;
        struct weir_slice host = weir_slice(at, strcspn(at, separators));
        if (!can_match(host) && strcmp(text, "*") != 0) {
            weir_buf_fini(&list);
            return weir_error_set(err, WEIR_INVALID,
                                  "the setting %s has \"%.*s\"; expected a host without a port, a domain such as "
                                  ".example.com, or a network such as 10.0.0.0/8",
                                  weir_config_name(WEIR_CFG_HTTP_PROXY_BYPASS), WEIR_SLICE_ARG(host));
        }
        weir_buf_put_fmt(&list, "%s%.*s", list.len > 0 ? "," : "", WEIR_SLICE_ARG(host));
        at += host.len;
    }
    *out_bypass = list.len > 0 ? weir_strndup(list.data, list.len) : weir_strdup("");
    weir_buf_fini(&list);
    return WEIR_OK;
}

static enum weir_rc read_settings(const struct weir_config *config, struct weir_http_proxy *proxy, struct weir_error *err)
{
    *proxy = (struct weir_http_proxy){0};
    if (config == NULL) {
        return WEIR_OK;
    }
    if (weir_config_secret_copy(config, WEIR_CFG_HTTP_PROXY_URL, &proxy->url, err) != WEIR_OK) {
        err->rc = WEIR_REFUSED; /* the file may be whole again in a moment */
        return weir_error_prefix(err, "%s", weir_config_name(WEIR_CFG_HTTP_PROXY_URL));
    }
    if (proxy->url[0] == '\0') {
        weir_http_proxy_fini(proxy);
        return WEIR_OK;
    }
    if (!is_valid(proxy->url)) {
        weir_http_proxy_fini(proxy);
        return weir_error_set(err, WEIR_INVALID,
                              "the setting %s is wrong; expected http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, "
                              "with %%40 for an @ in the password",
                              weir_config_name(WEIR_CFG_HTTP_PROXY_URL));
    }
    if (weir_http_proxy_read_bypass(weir_config_string(config, WEIR_CFG_HTTP_PROXY_BYPASS), &proxy->bypass, err) != WEIR_OK) {
        weir_http_proxy_fini(proxy);
        return err->rc;
    }
    return WEIR_OK;
}

enum weir_rc weir_http_proxy_init(struct weir_http_proxy *proxy, struct weir_error *err)
{
    return read_settings(weir_process_config(), proxy, err);
}

enum weir_rc weir_http_proxy_check(const struct weir_config *config, struct weir_error *err)
{
    struct weir_http_proxy proxy;
    enum weir_rc rc = read_settings(config, &proxy, err);
    weir_http_proxy_fini(&proxy);
    return rc == WEIR_INVALID ? rc : WEIR_OK;
}

void weir_http_proxy_fini(struct weir_http_proxy *proxy)
{
    weir_free(proxy->url);
    weir_free(proxy->bypass);
    *proxy = (struct weir_http_proxy){0};
}

void weir_http_proxy_apply(const struct weir_http_proxy *proxy, void *curl)
{
    CURLcode code = curl_easy_setopt(curl, CURLOPT_PROXY, proxy->url != NULL ? proxy->url : "");
    weir_assert(code == CURLE_OK); /* only memory can be missing */
    code = curl_easy_setopt(curl, CURLOPT_NOPROXY, proxy->url != NULL ? proxy->bypass : "");
    weir_assert(code == CURLE_OK);
}
