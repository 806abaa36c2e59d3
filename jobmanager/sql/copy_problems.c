#include "jobmanager/sql/copy_problems.h"

#include "common/catalog/copy_marks.h"
#include "common/sql/sql_print.h"

enum {
    TEXT_BYTES_MAX = 900, /* a problem's message is cut at 1 KiB */
    NAMES_BYTES_MAX = 250,
    REASONS_MAX = 20, /* a script has room for WEIR_SQL_PROBLEMS_MAX, and the statements need the rest */
};

void weir_copy_problems_refuse(struct weir_copy_problems *problems, const char *table, const char *why, struct weir_arena *arena)
{
    WEIR_SQL_ADD(arena, problems->tables, table);
    WEIR_SQL_ADD(arena, problems->reasons, why);
}

static void add_fix(struct weir_copy_problems *problems, const char *statement, struct weir_arena *arena)
{
    for (uint32_t i = 0; i < problems->fixes.count; i++) {
        if (strcmp(problems->fixes.items[i], statement) == 0) {
            return;
        }
    }
    WEIR_SQL_ADD(arena, problems->fixes, statement);
}

const char *weir_copy_problems_take(struct weir_copy_problems *problems, struct weir_sql_table *table, struct weir_arena *arena)
{
    struct weir_sql_options others = {0};
    const char *why = NULL;
    for (uint32_t i = 0; i < table->options.count; i++) {
        const struct weir_sql_option *option = &table->options.items[i];
        enum weir_copy_finding finding = weir_copy_finding_of(option->key.text);
        if (finding == WEIR_FINDING_SERVER) {
            problems->server = option->value.text;
        } else if (finding == WEIR_FINDING_SLOTS) {
            problems->slots = option->value.text;
        } else if (finding == WEIR_FINDING_PROBLEM) {
            why = option->value.text;
        } else if (finding == WEIR_FINDING_FIX) {
            add_fix(problems, option->value.text, arena);
        } else if (finding != WEIR_FINDING_OLD_ROWS) {
            WEIR_SQL_ADD(arena, others, *option);
        }
    }
    table->options = others;
    return why;
}

/* The clause that also excludes the refused tables. */
static const char *write_exclusion(const struct weir_copy_problems *problems, const char *excluded, struct weir_arena *arena)
{
    struct weir_buf pattern = {0}, clause = {0};
    weir_buf_put_str(&pattern, excluded != NULL ? excluded : "");
    for (uint32_t i = 0; i < problems->tables.count; i++) {
        weir_buf_put_str(&pattern, pattern.len > 0 ? "|" : "");
        for (const char *at = problems->tables.items[i]; *at != '\0'; at++) {
            weir_buf_put(&pattern, "\\", strchr("\\^$.|?*+()[]{}", *at) != NULL);
            weir_buf_put(&pattern, at, 1);
        }
    }
    weir_buf_put_u8(&pattern, '\0');
    weir_sql_print(&clause, "write EXCLUDING TABLE %q", (const char *)pattern.data);
    const char *text = clause.len <= TEXT_BYTES_MAX ? weir_arena_strndup(arena, clause.data, clause.len)
                                                    : "choose them with INCLUDING TABLE or EXCLUDING TABLE";
    weir_buf_fini(&clause);
    weir_buf_fini(&pattern);
    return text;
}

/* Names the tables that have the reason of the one at `first`, or returns NULL if an earlier one has it. */
static const char *name_alike(const struct weir_copy_problems *problems, uint32_t first, struct weir_arena *arena)
{
    struct weir_buf names = {0};
    uint32_t count = 0, unnamed = 0;
    for (uint32_t i = 0; i < problems->tables.count; i++) {
        if (strcmp(problems->reasons.items[i], problems->reasons.items[first]) != 0) {
            continue;
        }
        if (i < first) {
            return NULL;
        }
        if (names.len < NAMES_BYTES_MAX) {
            weir_buf_put_fmt(&names, "%s`%s`", count++ > 0 ? ", " : "", problems->tables.items[i]);
        } else {
            unnamed++;
        }
    }
    if (unnamed > 0) {
        weir_buf_put_fmt(&names, " and %u more", unnamed);
    }
    const char *text = weir_arena_fmt(arena, "table%s %.*s", count + unnamed > 1 ? "s" : "", WEIR_SLICE_ARG(weir_buf_slice(&names)));
    weir_buf_fini(&names);
    return text;
}

static void report_tables(const struct weir_copy_problems *problems, const char *excluded, struct weir_sql_problems *out,
                          struct weir_expr_pos pos)
{
    const char *exclusion = write_exclusion(problems, excluded, out->arena);
    if (problems->tables.count == 1) {
        const char *semicolon = strrchr(problems->reasons.items[0], ';');
        bool ends_statement = semicolon != NULL && semicolon[1] == '\0';
        weir_sql_problem(out, pos, "table `%s`: %s%s To copy the others, %s", problems->tables.items[0], problems->reasons.items[0],
                         ends_statement ? "" : ".", exclusion);
        return;
    }
    for (uint32_t i = 0, reasons = 0; i < problems->tables.count && reasons < REASONS_MAX; i++) {
        const char *names = name_alike(problems, i, out->arena);
        if (names != NULL) {
            weir_sql_problem(out, pos, "%s: %s", names, problems->reasons.items[i]);
            reasons++;
        }
    }
    weir_sql_problem(out, pos, "%u tables cannot be copied. To copy the others, %s", problems->tables.count, exclusion);
}

static void report_fixes(struct weir_sql_texts fixes, struct weir_sql_problems *out, struct weir_expr_pos pos)
{
    struct weir_buf text = {0};
    for (uint32_t i = 0, parts = 0; i < fixes.count; i++) {
        weir_buf_put_fmt(&text, " %s", fixes.items[i]);
        if (i + 1 == fixes.count || text.len + strlen(fixes.items[i + 1]) >= TEXT_BYTES_MAX) {
            weir_sql_problem(out, pos, "%s run:%.*s",
                             parts++ == 0 ? "some tables cannot be read yet; in the source, have an administrator" : "and then",
                             WEIR_SLICE_ARG(weir_buf_slice(&text)));
            weir_buf_clear(&text);
        }
    }
    weir_buf_fini(&text);
}

void weir_copy_problems_report(const struct weir_copy_problems *problems, const char *excluded, struct weir_sql_problems *out,
                               struct weir_expr_pos pos)
{
    if (problems->server != NULL) {
        weir_sql_problem(out, pos, "the source: %s", problems->server);
    }
    if (problems->tables.count > 0) {
        report_tables(problems, excluded, out, pos);
    }
    report_fixes(problems->fixes, out, pos);
}
