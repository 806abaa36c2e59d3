/* Where the files of a table lie whose path is s3://BUCKET/FOLDER, and how they are reached. Pure. */
#ifndef WEIR_COMMON_CATALOG_S3_TABLE_H
#define WEIR_COMMON_CATALOG_S3_TABLE_H

#include "common/plan/table_spec.h"

enum { WEIR_S3_BUCKET_MAX = 63, WEIR_S3_KEY_MAX = 1024, WEIR_S3_URL_BYTES = 512 };

struct weir_s3_place {
    char bucket[WEIR_S3_BUCKET_MAX + 1];
    char prefix[WEIR_S3_KEY_MAX + 1]; /* empty, or with a slash at its end */
    char url[WEIR_S3_URL_BYTES];      /* of the bucket, without a slash at its end */
    const char *region;               /* borrowed from the table */
};

/* Whether the path begins with s3://, or with Flink's other names s3a:// and s3p://. */
bool weir_s3_names_path(const char *path);
bool weir_s3_holds_table(const struct weir_table_spec *table);

/* For a table on S3. INVALID. */
enum weir_rc weir_s3_place_read(const struct weir_table_spec *table, struct weir_s3_place *out_place,
                                struct weir_error *err) WEIR_CHECKED;

/* Checks the options s3.* of any table of files. INVALID. */
enum weir_rc weir__s3_table_check(const struct weir_table_spec *table, struct weir_error *err) WEIR_CHECKED;

#endif
