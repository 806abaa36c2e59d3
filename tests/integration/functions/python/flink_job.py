"""A function in a file that also has the imports of a PyFlink job."""

from pyflink.common import Types, WatermarkStrategy
from pyflink.common.typeinfo import TypeInformation
from pyflink.datastream import StreamExecutionEnvironment
from pyflink.datastream.functions import MapFunction
from pyflink.table import DataTypes, FunctionContext, ScalarFunction, expressions
from pyflink.table.expressions import col
from pyflink.table.udf import udf
from pyflink.table.window import Tumble

UNUSED = (Types, WatermarkStrategy, StreamExecutionEnvironment, expressions, Tumble)


class Mapper(MapFunction):
    def describe(self) -> TypeInformation:
        return Types.INT()


class Counted(ScalarFunction):
    def open(self, function_context: FunctionContext) -> None:
        group = function_context.get_metric_group().add_group("rows")
        self.odd = group.counter("odd")
        group.gauge("answer", lambda: 42)

    def eval(self, n: int) -> int:
        self.odd.inc(n % 2)
        return n


counted = udf(Counted(), result_type=DataTypes.BIGINT())
refused = udf(lambda n: col("n"), result_type=DataTypes.BIGINT())
