"""Reads a table with Java, PyIceberg and DuckDB, and compares their rows with the expected ones."""
import collections
import dataclasses
import datetime
import decimal
import functools
import importlib.resources
import operator
import uuid
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

import duckdb
import pyiceberg.table
from catalogs import Catalog
from judge import Judge
from pyiceberg import expressions
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.partitioning import PARTITION_FIELD_ID_START, PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import parse_transform
from pyiceberg.types import IcebergType, ListType, MapType, NestedField, StructType
from stores import KEY_ID, REGION, SECRET

Row = dict[str, Any]
READERS = ("java", "pyiceberg", "duckdb")
# For each sign of SQL: the comparison in Python, in Iceberg's JSON and in PyIceberg.
SIGNS: dict[str, tuple[Callable[[Any, Any], bool], str, Any]] = {
    "=": (operator.eq, "eq", expressions.EqualTo), "<": (operator.lt, "lt", expressions.LessThan),
    "<=": (operator.le, "lt-eq", expressions.LessThanOrEqual), ">=": (operator.ge, "gt-eq", expressions.GreaterThanOrEqual)}


@dataclasses.dataclass(frozen=True)
class Filter:
    """A comparison of a column with a value. With the value None it selects the nulls."""
    column: str
    sign: str
    value: Any

    def selects(self, row: Row) -> bool:
        found = row.get(self.column)
        if found is None or self.value is None:
            return found is self.value
        return SIGNS[self.sign][0](found, self.value)

    def for_java(self) -> dict[str, object]:
        if self.value is None:
            return {"type": "is-null", "term": self.column}
        match self.value:
            case bytes():
                value: object = self.value.hex()
            case datetime.date() | datetime.time():
                value = self.value.isoformat()
            case decimal.Decimal() | uuid.UUID():
                value = str(self.value)
            case _:
                value = self.value
        return {"type": SIGNS[self.sign][1], "term": self.column, "value": value}

    def for_pyiceberg(self) -> Any:
        return f"{self.column} IS NULL" if self.value is None else SIGNS[self.sign][2](self.column, self.value)

    def for_duckdb(self) -> tuple[str, list[object]]:
        return (f'"{self.column}" IS NULL', []) if self.value is None else (f'"{self.column}" {self.sign} ?', [self.value])


def frozen(value: Any, kind: IcebergType | None) -> object:
    """A form that can be counted. A struct's missing field equals a null, and no value is converted to the column's type."""
    match value:
        case dict() if isinstance(kind, StructType):
            kinds = {field.name: field.field_type for field in kind.fields}
            return tuple((name, frozen(it, kinds.get(name))) for name, it in sorted(value.items()) if it is not None)
        case dict():
            values = kind.value_type if isinstance(kind, MapType) else None
            return frozenset((key, frozen(it, values)) for key, it in value.items())
        case list():
            return tuple(frozen(it, kind.element_type if isinstance(kind, ListType) else None) for it in value)
        case bool():
            return ("boolean", value)
        case float() if repr(value) in ("nan", "-0.0"):
            return ("float", repr(value))
    return value


def as_in_pyiceberg(value: Any, kind: IcebergType | None) -> Any:
    """PyIceberg reads a null list of structs as an empty list, whichever program has written it."""
    match kind, value:
        case ListType(element_type=StructType()), None:
            return []
        case StructType(), dict():
            return value | {field.name: as_in_pyiceberg(value.get(field.name), field.field_type) for field in kind.fields}
    return value


def spelt(kind: IcebergType) -> str:
    """A type without the ids of its fields, whose order is left out too."""
    match kind:
        case StructType():
            return f"struct<{', '.join(sorted(f'{field.name}: {spelt(field.field_type)}' for field in kind.fields))}>"
        case ListType():
            return f"list<{spelt(kind.element_type)}>"
        case MapType():
            return f"map<{spelt(kind.key_type)}, {spelt(kind.value_type)}>"
    return str(kind)


def partition_field(schema: Schema, number: int, text: str) -> PartitionField:
    transform, _, column = text.removesuffix(")").partition("(")
    source = schema.find_field(column).field_id
    return PartitionField(source, PARTITION_FIELD_ID_START + number, parse_transform(transform), f"partition_{number}")


class Lake:
    """The clients of one catalog."""

    def __init__(self, catalog: Catalog, judge: Judge) -> None:
        self.catalog, self.judge = catalog, judge
        settings = {name: value for name, value in catalog.settings().items() if name != "io-impl"}
        self.pyiceberg = RestCatalog("lake", **settings, **{"s3.region": REGION})

    @functools.cached_property
    def duckdb(self) -> duckdb.DuckDBPyConnection:
        connection = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
        for name in ("httpfs", "avro", "iceberg"):
            package = importlib.resources.files(f"duckdb_extension_{name}")
            connection.execute(f"LOAD '{package}/extensions/v{duckdb.__version__}/{name}.duckdb_extension'")
        connection.execute(f"""
            SET GLOBAL TimeZone = 'UTC';
            CREATE SECRET (TYPE s3, KEY_ID '{KEY_ID}', SECRET '{SECRET}', REGION '{REGION}', URL_STYLE 'path',
                           ENDPOINT '127.0.0.1:{self.catalog.store_port}', USE_SSL false);
            ATTACH '{self.catalog.warehouse}' AS lake (TYPE iceberg, ENDPOINT '{self.catalog.settings()["uri"]}',
                                                      AUTHORIZATION_TYPE 'none', ACCESS_DELEGATION_MODE 'none')""")
        return connection

    def query(self, text: str, values: Iterable[object] = ()) -> list[Row]:
        with self.duckdb.cursor() as cursor:
            cursor.execute("SET enable_progress_bar = false").execute(text, list(values))
            return [dict(zip((column[0] for column in cursor.description), row, strict=True)) for row in cursor.fetchall()]


