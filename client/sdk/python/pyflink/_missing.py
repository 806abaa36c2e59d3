"""A file may import any part of PyFlink for a job below its functions. Only the use of a part that Weir lacks fails."""

from __future__ import annotations

import types
from collections.abc import Sequence
from importlib.machinery import ModuleSpec
from typing import Any

from weir import Error


def _refusal(name: str) -> Error:
    return Error(f"Weir runs PyFlink's functions, but has no {name}; write the job in SQL or with weir.Job")


class _Missing(type):
    """A class, so that it also serves as a base class and in annotations."""

    def __call__(cls, *_: Any, **__: Any) -> Any:
        raise _refusal(cls.__name__)

    def __getattr__(cls, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        raise _refusal(cls.__name__)

    def __getitem__(cls, _: Any) -> Any:
        return cls


def find_name(name: str) -> Any:
    """Serves as a module's __getattr__."""
    if name.startswith("_"):
        raise AttributeError(name)
    return _Missing(name, (), {})


def find_class(name: str) -> Any:
    """The same for a package, whose other names must stay free for its modules."""
    if not name[:1].isupper():
        raise AttributeError(name)
    return find_name(name)


class Finder:
    """Makes up the modules of PyFlink that Weir lacks. It comes last in sys.meta_path."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: types.ModuleType | None = None) -> ModuleSpec | None:
        loader: Any = self
        return ModuleSpec(name, loader, is_package=True) if name.startswith("pyflink.") else None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        vars(module)["__getattr__"] = find_name
