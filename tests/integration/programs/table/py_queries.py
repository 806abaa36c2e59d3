import datetime
import decimal

import pandas
from pyflink.datastream import StreamExecutionEnvironment
from pyflink.table import DataTypes, Schema, StreamTableEnvironment, TableDescriptor
from pyflink.table.expressions import col, lit
from pyflink.table.window import Tumble
from shop_tables import environment, show

tables = environment()
orders = tables.from_path("orders")
show(orders.window(Tumble.over(lit(10).seconds).on(col("ts")).alias("w")).group_by(col("w")).select(col("w").start, col("amount").sum))
show(tables.from_elements([(1, "it's", 1.5, True), (-2, None, float("inf"), False)], ["n", "s", "d", "b"]))
show(tables.from_elements(
    [(decimal.Decimal("1.50"), datetime.date(2024, 1, 2), datetime.datetime.fromisoformat("2024-01-02 03:04:05.006"), [1, 2], {"k": 2}),
     (None, None, None, [], {})],
    DataTypes.ROW([DataTypes.FIELD("de", DataTypes.DECIMAL(5, 2)), DataTypes.FIELD("da", DataTypes.DATE()),
                   DataTypes.FIELD("ts", DataTypes.TIMESTAMP(3)), DataTypes.FIELD("a", DataTypes.ARRAY(DataTypes.INT())),
                   DataTypes.FIELD("m", DataTypes.MAP(DataTypes.STRING(), DataTypes.INT()))])))
show(tables.from_elements([(n, str(n % 3)) for n in range(3000)], ["n", "k"]).group_by(col("k")).select(col("k"), col("n").sum))
frame = tables.from_pandas(pandas.DataFrame({"k": ["a", "b", "a"], "v": [1.5, None, 2.0]}))
print(frame.group_by(col("k")).select(col("k"), col("v").sum.alias("total")).to_pandas().sort_values("k").to_csv(index=False), end="")

streams = StreamExecutionEnvironment.get_execution_environment()
streams.set_parallelism(1)
tables = StreamTableEnvironment.create(streams)
tables.create_temporary_table("shown", TableDescriptor.for_connector("print").schema(Schema.new_builder().column("n", "BIGINT").build()).build())
tables.from_elements([(1,), (2,)]).execute_insert("shown").wait()
tables.execute_sql("SELECT 1 AS n").print()
