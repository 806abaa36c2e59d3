#include "jobmanager/plan/explain.h"

#include "common/catalog/table_hooks.h"
#include "common/json/json.h"
#include "common/plan/op_class.h"
#include "common/plan/spec_materialize.h"
#include "common/plan/spec_merge.h"
#include "common/plan/table_server.h"

enum { INDENT_MAX = 200 };

static const char *changes_of(const struct weir_node *node)
{
    if (!node->updates) {
        return "INSERTS";
    }
    while (node->op.tag == WEIR_OP_SINK || node->op.tag == WEIR_OP_CALC) {
        node = node->links[0].from;
    }
    if (node->op.tag == WEIR_OP_MERGE) {
        return weir_merge_of(&node->op)->upserts ? "UPSERTS" : "RETRACTS";
    }
    if (node->op.tag == WEIR_OP_SOURCE) {
        return node->op.u.io.table->nprimary_key > 0 || node->op.u.io.table->nmembers > 0 ? "UPSERTS" : "RETRACTS";
    }
    bool materializes = node->op.tag == WEIR_OP_MATERIALIZE && !((const struct weir_materialize_spec *)node->op.u.own)->retracts;
    return materializes || node->op.tag == WEIR_OP_REPAIR || (node->upserts != NULL && *node->upserts) ? "UPSERTS" : "RETRACTS";
}

static const char *lifetime_of(const struct weir_physical *physical, const struct weir_node *node)
{
    if (weir_planner_is_batch(physical->planner)) {
        return "until the input ends";
    }
    return node->lifetime != NULL ? node->lifetime : weir__physical_ttl_text(physical, node->op.state_ttl_ms[0]);
}

/* Whether nothing but the variety of the data limits the node's state. */
static bool grows(const struct weir_node *node)
{
    bool for_ever = node->lifetime == NULL && node->op.state_ttl_ms[0] == 0;
    return node->state != NULL && node->piles_up && (for_ever || node->op.tag == WEIR_OP_JOIN);
}

bool weir__explain_state(const struct weir_physical *physical, struct weir_buf *out)
{
    bool any_grows = false;
    for (const struct weir_node *node = physical->first; node != NULL; node = node->next) {
        if (node->state == NULL || node->op.tag == WEIR_OP_SOURCE || node->op.tag == WEIR_OP_SINK) {
            continue;
        }
        bool is_endless = grows(node) && !physical->planner->sources_end;
        const char *text = weir_arena_fmt(physical->planner->arena, "; keeps %s, %s%s", node->state, lifetime_of(physical, node),
                                          is_endless ? " (grows without end)" : "");
        if (out->len == 0 || memmem(out->data, out->len, text, strlen(text)) == NULL) {
            weir_buf_put_str(out, text);
        }
        any_grows = any_grows || is_endless;
    }
    return any_grows;
}

/* A CALC is written without `AS` where a column keeps its name. */
static const char *describe(const struct weir_physical *physical, const struct weir_node *node)
{
    struct weir_buf text = {0};
    struct weir_opspec op = node->op;
    uint32_t nexprs = op.tag == WEIR_OP_CALC ? op.u.calc.nexprs : 0;
    if (nexprs > 0) {
        op.u.calc.nexprs = 0;
    }
    weir_opspec_format(&op, &text);
    for (uint32_t i = 0; i < nexprs; i++) {
        const struct weir_expr *expr = op.u.calc.exprs[i];
        const char *name = weir_schema_field(op.output, i)->name;
        weir_buf_put_str(&text, i == 0 ? " project " : ", ");
        weir_expr_format(expr, &text);
        if (expr->kind != WEIR_EXPR_COLUMN || strcmp(expr->name, name) != 0) {
            weir_buf_put_fmt(&text, " AS %s", name);
        }
    }
    return weir_planner_text_take(physical->planner, &text);
}

/* Who reads a source, and why, if its connector has a choice. NULL for every other node. */
static const char *reader_of(const struct weir_physical *physical, const struct weir_node *node)
{
    if (node->op.tag != WEIR_OP_SOURCE) {
        return NULL;
    }
    const struct weir_table_spec *table = node->op.u.io.table;
    const struct weir_table_hooks *hooks = weir_table_hooks_of(table->connector);
    const struct weir_planner *planner = physical->planner;
    return hooks->explain_reader == NULL ? NULL : hooks->explain_reader(table, planner->options.config, planner->arena);
}

/* --- text ------------------------------------------------------------------------------------- */

/* A node with several readers gets a number, and is written once. */
struct printer {
    const struct weir_physical *physical;
    uint32_t *numbers, last_number;
    struct weir_buf *out;
};

static void print_exchange(const struct weir_node *node, const struct weir_node_link *link, int indent, struct weir_buf *out)
{
    if (link->branch != 0) {
        weir_buf_put_fmt(out, "%*sshuffle the changes of %s by key\n", indent, "", link->from->op.u.io.table->members[link->branch - 1]->name);
    } else if (link->exchange == WEIR_EXCHANGE_HASH) {
        weir_buf_put_fmt(out, "%*sshuffle by ", indent, "");
        weir_spec_format_columns(link->from->op.output, link->keys.items, link->keys.count, out);
        weir_buf_put_u8(out, '\n');
    } else if (link->exchange == WEIR_EXCHANGE_BROADCAST) {
        weir_buf_put_fmt(out, "%*sbroadcast\n", indent, "");
    } else if (link->exchange == WEIR_EXCHANGE_ROUTED) {
        weir_buf_put_fmt(out, "%*sroute port %u\n", indent, "", link->port);
    } else if (link->exchange != WEIR_EXCHANGE_FORWARD) {
        weir_buf_put_fmt(out, "%*s%s\n", indent, "", node->parallelism == 1 ? "gather in one subtask" : "rebalance");
    }
}

