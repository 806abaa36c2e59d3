/*
 * Tells a harmless change of a table's fingerprint from one that needs a reload (CDC-14). A look gives
 * *details* for the catalog rows that SET DEFAULT and ADD VALUE write, and one hash for all else. Details
 * are not stored, so a change while the job is not connected always causes a reload. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_DETAILS_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_DETAILS_H

#include "common/base/buf.h"
#include "common/base/error.h"

/* A column that the job reads, or a label of an enum that is the type of such a column. */
struct weir_cdc_detail {
    bool is_label;
    bool is_of_default; /* of a column: the transaction that wrote it last has set its default */
    uint32_t id;        /* the column's index in the member, or the label's oid */
    uint32_t type;      /* the enum's oid; 0 for a column that has no labels among the details */
    uint32_t writer;    /* the transaction that wrote it last */
    uint64_t value;     /* a hash of the column's definition without its default, or of the label */
};

/* {0} is empty. */
struct weir_cdc_details {
    uint64_t rest_hash; /* of all that the fingerprint has beyond the details; 0: unknown */
    struct weir_cdc_detail *items;
    size_t count, cap;
    size_t ncolumns; /* the items begin with the columns, by id. The labels follow, by type and value */
};

void weir__cdc_details_fini(struct weir_cdc_details *details);

/* Adds the items of a text, which commas separate. A column is "c ID TYPE WRITER IS_OF_DEFAULT DEFINITION", and a label
 * "l ID TYPE WRITER 0 LABEL", whose last word is hexadecimal. False: the text has another form. */
bool weir__cdc_details_read(struct weir_cdc_details *details, struct weir_slice text) WEIR_CHECKED;

/* True if all that has changed is that columns got defaults, and enums got labels. */
bool weir__cdc_details_are_harmless(const struct weir_cdc_details *before, const struct weir_cdc_details *now);

/* False if the column is an enum that lacks the label. */
bool weir__cdc_details_allow(const struct weir_cdc_details *details, uint32_t column, struct weir_slice label);

#endif
