#include "taskmanager/connectors/jdbc/jdbc_obstacles.h"

#include "taskmanager/connectors/jdbc/jdbc_types.h"

#include <inttypes.h>

enum weir_rc weir__jdbc_ask_for_obstacle(struct weir_jdbc_session *session, const char **out_why, struct weir_error *err)
{
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        struct weir_slice why = session->link->cells[0];
        if (*out_why == NULL && why.data != NULL) {
            *out_why = weir_arena_strndup(session->arena, why.data, why.len);
        }
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

enum weir_rc weir__jdbc_obstacle_to_altering(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const char **out_why,
                                             struct weir_error *err)
{
    if (weir__jdbc_is_mysql(session)) {
        return WEIR_OK;
    }
    weir__jdbc_put(session,
                   "SELECT 'this user does not own it' FROM pg_class WHERE oid = to_regclass(?) AND NOT pg_has_role(relowner, 'USAGE')",
                   table->quoted);
    return weir__jdbc_ask_for_obstacle(session, out_why, err);
}

static int64_t rewrite_bytes_max(struct weir_jdbc_retyping retyping)
{
    return retyping.is_rebuilt ? INT64_MAX : retyping.only_widens ? (int64_t)WEIR_JDBC_WIDENING_GIB_MAX << 30 : WEIR_JDBC_REWRITE_BYTES_MAX;
}

/* PostgreSQL only changes its catalog for these. */
static bool keeps_bytes(struct weir_jdbc_retyping retyping)
{
    bool are_timestamps = retyping.column->kind == WEIR_JDBC_TIMESTAMP && retyping.to.id != WEIR_TYPE_VARCHAR;
    bool is_same_kind = retyping.from.id == retyping.to.id && retyping.from.scale == retyping.to.scale;
    return !retyping.column->is_array && !retyping.column->is_padded && (is_same_kind || (are_timestamps && retyping.to.precision >= 6));
}

/* True if defaults, checks and foreign keys still apply to the new type. */
static bool keeps_family(struct weir_jdbc_retyping retyping)
{
    return retyping.to.id != WEIR_TYPE_VARCHAR || retyping.from.id == WEIR_TYPE_VARCHAR;
}

/* The server rebuilds indexes, constraints, statistics and the column's own default. It refuses if anything else uses the column. */
static void put_postgres_question(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                  struct weir_jdbc_retyping retyping)
{
    weir__jdbc_put(session,
                   "WITH a AS (SELECT attrelid, attnum, attidentity FROM pg_attribute WHERE attrelid = to_regclass(?) AND attname = ?) "
                   "SELECT concat(pg_describe_object(classid, objid, objsubid), ' depends on the column') FROM a JOIN pg_depend ON "
                   "refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum WHERE CASE classid "
                   "WHEN 'pg_statistic_ext'::regclass THEN false "
                   "WHEN 'pg_attrdef'::regclass THEN NOT EXISTS (SELECT FROM pg_attrdef WHERE oid = objid AND adnum = attnum) "
                   "WHEN 'pg_class'::regclass THEN objsubid <> 0 OR NOT ?::bool AND (attidentity <> '' OR EXISTS ("
                   "SELECT FROM pg_index WHERE indexrelid = objid AND (indexprs IS NOT NULL OR indpred IS NOT NULL))) "
                   "WHEN 'pg_constraint'::regclass THEN NOT ?::bool AND EXISTS ("
                   "SELECT FROM pg_constraint WHERE oid = objid AND contype IN ('c', 'f', 'x')) ELSE true END "
                   "UNION ALL SELECT 'it is partitioned by the column' FROM a JOIN pg_partitioned_table ON partrelid = attrelid "
                   "WHERE attnum = ANY (partattrs::int2[])",
                   table->quoted, retyping.column->name,
                   retyping.from.id == retyping.to.id || weir_type_is_numeric(retyping.to.id) ? "t" : "f",
                   keeps_family(retyping) ? "t" : "f");
    if (!keeps_bytes(retyping)) {
        weir__jdbc_put(session,
                       " UNION ALL SELECT 'rewriting it would hold up the other tables' FROM (SELECT attrelid AS relid FROM a UNION "
                       "SELECT relid::oid FROM a, pg_partition_tree(attrelid::regclass)) t HAVING sum(pg_total_relation_size(relid))");
        weir_buf_put_fmt(&session->statement.sql, " > %" PRId64, rewrite_bytes_max(retyping));
    }
}

static void put_mysql_question(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, struct weir_jdbc_retyping retyping)
{
    const char *column = retyping.column->name;
    weir__jdbc_put(session,
                   "SELECT 'rewriting it would hold up the other tables' FROM information_schema.tables WHERE table_schema = ? AND "
                   "table_name = ? AND data_length + index_length",
                   table->schema, table->name);
    weir_buf_put_fmt(&session->statement.sql, " > %" PRId64, rewrite_bytes_max(retyping));
    weir__jdbc_put(session,
                   " UNION ALL SELECT 'a foreign key has the column' FROM information_schema.key_column_usage WHERE table_schema = ? AND "
                   "referenced_table_name IS NOT NULL AND (table_name = ? AND column_name = ? OR referenced_table_name = ? AND "
                   "referenced_column_name = ?)",
                   table->schema, table->name, column, table->name, column);
    if (weir__jdbc_type_is_long_in_mysql(retyping.to)) {
        weir__jdbc_put(session,
                       " UNION ALL SELECT 'an index has the column' FROM information_schema.statistics WHERE table_schema = ? AND "
                       "table_name = ? AND column_name = ? AND sub_part IS NULL",
                       table->schema, table->name, column);
    }
}

enum weir_rc weir__jdbc_obstacle_to_retyping(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                             struct weir_jdbc_retyping retyping, const char **out_why, struct weir_error *err)
{
    (weir__jdbc_is_mysql(session) ? put_mysql_question : put_postgres_question)(session, table, retyping);
    if (weir__jdbc_ask_for_obstacle(session, out_why, err) != WEIR_OK) {
        return err->rc;
    }
    if (*out_why != NULL || !weir__jdbc_is_mysql(session) || retyping.is_rebuilt || retyping.to.id != WEIR_TYPE_TIMESTAMP_LTZ ||
        retyping.column->is_instant) {
        return WEIR_OK;
    }
    weir_buf_put_fmt(
        &session->statement.sql,
        "SELECT 'a TIMESTAMP cannot hold all of its values' FROM %s WHERE %s NOT BETWEEN '1970-01-02' AND '2038-01-18' LIMIT 1",
        table->quoted, retyping.column->quoted);
    return weir__jdbc_ask_for_obstacle(session, out_why, err);
}

enum weir_rc weir__jdbc_send_for_generated(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, bool with_identities,
                                           struct weir_error *err)
{
    if (weir__jdbc_is_mysql(session)) {
        weir__jdbc_put(session,
                       "SELECT column_name FROM information_schema.columns WHERE table_schema = ? AND table_name = ? AND "
                       "generation_expression <> ''",
                       table->schema, table->name);
    } else {
        weir__jdbc_put(session,
                       "SELECT attname FROM pg_attribute WHERE attrelid = to_regclass(?) AND NOT attisdropped AND "
                       "(attgenerated <> '' OR attidentity = 'a' AND ?::bool)",
                       table->quoted, with_identities ? "t" : "f");
    }
    return weir__jdbc_send(session, err);
}