static void print_connections(const struct weir_node *node, int indent, struct weir_buf *out)
{
    const struct weir_table_spec *table = weir_op_server_table(&node->op);
    if (table != NULL) {
        bool has_pool = weir_table_facts(table).has_connection_pool;
        weir_buf_put_fmt(out, "%*s| opens %s%u connection%s to %.*s\n", indent, "", has_pool ? "at least " : "",
                         node->parallelism, node->parallelism == 1 ? "" : "s", WEIR_SLICE_ARG(weir_table_server(table)));
    }
}

static void print_node(struct printer *printer, const struct weir_node *node, int indent)
{
    struct weir_buf *out = printer->out;
    weir_buf_put_fmt(out, "%*s", indent, "");
    if (printer->numbers[node->index] != 0) {
        weir_buf_put_fmt(out, "#%u\n", printer->numbers[node->index]);
        return;
    }
    if (node->readers > 1) {
        printer->numbers[node->index] = ++printer->last_number;
        weir_buf_put_fmt(out, "#%u = ", printer->last_number);
    }
    weir_buf_put_fmt(out, "%s\n", describe(printer->physical, node));
    if (node->state != NULL) {
        weir_buf_put_fmt(out, "%*s| %s; state %s: %s, %s%s\n", indent, "", changes_of(node), node->op.uid, node->state,
                         lifetime_of(printer->physical, node), grows(node) ? " <- grows without a TTL" : "");
    }
    if (node->note != NULL) {
        weir_buf_put_fmt(out, "%*s| %s\n", indent, "", node->note);
    }
    const char *reader = reader_of(printer->physical, node);
    if (reader != NULL) {
        weir_buf_put_fmt(out, "%*s| read by %s\n", indent, "", reader);
    }
    print_connections(node, indent, out);
    indent = indent < INDENT_MAX ? indent + 2 : indent;
    for (uint32_t i = 0; i < node->nlinks; i++) {
        if (node->links[i].side != WEIR_SIDE_NONE) {
            weir_buf_put_fmt(out, "%*s%s of %s\n", indent, "", node->links[i].side == WEIR_SIDE_LATE_ROWS ? "late rows" : "bad records",
                             node->links[i].from->label);
            continue;
        }
        print_exchange(node, &node->links[i], indent, out);
        print_node(printer, node->links[i].from, indent);
    }
}

void weir__explain_text(const struct weir_physical *physical, struct weir_buf *out)
{
    uint32_t *numbers = weir_planner_array(physical->planner, physical->nnodes, sizeof(*numbers));
    struct printer printer = {.physical = physical, .numbers = numbers, .out = out};
    for (const struct weir_node *node = physical->first; node != NULL; node = node->next) {
        if (node->op.tag == WEIR_OP_SINK) {
            print_node(&printer, node, 0);
        }
    }
}

/* --- JSON ------------------------------------------------------------------------------------- */

void weir__explain_quote(const char *text, struct weir_buf *out)
{
    uint8_t *to = weir_buf_reserve(out, WEIR_JSON_STRING_BYTES_MAX(strlen(text)));
    out->len += (size_t)(weir_json_write_string(weir_slice_str(text), to) - to);
}

static void put_member(const char *key, const char *text, struct weir_buf *out)
{
    if (text != NULL) {
        weir_buf_put_fmt(out, ", \"%s\": ", key);
        weir__explain_quote(text, out);
    }
}

static void put_link(const struct weir_node_link *link, struct weir_buf *out)
{
    weir_buf_put_fmt(out, "{\"id\": %u", link->from->index);
    put_member("ship_strategy", weir_exchange_name(link->exchange), out);
    for (uint32_t i = 0; i < link->keys.count; i++) {
        weir_buf_put_str(out, i == 0 ? ", \"keys\": [" : ", ");
        weir__explain_quote(weir_schema_field(link->from->op.output, link->keys.items[i])->name, out);
    }
    weir_buf_put_str(out, link->keys.count > 0 ? "]}" : "}");
}

void weir__explain_json(const struct weir_physical *physical, struct weir_buf *out)
{
    weir_buf_put_str(out, "{\"nodes\": [\n");
    for (const struct weir_node *node = physical->first; node != NULL; node = node->next) {
        const char *contents = describe(physical, node);
        weir_buf_put_fmt(out, "  {\"id\": %u, \"type\": \"%.*s\"", node->index, (int)strcspn(contents, " "), contents);
        put_member("uid", node->op.uid, out);
        put_member("contents", contents, out);
        weir_buf_put_fmt(out, ", \"parallelism\": %u", node->parallelism);
        put_member("changes", changes_of(node), out);
        put_member("state", node->state, out);
        put_member("lifetime", node->state != NULL ? lifetime_of(physical, node) : NULL, out);
        weir_buf_put_str(out, grows(node) ? ", \"grows\": true" : "");
        put_member("note", node->note, out);
        put_member("reader", reader_of(physical, node), out);
        weir_buf_put_str(out, ", \"predecessors\": [");
        for (uint32_t i = 0; i < node->nlinks; i++) {
            weir_buf_put_str(out, i == 0 ? "" : ", ");
            put_link(&node->links[i], out);
        }
        weir_buf_put_str(out, node->next != NULL ? "]},\n" : "]}\n");
    }
    weir_buf_put_str(out, "]}\n");
}
