"""The queries of lives as conformance cases, in which every change that reaches the sink is checked."""
import random
from dataclasses import replace

from dialect import for_weir
from judge import Judge, NoVerdict, is_strict
from life import deletes_only_live_keys, random_life
from life_inputs import COLUMNS
from life_query import query_text

# The harness records the changes in the connector's place. Iceberg gets them only at checkpoints.
SINKS = [None, "'connector' = 'print'", "'connector' = 'blackhole'", "'connector' = 'iceberg', 'catalog-type' = 'hadoop', 'warehouse' = '/unused'"]
# The model repeats its input, so the judge's rows also hold with a prediction.
MODEL = ("file /namer.json\n" + "".join(f'{{"x": "{x}", "y": "{x}"}}\n' for x in "abc") + "\nstatement\n"
         "CREATE MODEL namer INPUT (x STRING) OUTPUT (y STRING) WITH ('provider' = 'http', 'endpoint' = 'http://localhost/unused')\n\n")
PREDICTION = ("CREATE VIEW asked AS {};\n", "SELECT i, j, k, n, IF(s IN ('a', 'b', 'c'), y, s) FROM ML_PREDICT(TABLE asked, MODEL namer, DESCRIPTOR(s))")


def random_case(rng: random.Random, judge: Judge) -> str:
    """Returns the text of an .slt file."""
    while True:
        life = random_life(rng)
        query = next(iter(life.versions[0].root.inserts().values()))
        life = replace(life, versions=life.versions[:1])
        if query.is_volatile or not query.is_valid() or query.may_race():
            continue
        try:
            rows = "".join(row + "\n" for row in life.expected(judge, query))
        except NoVerdict:
            continue
        before, select = "SET 'execution.checkpointing.interval' = '1 s';\n" + life.setting, for_weir(query_text(query, "v"))
        if rng.random() < 0.25:
            before, select = before + PREDICTION[0].format(select), PREDICTION[1]
        if sink := rng.choice(SINKS):
            before += f"CREATE TABLE sink ({COLUMNS}, PRIMARY KEY ({life.key}) NOT ENFORCED) WITH ({sink});\nINSERT INTO sink\n"
        tables = "".join(table.records() for table in life.inputs_read())
        strict = is_strict(before) if "ML_PREDICT" in select else deletes_only_live_keys(before, query)
        return f"{tables}{MODEL}query no-batch{' strict' * strict}\n{before}{select}\n----\n{rows}"
