#include "taskmanager/connectors/iceberg/ice_bucket.h"

#include "common/base/assert.h"
#include "common/base/hmap.h"
#include "common/catalog/groups/s3_table.h"
#include "common/data/number.h"
#include "common/runtime/process_config.h"
#include "common/store/aws_login.h"
#include "common/store/store_s3.h"
#include "taskmanager/io/client/client_aws.h"
#include "taskmanager/io/client/http_calls.h"

#include <strings.h>

enum { BUCKETS_MAX = 64, RENEW_BEFORE_MS = 5 * 60 * 1000, RENEW_PAUSE_MS = 10000, FIRST_PAUSE_MS = 100, PAUSE_MS_MAX = 800 };

struct bucket {
    struct ice_buckets *all;
    struct weir_store *store;
    struct weir_s3_place place;
    char *found_region; /* that the server has named; may be NULL */
};

struct ice_buckets {
    struct weir_client *client;
    struct weir_http_calls *calls; /* NULL until the first request */
    struct weir_http_calls_answer answer;
    struct weir_hmap *by_name;
    struct weir_aws_identity own; /* the table's; ANONYMOUS: it names none */
    bool uses_machine;

    /* What the catalog has said. */
    struct weir_arena *arena;
    struct ice_pairs given;
    int64_t renew_at_ms; /* since 1970; 0: never */
    ice_renew_fn *renew;
    void *renew_ctx;
};

/* --- settings --- */

static const char *given(const struct ice_buckets *buckets, const char *key)
{
    return weir__ice_pairs_get(buckets->given, key);
}

void weir__ice_buckets_configure(struct ice_buckets *buckets, struct ice_pairs properties, ice_renew_fn *renew, void *ctx)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct ice_pair *items = weir_arena_alloc(arena, (properties.count + 1) * sizeof(*items));
    uint32_t count = 0;
    for (uint32_t i = 0; i < properties.count; i++) {
        struct ice_pair pair = properties.items[i];
        if (pair.value[0] != '\0' && strpbrk(pair.value, "\r\n") == NULL) {
            items[count++] = (struct ice_pair){weir_arena_strdup(arena, pair.key), weir_arena_strdup(arena, pair.value)};
        }
    }
    weir_arena_destroy(buckets->arena);
    buckets->arena = arena;
    buckets->given = (struct ice_pairs){items, count};
    buckets->renew = renew;
    buckets->renew_ctx = ctx;
    buckets->renew_at_ms = 0;
    weir_client_hide(buckets->client, given(buckets, "s3.secret-access-key"));
    const char *expires = given(buckets, "s3.session-token-expires-at-ms");
    int64_t expires_ms = 0;
    if (renew != NULL && expires != NULL && weir_i64_read(weir_slice_str(expires), &expires_ms) == WEIR_OK && expires_ms > 0) {
        int64_t now_ms = weir_clock_wall_ms(weir_clock_real());
        int64_t half_ms = (expires_ms - now_ms) / 2;
        int64_t early_ms = half_ms < RENEW_BEFORE_MS ? half_ms : RENEW_BEFORE_MS;
        buckets->renew_at_ms = expires_ms > now_ms ? expires_ms - early_ms : now_ms + RENEW_PAUSE_MS; /* the clocks may differ */
    }
}

static const char *daemon_setting(enum weir_config_key key)
{
    const struct weir_config *config = weir_process_config();
    const char *text = config != NULL ? weir_config_string(config, key) : "";
    return text != NULL && text[0] != '\0' ? text : NULL;
}

static const char *first_of(const char *text, const char *otherwise)
{
    return text != NULL ? text : otherwise;
}

static struct weir_s3_server server_of(const struct ice_buckets *buckets)
{
    const struct weir_table_spec *table = weir_client_table(buckets->client);
    const char *style = first_of(weir_table_option(table, "s3.path.style.access"), given(buckets, "s3.path-style-access"));
    struct weir_s3_server server = {
        .endpoint = first_of(weir_table_option(table, "s3.endpoint"), given(buckets, "s3.endpoint")),
        .region = first_of(weir_table_option(table, "s3.region"), first_of(given(buckets, "client.region"), given(buckets, "s3.region"))),
        .has_path_style = style != NULL,
        .path_style = style != NULL && strcasecmp(style, "true") == 0,
    };
    if (server.endpoint == NULL && server.region == NULL) {
        server.endpoint = daemon_setting(WEIR_CFG_S3_ENDPOINT);
        server.region = daemon_setting(WEIR_CFG_S3_REGION);
    }
    return server;
}

