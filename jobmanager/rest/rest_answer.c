#include "jobmanager/rest/rest_answer.h"

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/hash.h"
#include "common/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <zlib.h>

enum { GZIP_WINDOW_BITS = 15 + 16 /* the second part asks for gzip's frame */, GZIP_MEMORY_LEVEL = 8 };

struct answer {
    struct weir_http_request *http; /* NULL: sent */
    unsigned status;
    char content_type[96];
    char tag[24];         /* "": none. It is weak, since it stands for the packed body too */
    struct weir_buf body; /* only while a reader has the answer */
};

bool weir_rest_takes_gzip(const char *accepted)
{
    for (const char *at = accepted != NULL ? accepted : ""; *at != '\0'; at += strcspn(at, ",")) {
        at += strspn(at, ", \t");
        if (strcspn(at, ",; \t") == 4 && strncasecmp(at, "gzip", 4) == 0) {
            const char *weight = at + 4 + strcspn(at + 4, ",=");
            return *weight != '=' || strcspn(weight, "123456789") < strcspn(weight, ",");
        }
    }
    return false;
}

static void send_body(struct answer *answer, bool packed, struct weir_slice body)
{
    struct weir_http_field headers[6] = {
        {"Content-Type", answer->content_type}, {"Cache-Control", "no-store"}, {"Vary", "Accept-Encoding"}};
    size_t count = 3;
    if (answer->tag[0] != '\0') {
        headers[count++] = (struct weir_http_field){"ETag", answer->tag};
    }
    if (packed) {
        headers[count++] = (struct weir_http_field){"Content-Encoding", "gzip"};
    }
    weir_http_respond_with(answer->http, answer->status, headers, body);
    answer->http = NULL;
}

static void send_packed(struct answer *answer, struct weir_slice body)
{
    z_stream stream = {.next_in = (Bytef *)(uintptr_t)body.data, .avail_in = (uInt)body.len};
    int code = deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW_BITS, GZIP_MEMORY_LEVEL, Z_DEFAULT_STRATEGY);
    weir_assert(code == Z_OK); /* only memory can be missing */
    stream.avail_out = (uInt)deflateBound(&stream, body.len);
    uint8_t *packed = weir_malloc(stream.avail_out);
    stream.next_out = packed;
    code = deflate(&stream, Z_FINISH);
    weir_assert(code == Z_STREAM_END);
    send_body(answer, true, weir_slice(packed, stream.total_out));
    (void)deflateEnd(&stream);
    weir_free(packed);
}

static void packing_run(void *ctx)
{
    struct answer *answer = ctx;
    send_packed(answer, weir_buf_slice(&answer->body));
}

/* On any thread. An answer that no reader has packed goes as it is. */
static void packing_end(void *ctx)
{
    struct answer *answer = ctx;
    if (answer->http != NULL) {
        send_body(answer, false, weir_buf_slice(&answer->body));
    }
    weir_buf_fini(&answer->body);
    weir_free(answer);
}

void weir_rest_answer(struct weir_http_request *http_take, struct weir_jm *jm, unsigned status, const char *content_type,
                      struct weir_slice body)
{
    struct answer answer = {.http = http_take, .status = status};
    (void)snprintf(answer.content_type, sizeof(answer.content_type), "%s", content_type != NULL ? content_type : "text/plain");
    const char *method = weir_http_request_method(http_take);
    if (status == 200 && (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0)) {
        (void)snprintf(answer.tag, sizeof(answer.tag), "W/\"%016" PRIx64 "\"", weir_hash_slice(body, 0));
        const char *known = weir_http_request_header(http_take, "If-None-Match");
        if (known != NULL && strstr(known, answer.tag + 2) != NULL) {
            answer.status = 304;
            body = weir_slice(NULL, 0);
        }
    }
    if (body.len <= WEIR_REST_GZIP_BYTES_MIN || body.len > INT32_MAX ||
        !weir_rest_takes_gzip(weir_http_request_header(http_take, "Accept-Encoding"))) {
        send_body(&answer, false, body);
    } else if (jm == NULL) {
        send_packed(&answer, body);
    } else {
        struct answer *later = weir_malloc(sizeof(*later));
        *later = answer;
        weir_buf_put_slice(&later->body, body);
        if (!weir_jm_read(jm, packing_run, packing_end, packing_end, later)) {
            packing_end(later);
        }
    }
}
