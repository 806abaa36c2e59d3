/*
 * What the parts of a sink's subtask share: its client, the names of its files, and the files that it
 * has to remove. The log's drain thread, which acts as the client's.
 *
 * A file is called `<sink>-<epoch>-<sequence>-<random>.<suffix>`. The epoch is that of its attempt
 * (ice_cursor.h), and the sequence is the table's last one when the file was begun, so only a later
 * snapshot can name the file.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_AUTHOR_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_AUTHOR_H

#include "taskmanager/connectors/iceberg/ice_catalog.h"
#include "taskmanager/connectors/iceberg/ice_run.h"

/* {0} is empty. It owns its URLs. */
struct ice_urls {
    char **items;
    size_t count, cap;
};

const char *weir__ice_urls_add(struct ice_urls *urls, const char *url); /* returns its copy */
void weir__ice_urls_move(struct ice_urls *from, struct ice_urls *to);
void weir__ice_urls_fini(struct ice_urls *urls);

struct ice_author {
    struct weir_client *client;
    const struct weir_conn_ctx *ctx; /* the client's */
    struct ice_link *link;           /* its files change when the client opens it anew */
    struct ice_scratch scratch;
    char *sink;
    int64_t epoch;          /* 0 before the fence */
    struct ice_urls litter; /* no snapshot will ever name these */
};

/* The client's state is a struct ice_link. */
void weir__ice_author_init(struct ice_author *author, struct weir_client *client);
void weir__ice_author_fini(struct ice_author *author);

/* Both add a new URL to `written`, and return it. */
const char *weir__ice_name_metadata(const struct ice_author *author, const struct ice_table *table, struct ice_urls *written);
const char *weir__ice_name_data(const struct ice_author *author, const struct ice_table *table, int32_t spec_id,
                                struct weir_slice partition, const char *suffix, struct ice_urls *written);

/* Reads the numbers in the name of a file. False: this sink has not written it. */
bool weir__ice_name_parse(const char *sink, const char *url, int64_t *out_epoch, int64_t *out_sequence) WEIR_CHECKED;

/* True if any sink of Weir may have written the data file. */
bool weir__ice_name_is_weirs(const char *url);

/* What follows the last slash. */
const char *weir__ice_name_of(const char *url);

/* Removes the litter. What cannot be removed now stays for the next call. */
void weir__ice_author_tidy(struct ice_author *author);

/* The size at which a data file ends. */
int64_t weir__ice_target_bytes(const struct ice_table *table);

/* As weir__ice_load and weir__ice_commit for the sink's table, but a catalog that is silent shows in
 * its health. The first also checks that the table can be written. */
enum weir_rc weir__ice_author_load(const struct ice_author *author, struct ice_table **out_table, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__ice_author_commit(const struct ice_author *author, const struct ice_table *base, const struct ice_change *change,
                                     bool *out_is_conflict, struct weir_error *err) WEIR_CHECKED;

/* Repeats a step, with the link open, until it is done or can never be. A step has the codes of
 * client.h, so that an outage shows in the table's health. With AGAIN it waits for somebody else, and
 * says for what. With IO it ends the attempt. */
typedef enum weir_rc ice_step_fn(void *arg, struct weir_error *err);
enum weir_rc weir__ice_insist(struct ice_author *author, ice_step_fn *step, void *arg, struct weir_error *err) WEIR_CHECKED;

#endif
