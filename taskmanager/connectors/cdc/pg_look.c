#include "taskmanager/connectors/cdc/pg_look.h"

#include "common/base/hash.h"
#include "common/data/number.h"
#include "common/plan/spec_merge.h"
#include "taskmanager/connectors/cdc/pg_query.h"

/* The statement calls no function that locks a table, such as pg_partition_tree. Each piece below builds on those before it. */

/* m has the members. t has those that are found, `tree` their parts, and `a` the columns that the job reads. */
#define TABLES \
    "t AS MATERIALIZED (SELECT m.*, relnamespace, reltype, relrowsecurity, relreplident AS identity, concat(s.xmin, ' ', c.xmin) AS stamp, s.xmax AS ended " \
    "FROM m JOIN pg_class c ON c.oid = m.oid AND relname = m.name JOIN pg_namespace s ON s.oid = relnamespace AND nspname = m.schema), " \
    "tree (n, mark, oid, began, ended) AS (SELECT n, mark, oid, '0'::xid, ended FROM t UNION ALL " \
    "SELECT n, mark, inhrelid, i.xmin, i.xmax FROM tree JOIN pg_inherits i ON inhparent = tree.oid), " \
    "a AS MATERIALIZED (SELECT n, attnum, atttypid, a.xmin AS began, a.xmax AS ended, array_position(columns, attname) - 1 AS place, " \
    "atthasdef AND EXISTS (SELECT FROM pg_attrdef d WHERE adrelid = attrelid AND adnum = attnum AND d.xmin = a.xmin) AS is_of_default, " \
    "concat_ws(' ', attnum, atttypid, atttypmod, attcollation, attgenerated, attnotnull AND attname::text = ANY (t.key)) AS definition " \
    "FROM t JOIN pg_attribute a ON attrelid = t.oid AND attnum > 0 AND attname = ANY (columns)), "

/* The users' own types in those columns, however deeply they are nested. Their labels and fields are in the text of a value. */
#define TYPES \
    "types (n, oid) AS (SELECT n, atttypid FROM a WHERE atttypid >= 16384 UNION SELECT n, sub FROM types JOIN pg_type y USING (oid), " \
    "LATERAL (VALUES (typelem), (typbasetype) UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 " \
    "UNION ALL SELECT rngsubtype FROM pg_range WHERE rngtypid = y.oid) AS s (sub) WHERE sub >= 16384), "

/* (CDC-14) The enums that are used only directly, so that the text of a value is one label. */
#define ENUMS \
    "used AS MATERIALIZED (SELECT n, oid, typtype, typelem, typbasetype FROM types JOIN pg_type USING (oid)), " \
    "enums AS MATERIALIZED (SELECT n, oid FROM used WHERE typtype = 'e' EXCEPT SELECT n, typelem FROM used EXCEPT SELECT n, typbasetype FROM used " \
    "EXCEPT SELECT n, used.oid FROM used JOIN used nest USING (n) WHERE nest.typtype IN ('c', 'r')), "

/* p is the publication, and `schemas` are those that it has as a whole. They are new in PostgreSQL 15, so pg_depend must tell them. */
#define PUBLICATION \
    "p AS MATERIALIZED (SELECT oid, xmin AS began, xmax AS ended FROM pg_publication WHERE pubname = ?), " \
    "schemas AS MATERIALIZED (SELECT d.refobjid AS oid, d.objid, d.xmax AS ended FROM p JOIN pg_depend e ON " \
    "e.refclassid = 'pg_publication'::regclass AND e.refobjid = p.oid AND e.classid = to_regclass('pg_publication_namespace') " \
    "JOIN pg_depend d ON d.classid = e.classid AND d.objid = e.objid AND d.refclassid = 'pg_namespace'::regclass), "

/* What must stay as it is. A rename, or another schema or owner, writes the table's row type. REINDEX keeps a constraint's oid.
 * A virtual column under REPLICA IDENTITY FULL counts although it is not read, so that the job checks the table again (PUBLISH-1).
 * A keyless table's rows are known by their text, so the settings count that change it (CDC-16). */
