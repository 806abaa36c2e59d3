#include "proto/question_codec.h"

#include "proto/pb.h"
#include "proto/question.pb-c.h"
#include "proto/schema_codec.h"

struct weir_slice weir_question_encode(const struct weir_question *question, struct weir_arena *arena)
{
    const struct weir_table_spec *table = &question->table;
    Weir__Question__QuestionRequest message = WEIR__QUESTION__QUESTION_REQUEST__INIT;
    message.kind = question->kind;
    message.call = weir_pb_bytes(question->call);
    message.table = weir_proto_text(table->name != NULL ? table->name : "");
    message.connector = weir_proto_text(table->connector != NULL ? table->connector : "");
    message.format = weir_proto_text(table->format != NULL ? table->format : "");
    message.database = weir_proto_text(question->database != NULL ? question->database : "");
    message.definition = weir_pb_bytes(question->definition);
    message.level = table->level;
    message.n_options = table->noptions;
    message.options = weir_arena_alloc(arena, (table->noptions + 1) * sizeof(Weir__Question__Option *));
    for (uint32_t i = 0; i < table->noptions; i++) {
        Weir__Question__Option *option = weir_arena_alloc(arena, sizeof(*option));
        weir__question__option__init(option);
        option->key = weir_proto_text(table->options[i].key);
        option->value = weir_proto_text(table->options[i].value);
        message.options[i] = option;
    }
    struct weir_buf bytes = {0};
    weir_pb_encode(&message.base, &bytes);
    struct weir_slice kept = weir_arena_slice(arena, weir_buf_slice(&bytes));
    weir_buf_fini(&bytes);
    return kept;
}

enum weir_rc weir_question_decode(struct weir_slice bytes, struct weir_arena *arena, struct weir_question *out_question,
                                  struct weir_error *err)
{
    Weir__Question__QuestionRequest *message = NULL;
    if (weir_pb_decode(&weir__question__question_request__descriptor, bytes, &message, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_option *options = weir_arena_alloc(arena, (message->n_options + 1) * sizeof(*options));
    for (size_t i = 0; i < message->n_options; i++) {
        options[i] = (struct weir_option){.key = weir_arena_strdup(arena, message->options[i]->key),
                                          .value = weir_arena_strdup(arena, message->options[i]->value)};
    }
    *out_question = (struct weir_question){
        .kind = (enum weir_question_kind)message->kind,
        .table = {.name = weir_arena_strdup(arena, message->table),
                  .connector = weir_arena_strdup(arena, message->connector),
                  .format = message->format[0] != '\0' ? weir_arena_strdup(arena, message->format) : NULL,
                  .options = options,
                  .noptions = (uint32_t)message->n_options,
                  .level = message->level},
        .call = weir_arena_slice(arena, weir_slice(message->call.data, message->call.len)),
        .database = message->database[0] != '\0' ? weir_arena_strdup(arena, message->database) : NULL,
        .definition = weir_arena_slice(arena, weir_slice(message->definition.data, message->definition.len)),
    };
    weir_pb_free(message);
    return WEIR_OK;
}
