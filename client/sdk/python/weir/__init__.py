"""Functions and whole jobs for Weir, the stream processor."""

from ._context import cancel_timer, clear, file, key, parameter, processing_time, row_kind, set_timer, time, watermark
from ._declare import Constant, Instant, Pickled, ProcessingTimer, Timer, aggregate, function, process
from ._job import Job
from ._maps import Broadcast, List, Map
from ._row import Row
from ._stream import Stream
from ._wire import Error

__all__ = [
    "Broadcast", "Constant", "Error", "Instant", "Job", "List", "Map", "Pickled", "ProcessingTimer", "Row", "Stream", "Timer", "aggregate",
    "cancel_timer", "clear", "file", "function", "key", "parameter", "process", "processing_time", "row_kind", "set_timer", "time",
    "watermark",
]
