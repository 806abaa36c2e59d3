/*
 * The sink of the connector "iceberg": a sink log by marks (SINKLOG-17), whose target writes the table.
 * docs/internals/iceberg-writing.md has the protocol, and ice_lead.h is the place to begin.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_SINK_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_SINK_H

#include "taskmanager/io/connector.h"

extern const struct weir_sink_vtable weir__ice_sink;

#endif
