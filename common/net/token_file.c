#include "common/net/token_file.h"

#include "common/base/assert.h"
#include "common/base/mbed.h"
#include "common/base/mem.h"
#include "common/base/vec.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <mbedtls/sha256.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

static const char hex_digits[] = "0123456789abcdef";
static const char hash_prefix[] = "sha256:";

static void hash_token(struct weir_slice token, uint8_t out[WEIR_TOKEN_HASH_BYTES])
{
    int code = mbedtls_sha256_ret(token.data, token.len, out, 0);
    weir_assert(code == 0);
}

bool weir_token_name_ok(struct weir_slice name)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-@+";
    for (size_t i = 0; i < name.len; i++) {
        if (memchr(letters, name.data[i], sizeof(letters) - 1) == NULL) {
            return false;
        }
    }
    return name.len > 0 && name.len <= WEIR_TOKEN_NAME_MAX;
}

/* The next line with its end. `rest` is not empty. */
static struct weir_slice cut_line(struct weir_slice *rest)
{
    const uint8_t *end = memchr(rest->data, '\n', rest->len);
    struct weir_slice line = weir_slice(rest->data, end != NULL ? (size_t)(end - rest->data) + 1 : rest->len);
    *rest = weir_slice(rest->data + line.len, rest->len - line.len);
    return line;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Empty at the end of the line, and at a comment. */
static struct weir_slice cut_word(struct weir_slice *line)
{
    size_t begin = 0;
    while (begin < line->len && is_blank(line->data[begin])) {
        begin++;
    }
    size_t end = begin;
    while (end < line->len && !is_blank(line->data[end]) && line->data[begin] != '#') {
        end++;
    }
    struct weir_slice word = weir_slice(line->data + begin, end - begin);
    *line = weir_slice(line->data + end, line->len - end);
    return word;
}

static bool is_word(struct weir_slice word, const char *text)
{
    return weir_slice_eq(word, weir_slice_str(text));
}

static bool parse_hash(struct weir_slice word, uint8_t out[WEIR_TOKEN_HASH_BYTES])
{
    size_t prefix = sizeof(hash_prefix) - 1;
    if (word.len != prefix + 2 * WEIR_TOKEN_HASH_BYTES || memcmp(word.data, hash_prefix, prefix) != 0) {
        return false;
    }
    for (size_t i = 0; i < 2 * WEIR_TOKEN_HASH_BYTES; i++) {
        const char *digit = memchr(hex_digits, word.data[prefix + i], 16);
        if (digit == NULL) {
            return false;
        }
        out[i / 2] = (uint8_t)(out[i / 2] << 4 | (digit - hex_digits));
    }
    return true;
}

/* Looks at every byte of every entry. */
static const struct weir_token_entry *find_hash(const struct weir_token_file *file, const uint8_t hash[WEIR_TOKEN_HASH_BYTES])
{
    const struct weir_token_entry *found = NULL;
    for (uint32_t i = 0; i < file->count; i++) {
        unsigned difference = !file->entries[i].has_token;
        for (size_t k = 0; k < WEIR_TOKEN_HASH_BYTES; k++) {
            difference |= (unsigned)(file->entries[i].hash[k] ^ hash[k]);
        }
        found = difference == 0 ? &file->entries[i] : found;
    }
    return found;
}

/* Copies the name that follows the prefix. False if the word has another prefix, or no valid name. */
static bool read_name_after(const char *prefix, struct weir_slice word, char out_name[WEIR_TOKEN_NAME_MAX + 1])
{
    size_t len = strlen(prefix);
    if (word.len < len || memcmp(word.data, prefix, len) != 0 || !weir_token_name_ok(weir_slice(word.data + len, word.len - len))) {
        return false;
    }
    memcpy(out_name, word.data + len, word.len - len);
    out_name[word.len - len] = '\0';
    return true;
}

/* `team` has its name. Returns what is wrong with the line, or NULL. */
static const char *parse_team(const struct weir_token_file *file, struct weir_slice rest, struct weir_team *team)
{
    struct weir_slice slots = cut_word(&rest), jobs = cut_word(&rest);
    size_t digits = 0;
    for (; digits < slots.len && slots.data[digits] >= '0' && slots.data[digits] <= '9' && team->slots <= WEIR_TEAM_SLOTS_MAX; digits++) {
        team->slots = 10 * team->slots + (uint32_t)(slots.data[digits] - '0');
    }
    if (digits < slots.len || jobs.len == 0 || jobs.len > WEIR_TEAM_JOBS_BYTES_MAX || cut_word(&rest).len > 0) {
        return "expected team:NAME SLOTS PATTERN,PATTERN";
    }
    memcpy(team->jobs, jobs.data, jobs.len);
    if (file->nteams == WEIR_TOKEN_NAMES_MAX) {
        return "the file has too many teams";
    }
    return weir_token_file_find_team(file, team->name) != NULL ? "an earlier line has the same team" : NULL;
}

/* Returns what is wrong with the line, or NULL. */
static const char *parse_entry(const struct weir_token_file *file, struct weir_slice name, struct weir_slice rest, struct weir_token_entry *out)
{
    struct weir_slice role = cut_word(&rest);
    struct weir_slice hash = cut_word(&rest);
    *out = (struct weir_token_entry){.is_operator = is_word(role, "operator"), .has_token = !is_word(hash, "-")};
    if (hash.len == 0 || cut_word(&rest).len > 0) {
        return "expected NAME ROLE sha256:HASH";
    }
    if (!weir_token_name_ok(name) && (out->has_token || !is_word(name, "*"))) {
        return "expected a name of at most 64 letters, digits and . _ - @ +";
    }
    memcpy(out->name, name.data, name.len);
    out->is_operator |= read_name_after("operator:", role, out->team);
    out->is_reader = is_word(role, "reader");
    if (!out->is_operator && !out->is_reader && !is_word(role, "viewer")) {
        return "expected the role viewer, reader or operator";
    }
    if (out->has_token && !parse_hash(hash, out->hash)) {
        return "expected sha256: and 64 lower-case hex digits, or -";
    }
    if (file->count == WEIR_TOKEN_NAMES_MAX) {
        return "the file has too many names";
    }
    bool is_repeated = weir_token_file_find_name(file, out->name) != NULL || (out->has_token && find_hash(file, out->hash) != NULL);
    return is_repeated ? "an earlier line has the same name or token" : NULL;
}

void weir_token_file_parse(struct weir_slice text, struct weir_token_file *out_file)
{
    struct weir_token_file file = {0};
    size_t cap = 0, teams_cap = 0;
    for (uint32_t number = 1; text.len > 0; number++) {
        struct weir_slice line = cut_line(&text);
        struct weir_slice name = cut_word(&line);
        if (name.len == 0) {
            continue;
        }
        struct weir_token_entry entry;
        struct weir_team team = {0};
        bool is_team = read_name_after(WEIR_TEAM_PREFIX, name, team.name);
        const char *wrong = is_team ? parse_team(&file, line, &team) : parse_entry(&file, name, line, &entry);
        if (wrong == NULL && is_team) {
            file.teams = weir_vec_grow(file.teams, &teams_cap, sizeof(team), file.nteams + 1);
            file.teams[file.nteams++] = team;
        } else if (wrong == NULL) {
            file.entries = weir_vec_grow(file.entries, &cap, sizeof(entry), file.count + 1);
            file.entries[file.count++] = entry;
        } else if (file.damaged++ == 0) {
            (void)weir_error_set(&file.problem, WEIR_INVALID, "line %u: %s", number, wrong);
        }
    }
    *out_file = file;
}

void weir_token_file_fini(struct weir_token_file *file)
{
    weir_free(file->entries);
    weir_free(file->teams);
    *file = (struct weir_token_file){0};
}

const struct weir_token_entry *weir_token_file_find_name(const struct weir_token_file *file, const char *name)
{
    for (uint32_t i = 0; i < file->count; i++) {
        if (strcmp(file->entries[i].name, name) == 0) {
            return &file->entries[i];
        }
    }
    return NULL;
}

const struct weir_token_entry *weir_token_file_find_token(const struct weir_token_file *file, struct weir_slice token)
{
    uint8_t hash[WEIR_TOKEN_HASH_BYTES];
    if (token.len == 0) {
        return NULL;
    }
    hash_token(token, hash);
    return find_hash(file, hash);
}

const struct weir_team *weir_token_file_find_team(const struct weir_token_file *file, const char *name)
{
    for (uint32_t i = 0; i < file->nteams; i++) {
        if (strcmp(file->teams[i].name, name) == 0) {
            return &file->teams[i];
        }
    }
    return NULL;
}

const struct weir_team *weir_token_file_find_owner(const struct weir_token_file *file, const char *job_name)
{
    for (uint32_t i = 0; i < file->nteams; i++) {
        struct weir_team team = file->teams[i];
        for (char *rest = team.jobs; rest != NULL;) {
            if (fnmatch(strsep(&rest, ","), job_name, 0) == 0) {
                return &file->teams[i];
            }
        }
    }
    return NULL;
}

static void format_hex(const uint8_t bytes[WEIR_TOKEN_HASH_BYTES], char *out)
{
    for (size_t i = 0; i < WEIR_TOKEN_HASH_BYTES; i++) {
        out[2 * i] = hex_digits[bytes[i] >> 4];
        out[2 * i + 1] = hex_digits[bytes[i] & 15];
    }
    out[2 * WEIR_TOKEN_HASH_BYTES] = '\0';
}

enum weir_rc weir_token_make(const char *name, const char *role, char out_token[WEIR_TOKEN_TEXT_BYTES], struct weir_buf *line,
                             struct weir_error *err)
{
    uint8_t bytes[WEIR_TOKEN_HASH_BYTES];
    char hex[2 * WEIR_TOKEN_HASH_BYTES + 1];
    if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t)sizeof(bytes)) {
        return weir_error_errno(err, WEIR_IO, errno, "no random numbers from the kernel");
    }
    format_hex(bytes, hex);
    (void)snprintf(out_token, WEIR_TOKEN_TEXT_BYTES, "weir_%s", hex);
    hash_token(weir_slice_str(out_token), bytes);
    format_hex(bytes, hex);
    weir_buf_put_fmt(line, "%s %s %s%s\n", name, role, hash_prefix, hex);
    return WEIR_OK;
}

