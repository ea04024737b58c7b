"""Operations of clients and faults, and the history file: one JSON object for each, in the order of their ends."""
import dataclasses
import json
import pathlib
import threading
import time
from collections.abc import Iterator
from typing import Any, Literal

# `ok`: done. `fail`: surely not done. `info`: unknown, it may even take effect later.
Result = Literal["ok", "fail", "info"]
# A record that a client read: partition, offset and value.
Read = tuple[str, int, str]


@dataclasses.dataclass(slots=True, kw_only=True)
class Operation:
    """`kind` decides which fields are set. Partitions are names like `history-0`.

    - `send`: `partition`, `value`, and `offset` if it was acknowledged
    - `transaction`: `records` without offsets; `ok` if it was committed, `fail` if it was not
    - `poll`: `records`; `group` if the client is a member of one
    - `assign`: `offsets`, the position in each partition from which the client reads from now on
    - `commit`, `committed`: `group`, `offsets` that were sent or received
    - `ends`: `offsets`, the high watermarks that ListOffsets returned
    - `audit`: `offsets`, the high watermarks to which the polls of this process have read every partition from 0
    - `fault`: `detail`
    - `run`: `detail`, the seed and the plan; the first operation
    """
    kind: str
    process: str
    # Seconds since the start of the run, of one monotonic clock.
    start: float
    end: float
    result: Result = "ok"
    partition: str = ""
    value: str = ""
    offset: int = -1
    group: str = ""
    records: list[Read] = dataclasses.field(default_factory=list)
    offsets: dict[str, int] = dataclasses.field(default_factory=dict)
    # The error, or text about a fault or a run.
    detail: str = ""

    def set_fields(self) -> dict[str, Any]:
        """The fields that differ from their defaults."""
        fields = {field.name: getattr(self, field.name) for field in dataclasses.fields(self)}
        return {name: value for name, value in fields.items() if value not in ("", -1, [], {})}


class Recorder:
    """Appends operations of all threads to a history file."""

    def __init__(self, file: pathlib.Path) -> None:
        self.file, self.lock, self.began = open(file, "w"), threading.Lock(), time.monotonic()

    def now(self) -> float:
        return time.monotonic() - self.began

    def add(self, kind: str, process: str, start: float, **fields: Any) -> None:
        """Records an operation that ends now."""
        done = Operation(kind=kind, process=process, start=start, end=self.now(), **fields)
        line = json.dumps(done.set_fields(), separators=(",", ":"))
        with self.lock:
            self.file.write(line + "\n")

    def close(self) -> None:
        self.file.close()


def load(file: pathlib.Path) -> Iterator[Operation]:
    with open(file) as lines:
        for line in lines:
            fields = json.loads(line)
            fields["records"] = [(partition, offset, value) for partition, offset, value in fields.get("records", ())]
            yield Operation(**fields)
