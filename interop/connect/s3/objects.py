"""objects.py COMMAND...: starts MinIO, runs the command that writes objects to it, and reads them with fastavro, gzip and json."""
import datetime
import decimal
import gzip
import io
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import zoneinfo
from collections.abc import Callable
from typing import Any

import fastavro
from stores import BUCKET, KEY_ID, SECRET, Minio

START = datetime.datetime(2024, 3, 30, 23, 30, tzinfo=datetime.UTC)
Rows = list[dict[str, Any]]


def order(number: int, at: object) -> dict[str, Any]:
    note = f'né "{number}"\n' if number % 3 else None
    return {"id": number, "note": note, "price": decimal.Decimal(number - 7) / 100, "at": at, "sizes": [number]}


def lines(content: bytes) -> Rows:
    assert content.endswith(b"\n")
    return [json.loads(line, parse_float=decimal.Decimal) for line in content.splitlines()]


def check_orders(minio: Minio, folder: str, extension: str, read: Callable[[bytes], Rows], time_of: Callable[[int], object]) -> None:
    """The last record has not filled an object."""
    keys = [f"{folder}/t/partition=0/t+0+{offset:010}{extension}" for offset in (0, 5000)]
    assert minio.list(f"{folder}/") == set(keys), folder
    assert [row for key in keys for row in read(minio.get(key))] == [order(number, time_of(number)) for number in range(10_000)], folder


def check_formats(minio: Minio) -> None:
    for codec in ("null", "deflate", "snappy"):
        check_orders(minio, codec, ".avro", avro, lambda number: START + datetime.timedelta(milliseconds=number))
        blocks = fastavro.block_reader(io.BytesIO(minio.get(min(minio.list(f"{codec}/")))))
        assert blocks.codec == codec and len(list(blocks)) > 1
    start_ms = int(START.timestamp()) * 1000
    check_orders(minio, "none", ".json", lines, lambda number: start_ms + number)
    check_orders(minio, "gzip", ".json.gz", lambda content: lines(gzip.decompress(content)), lambda number: start_ms + number)
    assert minio.get("parts/t/partition=0/t+0+0000000000.bin") == b"".join(bytes([number]) * 2**20 + b"\n" for number in range(12))


def avro(content: bytes) -> list[Any]:
    return list(fastavro.reader(io.BytesIO(content)))


def check_folders(minio: Minio) -> None:
    found = {key: [row["n"] for row in lines(minio.get(key))] for key in minio.list("fields/")}
    assert found == {"fields/t/kind=a b/t+0+0000000000.json": [0, 2], "fields/t/kind=é&?#%+/t+0+0000000001.json": [1]}, found
    expected: dict[str, list[int]] = {}
    for number in range(400):
        local = (START + datetime.timedelta(minutes=40 * number**2)).astimezone(zoneinfo.ZoneInfo("Europe/Paris"))
        expected.setdefault(local.strftime("hours/t/year=%Y/month=%m/day=%d/hour=%H"), []).append(number)
    found = {key: [row["id"] for row in lines(minio.get(key))] for key in minio.list("hours/")}
    assert found == {f"{folder}/t+0+{numbers[0]:010}.json": numbers for folder, numbers in expected.items()}
    assert not minio.list("refused/")
    assert lines(minio.get("kept/t/partition=0/t+0+0000000000.json")) == [{"n": 0, "kind": "old"}]


def main() -> None:
    with tempfile.TemporaryDirectory() as home, Minio(pathlib.Path(home)) as minio:
        server = f"http://127.0.0.1:{minio.port},{BUCKET},{KEY_ID},{SECRET}"
        subprocess.run(sys.argv[1:], env=os.environ | {"KLAMM_TEST_S3_SINK": server}, check=True)
        check_formats(minio)
        check_folders(minio)
        print(f"{len(minio.list())} objects have the expected names and records")


if __name__ == "__main__":
    main()
