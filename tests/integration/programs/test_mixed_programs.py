"""Programs that convert between tables and DataStreams print on Weir what they print on Flink."""

import flink_programs
from servers import needs, soak_only


class MixedPrograms(flink_programs.Comparison):
    programs = flink_programs.HERE / "mixed"

    def test_a_sample_on_flink_1(self) -> None:
        self.compare_java("1.20", ["Changelogs", "EveryUpdate", "OldConversions"])

    def test_a_sample_on_flink_2(self) -> None:
        self.compare_java("2.2", ["Attached", "IdleSubtasks", "JavaFields"])

    @soak_only
    def test_all_on_flink_1(self) -> None:
        self.compare_java("1.20", self.java_programs())

    @soak_only
    def test_all_on_flink_2(self) -> None:
        self.compare_java("2.2", self.java_programs())

    @soak_only
    @needs("PyFlink 1.20")
    def test_python_on_flink_1(self) -> None:
        self.compare_python("1.20", "py_mixed")

    @soak_only
    def test_python_on_flink_2(self) -> None:
        self.compare_python("2.2", "py_mixed")
