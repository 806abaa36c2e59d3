"""Table programs print on Weir what they print on Flink. flink_programs.py says how Flink's output is recorded."""

import flink_programs
from servers import needs, soak_only


class TablePrograms(flink_programs.Comparison):
    programs = flink_programs.HERE / "table"

    def test_a_sample_on_flink_1(self) -> None:
        self.compare_java("1.20", ["AllTypes", "Descriptors", "GroupWindows", "Mistakes", "StatementSets", "Strings", "TableFunctions"])

    def test_a_sample_on_flink_2(self) -> None:
        self.compare_java("2.2", ["Aggregates", "Databases", "EndlessQuery", "Joins", "Show", "SqlInsert", "StreamEnvironment", "Views"])

    @soak_only
    def test_all_on_flink_1(self) -> None:
        self.compare_java("1.20", self.java_programs())

    @soak_only
    def test_all_on_flink_2(self) -> None:
        self.compare_java("2.2", self.java_programs())

    @soak_only
    @needs("PyFlink 1.20")
    def test_python_on_flink_1(self) -> None:
        for name in ("py_queries", "py_functions"):
            self.compare_python("1.20", name)

    @soak_only
    def test_python_on_flink_2(self) -> None:
        for name in ("py_queries", "py_functions"):
            self.compare_python("2.2", name)
