#!/usr/bin/env python3
"""What the file system alone needs for the clean stop of many logs, and for reading them with a cold cache. Needs root.

It empties the page cache of the machine. The arguments are a directory and the number of logs.
"""
import multiprocessing
import os
import sys
import tempfile
import time
from collections.abc import Callable

from measuring import empty_page_cache

SEGMENT = "00000000000000000000"
# The files of a log with one record, and their sizes.
WHILE_RUNNING = {"partition.metadata": 43, f"{SEGMENT}.log": 70}
AT_THE_STOP = {f"{SEGMENT}.index": 0, f"{SEGMENT}.timeindex": 12, f"{1:020}.snapshot": 10, "leader-epoch-checkpoint": 8}
READERS = 16


def write(log: str, files: dict[str, int]) -> None:
    for name, size in files.items():
        file = os.open(f"{log}/{name}", os.O_WRONLY | os.O_CREAT)
        os.write(file, bytes(size))
        os.close(file)


def close(log: str) -> None:
    write(log, AT_THE_STOP)


def read(log: str) -> None:
    """Reads the names of the files, the topic id, the leader epochs and the segment."""
    os.listdir(log)
    for name in ("partition.metadata", "leader-epoch-checkpoint", f"{SEGMENT}.log"):
        file = os.open(f"{log}/{name}", os.O_RDONLY)
        os.read(file, 4096)
        os.close(file)


def measure(what: str, step: Callable[[str], None], logs: list[str], processes: int | None) -> None:
    began = time.monotonic()
    with multiprocessing.Pool(processes) as pool:
        pool.map(step, logs)
    if step is close:
        os.sync()
    print(f"{what}: {time.monotonic() - began:.1f} s", flush=True)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="limits-", dir=sys.argv[1]) as home:
        logs = [f"{home}/log-{number}" for number in range(int(sys.argv[2]))]
        for log in logs:
            os.mkdir(log)
            write(log, WHILE_RUNNING)
        measure("create the files of a clean stop, and sync", close, logs, None)
        empty_page_cache()
        measure("list each directory and read three files, cold", read, logs, READERS)


if __name__ == "__main__":
    main()