#define FACTS \
    "detailed (n, fact, ended, detail) AS (SELECT a.n, concat('a', attnum, ' ', began), ended, concat_ws(' ', 'c', place, " \
    "coalesce(enums.oid, 0::oid), began, is_of_default::int, encode(textsend(definition), 'hex')) " \
    "FROM a LEFT JOIN enums ON enums.n = a.n AND enums.oid = atttypid " \
    "UNION ALL SELECT types.n, concat('e', e.oid, ' ', e.xmin), e.xmax, CASE WHEN enums.oid IS NOT NULL THEN concat_ws(' ', 'l', e.oid, " \
    "enumtypid, e.xmin, 0, encode(textsend(enumlabel::text), 'hex')) END " \
    "FROM types JOIN pg_enum e ON enumtypid = types.oid LEFT JOIN enums ON enums.n = types.n AND enums.oid = types.oid), " \
    "others (n, fact, ended) AS (SELECT n, concat('y', y.xmin, relrowsecurity AND row_security_active(t.oid)), y.xmax " \
    "FROM t JOIN pg_type y ON y.oid = reltype " \
    "UNION ALL SELECT n, concat('v', attnum), '0' FROM t JOIN pg_attribute ON attrelid = t.oid AND attgenerated = 'v' WHERE t.identity = 'f' " \
    "UNION ALL SELECT n, concat('o', current_setting('IntervalStyle'), current_setting('lc_monetary')), '0' FROM t " \
    "WHERE t.key = '{" WEIR_MERGE_ROW_KEY "}' " \
    "UNION ALL SELECT n, concat('f', attrelid, ' ', attnum, ' ', f.xmin), f.xmax FROM types JOIN pg_type USING (oid) " \
    "JOIN pg_attribute f ON attrelid = typrelid AND attnum > 0 " \
    "UNION ALL SELECT n, concat('i', indkey, indimmediate, indisprimary, indisreplident, coalesce((SELECT min(k.oid) FROM pg_constraint k " \
    "WHERE conrelid = t.oid AND conindid = indexrelid AND contype IN ('p', 'u')), indexrelid)), '0' FROM t JOIN pg_index i ON indrelid = t.oid " \
    "WHERE indisunique AND indisvalid AND (indisprimary OR indisreplident OR " WEIR_PG_INDEX_COLUMNS " <@ t.key) " \
    "UNION ALL SELECT n, concat('p', p.oid, ' ', p.began), p.ended FROM t, p " \
    "UNION ALL SELECT n, concat('r', r.oid, ' ', r.xmin), r.xmax FROM t, p, pg_publication_rel r WHERE prrelid = t.oid AND prpubid = p.oid " \
    "UNION ALL SELECT n, concat('s', objid), s.ended FROM t JOIN schemas s ON s.oid = relnamespace), " \
    "facts AS (TABLE detailed UNION ALL SELECT *, NULL FROM others), "

/* A member has one row for its facts, and then one for each part. A transaction is recent if it is not older than all that run. */
#define ANSWER \
    "recent AS MATERIALIZED (SELECT age(xid(pg_snapshot_xmin(pg_current_snapshot()))) AS age) " \
    "SELECT n, 0::oid, sum(hashtextextended(fact, 0))::text, bool_or(age(facts.ended) <= (TABLE recent)), false, NULL, " \
    "sum(hashtextextended(fact, 0)) FILTER (WHERE detail IS NULL)::text, string_agg(detail, ',') FROM facts GROUP BY n " \
    "UNION ALL SELECT tree.n, c.oid, concat(relfilenode, relreplident, relpersistence, relhassubclass AND relkind = 'r', began), " \
    "least(age(tree.ended), age(c.xmax)) <= (TABLE recent) OR c.oid = ANY (?::oid[]), " \
    "CASE WHEN c.oid <= tree.mark THEN false WHEN NOT relispartition THEN true WHEN relkind = 'p' THEN false " \
    "ELSE relkind <> 'r' OR relpersistence <> 'p' OR relreplident <> 'd' OR coalesce(pg_relation_size(c.oid) > 0, true) END, stamp, " \
    "NULL, NULL " \
    "FROM tree JOIN pg_class c USING (oid) JOIN t ON t.n = tree.n ORDER BY 1, 2"

enum { MEMBER, PART, FACT, IS_IN_DOUBT, IS_FILLED, STAMP, REST, DETAILS, WIDTH };

/* An ATTACH PARTITION only adds rows to the catalog. Its locks show it, and it keeps them until other sessions see its commit.
 * Writes the tables to which one is under way, as the text of an array. */