@dataclasses.dataclass(frozen=True)
class Table:
    lake: Lake
    # With its namespace.
    name: str

    def create(self, columns: Mapping[str, str], key: Collection[str] = (), partitions: Iterable[str] = (),
               properties: Mapping[str, str] | None = None) -> None:
        """`columns` are names with primitive types. Only the identifier fields in `key` are required. A partition field is
        written as `bucket[4](id)`."""
        fields = [NestedField(number, name, kind, required=name in key)
                  for number, (name, kind) in enumerate(columns.items(), 1)]
        schema = Schema(*fields, identifier_field_ids=[field.field_id for field in fields if field.required])
        spec = PartitionSpec(*(partition_field(schema, number, text) for number, text in enumerate(partitions)))
        self.lake.pyiceberg.create_namespace_if_not_exists(self.name.partition(".")[0])
        self.lake.pyiceberg.create_table(self.name, schema, partition_spec=spec, properties=dict(properties or {}))

    def load(self) -> pyiceberg.table.Table:
        return self.lake.pyiceberg.load_table(self.name)

    def java(self, action: str, **arguments: object) -> Any:
        return self.lake.judge.ask(action, self.lake.catalog.settings(), table=self.name, **arguments)

    def types(self) -> dict[str, str]:
        return {field.name: spelt(field.field_type) for field in self.load().schema().fields}

    def check_types(self, expected: Mapping[str, str]) -> None:
        found = self.types()
        pairs = {name: (found.get(name), expected.get(name)) for name in {*found, *expected}}
        wrong = {name: pair for name, pair in pairs.items() if pair[0] != pair[1]}
        assert not wrong, f"{self.name} has other types than the expected ones, which come second: {wrong}"

    def files(self, content: str) -> list[Row]:
        """The live files with the content DATA, POSITION_DELETES, EQUALITY_DELETES or MANIFEST."""
        return [file for file in self.java("files") if file["content"] == content]

    def committed_rows(self) -> int:
        """The rows of all data files, including deleted ones."""
        snapshot = self.load().current_snapshot() if self.lake.pyiceberg.table_exists(self.name) else None
        return int(snapshot.summary["total-records"] or 0) if snapshot and snapshot.summary else 0

    def rows(self, reader: str, where: Filter | None = None, snapshot: int | None = None) -> list[Row]:
        if reader == "java":
            # Java adds the position to the rows of a file with deletes.
            return [row | {"_pos": None} for row in self.java("rows", filter=where and where.for_java(), snapshot=snapshot)]
        if reader == "pyiceberg":
            scan = self.load().scan(where.for_pyiceberg() if where else expressions.AlwaysTrue(), snapshot_id=snapshot)
            return list(scan.to_arrow().to_pylist(maps_as_pydicts="strict"))
        condition, values = where.for_duckdb() if where else ("true", [])
        version = f"AT (VERSION => {snapshot})" if snapshot else ""
        return self.lake.query(f"FROM lake.{self.name} {version} WHERE {condition}", values)

    def check(self, expected: Iterable[Row], where: Filter | None = None, snapshot: int | None = None,
              readers: Iterable[str] = READERS, ignored: Iterable[str] = ()) -> None:
        """Each reader must find exactly these rows, in any order. `ignored` are columns that are not compared."""
        kind = self.load().schema().as_struct()

        def counted(reader: str, rows: list[Row]) -> collections.Counter[object]:
            rows = [as_in_pyiceberg(row, kind) for row in rows] if reader == "pyiceberg" else rows
            return collections.Counter(frozen(row | dict.fromkeys(ignored), kind) for row in rows)

        selected = [row for row in expected if not where or where.selects(row)]
        results = [(it, counted(it, self.rows(it, where, snapshot)), counted(it, selected)) for it in readers]
        faults = [difference(reader, found, wanted) for reader, found, wanted in results if found != wanted]
        assert not faults, "\n".join([f"{self.name} is wrong (filter: {where}, snapshot: {snapshot})", *faults])


def difference(reader: str, found: collections.Counter[object], wanted: collections.Counter[object]) -> str:
    lines = [f"{reader} has {found.total()} rows, and {wanted.total()} are expected"]
    for name, rows in (("missing", wanted - found), ("surplus", found - wanted)):
        lines += [f"  one of {rows.total()} {name}: {row[:700]}" for row in sorted(map(repr, rows))[:2]]
    return "\n".join(lines)
