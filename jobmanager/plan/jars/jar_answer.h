/*
 * What a Java host says about the source or sink of a hosted table: its changes and its chains. The text
 * has one fact on each line, with tabs between the words. A connector's code could have written it, so
 * the decoder trusts nothing. Pure.
 *
 *     table   CHANGES  ENDS  SHAPE
 *     notice  TEXT
 *     chain   UID  INPUT  FEEDS_QUERY  PORTS  COMMITS  HAS_UNION_STATE
 *     shown   PARALLELISM  NAME
 *     state   ID  NAME
 *     input   CHAIN  PORT
 *
 * The last three belong to the chain before them. A chain reads only earlier ones.
 */
#ifndef WEIR_JOBMANAGER_PLAN_JARS_JAR_ANSWER_H
#define WEIR_JOBMANAGER_PLAN_JARS_JAR_ANSWER_H

#include "common/plan/spec_hosted.h"
#include "common/sql/sql_ast.h"
#include "jobmanager/plan/program_rels.h"

struct weir_jar_input {
    uint32_t chain, port;
};
WEIR_SQL_LIST(weir_jar_inputs, struct weir_jar_input);

struct weir_jar_chain {
    const char *uid, *name;
    uint32_t parallelism;
    uint32_t nports; /* towards other chains; the port towards the query follows them */
    bool reads_query, feeds_query;
    struct weir_hosted_spec spec; /* without a call */
    struct weir_jar_inputs inputs;
};
WEIR_SQL_LIST(weir_jar_chains, struct weir_jar_chain);

struct weir_jar_answer {
    enum weir_stream_changes changes; /* that a source gives, or a sink takes */
    bool ends;
    const char *shape; /* a digest of the chains, which each host compares with those that it builds */
    struct weir_sql_texts notices;
    struct weir_jar_chains chains;
};

/* The answer lies in the arena. False unless exactly one chain borders on the query, in the way of a sink or of a source. */
bool weir_jar_answer_decode(const char *text, bool is_sink, struct weir_arena *arena, struct weir_jar_answer *out_answer);

#endif
