"""Damages one row of each copy, and says what `verify` must report."""
import dataclasses
import json
import random
from typing import Any

from postgres import Postgres
from tables import Tables, execute
from values import quoted

# For each table, the columns outside its primary key.
COLUMNS = """
    SELECT json_object_agg(relnamespace::regnamespace || '.' || relname, ARRAY(
        SELECT attname FROM pg_attribute
        WHERE attrelid = indrelid AND attnum > 0 AND NOT attisdropped AND attnum <> ALL (indkey) ORDER BY attname))
    FROM pg_index JOIN pg_class c ON c.oid = indrelid WHERE indisprimary
"""


@dataclasses.dataclass
class Damage:
    # None for a table that is left as it is.
    kind: str | None
    columns: list[str]
    # Of the source.
    rows: int

    def is_reported_by(self, result: dict[str, Any]) -> bool:
        examples = [(example["kind"], example["columns"]) for example in result["examples"]]
        counts = [result["rows"], result["different"], result["unverified"], len(result["problems"])]
        return examples == ([(self.kind, self.columns)] if self.kind else []) and counts == [self.rows, len(examples), 0, 0]


def spoil(source: Postgres, copy: Postgres, tables: Tables, chance: random.Random) -> dict[str, Damage]:
    """The tables must have rows, and their sink must be stopped."""
    columns = json.loads(execute(copy, COLUMNS))
    statements: dict[Postgres, str] = {source: "", copy: ""}
    damages = {}
    for name, rows in sorted(tables.items()):
        table = ".".join(map(quoted, name.split(".", 1)))
        texts = [dict(row) for row in sorted(rows)]
        row = chance.choice(texts)
        other = chance.choice(texts)
        # The header of COPY doubles backslashes.
        filled = {it: header for it in columns.get(name, []) if row[header := it.replace("\\", "\\\\")] != "\\N"}
        damage = Damage(chance.choice([None, "missing", "extra", *["different"] * min(len(filled), 3)]), [], len(texts))
        if damage.kind == "different":
            damage.columns = [chance.choice(list(filled))]
            column = quoted(damage.columns[0])
            header = filled[damage.columns[0]]
            value = "NULL" if other[header] == row[header] else f"(SELECT {column} FROM {table} WHERE n = {other['n']})"
            statements[copy] += (f"ALTER TABLE {table} ALTER {column} DROP NOT NULL;\n"
                                 f"UPDATE {table} SET {column} = {value} WHERE n = {row['n']};\n")
        elif damage.kind:
            statements[source if damage.kind == "extra" else copy] += f"DELETE FROM {table} WHERE n = {row['n']};\n"
            damage.rows -= damage.kind == "extra"
        damages[name] = damage
    for server, script in statements.items():
        execute(server, script)
    return damages
