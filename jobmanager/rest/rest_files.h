/*
 * The files of the console (jobmanager/console/), which lie in the program. They hold no data, so every JobManager serves them to everybody.
 */
#ifndef WEIR_JOBMANAGER_REST_REST_FILES_H
#define WEIR_JOBMANAGER_REST_REST_FILES_H

#include "common/net/http_server.h"

struct weir_rest_file {
    const char *path, *content_type;
    struct weir_slice bytes, gzipped;
};

/* The files one by one, from 0; false: there are no more. */
bool weir_rest_file_at(size_t index, struct weir_rest_file *out_file);

/* The file at that path; false: there is none. */
bool weir_rest_file_find(const char *path, struct weir_rest_file *out_file);

/* Answers with the file, packed if the client takes that, or with 304 if the client has it. Any thread. */
void weir_rest_file_serve(const struct weir_rest_file *file, struct weir_http_request *http_take);

#endif
