#include "taskmanager/connectors/kinesis/table/kinesis_table.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/catalog/groups/aws_table.h"
#include "common/catalog/groups/http_table.h"
#include "common/catalog/table_hooks.h"
#include "common/data/datetime.h"

#include <stdio.h>

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define NAME_CHARACTERS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "._-"

/* A larger number is more likely milliseconds than a time after the year 5000. */
#define SECONDS_MAX 1e11

char *weir_kinesis_url_copy(const struct weir_table_spec *table)
{
    const char *endpoint = weir_table_option(table, "aws.endpoint"), *region = weir_table_option(table, "aws.region");
    if (endpoint != NULL) {
        return weir_strdup(endpoint);
    }
    return weir_strfmt("https://kinesis.%s.amazonaws.com%s/", region, strncmp(region, "cn-", 3) == 0 ? ".cn" : "");
}

/* Takes an offset such as +01:00 off the end of a time, and returns it in milliseconds. */
static int64_t take_offset(struct weir_slice *text)
{
    const size_t len = strlen("+01:00");
    if (text->len <= len) {
        return 0;
    }
    const char *at = (const char *)text->data + text->len - len;
    if ((at[0] != '+' && at[0] != '-') || strspn(at + 1, DIGITS) != 2 || at[3] != ':' || strspn(at + 4, DIGITS) != 2) {
        return 0;
    }
    text->len -= len;
    int64_t minutes = ((at[1] - '0') * 10 + (at[2] - '0')) * 60 + (at[4] - '0') * 10 + (at[5] - '0');
    return (at[0] == '-' ? -minutes : minutes) * 60000;
}

enum weir_rc weir_kinesis_init_timestamp(const struct weir_table_spec *table, int64_t *out_ms, struct weir_error *err)
{
    const char *given = weir_table_option(table, "source.init.timestamp");
    struct weir_slice text = weir_slice_str(given != NULL ? given : "");
    double seconds = 0;
    if (weir_option_parse_double(text, &seconds) && seconds >= 0 && seconds < SECONDS_MAX) {
        *out_ms = (int64_t)(seconds * 1000 + 0.5);
        return WEIR_OK;
    }
    int64_t offset_ms = take_offset(&text), micros = 0;
    if (weir_timestamp_read(text, &micros) != WEIR_OK || micros / 1000 < offset_ms) {
        return weir_error_set(err, WEIR_INVALID, "option \"source.init.timestamp\": expected a time such as "
                              "2026-11-21T07:11:52.480+01:00, or seconds (not milliseconds) since 1970");
    }
    *out_ms = micros / 1000 - offset_ms;
    return WEIR_OK;
}

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

static enum weir_rc check_stream(const struct weir_table_spec *table, struct weir_error *err)
{
    const char *arn = weir_table_option(table, "stream.arn"), *name = weir_table_option(table, "stream");
    if ((arn == NULL) == (name == NULL)) {
        return weir_error_set(err, WEIR_INVALID, "connector \"kinesis\" needs either the option \"stream.arn\" or the option \"stream\"");
    }
    if (name != NULL && !consists_of(name, NAME_CHARACTERS)) {
        return weir_error_set(err, WEIR_INVALID, "option \"stream\": expected the name of one stream; an ARN belongs into \"stream.arn\"");
    }
    if (name != NULL) {
        return consists_of(weir_connector_option(table, "aws.region"), LOWER DIGITS "-")
                   ? WEIR_OK
                   : weir_error_set(err, WEIR_INVALID, "option \"aws.region\": expected a name such as eu-west-1");
    }
    char region[64] = "";
    int name_at = 0;
    (void)sscanf(arn, "arn:%*[" LOWER "-]:kinesis:%63[" LOWER DIGITS "-]:%*[" DIGITS "]:stream/%n", region, &name_at);
    if (name_at == 0 || !consists_of(arn + name_at, NAME_CHARACTERS)) {
        return weir_error_set(err, WEIR_INVALID, "option \"stream.arn\": expected arn:aws:kinesis:REGION:ACCOUNT:stream/NAME");
    }
    if (!weir_connector_option_is(table, "aws.region", region)) {
        return weir_error_set(err, WEIR_INVALID, "option \"aws.region\": expected %s, the region in \"stream.arn\"", region);
    }
    return WEIR_OK;
}

