from weir import Row

from .._missing import find_class
from .data_view import ListView, MapView
from .types import DataType, DataTypes
from .udf import AggregateFunction, FunctionContext, ScalarFunction, TableFunction

__all__ = ["AggregateFunction", "DataType", "DataTypes", "FunctionContext", "ListView", "MapView", "Row", "ScalarFunction", "TableFunction"]

__getattr__ = find_class
