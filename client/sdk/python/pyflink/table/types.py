"""PyFlink's names for SQL types."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from weir import Row
from weir import _types as sql

from .._missing import find_class
from .data_view import ListView, MapView

__all__ = ["DataField", "DataType", "DataTypes", "Row"]

__getattr__ = find_class


class DataType:
    def __init__(self, of: sql.Type | str, nullable: bool = True, view: type | None = None, fields: Sequence[DataField] = ()) -> None:
        self.type = (sql.parse(of) if isinstance(of, str) else of)._replace(not_null=not nullable)
        self.view = view  # ListView or MapView, for such a field of an accumulator
        self.fields = fields

    def not_null(self) -> DataType:
        return DataType(self.type, False, self.view, self.fields)

    def nullable(self) -> DataType:
        return DataType(self.type, True, self.view, self.fields)

    def __repr__(self) -> str:
        return str(self.type)


class DataField(NamedTuple):
    name: str
    data_type: DataType
    description: str | None = None


def _plain(name: str) -> staticmethod[..., DataType]:
    return staticmethod(lambda nullable=True: DataType(name, nullable))


def _sized(name: str) -> staticmethod[..., DataType]:
    return staticmethod(lambda length, nullable=True: DataType(f"{name}({length})", nullable))


def _timed(name: str, default: int) -> staticmethod[..., DataType]:
    return staticmethod(lambda precision=default, nullable=True: DataType(f"{name}({min(precision, 6)})", nullable))


class DataTypes:
    BOOLEAN, STRING, BYTES, DATE = _plain("BOOLEAN"), _plain("STRING"), _plain("BYTES"), _plain("DATE")
    TINYINT, SMALLINT, INT, BIGINT = _plain("TINYINT"), _plain("SMALLINT"), _plain("INT"), _plain("BIGINT")
    FLOAT, DOUBLE = _plain("FLOAT"), _plain("DOUBLE")
    CHAR = VARCHAR = _sized("VARCHAR")
    BINARY = VARBINARY = _sized("VARBINARY")
    TIME, TIMESTAMP = _timed("TIME", 0), _timed("TIMESTAMP", 6)
    TIMESTAMP_LTZ = TIMESTAMP_WITH_LOCAL_TIME_ZONE = _timed("TIMESTAMP_LTZ", 6)
    FIELD = DataField

    @staticmethod
    def DECIMAL(precision: int, scale: int, nullable: bool = True) -> DataType:
        return DataType(f"DECIMAL({precision}, {scale})", nullable)

    @staticmethod
    def ARRAY(element_type: DataType, nullable: bool = True) -> DataType:
        return DataType(sql.nested(sql.ARRAY, element_type.type), nullable)

    @staticmethod
    def MAP(key_type: DataType, value_type: DataType, nullable: bool = True) -> DataType:
        return DataType(sql.nested(sql.MAP, key_type.type, value_type.type), nullable)

    @staticmethod
    def MULTISET(element_type: DataType, nullable: bool = True) -> DataType:
        return DataType(sql.nested(sql.MULTISET, element_type.type), nullable)

    @staticmethod
    def ROW(row_fields: Sequence[DataField] = (), nullable: bool = True) -> DataType:
        return DataType(sql.row_of([(field.name, field.data_type.type) for field in row_fields]), nullable, fields=row_fields)

    @staticmethod
    def LIST_VIEW(element_type: DataType) -> DataType:
        return DataType(DataTypes.ARRAY(element_type).type, view=ListView)

    @staticmethod
    def MAP_VIEW(key_type: DataType, value_type: DataType) -> DataType:
        return DataType(DataTypes.MAP(key_type, value_type).type, view=MapView)
