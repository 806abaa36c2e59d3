"""The decorators, and the annotations that mark special fields of a state."""

from __future__ import annotations

import datetime
import functools
from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, Any, Callable, NamedTuple, Optional, TypeVar, Union, overload

from ._context import EVENT_TIME, PROCESSING_TIME
from ._wire import Error

T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Any])
C = TypeVar("C", bound=type)


class Role(NamedTuple):
    number: int


CONSTANT = Role(-1)


class PICKLED:
    """Marks an annotation. It is a class, so that a pickled annotation keeps its identity."""


if TYPE_CHECKING:
    _Due = Union[int, Any, None]  # a timer reads as an int, but a datetime can be assigned
else:
    _Due = Optional[int]

Instant = Annotated[datetime.datetime, "TIMESTAMP_LTZ(6)"]
Timer = Annotated[_Due, Role(EVENT_TIME)]
ProcessingTimer = Annotated[_Due, Role(PROCESSING_TIME)]
Constant = Annotated[T, CONSTANT]
Pickled = Annotated[T, PICKLED]


class Options(NamedTuple):
    """Stored checksums and pickles depend on these fields. Only append, and change no default."""

    kind: str = "function"
    returns: Any = None
    deterministic: bool = True
    arrays: str = ""  # "arrow" or "pandas", if the function takes whole columns
    ttl_ms: int = 0
    updates: bool = False
    side_outputs: tuple[type, ...] = ()
    version: int = 1


def options_of(thing: Any) -> Options:
    options: Options = getattr(thing, "_weir_options", options_of(thing.func) if isinstance(thing, functools.partial) else Options())
    return options


def _decorator(thing: Any, options: Options, needs: Sequence[Sequence[str]] = ()) -> Any:
    def decorate(target: Any) -> Any:
        if isinstance(target, type) != (options.kind != "function"):
            raise Error(f"@weir.{options.kind} belongs on a {'function' if options.kind == 'function' else 'class'}")
        for names in needs:
            if not any(hasattr(target, name) for name in names):
                raise Error(f"the @weir.{options.kind} class {target.__name__} needs a method {' or '.join(names)}")
        target._weir_options = options
        if needs and target.__init__ is object.__init__:
            target.__init__ = _init_for_tests
        return target

    return decorate if thing is None else decorate(thing)


def _init_for_tests(self: Any) -> None:
    """Gives a state that a user's own test makes its defaults. A host never calls it."""
    from ._state import fields_of

    for field in fields_of(type(self)):
        if field.default is not None:
            setattr(self, field.name, field.default())


def has_own_init(cls: Any) -> bool:
    return cls.__init__ not in (object.__init__, _init_for_tests) and not hasattr(cls, "__dataclass_fields__")


@overload
def function(target: F, /) -> F: ...
@overload
def function(*, returns: Any = None, deterministic: bool = True, arrow: bool = False, pandas: bool = False) -> Callable[[F], F]: ...
def function(target: Any = None, /, *, returns: Any = None, deterministic: bool = True, arrow: bool = False,
             pandas: bool = False) -> Any:
    """Sets the options of a function. A function that needs none needs no decorator.

    `returns` replaces the annotation of the result. With `arrow` or `pandas`, the function gets
    a pyarrow.Array or a pandas.Series for each argument, and returns one of the same length.
    """
    if arrow and pandas:
        raise Error("a function takes either Arrow arrays or pandas series")
    return _decorator(target, Options("function", returns, deterministic, "arrow" if arrow else "pandas" if pandas else ""))


@overload
def aggregate(target: C, /) -> C: ...
@overload
def aggregate(*, deterministic: bool = True) -> Callable[[C], C]: ...
def aggregate(target: Any = None, /, *, deterministic: bool = True) -> Any:
    """Makes a class an aggregate. Its annotated fields are its state.

    It has the methods add(self, columns...) and result(self), and may have merge(self, other)
    and retract(self, columns...).
    """
    return _decorator(target, Options("aggregate", deterministic=deterministic), [["add"], ["result"]])


@overload
def process(target: C, /) -> C: ...
@overload
def process(*, ttl: datetime.timedelta | None = None, side_outputs: Sequence[type] = (), updates: bool = False,
            deterministic: bool = True, version: int = 1) -> Callable[[C], C]: ...
def process(target: Any = None, /, *, ttl: datetime.timedelta | None = None, side_outputs: Sequence[type] = (),
            updates: bool = False, deterministic: bool = True, version: int = 1) -> Any:
    """Makes a class a process function. Its annotated fields are the state of one key.

    It has the method on_row(self, columns...), or on_left and on_right for two tables, and may
    have on_timer(self) and on_broadcast(self, columns...). They yield the rows of the output.
    A release that raises `version` calls migrate(self, old) for each stored key.
    """
    ttl_ms = 0 if ttl is None else ttl // datetime.timedelta(milliseconds=1)
    if ttl is not None and ttl_ms <= 0:
        raise Error("the ttl of state must be at least a millisecond")
    if type(version) is not int or not 1 <= version < 2**31:
        raise Error("the version of state is a whole number, from 1")
    options = Options("process", None, deterministic, "", ttl_ms, updates, tuple(side_outputs), version)
    return _decorator(target, options, [["on_row", "on_left"]])
