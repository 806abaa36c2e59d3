/*
 * Turns records of the replicated log into events, where they are applied. So every JobManager has
 * the same list. A new kind of record yields events once it has a row in meta_events.c. Pure.
 */
#ifndef WEIR_JOBMANAGER_HA_META_EVENTS_H
#define WEIR_JOBMANAGER_HA_META_EVENTS_H

#include "jobmanager/ha/meta.h"

/* The record has counted, and `meta` is the state behind it. The job's past has not followed it yet. */
void weir_meta_events_note(struct weir_event_list *events, const struct weir_meta *meta, const struct weir_ha_record *record);

#endif
