#include "taskmanager/connectors/cdc/pg_publication.h"

#include "common/base/hash.h"
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/cdc/pg_query.h"
#include "taskmanager/io/client/client_warning.h"

#include <stdio.h>

#define PRIVATE_PREFIX "weir_temporary_"
#define USE_ANOTHER "Set \"debezium.publication.name\" to a new name, so that Weir has its own publication" /* PUBLISH-5 */

enum { DROPS_MAX = 100 }; /* at one login */

static bool may_autocreate(const struct weir_cdc_link *link)
{
    return !weir_connector_option_is(weir_client_table(link->client), "debezium.publication.autocreate.mode", "disabled");
}

/* --- private publications ----------------------------------------------------------------------- */

/* Each attempt has its own, so a replaced attempt cannot drop that of its successor. */
static struct weir_cdc_publication private_publication(const struct weir_conn_ctx *ctx)
{
    struct weir_cdc_publication publication = {.is_private = true};
    (void)snprintf(publication.name, sizeof(publication.name), PRIVATE_PREFIX "%.32s_%08x", ctx->job_id,
                   (uint32_t)weir_hash_slice(weir_slice_str(ctx->uid), ctx->attempt));
    return publication;
}

/* PUBLISH-3, PUBLISH-4. The lock comes before the publication. */
enum weir_rc weir__pg_choose_publication(struct weir_cdc_link *link, struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(link->client);
    const char *shared = weir_connector_option(ctx->table, "debezium.publication.name");
    link->publication = (struct weir_cdc_publication){0};
    (void)snprintf(link->publication.name, sizeof(link->publication.name), "%s", shared);
    if (weir_client_is_visit(link->client) || !weir__cdc_is_temporary(ctx) || !may_autocreate(link)) {
        return WEIR_OK;
    }
    struct weir_cdc_publication own = private_publication(ctx);
    struct weir_pg_answer answer;
    for (uint32_t i = 0; i < link->nmembers; i++) {
        weir__jdbc_put(&link->session, i == 0 ? "WITH m (schema, name) AS (VALUES (?::name, ?::name)" : ", (?, ?)", link->members[i].schema,
                       link->members[i].name);
    }
    weir__jdbc_put(
        &link->session,
        ") SELECT pg_advisory_lock_shared(hashtextextended(?, 0)) WHERE EXISTS (SELECT FROM pg_publication WHERE pubname = ?) OR "
        "has_database_privilege(current_database(), 'CREATE') AND NOT EXISTS (SELECT FROM m JOIN pg_namespace s ON nspname = m.schema "
        "JOIN pg_class ON relnamespace = s.oid AND relname = m.name WHERE NOT pg_has_role(relowner, 'USAGE')) AND "
        "EXISTS (TABLE m EXCEPT SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = ?)",
        own.name, own.name, shared);
    if (weir__pg_ask(&link->session, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    if (answer.has_row) {
        link->publication = own;
    }
    return WEIR_OK;
}

/* PUBLISH-4 */
enum weir_rc weir__pg_drop_publications(struct weir_cdc_link *link, const char *own, struct weir_error *err)
{
    for (int i = 0; i < DROPS_MAX && may_autocreate(link); i++) {
        struct weir_pg_answer unused;
        weir__jdbc_put(
            &link->session,
            "SELECT quote_ident(pubname) FROM pg_publication WHERE pubname ~ '^" PRIVATE_PREFIX "[0-9a-f]{32}_[0-9a-f]{8}$' AND "
            "pg_has_role(pubowner, 'USAGE') AND (pubname = ? OR NOT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND "
            "((classid::bigint << 32) | objid::bigint) = hashtextextended(pubname::text, 0))) LIMIT 1",
            own);
        enum weir_rc rc = weir__pg_ask(&link->session, &unused, err);
        if (rc != WEIR_OK || !unused.has_row) {
            return rc;
        }
        weir_buf_put_fmt(&link->session.statement.sql, "DROP PUBLICATION IF EXISTS %s", unused.cells[0]);
        if (weir__pg_ask(&link->session, &unused, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

/* --- publishing a table ------------------------------------------------------------------------- */

enum { EXISTS, HAS_ALL_CHANGES, HAS_TABLE, IS_FILTERED, LACKS_ROOT, MAY_ADD, QUOTED, HAS_STORED, USER };

/* Row filters and lists of columns are new in PostgreSQL 15, so the statement finds them in JSON. The view opens all tables
 * of the publication, and is not asked for one that is listed without either. */
static enum weir_rc ask_publication(struct weir_cdc_link *link, const struct weir_cdc_member *member, struct weir_pg_answer *out_answer,
                                    struct weir_error *err)
{
    const char *name = link->publication.name;
    const struct weir_jdbc_table *table = &member->mapping.table;
    weir__jdbc_put(
        &link->session,
        "WITH r AS (SELECT FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid WHERE pubname = ? AND "
        "prrelid = to_regclass(?) AND coalesce(to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') IS NULL), "
        "v AS (SELECT to_jsonb(v) AS v FROM pg_publication_tables v WHERE NOT EXISTS (TABLE r) AND pubname = ? AND schemaname = ? AND "
        "tablename = ?) SELECT p.oid IS NOT NULL, pubinsert AND pubupdate AND pubdelete AND pubtruncate, EXISTS (TABLE r) OR EXISTS (TABLE v), "
        "EXISTS (SELECT FROM v WHERE v ->> 'rowfilter' IS NOT NULL OR NOT v -> 'attnames' @> to_jsonb(",
        name, table->quoted, name, table->schema, table->name);
    weir__pg_put_names(&link->session, member, false);
    weir__jdbc_put(&link->session,
                   ")), c.relkind = 'p' AND NOT pubviaroot, pg_has_role(c.relowner, 'USAGE') AND "
                   "coalesce(pg_has_role(pubowner, 'USAGE'), has_database_privilege(current_database(), 'CREATE')), quote_ident(?), "
                   "coalesce(to_jsonb(p) ->> 'pubgencols' = 's', current_setting('server_version_num')::int >= 180000), "
                   "quote_ident(current_user) "
                   "FROM pg_class c LEFT JOIN pg_publication p ON pubname = ? WHERE c.oid = to_regclass(?)",
                   name, name, table->quoted);
    return weir__pg_ask(&link->session, out_answer, err);
}

/* (PUBLISH-1) Without ONLY, the statement would also publish the tables that inherit from this one. */
static const char *only(const struct weir_cdc_member *member)
{
    return member->mapping.table.has_heirs ? "ONLY " : "";
}

static const char *generated_option(const struct weir_pg_answer *publication)
{
    return weir__pg_is_true(publication, HAS_STORED) ? ", publish_generated_columns = stored" : "";
}

static void put_publishing(const struct weir_pg_answer *publication, const struct weir_cdc_member *member, struct weir_buf *sql)
{
    if (weir__pg_is_true(publication, EXISTS)) {
        weir_buf_put_fmt(sql, "ALTER PUBLICATION %s ADD TABLE %s%s", publication->cells[QUOTED], only(member),
                         member->mapping.table.quoted);
    } else {
        weir_buf_put_fmt(sql, "CREATE PUBLICATION %s FOR TABLE %s%s WITH (publish_via_partition_root%s)", publication->cells[QUOTED],
                         only(member), member->mapping.table.quoted, generated_option(publication));
    }
}

/* The statements that create the publication are the same for all tables. As its owner, the user can add its own tables later. */
static void list_fixes(const struct weir_cdc_link *link, const struct weir_pg_answer *publication, const struct weir_cdc_member *member)
{
    const char *name = publication->cells[QUOTED];
    if (!weir__pg_is_true(publication, EXISTS)) {
        weir_buf_put_fmt(link->fixes, "CREATE PUBLICATION %s WITH (publish_via_partition_root%s);%c", name, generated_option(publication),
                         '\0');
    }
    if (!weir__pg_is_true(publication, EXISTS) && may_autocreate(link)) {
        weir_buf_put_fmt(link->fixes, "ALTER PUBLICATION %s OWNER TO %s;%c", name, publication->cells[USER], '\0');
    }
    weir_buf_put_fmt(link->fixes, "ALTER PUBLICATION %s ADD TABLE %s%s;%c", name, only(member), member->mapping.table.quoted, '\0');
}

static char *generated_fix_copy(const struct weir_cdc_member *member, const struct weir_pg_answer *publication,
                                struct weir_pg_generated_identity generated)
{
    if (generated.is_virtual) {
        return weir_strfmt("If it has a primary key and no subscriber needs its old rows, run as the owner: "
                           "ALTER TABLE %s REPLICA IDENTITY DEFAULT; (without a primary key: USING INDEX)",
                           generated.relation);
    }
    if (!member->is_published) {
        return weir_strdup(USE_ANOTHER);
    }
    return weir_strfmt("If the publication's subscribers accept generated columns, run as the owner: "
                       "ALTER PUBLICATION %s SET (publish_generated_columns = stored);",
                       publication->cells[QUOTED]);
}

/* (PUBLISH-1) If the table is published already, ending the job would not help the application. */
static enum weir_rc check_generated(struct weir_cdc_link *link, const struct weir_cdc_member *member,
                                    const struct weir_pg_answer *publication, struct weir_pg_generated_identity generated,
                                    struct weir_error *err)
{
    if (generated.relation[0] == '\0' || (!generated.is_virtual && weir__pg_is_true(publication, HAS_STORED))) {
        return WEIR_OK;
    }
    char *fix = generated_fix_copy(member, publication, generated);
    (void)weir_error_set(err, WEIR_INVALID,
                         "PostgreSQL %s UPDATE and DELETE on %s while it is published, because its replica identity "
                         "includes an unpublished generated column. %s",
                         member->is_published ? "rejects" : "would reject", generated.relation, fix);
    weir_free(fix);
    if (member->is_published) {
        weir_client_warn_of(link->client, WEIR_WARN_CDC_BLOCKS_WRITES, member->spec->name, NULL, "%s", err->text);
        err->rc = WEIR_OK;
    }
    return err->rc;
}

enum weir_rc weir__pg_check_publication(struct weir_cdc_link *link, struct weir_cdc_member *member,
                                        struct weir_pg_generated_identity generated, struct weir_error *err)
{
    struct weir_pg_answer publication;
    if (ask_publication(link, member, &publication, err) != WEIR_OK) {
        return err->rc;
    }
    const char *name = publication.cells[QUOTED], *table = member->mapping.table.quoted;
    if (weir__pg_is_true(&publication, EXISTS) &&
        (!weir__pg_is_true(&publication, HAS_ALL_CHANGES) || weir__pg_is_true(&publication, LACKS_ROOT))) {
        return weir_error_set(err, WEIR_INVALID,
                              "the publication %s leaves out changes of %s, because of its option %s. " USE_ANOTHER
                              ". Changing that option affects the publication's other tables and subscribers",
                              name, table, weir__pg_is_true(&publication, HAS_ALL_CHANGES) ? "publish_via_partition_root" : "publish");
    }
    if (weir__pg_is_true(&publication, IS_FILTERED)) {
        return weir_error_set(err, WEIR_INVALID, "the publication %s has only some rows or columns of %s. " USE_ANOTHER, name, table);
    }
    member->is_published = weir__pg_is_true(&publication, HAS_TABLE);
    if (check_generated(link, member, &publication, generated, err) != WEIR_OK) {
        return err->rc;
    }
    bool is_disabled = !may_autocreate(link);
    if (member->is_published || (weir__pg_is_true(&publication, MAY_ADD) && !is_disabled)) {
        return WEIR_OK;
    }
    if (link->fixes != NULL) {
        list_fixes(link, &publication, member);
        return WEIR_OK;
    }
    struct weir_buf sql = {0};
    put_publishing(&publication, member, &sql);
    (void)weir_error_set(err, WEIR_INVALID, "the WAL does not have the changes of %s yet, and %s. As a superuser, run: %.*s;", table,
                         is_disabled ? "debezium.publication.autocreate.mode is disabled" : "this user may not publish it",
                         WEIR_SLICE_ARG(weir_buf_slice(&sql)));
    weir_buf_fini(&sql);
    return err->rc;
}

/* check_table has seen to it that the table has a replica identity. Without one, a publication would make the server refuse its updates. */
enum weir_rc weir__pg_publish_table(struct weir_cdc_link *link, const struct weir_cdc_member *member, struct weir_error *err)
{
    struct weir_pg_answer publication, ignored;
    if (ask_publication(link, member, &publication, err) != WEIR_OK) {
        return err->rc;
    }
    if (!publication.has_row || weir__pg_is_true(&publication, HAS_TABLE)) {
        return WEIR_OK;
    }
    if (!link->publication.is_private && weir__cdc_is_temporary(weir_client_ctx(link->client))) { /* PUBLISH-2 */
        weir_client_warn_of(link->client, WEIR_WARN_CDC_PUBLICATION_STAYS, member->spec->name, NULL,
                            "the table stays in a shared publication after this job. If no other job or subscriber reads it, run: "
                            "ALTER PUBLICATION %s DROP TABLE %s;",
                            publication.cells[QUOTED], member->mapping.table.quoted);
    }
    put_publishing(&publication, member, &link->session.statement.sql);
    enum weir_rc rc = weir__pg_ask(&link->session, &ignored, err);
    return rc != WEIR_OK && weir__pg_has_state(err, "42710") ? (err->rc = WEIR_EXTERNAL) : rc; /* another job was faster */
}
