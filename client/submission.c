#include "client/submission.h"

#include "common/base/limits.h"
#include "common/base/text.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <strings.h>
#include <sys/random.h>

enum weir_rc weir_submission_read(const char *path, struct weir_buf *out, struct weir_error *err)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "rb");
    if (file == NULL) {
        return weir_error_errno(err, errno == ENOENT ? WEIR_NOT_FOUND : WEIR_IO, errno, "cannot open the job file %s", path);
    }
    size_t got = 1;
    while (got > 0 && out->len <= WEIR_JOB_FILE_BYTES_MAX) {
        got = fread(weir_buf_reserve(out, 65536), 1, 65536, file);
        out->len += got;
    }
    int failed = ferror(file) ? errno : 0;
    if (file != stdin) {
        (void)fclose(file);
    }
    if (failed != 0) {
        return weir_error_errno(err, WEIR_IO, failed, "cannot read the job file %s", path);
    }
    if (out->len > WEIR_JOB_FILE_BYTES_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "the job file %s is larger than %d bytes", path, WEIR_JOB_FILE_BYTES_MAX);
    }
    if (weir_text_to_utf8(out) != WEIR_OK) {
        return weir_error_set(err, WEIR_INVALID, "the job file %s is damaged UTF-16: save it as UTF-8", path);
    }
    return WEIR_OK;
}

bool weir_submission_is_sql(const char *path, struct weir_slice text)
{
    const char *ending = strrchr(path, '.');
    if (ending != NULL && (strcasecmp(ending, ".yaml") == 0 || strcasecmp(ending, ".yml") == 0)) {
        return false;
    }
    if (ending != NULL && strcasecmp(ending, ".sql") == 0) {
        return true;
    }
    size_t start = 0;
    while (start < text.len && isspace(text.data[start])) {
        start++;
    }
    size_t end = start;
    while (end < text.len && !isspace(text.data[end])) {
        end++;
    }
    if (end - start < 2) {
        return false;
    }
    const char *word = (const char *)text.data + start;
    if (memcmp(word, "/*", 2) == 0 || memcmp(word, "--", 2) == 0) {
        return !weir_slice_eq_str(weir_slice(word, end - start), "---"); /* which begins a YAML document */
    }
    static const char *const openers[] = {"CREATE", "ALTER", "DROP", "SET", "USE", "INSERT", "SELECT", "WITH", "EXPLAIN", "SHOW", "STOP"};
    for (size_t i = 0; i < sizeof(openers) / sizeof(openers[0]); i++) {
        if (strlen(openers[i]) == end - start && strncasecmp(word, openers[i], end - start) == 0) {
            return true;
        }
    }
    return false;
}

enum weir_rc weir_submission_make_id(char out[WEIR_SUBMISSION_ID_TEXT + 1], struct weir_error *err)
{
    uint8_t bytes[WEIR_SUBMISSION_ID_TEXT / 2];
    if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t)sizeof(bytes)) {
        return weir_error_errno(err, WEIR_IO, errno, "cannot read random bytes");
    }
    for (size_t i = 0; i < sizeof(bytes); i++) {
        (void)snprintf(out + 2 * i, 3, "%02x", bytes[i]);
    }
    return WEIR_OK;
}
