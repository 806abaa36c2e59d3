/*
 * Checks a table before the first start of a database copy, as the job's source will, and reports all
 * that it finds with the table's description. It changes nothing, and blocks on the catalog's link.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_PREFLIGHT_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_PREFLIGHT_H

#include "taskmanager/io/outside_catalog.h"

/* The call has just described its table. This adds the findings of common/catalog/copy_marks.h. */
enum weir_rc weir__cdc_preflight(struct weir_catalog_call *call, struct weir_error *err) WEIR_CHECKED;

#endif
