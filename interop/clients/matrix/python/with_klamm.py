"""Klamm's own client as a member of a group, by `kafka-verifiable-consumer`. It has no digests and no mode `produce`."""
import json
import os
import signal
import subprocess
import threading
from typing import IO

import program

ASSIGNORS = {"range": "RangeAssignor", "cooperative-sticky": "CooperativeStickyAssignor"}


def say_errors(errors: IO[bytes]) -> None:
    for line in errors:
        if b"Exception" in line:
            program.say("error", line.decode().strip())


def places(event: dict) -> list[str]:
    return [f"{place['topic']}:{place['partition']}" for place in event["partitions"]]


def consume(bootstrap: str, group: str, topics: str, strategy: str = "range", protocol: str = "classic",
            instance: str | None = None, session: str | None = None) -> None:
    # The tool is killed together with this program.
    line = ["setpriv", "--pdeathsig", "KILL", os.environ["KLAMM_BIN"], "kafka-verifiable-consumer",
            "--bootstrap-server", bootstrap, "--topic", topics, "--group-id", group, "--group-protocol", protocol,
            "--enable-autocommit"]
    if protocol == "classic":
        line += ["--assignment-strategy", f"org.apache.kafka.clients.consumer.{ASSIGNORS[strategy]}"]
    line += ["--group-instance-id", instance] if instance else []
    line += ["--session-timeout", session] if session else []
    member = subprocess.Popen(line, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert member.stdout and member.stderr, "they are piped"
    errors = threading.Thread(target=say_errors, args=(member.stderr,), daemon=True)
    errors.start()
    program.when_told(lambda: member.send_signal(signal.SIGTERM))
    for text in member.stdout:
        event = json.loads(text)
        if event["name"] in ("partitions_assigned", "partitions_revoked"):
            program.say(event["name"].removeprefix("partitions_"), *places(event))
        elif event["name"] == "records_consumed":
            for place in event["partitions"]:
                program.say("segment", place["topic"], place["partition"], place["minOffset"], place["count"], "-")
    member.wait(30)
    # The last line may be the one that a scenario waits for.
    errors.join(30)


if __name__ == "__main__":
    mode, options = program.arguments()
    {"consume": consume}[mode](**options)
