"""Client quotas and delegation tokens, compared with Kafka 4.4.0.

    run.sh [PART...]    all parts, or those named
    run.sh --kafka      the same on Kafka
    run.sh --record     replaces Kafka's outcomes in data/

| Part | What it checks |
|---|---|
| throttles | errors and throttle times of single requests equal Kafka's |
| clients | Kafka's kafka-configs sets quotas; librdkafka's clients keep to them, and others are not throttled |
| tokens | the outcomes of requests about tokens and of logins equal Kafka's |
| mixed | a token from a broker of one kind works on the other, with controllers of both kinds |
"""
import argparse
import json
import pathlib
import sys
import tempfile
from typing import Any

import limited_clients
import throttles
import tokens
from nodes import KAFKA, KLAMM, Cluster, Program
from secured import Security

HERE = pathlib.Path(__file__).parent
PARTS = ("throttles", "clients", "tokens", "mixed")


def compare(part: str, outcomes: dict[str, Any], is_recording: bool) -> list[str]:
    file = HERE / "data" / f"{part}-4.4.0.json"
    if is_recording:
        lines = [f"{json.dumps(label)}: {json.dumps(outcome)}" for label, outcome in outcomes.items()]
        file.write_text("{\n" + ",\n".join(lines) + "\n}\n")
    if not file.exists():
        return [f"{part}: {file.name} does not exist: run.sh --record {part} writes it"]
    recorded, ours = json.loads(file.read_text()), json.loads(json.dumps(outcomes))
    print(f"{part}: {len(recorded)} outcomes of Kafka")
    return [f"{part}: {label}: {ours.get(label)} instead of {recorded.get(label)}"
            for label in recorded | ours if ours.get(label) != recorded.get(label)]


def run(home: pathlib.Path, parts: list[str], program: Program, is_recording: bool) -> list[str]:
    def folder(name: str) -> pathlib.Path:
        (home / name).mkdir()
        return home / name

    faults = []
    if "throttles" in parts or "clients" in parts:
        with Cluster(folder("open"), [1], [1], {1: program}) as cluster:
            if "clients" in parts:
                limited_clients.check(cluster.bootstrap)
            if "throttles" in parts:
                faults += compare("throttles", dict(throttles.outcomes(cluster.bootstrap)), is_recording)
    if "tokens" in parts:
        with Cluster(folder("tokens"), [1], [1], {1: program}, tokens.SETTINGS, security=Security(folder("keys"))) as cluster:
            faults += compare("tokens", dict(tokens.outcomes(cluster)), is_recording)
    for controller in (1, 2) if "mixed" in parts else ():
        security = Security(folder(f"keys-{controller}"))
        with Cluster(folder(f"mixed-{controller}"), [1, 2], [controller], {1: KAFKA}, security=security) as cluster:
            tokens.check_mixed(cluster)
    return faults


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--kafka", action="store_true")
    parser.add_argument("--record", action="store_true")
    arguments = parser.parse_args()
    if unknown := set(arguments.parts) - set(PARTS):
        parser.error(f"unknown parts: {', '.join(sorted(unknown))}")
    program = KAFKA if arguments.kafka or arguments.record else KLAMM
    with tempfile.TemporaryDirectory(prefix="klamm-quotas-") as home:
        faults = run(pathlib.Path(home), arguments.parts or list(PARTS), program, arguments.record)
    print("\n".join(faults) or "quotas: passed")
    sys.exit(bool(faults))


if __name__ == "__main__":
    main()
