"""Random Avro schemas, and changes as they occur between versions. A few results are invalid."""
import copy
import itertools
import random
from collections.abc import Iterator
from typing import Any

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
LOGICAL: list[dict[str, Any]] = [
    {"type": "int", "logicalType": "date"}, {"logicalType": "timestamp-millis", "type": "long"},
    {"type": "bytes", "scale": 2, "logicalType": "decimal", "precision": 9},
    {"type": "string", "logicalType": "uuid"}, {"type": "string", "avro.java.string": "String"}, {"type": "int"}]
NAMESPACES = ["", "a", "a.b", "org.example"]
FIELDS = ["id", "name", "speed", "next", "größe", "_x"]
SYMBOLS = ["A", "B", "C", "D"]
VALUES = [None, True, 0, -7, 2**40, 1.5, 1e-5, 12345678.0, "", "A", 'é "\\\n\x1f', [], [1], {}, {"z": 1.0, "a": None}]
DEFAULTS: dict[str, Any] = {"null": None, "boolean": False, "int": 1, "long": 2**40, "float": 0.1, "double": 1e10,
                            "bytes": "\xff", "string": "x", "array": [], "map": {}}

# A place is a list or a dictionary, and the key at which it contains a type.
Place = tuple[Any, Any]


def places(holder: Any, key: Any) -> Iterator[Place]:
    yield holder, key
    schema = holder[key]
    if isinstance(schema, list):
        for position in range(len(schema)):
            yield from places(schema, position)
    elif isinstance(schema, dict):
        for inner in sorted({"items", "values"} & schema.keys()):
            yield from places(schema, inner)
        for field in schema.get("fields", []):
            yield from places(field, "type")


def keyword(schema: Any) -> str:
    return "union" if isinstance(schema, list) else schema["type"] if isinstance(schema, dict) else schema


