#include "jobmanager/rest/rest_files.h"

#include "common/base/hash.h"

#include <inttypes.h>
#include <stdio.h>

/* The assembler reads the file from the folder of generated code, where the Makefile has put it. */
#define FILE_IN_PROGRAM(name, path)                                                                                    \
    __asm__(".pushsection .rodata\n" #name "_begin:\n.incbin \"" path "\"\n" #name "_end:\n.byte 0\n.popsection\n");   \
    extern const char name##_begin[];                                                                                  \
    extern const char name##_end[]
#define BYTES_OF(name) weir_slice(name##_begin, (size_t)((uintptr_t)name##_end - (uintptr_t)name##_begin))

FILE_IN_PROGRAM(weir__console_html, "console/index.html");
FILE_IN_PROGRAM(weir__console_html_gz, "console/index.html.gz");
FILE_IN_PROGRAM(weir__console_css, "console/look.css");
FILE_IN_PROGRAM(weir__console_css_gz, "console/look.css.gz");
FILE_IN_PROGRAM(weir__console_js, "console/app.js");
FILE_IN_PROGRAM(weir__console_js_gz, "console/app.js.gz");

bool weir_rest_file_find(const char *path, struct weir_rest_file *out_file)
{
    const struct weir_rest_file files[] = {
        {"/", "text/html; charset=utf-8", BYTES_OF(weir__console_html), BYTES_OF(weir__console_html_gz)},
        {"/console/look.css", "text/css; charset=utf-8", BYTES_OF(weir__console_css), BYTES_OF(weir__console_css_gz)},
        {"/console/app.js", "text/javascript; charset=utf-8", BYTES_OF(weir__console_js), BYTES_OF(weir__console_js_gz)},
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        if (strcmp(files[i].path, path) == 0) {
            *out_file = files[i];
            return true;
        }
    }
    return false;
}

/* A client that gives gzip a weight, which may be 0, gets the plain file. */
static bool takes_gzip(const struct weir_http_request *http)
{
    const char *accepted = weir_http_request_header(http, "Accept-Encoding");
    const char *word = accepted != NULL ? strstr(accepted, "gzip") : NULL;
    return word != NULL && strcspn(word, ",") == strlen("gzip");
}

void weir_rest_file_serve(const struct weir_rest_file *file, struct weir_http_request *http_take)
{
    bool packed = takes_gzip(http_take);
    struct weir_slice body = packed ? file->gzipped : file->bytes;
    char tag[24];
    (void)snprintf(tag, sizeof(tag), "\"%016" PRIx64 "\"", weir_hash_slice(body, 0));
    const char *known = weir_http_request_header(http_take, "If-None-Match");
    const struct weir_http_field headers[] = {
        {"Content-Type", file->content_type},
        {"Cache-Control", "no-cache"},
        {"ETag", tag},
        {"Vary", "Accept-Encoding"},
        {packed ? "Content-Encoding" : NULL, "gzip"},
        {NULL, NULL},
    };
    /* With 304 the server sends only the body's length. */
    weir_http_respond_with(http_take, known != NULL && strstr(known, tag) != NULL ? 304 : 200, headers, body);
}
