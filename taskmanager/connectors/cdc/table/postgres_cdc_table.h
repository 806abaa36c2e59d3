/* The replication slot of a postgres-cdc source. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_TABLE_POSTGRES_CDC_TABLE_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_TABLE_POSTGRES_CDC_TABLE_H

#include "common/plan/table_spec.h"

enum { WEIR_PG_NAME_BYTES_MAX = 63 };

/* Has only small letters, digits and underscores. */
struct weir_pg_slot_name {
    char text[WEIR_PG_NAME_BYTES_MAX + 1];
};

/* The least slot.name among the source's members. If none has one, the name is made of the job's and of the source's uid. */
struct weir_pg_slot_name weir_pg_slot_name(const struct weir_table_spec *source, const char *job_name, const char *uid);

/* A format that takes the slot's name twice. */
#define WEIR_PG_SLOT_CLASH \
    "the slot %s exists, and an earlier job or another program may need it. Start from that job's savepoint, or choose another " \
    "\"slot.name\". If nobody needs it, run: SELECT pg_drop_replication_slot('%s');"

#endif
