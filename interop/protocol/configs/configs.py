"""Describes and changes settings of a broker and compares every field of the responses with Kafka's.

    configs.py [FAMILY ...]                  starts Klamm for each family and compares with data/FAMILY-4.4.0.json.gz
    configs.py --properties FAMILY DIR PORT  prints the server.properties of the Kafka broker to record from
    configs.py --record FAMILY DIR PORT      records the responses of this Kafka broker

Each family has a broker with its own settings and a list of requests. Ports and folders are masked. Of documentation
only its presence is compared. deliberate.json lists the responses of Klamm that differ on purpose.
"""
import gzip
import json
import pathlib
import re
import sys
import tempfile
import uuid

HERE = pathlib.Path(__file__).parent
sys.path.append(str(HERE.parents[1] / "lib"))

from messages import ALL
from nodes import SHARE_GROUPS, Node, free_port, server_properties
from questions import FAMILIES
from wire import Closed, Connection

DATA = HERE / "data"

# Lists without a defined order, with the fields by which they are sorted.
SORTED_BY = {"configs": ["name"], "responses": ["resource_type", "resource_name", "error_code"],
             "config_resources": ["resource_type", "resource_name"]}


def properties(family, folder, port):
    client, controller = "localhost:{port}", "localhost:{controller}"
    own = [f"{name}={value}" for name, value in FAMILIES[family].PROPERTIES.items()]
    text = server_properties(1, {"PLAINTEXT": client, "CONTROLLER": controller}, {1: controller}, ["{dir}/data"], [
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT", *SHARE_GROUPS, *own])
    for name, value in (("port", port), ("controller", port + 1), ("dir", folder)):
        text = text.replace(f"{{{name}}}", str(value))
    return text


class Mask:
    """Replaces what differs between two equal brokers: folders, ports, ids."""

    def __init__(self, folder, port):
        # A port follows a colon. Its digits can also be the value of another setting, or a part of one.
        self.patterns = [(re.escape(str(folder)), "<dir>"), (rf":{port}\b", ":<port>"),
                         (rf":{port + 1}\b", ":<controller port>")]

    def masked(self, value, key=None):
        if isinstance(value, dict):
            return {name: self.masked(item, name) for name, item in value.items()}
        if isinstance(value, list):
            items = [self.masked(item) for item in value]
            if key in SORTED_BY:
                items.sort(key=lambda item: [item.get(name, 0) for name in SORTED_BY[key]])
            return items
        if key == "documentation":
            return value and "<text>"
        if isinstance(value, uuid.UUID):
            return "<id>" if value.int else "<no id>"
        if isinstance(value, str):
            for pattern, name in self.patterns:
                value = re.sub(pattern, name, value)
        return value


def converse(family, folder, port):
    """Sends all requests of the family. Returns the masked responses by label."""
    mask, answers = Mask(folder, port), {}
    broker, controller = Connection("127.0.0.1", port), Connection("127.0.0.1", port + 1)
    for chapter in FAMILIES[family].CHAPTERS:
        asking, answer = chapter(), None
        while True:
            try:
                label, api, version, body = asking.send(answer)
            except StopIteration:
                break
            connection = controller if api.startswith("@") else broker
            try:
                answer = connection.ask(ALL[api.lstrip("@")], version, body)
                masked = mask.masked(answer)
            except Closed:
                answer, masked = None, "<closed>"
            except TimeoutError:
                connection.close()
                answer, masked = None, "<no answer>"
            if label is not None:
                key = f"{chapter.__name__}: {label}, {api} v{version}"
                assert key not in answers, f"asked twice: {key}"
                answers[key] = masked
    return answers


def named(items):
    """A list as a mapping: by the names of its items if they are unique, else by index."""
    keys = [item.get("resource_name", item.get("name")) if isinstance(item, dict) else None for item in items]
    distinct = None not in keys and len(set(keys)) == len(keys)
    return dict(zip(keys, items)) if distinct else dict(enumerate(items))


def differences(kafka, ours, path=()):
    """Path, Kafka's value and Klamm's value of each difference between two responses."""
    if isinstance(kafka, list) and isinstance(ours, list):
        # Synonyms are ordered by precedence.
        if path and path[-1] == "synonyms":
            return [] if kafka == ours else [(path, kafka, ours)]
        kafka, ours = named(kafka), named(ours)
    if isinstance(kafka, dict) and isinstance(ours, dict):
        found = []
        # Klamm also describes its own settings.
        own = {key for key in ours if str(key).startswith("klamm.") and key not in kafka}
        for key in list(kafka) + [key for key in ours if key not in kafka and key not in own]:
            found += differences(kafka.get(key, "<absent>"), ours.get(key, "<absent>"), path + (str(key),))
        return found
    return [] if kafka == ours else [(path, kafka, ours)]


class Deliberate:
    """The differences that deliberate.json allows. An entry without a difference is an error too."""

    def __init__(self, family):
        entries = json.loads((HERE / "deliberate.json").read_text())
        self.entries = [entry for entry in entries if family in entry["families"]]
        self.met = [0] * len(self.entries)

    def allows(self, question, path, kafka, ours):
        for index, entry in enumerate(self.entries):
            if re.fullmatch(entry["question"], question) and re.fullmatch(entry["path"], "/".join(path)) and \
                    ("here" not in entry or entry["here"] == ours):
                self.met[index] += 1
                return True
        return False

    def unmet(self):
        return [entry for entry, met in zip(self.entries, self.met) if not met]


def compare(family, kafka, ours):
    """Prints unexpected differences and entries of deliberate.json without one. Returns their number."""
    deliberate, wrong, fields = Deliberate(family), 0, 0
    for question in list(kafka) + [question for question in ours if question not in kafka]:
        left, right = kafka.get(question, "<not asked>"), ours.get(question, "<not asked>")
        fields += count(left)
        found = [d for d in differences(left, right) if not deliberate.allows(question, *d)]
        wrong += len(found)
        for path, left, right in found[:8]:
            print(f"configs: {family}: {question}\n    {'/'.join(path)}: Kafka {json.dumps(left)[:300]}, here {json.dumps(right)[:300]}")
    for entry in deliberate.unmet():
        wrong += 1
        print(f"configs: {family}: listed in deliberate.json, but equal: {entry['question']} {entry['path']}")
    print(f"configs: {family}: {len(kafka)} questions, {fields} values, {sum(deliberate.met)} deliberate differences, {wrong} wrong")
    return wrong


def count(answer):
    if isinstance(answer, (dict, list)):
        return sum(count(item) for item in (answer.values() if isinstance(answer, dict) else answer))
    return 1


def ask_klamm(family):
    """Starts Klamm with the family's settings and compares its responses. Returns the number of wrong values."""
    kafka = json.loads(gzip.decompress((DATA / f"{family}-4.4.0.json.gz").read_bytes()))
    with tempfile.TemporaryDirectory(prefix="klamm-configs-") as folder:
        home = pathlib.Path(folder)
        node = Node(home, "server", free_port(2))
        node.properties.write_text(properties(family, home, node.port))
        node.format()
        node.start()
        try:
            return compare(family, kafka, converse(family, home, node.port))
        finally:
            node.stop()


def record(family, folder, port):
    answers = converse(family, pathlib.Path(folder), port)
    text = ",\n".join(f"{json.dumps(key)}: {json.dumps(answer)}" for key, answer in answers.items())
    with open(DATA / f"{family}-4.4.0.json.gz", "wb") as file, \
            gzip.GzipFile(fileobj=file, mode="wb", mtime=0, filename="") as packed:
        packed.write(f"{{\n{text}\n}}\n".encode())
    print(f"configs: {family}: {len(answers)} responses recorded")


def main():
    match sys.argv[1:]:
        case ["--properties", family, folder, port]:
            print(properties(family, folder, int(port)), end="")
        case ["--record", family, folder, port]:
            record(family, folder, int(port))
        case families:
            return int(sum([ask_klamm(family) for family in families or FAMILIES]) > 0)
    return 0


if __name__ == "__main__":
    sys.exit(main())
