from collections.abc import Iterator
from typing import Any

from pyflink.common import Row
from pyflink.table import (
    AggregateFunction,
    DataTypes,
    ListView,
    ScalarFunction,
    TableEnvironment,
)
from pyflink.table.expressions import col
from pyflink.table.udf import udaf, udf, udtf
from shop_tables import environment, shout, show


class Add(ScalarFunction):
    def __init__(self, term: int) -> None:
        self.term = term

    def eval(self, n: int) -> int:
        return n + self.term


class Joined(AggregateFunction):
    def create_accumulator(self) -> Any:
        return Row(ListView(), 0)

    def accumulate(self, accumulator: Any, n: int) -> None:
        accumulator[0].add(n)
        accumulator[1] += 1

    def get_value(self, accumulator: Any) -> str:
        return f"{accumulator[1]}: {sorted(accumulator[0].get())}"

    def get_accumulator_type(self) -> Any:
        return DataTypes.ROW([DataTypes.FIELD("seen", DataTypes.LIST_VIEW(DataTypes.INT())), DataTypes.FIELD("n", DataTypes.BIGINT())])

    def get_result_type(self) -> Any:
        return DataTypes.STRING()


def letters(text: str) -> Iterator[tuple[str, int]]:
    yield from ((letter, place) for place, letter in enumerate(text))


tables: TableEnvironment = environment()
orders = tables.from_path("orders").select(col("id"), col("shop"))
factor = 3
tables.add_python_file("shop_tables.py")
tables.create_temporary_function("add5", udf(Add(5), result_type=DataTypes.INT()))
tables.create_temporary_system_function("shout", udf(shout, result_type="STRING"))
show(tables.sql_query("SELECT add5(id), shout(shop) FROM orders").add_columns(udf(lambda n: n * factor, result_type="BIGINT")(col("EXPR$0"))))
show(orders.join_lateral(udtf(letters, result_types=["STRING", "INT"])(col("shop")).alias("letter", "place")).where(col("id") < 3))
show(orders.map(udf(lambda row: Row(row.shop, row[0] + 1), result_type="ROW<s STRING, n INT>")))
show(orders.group_by(col("shop")).select(col("shop"), udaf(Joined())(col("id"))))

orders = environment(is_batch=True).from_path("orders")
halved = orders.select(col("shop"), udf(lambda ids: ids / 2, result_type="DOUBLE", func_type="pandas")(col("id")).alias("half"))
show(halved.group_by(col("shop")).select(col("shop"), udaf(lambda halves: halves.mean(), result_type="DOUBLE", func_type="pandas")(col("half"))))
