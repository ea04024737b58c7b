"""Settings and records for the comparison with Aiven's JDBC sink."""
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

Json = dict[str, Any]
# The key and the value, for JsonConverter with schemas.
Record = tuple[Json | None, Json | None]


@dataclass
class Case:
    settings: Mapping[str, str]
    records: Sequence[Record]
    # Runs first, in the case's own schema. Its table is `t`.
    sql: str = ""
    # Whether each sink also continues after the other, in the middle of the records.
    hands_over: bool = False


def of(kind: str, **more: Any) -> Json:
    return {"type": kind, "optional": True, **more}


def logical(name: str, kind: str, **more: Any) -> Json:
    return of(kind, name=f"org.apache.kafka.connect.data.{name}", version=1, **more)


def row(**fields: tuple[Json, object]) -> Json:
    schema = {"type": "struct", "fields": [{**schema, "field": name} for name, (schema, _) in fields.items()]}
    return {"schema": schema, "payload": {name: value for name, (_, value) in fields.items()}}


def columns(*rows: Sequence[object], **schemas: Json) -> list[Record]:
    return [(None, row(**{name: (schemas[name], value) for name, value in zip(schemas, values, strict=True)})) for values in rows]


INT, TEXT, ID = of("int32"), of("string"), of("int32", optional=False)
DATE, TIME, TIMESTAMP = logical("Date", "int32"), logical("Time", "int32"), logical("Timestamp", "int64")
DECIMAL = logical("Decimal", "bytes", parameters={"scale": "2"})
# 2020-07-01 23:30:00.123 and 2020-01-01 00:00:00 in UTC.
SUMMER, WINTER = 1_593_646_200_123, 1_577_836_800_000
CREATE = {"auto.create": "true"}
# What Aiven's sink always does.
DEFAULTS = {**CREATE, "replace.null.with.default": "true"}
ROUNDS = {"klamm.allow.rounding": "true"}
BY_KEY = {**CREATE, "insert.mode": "upsert", "pk.mode": "record_key"}


def change(key: int, text: str | None, **more: tuple[Json, object]) -> Record:
    return row(id=(ID, key)), None if text is None else row(v=(TEXT, text), **more)


def times(zone: str) -> Case:
    schemas = {"d": {**DATE, "default": 1}, "t": {**TIME, "default": 1}, "ts": {**TIMESTAMP, "default": 1}}
    return Case({**CREATE, "db.timezone": zone, "date.timezone": "DB_TIMEZONE"},
                columns((18_444, 84_600_123, SUMMER), (18_262, 0, WINTER), **schemas))


