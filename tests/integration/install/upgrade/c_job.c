/* Emits the running total of its input. It must compile with the SDK of 0.6.0. */
#include <weir.h>

WEIR_ROW(number, int64_t n;);
WEIR_ROW(sum, int64_t total;);

static void add(sum *state, const number *row)
{
    state->total += row->n;
    weir_emit(sum, {state->total});
}
WEIR_PROCESS(running, number, sum, sum, add, NULL);

int main(void)
{
    weir_job *job = weir_begin("c");
    weir_sql_file(job, "_tables.sql");
    weir_sql(job, "CREATE TABLE result_rows WITH ('path' = '${var:folder}/c') LIKE totals;");
    weir_stream *totals = weir_process(weir_key_by(weir_from(job, "numbers"), "k"), &running);
    weir_into(weir_select(totals, "total"), "result_rows");
    return weir_run(job);
}
