"""What sources and sinks share: the function of a table with 'connector' = 'python', and its commands."""

from __future__ import annotations

from typing import Any

from ._declare import Options
from ._function import Function, Parameter, place_of, signature_of
from ._types import Type
from ._values import Columns
from ._wire import Error, u32

LIST, ASSIGN, POLL, START, WRITE, PREPARE, COMMIT, FINISH = range(1, 9)


class Code:
    """A user's source or sink. It is a plain function, or a class or an instance with a main method."""

    def __init__(self, thing: Any, method: str) -> None:
        self.thing, self.method = thing, method
        self.name: str = getattr(thing, "__name__", type(thing).__name__)
        self.main: Any = getattr(thing, method, thing)
        if isinstance(self.main, type) or not callable(self.main):
            raise Error(f"{self.name} must be a function, or have a method {method}()")
        self.signature = signature_of(self.main, is_method=isinstance(thing, type))

    def create(self) -> tuple[Any, Any]:
        """The instance and its main method."""
        instance = self.thing() if isinstance(self.thing, type) else self.thing
        return instance, getattr(instance, self.method, instance)


class Connector(Function):
    def __init__(self, code: Code, columns: Type) -> None:
        super().__init__(Options(), [Parameter("columns", columns)], columns, place_of(code.main))
        self.code = code
        self.no_rows = u32(0) + Columns("the column", columns.fields).write(0, [()] * len(columns.parts))
