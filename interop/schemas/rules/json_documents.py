"""Random documents that are often valid for a schema of json_schemas.py. A validator sorts out the others."""
import random
from typing import Any

from json_schemas import NAMES, SCALARS, TYPES

OF_TYPE = {"null": type(None), "boolean": bool, "integer": int, "string": str}


class Documents:
    def __init__(self, root: Any, rng: random.Random) -> None:
        self.root, self.rng = root, rng

    def attempt(self) -> Any:
        return self.value(self.root, 3)

    def flattened(self, schema: Any) -> dict[str, Any]:
        """The keywords of a schema, of its reference and of one choice among its branches."""
        if not isinstance(schema, dict):
            return {}
        parts = [*schema.get("allOf", []), *(self.rng.choice(schema[key]) for key in ("anyOf", "oneOf") if key in schema)]
        if "$ref" in schema:
            parts.append(self.root if schema["$ref"] == "#" else self.root["definitions"]["shared"])
        result = dict(schema)
        for part in map(self.flattened, parts):
            result |= part | {"properties": result.get("properties", {}) | part.get("properties", {})}
        return result

    def value(self, schema: Any, depth: int) -> Any:
        schema, rng = self.flattened(schema), self.rng
        if "const" in schema or "enum" in schema:
            return schema["const"] if "const" in schema else rng.choice(schema["enum"])
        kinds = schema.get("type", TYPES)
        kind = kinds if isinstance(kinds, str) else rng.choice(kinds)
        if kind == "array":
            return [self.value(self.item(schema, position), depth - 1) for position in range(rng.randint(0, max(depth, 0)))]
        if kind == "object":
            return self.members(schema, depth) if depth >= 0 else {}
        return rng.choice([2.5, 0.25, 1, 4] if kind == "number" else [one for one in SCALARS if type(one) is OF_TYPE[kind]])

    def item(self, schema: dict[str, Any], position: int) -> Any:
        keys = ("items", "additionalItems") if isinstance(schema.get("items"), list) else ("prefixItems", "items")
        prefix, rest = schema.get(keys[0], []), schema.get(keys[1])
        return prefix[position] if position < len(prefix) else rest

    def members(self, schema: dict[str, Any], depth: int) -> dict[str, Any]:
        declared, others = schema.get("properties", {}), schema.get("additionalProperties")
        chance = 0 if others is False and "patternProperties" not in schema else 0.2
        names = [name for name in [*NAMES, "z", "xz", "za"]
                 if name in schema.get("required", []) or self.rng.random() < (0.5 if name in declared else chance)]
        return {name: self.value(declared.get(name, others), depth - 1) for name in names}
