"""An exception as the frame FAILED, with places as the user knows them."""

from __future__ import annotations

import os
import re
import sys
import traceback

from ._context import Subtask
from ._loader import PYTHON_VERSION, pickled_sources
from ._wire import Error, text, u32

_OWN_FOLDERS = tuple(os.path.join(os.path.dirname(os.path.dirname(__file__)), name, "") for name in ("weir", "pyflink"))
_MESSAGE_MAX = 2000
_STACK_MAX = 2800  # the end of a longer one would be cut from the log


def shortened(words: str) -> str:
    """Takes the host's folder out of the paths of uploaded files."""
    return words.replace(os.path.join(Subtask.folder, ""), "") if Subtask.folder else words


def _is_users(path: str) -> bool:
    return path.startswith("<function ") or path in pickled_sources or (bool(Subtask.folder) and path.startswith(Subtask.folder))


def _hide_own_frames(report: traceback.TracebackException | None) -> None:
    while report is not None:
        report.stack[:] = [frame for frame in report.stack if not frame.filename.startswith((*_OWN_FOLDERS, "<frozen "))]
        report = report.__cause__ or report.__context__


def _foreign_wheel() -> str:
    """An uploaded wheel with native code for another version of Python."""
    names = os.listdir(Subtask.folder) if os.path.isdir(Subtask.folder) else []
    return next((name for name in names if re.search(rf"-cp3\d+-cp3(?!{sys.version_info[1]}\D)\w+-.*\.whl$", name)), "")


def _advice(error: BaseException, raised_in: str) -> str:
    own = "a module of your own is uploaded if USING FILE names it, or if a program imports it outside of its functions"
    if isinstance(error, ImportError) and (wheel := _foreign_wheel()):
        return f"; {wheel} is not for Python {PYTHON_VERSION}; add \"--python-version {PYTHON_VERSION}\" to the requirements"
    if isinstance(error, ModuleNotFoundError):
        return f"; install it for the TaskManagers' python.executable, or upload it: {own}"
    if isinstance(error, ImportError) and (error.path is None or _is_users(error.path)):
        return f"; {own}"
    if isinstance(error, FileNotFoundError) and error.filename and (_is_users(str(error.filename)) or not os.path.isabs(str(error.filename))):
        return ("; a host has only the files of USING FILE, and those of weir.file() above the Job, which gives their paths. "
                "Read other files below the Job")
    if isinstance(error, PermissionError) and raised_in.endswith("/multiprocessing/synchronize.py"):
        return "; a confined host has no shared memory for multiprocessing, so use threads, or raise the job's parallelism"
    return ""


def failure(error: BaseException, row: int, place: str) -> bytes:
    """`place` is where the function begins. It is named if no line of the user's is on the stack."""
    report = traceback.TracebackException.from_exception(error)
    _hide_own_frames(report)
    places = [f"{frame.filename}:{frame.lineno}" for frame in report.stack if _is_users(frame.filename)]
    if isinstance(error, SyntaxError) and _is_users(error.filename or ""):
        places.append(f"{error.filename}:{error.lineno}")
        message = f"{type(error).__name__}: {error.msg}"
    elif isinstance(error, Error):
        message = str(error)
    else:
        message = traceback.format_exception_only(type(error), error)[0].strip()
    message += _advice(error, report.stack[-1].filename if report.stack else "")
    stack = "".join(report.format()) if report.stack or not isinstance(error, Error) else ""
    parts = (message[:_MESSAGE_MAX], places[-1] if places else place, stack[-_STACK_MAX:])
    return u32(row) + b"".join(text(shortened(part)) for part in parts)