static enum weir_rc check_endpoint(const struct weir_table_spec *table, struct weir_error *err)
{
    const char *endpoint = weir_table_option(table, "aws.endpoint");
    if (endpoint == NULL) {
        return WEIR_OK;
    }
    if (strpbrk(endpoint, "@?#{") != NULL) {
        return weir_error_set(err, WEIR_INVALID, "option \"aws.endpoint\": expected https://HOST:PORT, without credentials or a query");
    }
    return weir_http_url_check("aws.endpoint", endpoint, err);
}

static enum weir_rc check_partitioner(const struct weir_table_spec *table, struct weir_error *err)
{
    if (table->npartition_keys > 0 && weir_table_option(table, "sink.partitioner") != NULL) {
        return weir_error_set(err, WEIR_INVALID, "PARTITIONED BY gives the partition key; remove the option \"sink.partitioner\"");
    }
    if (table->npartition_keys == 0 && weir_table_option(table, "sink.partitioner-field-delimiter") != NULL) {
        return weir_error_set(err, WEIR_INVALID, "option \"sink.partitioner-field-delimiter\" needs PARTITIONED BY");
    }
    for (uint32_t i = 0; i < table->npartition_keys; i++) {
        const struct weir_field *field = weir_schema_field(weir_table_physical(table), table->partition_keys[i]);
        if (weir_type_is_nested(field->type.id) || field->type.id == WEIR_TYPE_VARBINARY) {
            return weir_error_set(err, WEIR_INVALID, "PARTITIONED BY: \"%s\" is %s, but a partition key is text", field->name,
                                  weir_type_text(field->type).text);
        }
    }
    return WEIR_OK;
}

static enum weir_rc kinesis_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)roles;
    if (check_stream(table, err) != WEIR_OK || check_endpoint(table, err) != WEIR_OK || weir_aws_table_check(table, err) != WEIR_OK ||
        check_partitioner(table, err) != WEIR_OK) {
        return err->rc;
    }
    bool has_time = weir_table_option(table, "source.init.timestamp") != NULL;
    if (has_time != weir_connector_option_is(table, "source.init.position", "AT_TIMESTAMP")) {
        return weir_error_set(err, WEIR_INVALID, "set both 'source.init.position' = 'AT_TIMESTAMP' and \"source.init.timestamp\", "
                              "or neither");
    }
    int64_t time_ms = 0;
    return has_time ? weir_kinesis_init_timestamp(table, &time_ms, err) : WEIR_OK;
}

static struct weir_table_facts kinesis_facts(const struct weir_table_spec *table)
{
    bool has_new_provider = weir_connector_option_is(table, "aws.credentials.provider", "PROFILE") ||
                            weir_connector_option_is(table, "aws.credentials.provider", "WEB_IDENTITY_TOKEN") ||
                            weir_connector_option_is(table, "aws.credentials.provider", "ASSUME_ROLE");
    return (struct weir_table_facts){.can_read_again = true, .keeps_partition_columns = true, .signs_requests = true,
                                     .start_moves = weir_connector_option_is(table, "source.init.position", "LATEST"),
                                     .level = has_new_provider ? WEIR_LEVEL_0_7 : 0};
}

/* All readers of a shard share five requests a second, of which a preview takes one. */
static bool adapt_preview(const struct weir_preview_read *read, struct weir_table_spec *table)
{
    struct weir_arena *arena = read->problems->arena;
    if (read->from_last) {
        weir_sql_problem(read->notices, read->pos, "`%s` is read from now on, since Kinesis cannot count records back", table->name);
    }
    weir_table_set_option(table, "source.init.position", "LATEST", arena);
    weir_table_set_option(table, "source.init.timestamp", NULL, arena);
    weir_table_set_option(table, "source.reader.empty-records-fetch-interval", "1 s", arena);
    weir_table_set_option(table, "source.reader.nonempty-records-fetch-interval", "1 s", arena);
    return true;
}

static const struct weir_metadata_desc metadata_keys[] = {
    {"timestamp", "TIMESTAMP_LTZ(3) NOT NULL", WEIR_METADATA_KINESIS_TIMESTAMP, WEIR_ROLE_SOURCE},
    {"shard-id", "STRING NOT NULL", WEIR_METADATA_KINESIS_SHARD, WEIR_ROLE_SOURCE},
    {"sequence-number", "STRING NOT NULL", WEIR_METADATA_KINESIS_SEQUENCE, WEIR_ROLE_SOURCE},
    {0},
};

WEIR_TABLE_HOOKS(KINESIS) = {
    .check = kinesis_table_check, .facts = kinesis_facts, .metadata = metadata_keys, .adapt_preview = adapt_preview};
