"""Random JSON Schemas of draft 7 and 2020-12, and changes of them. Few names and numbers are used, so that they meet."""
import copy
import random
from collections.abc import Callable, Iterator
from typing import Any

DRAFTS = ["http://json-schema.org/draft-07/schema#", "https://json-schema.org/draft/2020-12/schema"]
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
NAMES = ["a", "b", "c", "xa", "xb"]
PATTERNS = ["^x", "a$", "^[a-c]*$"]
SCALARS = [None, True, False, -1, 0, 1, 2, 2.5, 3, 4, 6, "", "a", "ab", "xa", "xyz"]
WITH_ONE = ["additionalProperties", "unevaluatedProperties", "propertyNames", "items", "additionalItems", "contains",
            "unevaluatedItems", "not", "if", "then", "else"]
WITH_LIST = ["allOf", "anyOf", "oneOf", "prefixItems", "items"]
WITH_NAMES = ["properties", "patternProperties", "dependentSchemas", "dependencies", "definitions"]

Schema = dict[str, Any]


def subschemas(schema: Any) -> Iterator[Schema]:
    """Without those that are `true` or `false`."""
    if not isinstance(schema, dict):
        return
    yield schema
    for key, value in schema.items():
        is_list = key in WITH_LIST and isinstance(value, list)
        for child in value.values() if key in WITH_NAMES else value if is_list else [value] if key in WITH_ONE else []:
            yield from subschemas(child)


class Schemas:
    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.is_new = rng.random() < 0.4

    def outermost(self) -> Schema:
        schema = self.typed("object", 2) if self.rng.random() < 0.6 else self.schema(2)
        return schema | {"$schema": DRAFTS[self.is_new], "definitions": {"shared": self.schema(1)}}

    def schema(self, depth: int) -> Schema:
        if self.rng.random() < (0.25 if depth > 0 else 0.12):
            return self.general(depth)
        return self.typed(self.rng.choice(TYPES if depth > 0 else TYPES[:5]), depth)

    def child(self, depth: int) -> Any:
        """The schema of a property or an item. Only these refer to others, so every cycle is valid."""
        roll = self.rng.random()
        if roll < 0.12:
            return {"$ref": self.rng.choice(["#", "#/definitions/shared", "#/definitions/shared"])}
        default = {"default": 0} if self.rng.random() < 0.1 else {}
        return roll < 0.15 if roll < 0.17 else self.schema(depth - 1) | default

    def typed(self, kind: str, depth: int) -> Schema:
        schema: Schema = {"type": kind}
        for _ in range(self.rng.randint(0, 2) + (kind == "object")):
            schema |= self.keyword(kind, depth)
        return schema

    def some(self, values: list[Any], most: int = 2) -> list[Any]:
        return self.rng.sample(values, self.rng.randint(1, most))

    def general(self, depth: int) -> Schema:
        """Keywords for any type."""
        rng = self.rng
        match rng.randrange(9 if depth > 0 else 4):
            case 0 | 1:
                return {"enum": self.some([*SCALARS, [1], {"a": 1}], 4)}
            case 2:
                return {"const": rng.choice(SCALARS)}
            case 3:
                return {"type": self.some(TYPES, 3)}
            case 4:
                return {"not": self.schema(0)}
            case 5:
                return {key: self.keyword(rng.choice(TYPES[2:]), depth - 1) for key in ("if", "then", "else")}
        branches = [self.schema(depth - 1) for _ in range(rng.randint(1, 3))]
        parts = [self.keyword("object", depth) for _ in branches]
        return rng.choice([{"anyOf": branches}, {"oneOf": branches}, {"allOf": parts}, {"anyOf": parts}])

    def keyword(self, kind: str, depth: int) -> Schema:
        rng = self.rng
        match kind:
            case "integer" | "number":
                key = rng.choice(["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"])
                return {key: rng.choice([0.5, 1, 2, 3, 4])}
            case "string":
                return rng.choice([{"pattern": rng.choice(PATTERNS)}, self.limit("Length")])
            case "array":
                return self.of_arrays(depth)
            case "object":
                return self.of_objects(depth)
        return {}

    def limit(self, what: str) -> Schema:
        return {self.rng.choice(["min", "max"]) + what: self.rng.randrange(4)}

    def of_arrays(self, depth: int) -> Schema:
        prefix, rest = ("prefixItems", "items") if self.is_new else ("items", "additionalItems")
        makers: list[Callable[[], Schema]] = [
            lambda: {"items": self.child(depth)},
            lambda: {prefix: [self.child(depth) for _ in range(self.rng.randint(1, 2))]},
            lambda: {prefix: [self.child(depth)], rest: self.rng.choice([False, self.schema(0)])},
            lambda: self.limit("Items"),
            lambda: {"uniqueItems": self.rng.random() < 0.8},
            lambda: {"contains": self.schema(0)} | self.rng.choice([{}, self.limit("Contains")]),
            lambda: {"unevaluatedItems": self.rng.choice([False, self.schema(0)])},
        ]
        return self.rng.choices(makers, [4, 2, 2, 2, 1, 1, 1])[0]()

    def of_objects(self, depth: int) -> Schema:
        rng = self.rng
        lists, schemas = ("dependentRequired", "dependentSchemas") if self.is_new else ("dependencies", "dependencies")
        makers: list[Callable[[], Schema]] = [
            lambda: {"properties": {name: self.child(depth) for name in self.some(NAMES, 3)}},
            lambda: {"additionalProperties": rng.choice([False, False, True, self.child(0)])},
            lambda: {"required": self.some(NAMES)},
            lambda: {"patternProperties": {pattern: self.child(0) for pattern in self.some(PATTERNS)}},
            lambda: self.limit("Properties"),
            lambda: {lists: {rng.choice(NAMES): self.some(NAMES)}},
            lambda: {schemas: {rng.choice(NAMES): {"required": self.some(NAMES)}}},
            lambda: {"propertyNames": self.keyword("string", 0)},
            lambda: {"unevaluatedProperties": rng.choice([False, self.schema(0)])},
        ]
        return rng.choices(makers, [10, 7, 4, 2, 1, 1, 1, 1, 2])[0]()

    def changed(self, schema: Schema, changes: int) -> Schema:
        schema = copy.deepcopy(schema)
        for _ in range(changes):
            self.change(self.rng.choice(list(subschemas(schema))))
        return schema

    def change(self, schema: Schema) -> None:
        rng = self.rng
        keys = [key for key in schema if key not in ("$schema", "definitions")]
        groups = [key for key in keys if key in WITH_NAMES or isinstance(schema[key], list)]
        kind = schema["type"] if schema.get("type") in TYPES[2:] else rng.choice(TYPES[2:])
        match rng.randrange(7):
            case 0 if keys:
                del schema[rng.choice(keys)]
            case 1 if groups and len(group := schema[rng.choice(groups)]) > 1:
                del group[rng.choice(list(group)) if isinstance(group, dict) else rng.randrange(len(group))]
            case 2 | 3 if "properties" in schema:
                schema["properties"][rng.choice(NAMES)] = self.child(1)
            case 4:
                schema |= self.general(1)
            case 5 if keys:
                schema[rng.choice(["anyOf", "oneOf"])] = [{key: schema.pop(key) for key in keys}, self.schema(0)]
            case _:
                schema |= self.keyword(kind, 1)
