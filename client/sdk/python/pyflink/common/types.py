from weir import Row

from .._missing import find_class

__all__ = ["Row"]

__getattr__ = find_class
