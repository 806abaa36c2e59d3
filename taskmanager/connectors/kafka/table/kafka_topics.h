/* Which topics and offsets a Kafka table reads, and which subtask reads each partition. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_TABLE_KAFKA_TOPICS_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_TABLE_KAFKA_TOPICS_H

#include "common/expr/grok.h"
#include "common/plan/table_spec.h"

/* True for a Kafka table with a list or a pattern of topics. */
bool weir_kafka_topics_are_several(const struct weir_table_spec *table);

/* What matches the whole names of the topics of a `topic-pattern`. INVALID. */
enum weir_rc weir_kafka_topics_pattern_create(const char *pattern, struct weir_grok **out_pattern, struct weir_error *err) WEIR_CHECKED;

/* The subtask that reads a partition of one of several topics. It depends on no other topic, since
 * subtasks discover topics on their own. Checkpoints rely on this rule, so it never changes. */
uint32_t weir_kafka_topics_subtask(int32_t partition, struct weir_slice topic, uint32_t parallelism);

/* The same by the id of a split, which is TOPIC/PARTITION. */
uint32_t weir_kafka_topics_subtask_of_split(struct weir_slice id, uint32_t parallelism);

struct weir_kafka_specific_offset {
    int64_t partition, offset;
};

/* Takes "partition:0,offset:42" off a list that semicolons separate. END: none is left. INVALID. */
enum weir_rc weir_kafka_topics_next_offset(struct weir_slice *rest, struct weir_kafka_specific_offset *out_offset) WEIR_CHECKED;

/* One item of "scan.startup.positions". */
struct weir_kafka_start_position {
    struct weir_slice topic;
    int64_t partition;
    int64_t offset; /* -1: the item has none */
};

/* Takes the next item off the option's text. END: none is left. INVALID. */
enum weir_rc weir_kafka_topics_next_position(struct weir_slice *rest, struct weir_kafka_start_position *out_position) WEIR_CHECKED;

#endif
