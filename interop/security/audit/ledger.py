"""The events that requests must give, and the checks for all logs.

Each request has its own loopback address, so its events are those with that address, and no error repeats another one. The
logs are read after a clean stop, which also writes the counted repetitions. So no check has to wait for an absent event."""
import base64
import collections
import dataclasses
import functools
import itertools
import json
import pathlib
from collections.abc import Iterable, Iterator
from typing import Any

import jsonschema
from ocsf_json_schema import OcsfJsonSchemaEmbedded, get_ocsf_schema

Event = dict[str, Any]
HOUR_MS = 3_600_000
CLASSES = {3002: "authentication", 6002: "application_lifecycle", 6003: "api_activity"}
# The address of the nodes, and of the requests that prepare a case.
LOCAL = "127.0.0.1"


def matches(wanted: object, found: Any) -> bool:
    """A dictionary may have further keys, unless they are wanted as None. Lists are compared item by item."""
    if isinstance(wanted, dict):
        return isinstance(found, dict) and all(matches(value, found.get(key)) for key, value in wanted.items())
    if isinstance(wanted, list):
        return isinstance(found, list) and len(wanted) == len(found) and all(map(matches, wanted, found))
    return bool(wanted == found)


def resource(kind: str, name: object, **data: object) -> Event:
    return {"type": kind, "name": str(name), "data": data}


def request(code: str, user: str, service: str, operation: str, result: str = "OK", is_denied: bool = False,
            resources: Iterable[Event] | None = None) -> Event:
    event = {"metadata": {"event_code": code}, "actor": {"user": {"uid": f"User:{user}"}}, "count": None,
             "api": {"service": {"name": service}, "operation": operation}, "status_code": result,
             "status": "Success" if result == "OK" else "Failure", "status_detail": "denied" if is_denied else None}
    if resources is not None:
        event["resources"] = [{**it, "data": it["data"] | {"result": result}} for it in resources]
    return event


def code_of(event: Event) -> str:
    return str(event["metadata"]["event_code"])


def events_in(folder: pathlib.Path) -> list[Event]:
    """Those of one process, from all of its files. A line that is still being written is left out."""
    files = [[json.loads(line) for line in file.read_bytes().split(b"\n")[:-1]] for file in folder.glob("audit.log*")]
    return [event for events in sorted(filter(None, files), key=lambda it: it[0]["metadata"]["sequence"]) for event in events]


@functools.cache
def validator(class_uid: int) -> jsonschema.Draft202012Validator:
    schemas = OcsfJsonSchemaEmbedded(get_ocsf_schema(version="1.8.0"))
    return jsonschema.Draft202012Validator(schemas.get_class_schema(CLASSES[class_uid], []))


def faults_of(events: list[Event]) -> Iterator[str]:
    """What is wrong with the events of one process, which begin with its start."""
    numbers = [event["metadata"]["sequence"] for event in events]
    if not events or code_of(events[0]) != "start" or numbers != list(range(1, len(events) + 1)):
        yield f"the log lacks its start or has gaps: {numbers}"
    for event in events:
        for error in validator(event["class_uid"]).iter_errors(event):
            yield f"not OCSF at {error.json_path}: {error.message[:300]} in {json.dumps(event)[:1000]}"


def spellings(secret: bytes) -> Iterator[bytes]:
    """Base64 depends on the position of the secret in a longer text, and so do its first and last characters."""
    yield from (secret, secret.hex().encode(), secret.hex().upper().encode(), ",".join(map(str, secret)).encode())
    for shift, encode in itertools.product(range(3), (base64.b64encode, base64.urlsafe_b64encode)):
        yield encode(bytes(shift) + secret)[4:-4]


@dataclasses.dataclass
class Expected:
    label: str
    address: str
    events: tuple[Event, ...]

    def is_met(self, found: list[Event]) -> bool:
        """Logins count only if some are expected. They and the use of a topic are written again in a new hour."""
        has_logins = any(code_of(event) == "login" for event in self.events)
        found = [event for event in found if has_logins or code_of(event) != "login"]
        for wanted in self.events:
            own = [event for event in found if matches(wanted, event)]
            is_hourly = code_of(wanted) in ("login", "access") and wanted["status"] == "Success"
            allowed = len({event["time"] // HOUR_MS for event in own}) if is_hourly else self.events.count(wanted)
            if not own or len(own) != allowed:
                return False
        return all(any(matches(wanted, event) for wanted in self.events) for event in found)


class Ledger:
    def __init__(self) -> None:
        self.addresses = (f"127.5.{number // 250}.{number % 250 + 1}" for number in itertools.count())
        self.expected: list[Expected] = []
        self.secrets: set[bytes] = set()
        self.faults: list[str] = []

    def address(self) -> str:
        return next(self.addresses)

    def expect(self, label: str, address: str, *events: Event) -> None:
        """These must be all events from the address."""
        self.expected.append(Expected(label, address, events))

    def plant[T: (str, bytes)](self, secret: T) -> T:
        self.secrets.add(secret.encode() if isinstance(secret, str) else secret)
        return secret

    def check(self, holds: object, fault: str) -> None:
        if not holds:
            self.faults.append(fault)

    def read(self, folders: Iterable[pathlib.Path]) -> list[Event]:
        """Checks the logs of stopped processes, and returns their events."""
        events: list[Event] = []
        for folder in folders:
            events += (own := events_in(folder))
            self.faults += [f"{folder.name}: {fault}" for fault in faults_of(own)]
            self.check(own and code_of(own[-1]) == "stop", f"{folder.name} does not end with its stop")
            for file in folder.iterdir():
                text = file.read_bytes()
                self.check(file.stat().st_mode & 0o777 == 0o600, f"{file} does not have mode 600")
                self.faults += [f"{file} has the secret {secret!r}" for secret in self.secrets
                                if any(spelling in text for spelling in spellings(secret))]
        by_address = collections.defaultdict(list)
        for event in events:
            by_address[event.get("src_endpoint", {}).get("ip")].append(event)
        for it in self.expected:
            self.check(it.is_met(by_address[it.address]), "\n    ".join([
                f"{it.label} from {it.address}", *(f"wanted {json.dumps(event)}" for event in it.events),
                *(f"found  {json.dumps(event)}" for event in by_address[it.address])]))
        return events
