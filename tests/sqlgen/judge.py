"""DuckDB says which rows a statement must give."""
import duckdb
from dialect import IS_BATCH, for_judge, for_weir
from tables import DECLARED, literal_of, text_of

ROWS_MAX = 5000


class NoVerdict(Exception):
    """The statement makes no case. This is decided before Weir sees it."""


def is_strict(script):
    """With a TTL, an upsert sink gets deletes of keys that it may have only if the job has forgotten them."""
    return "state.ttl" not in script or "'connector'" not in script or "'print'" in script


class Judge:
    def __init__(self):
        self.database = duckdb.connect(config={"threads": 1, "memory_limit": "1GB", "enable_external_access": False,
                                               "autoinstall_known_extensions": False})
        self.tables = None

    def load(self, tables):
        if tables == self.tables:
            return
        self.tables = tables
        for table in tables:
            self.database.execute(f"CREATE OR REPLACE TABLE {table.name} ({DECLARED.replace('TIMESTAMP(3)', 'TIMESTAMP')}, list INT[])")
            if table.rows:
                rows = ", ".join(f"({', '.join(map(literal_of, row.values()))})" for row in table.rows)
                self.database.execute(f"INSERT INTO {table.name} VALUES {rows}")

    def lines(self, statement, batch):
        sql = for_judge(statement.sql).replace(IS_BATCH, str(batch)).replace("TIMESTAMP(3)", "TIMESTAMP")
        try:
            rows = self.database.execute(sql).fetchmany(ROWS_MAX + 1)
        except duckdb.ParserException as error:
            if "window functions are not allowed in window definitions" in str(error):  # DuckDB says so even of one in a subquery.
                raise NoVerdict("DuckDB: a subquery in a window definition has a window function") from error
            raise AssertionError(f"the generator wrote {sql}") from error
        except duckdb.Error as error:
            raise NoVerdict(f"DuckDB: {str(error).splitlines()[0][:70]}") from error
        if len(rows) > ROWS_MAX:
            raise NoVerdict("too many rows")
        if statement.key_width and len({row[:statement.key_width] for row in rows}) < len(rows):
            raise NoVerdict("a primary key has two rows")
        lines = [" | ".join(text_of(value) or "(empty)" for value in row) + "\n" for row in rows]
        return "".join(lines if statement.ordered else sorted(lines))

    def records(self, tables, statement):
        """The statement as records of an .slt file: two if batch mode has other rows, else one."""
        self.load(tables)
        head = "query ordered" if statement.ordered else "query"
        head += " strict" * is_strict(statement.before)
        script = statement.before + for_weir(statement.sql)
        streamed = self.lines(statement, batch=False)
        batched = self.lines(statement, batch=True) if IS_BATCH in statement.sql else streamed
        if streamed == batched:
            return f"{head}\n{script}\n----\n{streamed}\n"
        return (f"{head} no-batch\n{script}\n----\n{streamed}\n"
                f"{head} once\nSET 'execution.runtime-mode' = 'batch';\n{script}\n----\n{batched}\n")
