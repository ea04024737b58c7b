"""The one JVM that serves Java's catalog, reads tables and writes to them as another engine would; see Judge.java."""
import datetime
import decimal
import json
import os
import pathlib
import subprocess
import threading
import uuid
from collections.abc import Callable, Mapping
from typing import Any

from children import LoggedChild
from jvm import FRUGAL

WORK = pathlib.Path(os.environ["ICEBERG_WORK"])
PLUG_INS = WORK / "plug-ins"
# By the names that Reading.java gives to values which JSON lacks.
PARSERS: dict[str, Callable[[Any], object]] = {
    "bytes": bytes.fromhex, "map": dict, "Double": float, "BigDecimal": decimal.Decimal, "UUID": uuid.UUID,
    "LocalDate": datetime.date.fromisoformat, "LocalTime": datetime.time.fromisoformat,
    "LocalDateTime": datetime.datetime.fromisoformat, "OffsetDateTime": datetime.datetime.fromisoformat}


def untagged(fields: dict[str, Any]) -> object:
    return PARSERS[fields["$"]](fields["value"]) if "$" in fields else fields


class Judge(LoggedChild):
    def __init__(self, home: pathlib.Path) -> None:
        self.log_file, self.lock = home / "judge.log", threading.Lock()
        line = ["java", "-Xmx1G", *FRUGAL, "--enable-native-access=ALL-UNNAMED",
                "-cp", f"{WORK}/classes:{PLUG_INS}/iceberg/*", "Judge"]
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def ask(self, action: str, settings: Mapping[str, str], **arguments: object) -> Any:
        with self.lock:
            print(json.dumps({"action": action, "settings": settings, **arguments}), file=self.process.stdin, flush=True)
            line = self.process.stdout.readline()
        assert line, f"the JVM has ended:\n{self.log()[-3000:]}"
        response = json.loads(line, object_hook=untagged)
        assert "error" not in response, f"Java has failed in {action} with {arguments}:\n{response['error'][:3000]}"
        return response["result"]