static bool is_daemons(const char *endpoint)
{
    return endpoint != NULL && strcmp(endpoint, first_of(daemon_setting(WEIR_CFG_S3_ENDPOINT), "")) == 0;
}

static struct weir_aws_identity identity_of(const struct ice_buckets *buckets, const char *endpoint)
{
    struct weir_aws_keys keys = {.id = given(buckets, "s3.access-key-id"),
                                 .secret = given(buckets, "s3.secret-access-key"),
                                 .token = given(buckets, "s3.session-token")};
    struct weir_aws_identity identity = buckets->own;
    if (identity.source == WEIR_AWS_ANONYMOUS && keys.id != NULL && keys.secret != NULL) {
        return (struct weir_aws_identity){.source = WEIR_AWS_KEYS, .keys = keys};
    }
    if (identity.source == WEIR_AWS_ANONYMOUS && buckets->uses_machine && (endpoint == NULL || is_daemons(endpoint))) {
        identity.source = WEIR_AWS_AUTO;
    }
    return identity;
}

/* --- requests --- */

static enum weir_rc ask(struct bucket *bucket, const struct weir_s3_request *request)
{
    struct ice_buckets *buckets = bucket->all;
    const struct weir_table_spec *table = weir_client_table(buckets->client);
    struct weir_s3_server server = server_of(buckets);
    server.region = first_of(server.region, bucket->found_region);
    bool inherits_trust = is_daemons(server.endpoint) && weir_table_option(table, "http.security.cert.server") == NULL;
    const struct weir_http_calls_setup setup = {.trusted_path = inherits_trust ? daemon_setting(WEIR_CFG_S3_TRUSTED) : NULL,
                                                .keeps_encoding = true,
                                                .wanted_header = "x-amz-bucket-region"};
    buckets->answer = (struct weir_http_calls_answer){0};
    if (weir_s3_place_set_server(&bucket->place, &server, &buckets->answer.err) != WEIR_OK ||
        (buckets->calls == NULL && weir_http_calls_open(buckets->client, &setup, &buckets->calls, &buckets->answer.err) != WEIR_OK)) {
        return buckets->answer.err.rc;
    }
    struct weir_arena *arena = weir_arena_create(0);
    const struct weir_http_calls_request call = {.method = request->method,
                                                 .url = weir_arena_fmt(arena, "%s%s", bucket->place.url, request->target),
                                                 .headers = weir_s3_request_headers(request, weir_s3_table_encryption(table), arena),
                                                 .file = request->body,
                                                 .file_bytes = request->body_bytes};
    const struct weir_http_calls_signer signer = {
        .identity = identity_of(buckets, server.endpoint), .region = bucket->place.region, .service = "s3"};
    weir_http_calls_sign_as(buckets->calls, &signer);
    enum weir_rc rc = weir_http_calls_ask(buckets->calls, &call, &buckets->answer);
    weir_arena_destroy(arena);
    return rc;
}

/* If nobody has named the bucket's region, the refusal of the default one does. */
static bool follow_region(struct bucket *bucket)
{
    const char *named = bucket->all->answer.wanted_header;
    if (server_of(bucket->all).region != NULL || !weir_aws_is_region(named) || strcmp(named, bucket->place.region) == 0) {
        return false;
    }
    weir_free(bucket->found_region);
    bucket->found_region = weir_strdup(named);
    return true;
}

static bool turn_to_machine(struct ice_buckets *buckets)
{
    const char *endpoint = server_of(buckets).endpoint;
    if (!weir_aws_login_is_refused(buckets->answer.status, buckets->answer.body) ||
        identity_of(buckets, endpoint).source != WEIR_AWS_ANONYMOUS) {
        return false;
    }
    buckets->uses_machine = true;
    return identity_of(buckets, endpoint).source != WEIR_AWS_ANONYMOUS;
}

