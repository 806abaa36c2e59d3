/* Judges the properties of a program's Kafka client by the rules of Weir's own connector. Pure. */
#ifndef WEIR_CLIENT_FLINK_CLIENT_PROPERTIES_H
#define WEIR_CLIENT_FLINK_CLIENT_PROPERTIES_H

struct json_t;

/* Answers the request "properties" with a new reference. The answer quotes no secret. */
struct json_t *weir_client_properties_judge(const struct json_t *request);

#endif
