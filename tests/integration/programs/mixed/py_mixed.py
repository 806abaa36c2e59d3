"""Python operators and a Python function on both sides of a table."""

from pyflink.common import Row, Types
from pyflink.datastream import StreamExecutionEnvironment
from pyflink.table import DataTypes, StreamTableEnvironment
from pyflink.table.udf import udf

env = StreamExecutionEnvironment.get_execution_environment()
env.set_parallelism(1)
tables = StreamTableEnvironment.create(env)
words = env.from_collection(["a", "bb", "a"]).map(lambda word: Row(word, len(word)), Types.ROW_NAMED(["word", "n"], [Types.STRING(), Types.INT()]))
tables.create_temporary_view("words", words)
tables.create_temporary_function("shout", udf(lambda word: word.upper(), result_type=DataTypes.STRING()))
loud = tables.sql_query("SELECT shout(word) AS word, n FROM words")
print([tuple(row) for row in loud.execute().collect()])
print(list(tables.to_data_stream(loud).map(lambda row: row.word * row.n).execute_and_collect()))
appended = tables.to_append_stream(loud, Types.ROW([Types.STRING(), Types.INT()]))
print(list(appended.key_by(lambda row: row[0]).reduce(lambda a, b: Row(a[0], a[1] + b[1])).map(tuple).execute_and_collect()))