/* A failure that may pass is repeated a few times, since the caller may otherwise lose much work. */
static enum weir_rc send_request(void *ctx, const struct weir_s3_request *request, struct weir_s3_answer *out_answer,
                                 struct weir_error *err)
{
    struct bucket *bucket = ctx;
    struct ice_buckets *buckets = bucket->all;
    const struct weir_http_calls_answer *answer = &buckets->answer;
    if (buckets->renew_at_ms != 0 && weir_clock_wall_ms(weir_clock_real()) >= buckets->renew_at_ms &&
        buckets->renew(buckets->renew_ctx, err) != WEIR_OK) {
        return err->rc;
    }
    enum weir_rc rc = ask(bucket, request);
    if (rc != WEIR_OK && answer->status != 0 && follow_region(bucket)) {
        rc = ask(bucket, request);
    }
    if (rc != WEIR_OK && turn_to_machine(buckets)) {
        rc = ask(bucket, request);
    }
    for (int64_t pause_ms = FIRST_PAUSE_MS; (rc == WEIR_EXTERNAL || rc == WEIR_UNKNOWN) && pause_ms <= PAUSE_MS_MAX; pause_ms *= 2) {
        if (weir_client_wait(buckets->client, -1, 0, weir_client_now_ms(buckets->client) + pause_ms, NULL, err) == WEIR_CANCELED) {
            return WEIR_CANCELED;
        }
        rc = ask(bucket, request);
    }
    if (rc != WEIR_OK && answer->status == 0) {
        *err = answer->err;
        return weir_error_prefix(err, "%s", bucket->store->root);
    }
    *out_answer = (struct weir_s3_answer){
        .status = answer->status, .body = answer->body, .etag = weir_slice_str(answer->etag), .modified_ms = answer->modified_ms};
    return WEIR_OK;
}

/* --- life --- */

enum weir_rc weir__ice_buckets_find(struct ice_buckets *buckets, const char *url, struct weir_store **out_store, const char **out_key,
                                    struct weir_error *err)
{
    if (strncmp(url, "s3://", 5) != 0 && strncmp(url, "s3a://", 6) != 0 && strncmp(url, "s3n://", 6) != 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "%.300s: Weir reaches a table's files only in folders and on S3", url);
    }
    const char *start = strchr(url, '/') + 2;
    struct weir_slice name = weir_slice(start, strcspn(start, "/"));
    *out_key = start + name.len + (start[name.len] == '/');
    struct bucket *bucket = weir_hmap_get(buckets->by_name, name);
    if (weir_hmap_count(buckets->by_name) == BUCKETS_MAX && bucket == NULL) {
        return weir_error_set(err, WEIR_INVALID, "the table's files lie in more than %d buckets", BUCKETS_MAX);
    }
    if (bucket == NULL) {
        struct weir_s3_place place = {0};
        char *root = weir_strfmt("s3://%.*s", WEIR_SLICE_ARG(name));
        enum weir_rc rc = weir_s3_place_set_path(&place, root, err);
        weir_free(root);
        if (rc != WEIR_OK) {
            return weir_error_prefix(err, "the location of a file");
        }
        bucket = weir_malloc(sizeof(*bucket));
        *bucket = (struct bucket){.all = buckets, .place = place, .store = weir_store_s3_create(NULL, place.bucket, send_request, bucket)};
        (void)weir_hmap_put(buckets->by_name, name, bucket);
    }
    *out_store = bucket->store;
    return WEIR_OK;
}

enum weir_rc weir__ice_buckets_open(struct weir_client *client, struct ice_buckets **out_buckets, struct weir_error *err)
{
    struct ice_buckets *buckets = weir_malloc(sizeof(*buckets));
    *buckets = (struct ice_buckets){.client = client, .by_name = weir_hmap_create(0)};
    *out_buckets = buckets;
    return weir_client_aws_identity(client, WEIR_AWS_ANONYMOUS, &buckets->own, err);
}

void weir__ice_buckets_close(struct ice_buckets *buckets)
{
    if (buckets == NULL) {
        return;
    }
    for (struct weir_hmap_iter at = {0}; weir_hmap_next(buckets->by_name, &at);) {
        struct bucket *bucket = at.value;
        weir_store_destroy(bucket->store);
        weir_free(bucket->found_region);
        weir_free(bucket);
    }
    weir_hmap_destroy(buckets->by_name);
    weir_http_calls_close(buckets->calls);
    weir_arena_destroy(buckets->arena);
    weir_free(buckets);
}
