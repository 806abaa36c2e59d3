/*
 * Unless a table has REPLICA IDENTITY FULL, PostgreSQL leaves values out of its log, and Debezium
 * fills the gaps with values that look real. This module recognizes them. Pure.
 *
 * [DEBEZIUM-3] A large (TOAST) value that an update has not changed is replaced by a placeholder. A
 *     record is bad if it has the placeholder in a column that the query reads.
 * [DEBEZIUM-4] The old row of a delete has only the key, and NULL, zero or an empty text elsewhere.
 *     Without a declared key such a row cannot be subtracted. One record does not prove that, so the
 *     job only warns, when an old row is blank in a column in which no new row has been.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_DEBEZIUM_GAPS_H
#define WEIR_TASKMANAGER_FORMATS_FMT_DEBEZIUM_GAPS_H

#include "taskmanager/formats/format.h"

enum { DEBEZIUM_FORMS_MAX = 10, DEBEZIUM_TRACES_MAX = 6, DEBEZIUM_WORD_BITS = 13 };

struct debezium_gaps {
    struct weir_arena *arena;
    const char *forms[DEBEZIUM_FORMS_MAX];         /* the placeholder as JSON, for each type of column */
    struct weir_slice traces[DEBEZIUM_TRACES_MAX]; /* each form contains one of these */
    uint8_t words[(1 << DEBEZIUM_WORD_BITS) / 8];  /* a Bloom filter of any four consecutive bytes of a trace */
    uint32_t nforms, ntraces;
    uint8_t *blanks;                    /* for each column, the kinds of blank that new rows have had; NULL before the first */
    struct weir_error problem, warning; /* texts that name a column */
};

/* An empty placeholder turns DEBEZIUM-3 off. */
void weir__debezium_gaps_init(struct debezium_gaps *gaps, const char *placeholder);
void weir__debezium_gaps_fini(struct debezium_gaps *gaps); /* accepts {0} */

/* False if the JSON of a row certainly has no placeholder. In Avro it misses only arrays of numbers. */
bool weir__debezium_gaps_may_have_placeholder(const struct debezium_gaps *gaps, struct weir_slice row);

bool weir__debezium_gaps_is_placeholder(const struct debezium_gaps *gaps, struct weir_slice value);

/* Says that the column has the placeholder. The text is valid until the next call. */
const char *weir__debezium_gaps_complain(struct debezium_gaps *gaps, const char *column);

/* (DEBEZIUM-4) Looks at the builder's last row, and may set the decoder's warning. count_values is
 * NULL for a new row. For an old one it counts the values in the record that are not blank. */
void weir__debezium_gaps_watch(struct debezium_gaps *gaps, struct weir_decoder *decoder, const struct weir_batch_builder *builder,
                               uint32_t (*count_values)(const struct weir_decoder *decoder));

#endif