uint32_t weir_token_file_put_replacing(struct weir_slice text, const char *name, const char *replacement, struct weir_buf *out)
{
    uint32_t count = 0;
    while (text.len > 0) {
        struct weir_slice line = cut_line(&text);
        struct weir_slice words = line;
        if (name[0] != '\0' && is_word(cut_word(&words), name)) {
            weir_buf_put_str(out, count++ == 0 ? replacement : "");
        } else {
            weir_buf_put_slice(out, line);
        }
    }
    return count;
}

static enum weir_rc read_open_file(int fd, const char *path, struct weir_buf *out, unsigned *out_mode, struct weir_error *err)
{
    enum { CHUNK_BYTES = 16384 };
    struct stat stat;
    if (fstat(fd, &stat) != 0) {
        return weir_error_errno(err, WEIR_IO, errno, "cannot read %s", path);
    }
    *out_mode = stat.st_mode & 07777;
    for (size_t total = 0; S_ISREG(stat.st_mode) && total <= WEIR_TOKEN_FILE_BYTES_MAX;) {
        ssize_t got = read(fd, weir_buf_reserve(out, CHUNK_BYTES), CHUNK_BYTES);
        if (got <= 0) {
            return got == 0 ? WEIR_OK : weir_error_errno(err, WEIR_IO, errno, "cannot read %s", path);
        }
        out->len += (size_t)got;
        total += (size_t)got;
    }
    return weir_error_set(err, WEIR_INVALID, "%s is no file of at most %d bytes", path, WEIR_TOKEN_FILE_BYTES_MAX);
}

enum weir_rc weir_token_file_read(const char *path, struct weir_buf *out, unsigned *out_mode, struct weir_error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return weir_error_errno(err, errno == ENOENT ? WEIR_NOT_FOUND : WEIR_IO, errno, "cannot open %s", path);
    }
    enum weir_rc rc = read_open_file(fd, path, out, out_mode, err);
    (void)close(fd);
    return rc;
}