ITEMS = [(row(k=(ID, n % 3), a=(TEXT, "x")), row(id=(ID, n % 2), Name=(TEXT, f"n{n}"), n=(INT, n))) for n in range(4)]
CASES = {
    "numbers": Case(CREATE, columns(
        (-128, -32768, -2**31, -2**63, -3.4028235e38, 5e-324, "gA==", True), (127, 32767, 2**31 - 1, 2**63 - 1, 0.1, 0.1, "AA==", False),
        (0, 0, 0, 0, -0.0, 1e300, "AQAAAAAAAAAAAAAAAAAAAAAA", False), [None] * 8,
        i8=of("int8"), i16=of("int16"), i32=INT, i64=of("int64"), f32=of("float"), f64=of("double"), d=DECIMAL, b=of("boolean"))),
    "texts": Case(CREATE, columns(("", ""), ("'\"\\{,}NULL é😀", "AP8="), (None, None), s=TEXT, b=of("bytes"))),
    "times": Case(CREATE, columns((18_444, 84_600_123, SUMMER), (-1, 0, -1), (2_932_896, 86_399_999, 253_402_300_799_999), [None] * 3,
                                  d=DATE, t=TIME, ts=TIMESTAMP), hands_over=True),
    "old_dates": Case(CREATE, columns((-719_162, -62_135_596_800_000), (-141_427, -12_219_292_800_000), d=DATE, ts=TIMESTAMP)),
    "arrays": Case(CREATE, columns(([1], [2], [3], [0.5], [0.1], [True], ["a\"\\", "NULL", None]), [[]] * 7, [None] * 7, **{
        kind: of("array", items=of(kind)) for kind in ("int8", "int32", "int64", "float", "double", "boolean", "string")})),
    "defaults": Case(DEFAULTS, columns([None] * 7, (1, 2.5, "b", "AQ==", 2, 2, 2), i=of("int32", default=7), f=of("double", default=1.5),
                                     s=of("string", default="a"), n={**DECIMAL, "default": "BNI="}, d={**DATE, "default": 1},
                                     t={**TIME, "default": 1}, ts={**TIMESTAMP, "default": 1}), hands_over=True),
    "other_defaults": Case(DEFAULTS, columns([None] * 3, b=of("boolean", default=True), s=of("string", default="it's"),
                                           y=of("bytes", default="AQ=="))),
    "nested": Case(CREATE, columns(({"a": 1}, {"k": 2}), s=of("struct", fields=[{**INT, "field": "a"}]), m=of("map", keys=TEXT, values=INT))),
    "zone_east": times("Asia/Kolkata"),
    "zone_west": times("America/New_York"),
    "zone_offset": times("GMT+08:00"),
    "zone_columns": Case({**ROUNDS, "db.timezone": "Europe/Vienna"},
                         columns([SUMMER] * 3 + [0], a=TIMESTAMP, b=TIMESTAMP, c=TIMESTAMP, d=TIME),
                         "CREATE TABLE t (a timestamptz, b timestamp(0), c date, d time)"),
    "casts": Case({}, columns((5, 5, True, "AfQ=", "AfQ=", '{"a": 1}', "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "ab", 18_444),
                              a=INT, b=INT, c=of("boolean"), d=DECIMAL, e=DECIMAL, f=TEXT, g=TEXT, h=TEXT, i=DATE),
                  "CREATE TABLE t (a text, b numeric(5,1), c text, d int, e float8, f jsonb, g uuid, h char(3), i timestamp, z int DEFAULT 9)"),
    "float_casts": Case(ROUNDS,
                        columns((0.1, 2.5, 0.1 + 0.2, 1e20), (1.5, 3.5, 1.0, 1.0), a=of("float"), b=of("double"), c=of("double"), d=of("double")),
                        "CREATE TABLE t (a float8, b int, c numeric, d text)"),
    "too_long": Case({}, columns(["abcd"], v=TEXT), "CREATE TABLE t (v varchar(3))"),
    "multi": Case({**CREATE, "insert.mode": "multi"}, ITEMS),
    "kafka": Case({**CREATE, "pk.mode": "kafka", "pk.fields": "__connect_topic,__connect_partition,__connect_offset"}, ITEMS, hands_over=True),
    "kafka_named": Case({**CREATE, "insert.mode": "upsert", "pk.mode": "kafka", "pk.fields": "t,p,o"}, ITEMS),
    "key": Case(BY_KEY, ITEMS),
    "key_field": Case({**BY_KEY, "pk.fields": "k", "fields.whitelist": "n"}, ITEMS),
    "key_in_value": Case(BY_KEY, [(row(id=(ID, 1)), row(v=(TEXT, "a"), id=(ID, 2)))]),
    "key_primitive": Case({**BY_KEY, "pk.fields": "k"}, [({"schema": TEXT, "payload": "a"}, value) for _, value in ITEMS]),
    "value_key": Case({**BY_KEY, "pk.mode": "record_value", "pk.fields": "id"}, ITEMS),
    "only_keys": Case({**BY_KEY, "pk.mode": "record_value"}, ITEMS * 2),
    "duplicate": Case({**BY_KEY, "insert.mode": "insert"}, ITEMS),
    "update": Case({**BY_KEY, "insert.mode": "update"}, [change(1, "b"), change(2, "c"), change(1, "d")],
                   "CREATE TABLE t (id int PRIMARY KEY, v text, w int); INSERT INTO t VALUES (1, 'a', 5)"),
    "deletes": Case({**BY_KEY, "delete.enabled": "true"},
                    [change(1, "a"), change(2, "b"), change(3, "c"), change(1, "d"), change(2, None), change(9, None)], hands_over=True),
    "recreated": Case({**BY_KEY, "delete.enabled": "true"}, [change(1, "a"), change(1, None), change(1, "b"), *[change(2, "c")] * 3]),
    "tombstone": Case(BY_KEY, [change(1, "a"), change(1, None)]),
    "evolve": Case({**BY_KEY, "auto.evolve": "true"}, [change(1, "a"), change(2, "b", w=(INT, 1)), change(2, "c"),
                                                       change(3, "d", x=(of("int32", optional=False, default=4), 5))], hands_over=True),
    "evolve_three": Case({**BY_KEY, "auto.evolve": "true"}, [change(1, "a"), change(2, "b", z=(INT, 1), y=(INT, 2), x=(INT, 3))]),
    "evolve_required": Case({**BY_KEY, "auto.evolve": "true"}, [change(1, "a"), change(2, "b", w=(ID, 1))]),
    "evolve_case": Case({"auto.evolve": "true"}, columns([1], V=INT), "CREATE TABLE t (v int)"),
    "no_evolve": Case(BY_KEY, [change(1, "a"), change(2, "b", w=(INT, 1))]),
    "no_create": Case({}, ITEMS),
    "format": Case({**CREATE, "table.name.format": "format.K-${topic}"}, ITEMS[:1]),
    "normalize": Case({**CREATE, "table.name.format": "K-${topic}.x", "table.name.normalize": "true"}, ITEMS[:1]),
    "mapping": Case({**CREATE, "topics.to.tables.mapping": "mapping:Other"}, ITEMS[:1]),
    "unquoted": Case({**BY_KEY, "sql.quote.identifiers": "false"}, [change(1, "a"), change(1, "b")]),
    "unquoted_capitals": Case({**CREATE, "sql.quote.identifiers": "false"}, columns([1], V=INT)),
}

# The tables that Klamm writes differently on purpose; see docs/connect/postgresql-sink.md.
DIFFERENT = {
    # Java's converter loses the sign of -0.0.
    "numbers": ["t_numbers: i8 smallint, i16 smallint, i32 integer, i64 bigint, f32 real, f64 double precision, d numeric, b boolean",
                "(,,,,,,,)", "(-128,-32768,-2147483648,-9223372036854775808,-3.4028235e+38,5e-324,-1.28,t)",
                "(0,0,0,0,-0,1e+300,871122859317602466466238995025326621327.36,f)",
                "(127,32767,2147483647,9223372036854775807,0.1,0.1,0.00,f)"],
    "old_dates": ["t_old_dates: d date, ts timestamp without time zone", '(0001-01-01,"0001-01-01 00:00:00")',
                  '(1582-10-15,"1582-10-15 00:00:00")'],
    "other_defaults": [r"t_other_defaults: b boolean DEFAULT true, s text DEFAULT 'it''s'::text, y bytea DEFAULT '\x01'::bytea",
                       r"""(t,it's,"\\x01")"""],
    "nested": ["t_nested: s jsonb, m jsonb", '("{""a"": 1}","{""k"": 2}")'],
    "recreated": ["t_recreated: v text, id integer NOT NULL, PRIMARY KEY (id)", "(b,1)", "(c,2)"],
    "float_casts": ["t: a double precision, b integer, c numeric, d text", "(0.10000000149011612,2,0.30000000000000004,1e+20)",
                    "(1.5,4,1,1)"],
    "tombstone": ["FAILED"],
    "evolve_three": ["t_evolve_three: v text, id integer NOT NULL, z integer, y integer, x integer, PRIMARY KEY (id)", "(a,1,,,)",
                     "(b,2,1,2,3)"],
    "evolve_case": ["t: v integer, V integer", "(,1)"],
    "unquoted_capitals": ["t_unquoted_capitals: v integer", "(1)"],
}
