#include "taskmanager/connectors/kafka/table/kafka_topics.h"

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/catalog/connector_desc.h"

bool weir_kafka_topics_are_several(const struct weir_table_spec *table)
{
    const char *topic = weir_table_option(table, "topic");
    return topic != NULL ? strchr(topic, ';') != NULL : weir_table_option(table, "topic-pattern") != NULL;
}

enum weir_rc weir_kafka_topics_pattern_create(const char *pattern, struct weir_grok **out_pattern, struct weir_error *err)
{
    char *whole = weir_strfmt("^(?:%s)$", pattern);
    enum weir_rc rc = weir_grok_create(whole, WEIR_GROK_REGEX, out_pattern, err);
    weir_free(whole);
    return rc == WEIR_OK ? rc : weir_error_prefix(err, "option \"topic-pattern\"");
}

uint32_t weir_kafka_topics_subtask(int32_t partition, struct weir_slice topic, uint32_t parallelism)
{
    return (uint32_t)((weir_hash_slice(topic, 0) % parallelism + (uint32_t)partition) % parallelism);
}

uint32_t weir_kafka_topics_subtask_of_split(struct weir_slice id, uint32_t parallelism)
{
    size_t len = 0;
    while (len < id.len && id.data[len] != '/') {
        len++;
    }
    int64_t partition = 0;
    bool is_whole = len < id.len && weir_option_parse_int(weir_slice(id.data + len + 1, id.len - len - 1), &partition);
    return is_whole ? weir_kafka_topics_subtask((int32_t)partition, weir_slice(id.data, len), parallelism) : 0;
}

static bool take_number(struct weir_slice *rest, const char *label, int64_t *out_number)
{
    struct weir_slice item;
    size_t len = strlen(label);
    return weir_option_next_item(rest, &item) && item.len > len && memcmp(item.data, label, len) == 0 &&
           weir_option_parse_int(weir_slice(item.data + len, item.len - len), out_number) && *out_number >= 0;
}

enum weir_rc weir_kafka_topics_next_offset(struct weir_slice *rest, struct weir_kafka_specific_offset *out_offset)
{
    struct weir_slice pair, more;
    if (rest->len == 0 || !weir_option_next_column(rest, &pair)) {
        return WEIR_END;
    }
    bool has_both = take_number(&pair, "partition:", &out_offset->partition) && take_number(&pair, "offset:", &out_offset->offset);
    return has_both && !weir_option_next_item(&pair, &more) ? WEIR_OK : WEIR_INVALID;
}

enum weir_rc weir_kafka_topics_next_position(struct weir_slice *rest, struct weir_kafka_start_position *out_position)
{
    struct weir_slice item;
    if (rest->len == 0 || !weir_option_next_column(rest, &item)) {
        return WEIR_END;
    }
    const uint8_t *end = item.data + item.len;
    const uint8_t *slash = memchr(item.data, '/', item.len);
    if (slash == NULL || slash == item.data) {
        return WEIR_INVALID;
    }
    const uint8_t *equals = memchr(slash, '=', (size_t)(end - slash));
    *out_position = (struct weir_kafka_start_position){.topic = weir_slice(item.data, (size_t)(slash - item.data)), .offset = -1};
    struct weir_slice partition = weir_slice(slash + 1, (size_t)((equals != NULL ? equals : end) - slash - 1));
    if (!weir_option_parse_int(partition, &out_position->partition) || out_position->partition < 0) {
        return WEIR_INVALID;
    }
    bool is_valid = equals == NULL ||
                    (weir_option_parse_int(weir_slice(equals + 1, (size_t)(end - equals - 1)), &out_position->offset) && out_position->offset >= 0);
    return is_valid ? WEIR_OK : WEIR_INVALID;
}