static enum weir_rc list_attaching(struct weir_jdbc_session *session, struct weir_buf *out, struct weir_error *err)
{
    weir__jdbc_put(
        session,
        "WITH l AS MATERIALIZED (SELECT relation, mode, virtualtransaction FROM pg_locks WHERE locktype = 'relation' AND "
        "granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database())) "
        "SELECT ARRAY(SELECT relation FROM l JOIN pg_partitioned_table ON partrelid = relation WHERE mode = "
        "'ShareUpdateExclusiveLock' AND virtualtransaction IN (SELECT virtualtransaction FROM l WHERE mode = 'AccessExclusiveLock'))");
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        weir_buf_put_slice(out, session->link->cells[0]);
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* Appends the names of the member's columns, or of its key, as one literal. */
static void put_names(struct weir_jdbc_session *session, const struct weir_cdc_member *member, bool only_key, struct weir_buf *scratch)
{
    uint32_t count = only_key ? member->key->count : member->mapping.count;
    weir_buf_clear(scratch);
    for (uint32_t i = 0; i < count && (only_key || member->mapping.columns[i] != NULL); i++) {
        weir_buf_put_str(scratch, i == 0 ? "{\"" : "\",\"");
        for (const char *at = (only_key ? member->key->columns[i] : member->mapping.columns[i])->name; *at != '\0'; at++) {
            weir_buf_put(scratch, "\\", *at == '"' || *at == '\\');
            weir_buf_put(scratch, at, 1);
        }
    }
    weir_buf_put(scratch, "\"}", sizeof("\"}"));
    weir__jdbc_put(session, only_key ? ", ?::text[]" : ", ?::name[]", (const char *)scratch->data);
}

static void put_question(struct weir_cdc_link *link, const struct weir_cdc_sight *sights, uint32_t count, const char *attaching)
{
    struct weir_jdbc_session *session = &link->session;
    struct weir_buf scratch = {0};
    weir__jdbc_put(session, "WITH RECURSIVE m (n, oid, mark, schema, name, columns, key) AS (VALUES ");
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_cdc_member *member = &link->members[sights[i].member];
        uint32_t mark = sights[i].known_mark < UINT32_MAX ? (uint32_t)sights[i].known_mark : UINT32_MAX;
        weir_buf_put_fmt(&session->statement.sql, "%s(%u, '%u'::oid, '%u'::oid", i == 0 ? "" : ", ", i, (uint32_t)member->id, mark);
        weir__jdbc_put(session, ", ?::name, ?::name", member->mapping.table.schema, member->mapping.table.name);
        put_names(session, member, false, &scratch);
        put_names(session, member, true, &scratch);
        weir__jdbc_put(session, ")");
    }
    weir__jdbc_put(session, "), " TABLES TYPES ENUMS PUBLICATION, link->publication.name);
    weir__jdbc_put(session, FACTS ANSWER, attaching);
    weir_buf_fini(&scratch);
}

static void take_row(struct weir_cdc_sight *sight, uint64_t part, const struct weir_slice *cells)
{
    sight->print.hash = weir_hash_slice(cells[FACT], weir_hash_u64(part, sight->print.hash)) | 1;
    sight->known_hash = part <= sight->known_mark ? sight->print.hash : sight->known_hash;
    sight->details.rest_hash = weir_hash_slice(cells[part == 0 ? REST : FACT], weir_hash_u64(part, sight->details.rest_hash)) | 1;
    sight->is_in_doubt |= weir_slice_eq_str(cells[IS_IN_DOUBT], "t");
    if (part != 0) {
        sight->is_found = true;
        sight->print.mark = part;
        sight->print.stamp = weir_hash_slice(cells[STAMP], 0) | 1;
        sight->has_filled_parts |= weir_slice_eq_str(cells[IS_FILLED], "t");
        weir_buf_put_u64(&sight->parts, part);
    }
}

static enum weir_rc read_answer(struct weir_jdbc_session *session, struct weir_cdc_sight *sights, uint32_t count, struct weir_error *err)
{
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, WIDTH, err)) == WEIR_OK) {
        const struct weir_slice *cells = session->link->cells;
        int64_t idx = 0, part = 0;
        if (weir_i64_read(cells[MEMBER], &idx) != WEIR_OK || weir_i64_read(cells[PART], &part) != WEIR_OK || idx < 0 || idx >= count) {
            return weir_error_set(err, WEIR_EXTERNAL, "the server has described a table that it was not asked about");
        }
        take_row(&sights[idx], (uint64_t)part, cells);
        if (!weir__cdc_details_read(&sights[idx].details, cells[DETAILS])) {
            return weir_error_set(err, WEIR_EXTERNAL, "the server has described the columns of a table in an unexpected form");
        }
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

enum weir_rc weir__pg_look(struct weir_cdc_link *link, struct weir_cdc_sight *sights, uint32_t count, struct weir_error *err)
{
    bool has_parts = false;
    for (uint32_t i = 0; i < count; i++) {
        has_parts |= link->members[sights[i].member].has_parts;
    }
    struct weir_buf attaching = {0};
    enum weir_rc rc = has_parts ? list_attaching(&link->session, &attaching, err) : WEIR_OK;
    weir_buf_put_u8(&attaching, '\0');
    if (rc == WEIR_OK) {
        put_question(link, sights, count, attaching.len > 1 ? (const char *)attaching.data : "{}");
        rc = read_answer(&link->session, sights, count, err);
    }
    weir_buf_fini(&attaching);
    return rc == WEIR_DATA || rc == WEIR_LIMIT ? (err->rc = WEIR_EXTERNAL) : rc; /* no row is to blame */
}
