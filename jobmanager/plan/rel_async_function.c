/* ASYNC_FUNCTION calls a user's asynchronous function for each row. A MATCHES follows it. */
#include "common/plan/spec_async_function.h"
#include "jobmanager/plan/recall_nodes.h"
#include "jobmanager/plan/rel_class.h"

static void async_function_refs(struct weir_rel *draft, struct weir_refs *refs)
{
    struct weir_rel_async_function *async = &draft->u.async_function;
    async->call = weir__refs_expr(refs, async->call);
    async->guard = async->guard != NULL ? weir__refs_expr(refs, async->guard) : NULL;
}

static uint64_t meaning_of(const struct weir_rel *rel)
{
    return weir__meaning_of_expr(rel->inputs.items[0]->traits->columns, rel->u.async_function.call);
}

/* Watermarks wait for the rows, so all traits of time survive. */
static void async_function_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    (void)planner;
    weir__shape_pass_all(shape, draft->inputs.items[0]);
    weir__shape_add_matches(shape, meaning_of(draft));
    shape->traits.unrepeatable = NULL; /* its answers are always recalled */
}

static void async_function_format(const struct weir_rel *rel, struct weir_buf *out)
{
    weir_buf_put_str(out, " ");
    weir_expr_format(rel->u.async_function.call, out);
    if (rel->u.async_function.guard != NULL) {
        weir_buf_put_str(out, " if ");
        weir_expr_format(rel->u.async_function.guard, out);
    }
}

static struct weir_node *async_function_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    struct weir_planner *planner = physical->planner;
    const struct weir_rel_async_function *async = &rel->u.async_function;
    const struct weir_user_call *function = async->call->user;
    const char *uid = weir__physical_uid(physical, "async", meaning_of(rel));
    struct weir_columns arguments = {0};
    for (uint32_t i = 0; i < async->call->nargs; i++) {
        weir_columns_add(planner, &arguments, async->call->args[i]->column);
    }
    struct weir_node *node = weir__recall_add_caller(physical, WEIR_OP_ASYNC_FUNCTION, uid, inputs[0], arguments);
    struct weir_columns spread = node->spreads[node->spreads[0].count > 0 ? 0 : 1];
    struct weir_async_limit limit = planner->options.async[function->description.kind == WEIR_FUNCTION_ASYNC_TABLE];
    struct weir_async_function_spec *spec = weir_arena_alloc(planner->arena, sizeof(*spec));
    *spec = (struct weir_async_function_spec){.call = async->call, .guard = async->guard, .row = async->row};
    spec->waiting = (struct weir_call_spec){
        .arguments = arguments.items, .narguments = arguments.count, .spread = spread.items, .nspread = spread.count};
    spec->waiting.options.capacity = limit.capacity != 0 ? limit.capacity : WEIR_ASYNC_CAPACITY_DEFAULT;
    spec->waiting.options.timeout_ms = limit.timeout_ms != 0 ? limit.timeout_ms : WEIR_ASYNC_TIMEOUT_DEFAULT_MS;
    node->op.u.own = spec;
    node->label = weir_arena_fmt(planner->arena, "Function: %s", function->def.name);
    node->state = "rows";
    node->lifetime = "until their answer comes";
    node->piles_up = false;
    return rel->traits->updates != NULL ? weir__recall_answers(physical, node, function->def.name) : node;
}

const struct weir_rel_class weir__async_function_rel = {
    .columns = WEIR_COLUMNS_PASSED,
    .stores_columns = true,
    .refs = async_function_refs,
    .derive = async_function_derive,
    .format = async_function_format,
    .lower = async_function_lower,
};
