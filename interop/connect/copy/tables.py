"""Reads whole databases with COPY, and compares their texts. It shares nothing with `klamm connector verify`."""
import collections
import subprocess

from postgres import PROGRAMS, Postgres

# The text of each column, sorted by name.
Row = tuple[tuple[str, str], ...]
# By schema.table.
Tables = dict[str, collections.Counter[Row]]

# No line of COPY can begin like this, because it doubles backslashes.
MARK = "\\= "
DUMP = f"""
    SET TimeZone = UTC;
    SELECT format('SELECT %L', '{MARK}' || nspname || '.' || relname),
        format('COPY (TABLE %I.%I) TO STDOUT (HEADER)', nspname, relname)
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
    WHERE nspname LIKE 'seed%' AND relkind IN ('r', 'p') AND NOT relispartition \\gexec
"""


def execute(server: Postgres, script: str) -> str:
    """Unlike `Postgres.sql`, it commits each statement by itself, and has no limit of size."""
    line = [PROGRAMS / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "--echo-errors",
            f"host=127.0.0.1 port={server.port} user=postgres dbname=postgres client_encoding=UTF8"]
    done = subprocess.run(line, input=script, text=True, capture_output=True)
    assert done.returncode == 0, f"a statement has failed: {done.stderr[-3000:]}"
    return done.stdout


def read_tables(server: Postgres) -> Tables:
    tables = {}
    for part in f"\n{execute(server, DUMP)}".removesuffix("\n").split(f"\n{MARK}")[1:]:
        name, header, *lines = part.split("\n")
        columns = header.split("\t")
        tables[name] = collections.Counter(tuple(sorted(zip(columns, line.split("\t"), strict=True))) for line in lines)
    return tables


def differences(source: Tables, copy: Tables) -> dict[str, str]:
    """The rows that differ, by table. An empty table needs no copy, and that of a dropped table may stay."""
    found = {}
    for name, rows in source.items():
        copied = copy.get(name, collections.Counter())
        lines = [f"  only in the {side}: {shown(row)}"
                 for side, only in (("source", rows - copied), ("copy  ", copied - rows)) for row in sorted(only)]
        if lines:
            found[name] = "\n".join(lines)
    return found


def shown(row: Row) -> str:
    return ", ".join(f"{name}={text[:60]}{f'... ({len(text)})' if len(text) > 60 else ''}" for name, text in row)