class Schemas:
    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.numbers = itertools.count()
        self.defined: list[str] = []

    def outermost(self) -> Any:
        return self.record(3, "") if self.rng.random() < 0.8 else self.any(2, "")

    def any(self, depth: int, space: str) -> Any:
        rng = self.rng
        match rng.randrange(12 if depth > 0 else 7):
            case 0:
                return dict(rng.choice(LOGICAL))
            # Within a namespace, Java 1.12 does not find an enclosing record that has none. Klamm does, as Java 1.11.
            case 1 if known := [name for name in self.defined if "." in name]:
                return rng.choice(known)
            case 2:
                return self.named("enum", space)[0] | {"symbols": rng.sample(SYMBOLS, rng.randint(1, 3))}
            case 3 if rng.random() < 0.5:
                return self.named("fixed", space)[0] | {"size": rng.randint(1, 2)}
            case 7:
                return {"items": self.any(depth - 1, space), "type": "array"} | self.properties()
            case 8:
                return {"type": "map", "values": self.any(depth - 1, space)} | self.properties()
            case 9 | 10:
                return self.union(depth - 1, space)
            case 11:
                return self.record(depth - 1, space)
        return rng.choice(PRIMITIVES)

    def union(self, depth: int, space: str) -> list[Any]:
        branches: list[Any] = [self.rng.choice(["null", "null", "int"])]
        for _ in range(self.rng.randint(1, 2)):
            known = len(self.defined)
            branch = self.record(depth, space) if depth > 0 and self.rng.random() < 0.3 else self.any(depth, space)
            if keyword(branch) == "record" or keyword(branch) not in ["union", *map(keyword, branches)]:
                branches.append(branch)
            else:
                del self.defined[known:]
        return branches

    def properties(self) -> dict[str, Any]:
        keys = [key for key in ("zeta", "doc", "connect.name") if self.rng.random() < 0.1]
        return {key: self.rng.choice(VALUES) for key in keys}

    def named(self, kind: str, space: str) -> tuple[dict[str, Any], str]:
        """The attributes of a named type, and its namespace."""
        name, own = f"T{next(self.numbers)}", self.rng.choice([space, space, *NAMESPACES])
        full = f"{own}.{name}" if own else name
        spellings = [{"namespace": own, "name": name}, {"name": full} if own or not space else {"name": f".{name}"}]
        self.defined.append(full)
        return self.properties() | self.rng.choice(spellings) | {"type": kind}, own

    def record(self, depth: int, space: str) -> dict[str, Any]:
        head, own = self.named("record", space)
        return {"fields": [self.field(name, depth, own) for name in self.rng.sample(FIELDS, self.rng.randint(1, 3))]} | head

    def field(self, name: str, depth: int, space: str) -> dict[str, Any]:
        field = self.properties() | {"type": self.any(depth, space), "name": name}
        if self.rng.random() < 0.1:
            field["order"] = self.rng.choice(["ascending", "descending", "IGNORE"])
        return field | (self.default(field["type"]) if self.rng.random() < 0.4 else {})

    def default(self, schema: Any) -> dict[str, Any]:
        if self.rng.random() < 0.03:
            return {"default": self.rng.choice(VALUES)}
        kind = keyword(self.rng.choice(schema) if isinstance(schema, list) and schema else schema)
        return {"default": DEFAULTS[kind]} if kind in DEFAULTS else {}

    def changed(self, schema: Any, changes: int) -> Any:
        # New types refer to no others, which may have been removed.
        holder = [copy.deepcopy(schema)]
        for _ in range(changes):
            self.defined = []
            self.change(*self.rng.choice(list(places(holder, 0))))
        return holder[0]

    def change(self, holder: Any, key: Any) -> None:
        schema, rng = holder[key], self.rng
        if keyword(schema) in ("record", "enum", "fixed") and rng.random() < 0.25:
            self.rename(schema, rng.choice([f"U{next(self.numbers)}", f"other.{schema['name'].split('.')[-1]}"]))
        elif keyword(schema) == "record":
            self.change_fields(schema["fields"])
        elif keyword(schema) == "enum":
            schema["symbols"] = rng.sample(SYMBOLS, rng.randint(1, 4))
            schema.update({"default": schema["symbols"][0]} if rng.random() < 0.4 else {})
        elif keyword(schema) == "fixed":
            schema["size"] = rng.randint(1, 2)
        elif keyword(schema) == "union":
            start = rng.randint(0, len(schema))
            schema[start:start + rng.randrange(2)] = [rng.choice(PRIMITIVES)] * rng.randrange(2)
        else:
            wrapped = [schema] if key == 0 or isinstance(key, str) else schema
            holder[key] = rng.choice([rng.choice(PRIMITIVES), rng.choice(PRIMITIVES[2:6]), wrapped])
            if isinstance(holder, dict) and rng.random() < 0.95:
                holder.pop("default", None)

    def rename(self, named: dict[str, Any], name: str) -> None:
        if self.rng.random() < 0.7:
            # Java fails on a field that has its own name as an alias. Klamm ignores that alias.
            aliases = self.rng.sample([named["name"], named["name"], "old", *FIELDS[:2]], 2)
            named["aliases"] = [alias for alias in aliases if alias != name]
        elif name in named.get("aliases", []):
            del named["aliases"]
        named["name"] = name

    def change_fields(self, fields: list[dict[str, Any]]) -> None:
        rng = self.rng
        match rng.randrange(6) if fields else 0:
            case 0 | 1:
                fields.insert(rng.randint(0, len(fields)), self.field(f"f{next(self.numbers)}", 1, ""))
            case 2:
                fields.pop(rng.randrange(len(fields)))
            case 3:
                self.rename(rng.choice(fields), rng.choice([f"g{next(self.numbers)}"] * 9 + ["no-name", *FIELDS[:1]]))
            case 4:
                rng.choice(fields).pop("default", None)
            case 5:
                rng.shuffle(fields)
