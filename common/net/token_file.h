/*
 * The file of tokens (rest.tokens.file), which `weir token` writes and the JobManagers read. It has
 * a line for each name, and holds only hashes:
 *
 *     anna operator sha256:9f86d0...
 *     ben@example.com viewer -          # no token: a trusted proxy signs this user in
 *     * viewer -                        # everybody else whom the proxy signs in
 *     team:ads 8 ads-*,clicks           # a quota of slots, and patterns for the names of its jobs
 *     carl operator:ads sha256:60303a...
 *
 * A token is 256 random bits, so a fast hash without salt is enough.
 */
#ifndef WEIR_COMMON_NET_TOKEN_FILE_H
#define WEIR_COMMON_NET_TOKEN_FILE_H

#include "common/base/buf.h"
#include "common/base/error.h"

enum {
    WEIR_TOKEN_NAME_MAX = 64,
    WEIR_TOKEN_HASH_BYTES = 32,
    WEIR_TOKEN_TEXT_BYTES = 70, /* of one that weir_token_make gives, with the NUL */
    WEIR_TOKEN_FILE_BYTES_MAX = 1 << 20,
    WEIR_TOKEN_NAMES_MAX = 2000,
    WEIR_TEAM_JOBS_BYTES_MAX = 1000,
    WEIR_TEAM_SLOTS_MAX = 1000000,
};

#define WEIR_TEAM_PREFIX "team:"

struct weir_team {
    char name[WEIR_TOKEN_NAME_MAX + 1];
    char jobs[WEIR_TEAM_JOBS_BYTES_MAX + 1]; /* shell patterns, separated by commas */
    uint32_t slots;
};

struct weir_token_entry {
    char name[WEIR_TOKEN_NAME_MAX + 1];
    char team[WEIR_TOKEN_NAME_MAX + 1]; /* to which an operator is limited, or "" */
    bool is_operator, is_reader; /* neither: a viewer */
    bool has_token;
    uint8_t hash[WEIR_TOKEN_HASH_BYTES];
};

struct weir_token_file {
    struct weir_token_entry *entries;
    uint32_t count;
    struct weir_team *teams;
    uint32_t nteams;
    uint32_t damaged;          /* how many lines were left out */
    struct weir_error problem; /* of the first of them, "line 3: ..."; it quotes nothing of the line */
};

/* Reads every line that is well formed. Of two with the same name or token, the second is damaged. */
void weir_token_file_parse(struct weir_slice text, struct weir_token_file *out_file);
void weir_token_file_fini(struct weir_token_file *file);

/* NULL: there is none. The time that find_token takes does not tell how near a token was. */
const struct weir_token_entry *weir_token_file_find_name(const struct weir_token_file *file, const char *name);
const struct weir_token_entry *weir_token_file_find_token(const struct weir_token_file *file, struct weir_slice token);
const struct weir_team *weir_token_file_find_team(const struct weir_token_file *file, const char *name);
const struct weir_team *weir_token_file_find_owner(const struct weir_token_file *file, const char *job_name); /* the first that matches */

/* Letters, digits and . _ - @ +, at most WEIR_TOKEN_NAME_MAX. */
bool weir_token_name_ok(struct weir_slice name);

/* Makes a new token and appends the line for it. IO: the kernel gives no random numbers. */
enum weir_rc weir_token_make(const char *name, const char *role, char out_token[WEIR_TOKEN_TEXT_BYTES], struct weir_buf *line,
                             struct weir_error *err) WEIR_CHECKED;

/* Appends the text with one replacement for all lines of that name, damaged ones too. Returns how many there were. */
uint32_t weir_token_file_put_replacing(struct weir_slice text, const char *name, const char *replacement, struct weir_buf *out);

/* Appends a regular file of at most WEIR_TOKEN_FILE_BYTES_MAX, such as one of tokens or of a key.
 * *out_mode gets its permissions. Blocks. NOT_FOUND, INVALID, IO. */
enum weir_rc weir_token_file_read(const char *path, struct weir_buf *out, unsigned *out_mode, struct weir_error *err) WEIR_CHECKED;

#endif
