"""Runs the programs of interop/clients/matrix and Klamm's tools with a login."""
import json
import os
import pathlib
import re
import subprocess

import programs
from broker import CERTIFICATE, DELEGATION, Broker
from nodes import variables
from secured import OAUTHBEARER, Login, Security
from wait import wait_for

WAYS = (*Security.MECHANISMS, OAUTHBEARER, CERTIFICATE)
# The ways in which each client can authenticate. `klamm` stands for Klamm's tools.
CLIENTS = {"java": (*WAYS, DELEGATION), "kafka-python": WAYS, "kafkajs": WAYS, "aiokafka": WAYS, "confluent": WAYS,
           "franz-go": (*WAYS, DELEGATION), "sarama": WAYS, "klamm": (*WAYS, DELEGATION)}
# Maximum number of seconds for one program.
PATIENCE = 180


def run(line: list[str], environment: dict[str, str], given: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(line, input=given, capture_output=True, text=True, errors="replace", timeout=PATIENCE, env=environment)


def tool(name: str, address: str, config: pathlib.Path, *arguments: str, given: str = "",
         more: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """One of Klamm's tools, with `more` variables."""
    line = [os.environ["KLAMM_BIN"], *name.split(), "--bootstrap-server", address, "--command-config", str(config), *arguments]
    return run(line, variables() | (more or {}), given)


def output(done: subprocess.CompletedProcess[str]) -> str:
    """Of a program that must succeed."""
    assert done.returncode == 0, f"exit code {done.returncode}: {done.stdout[-500:]}{done.stderr[-1500:]}"
    return done.stdout


class User:
    """A client with a login. What Klamm's tools print is kept in files, which are searched for secrets."""

    def __init__(self, broker: Broker, client: str, login: Login, listener: str) -> None:
        self.broker, self.client, self.address = broker, client, broker.address(listener)
        if client in ("java", "klamm"):
            self.config = login.write(broker.file("properties"))
        else:
            self.config = broker.file("json")
            self.config.write_text(json.dumps(login.librdkafka() | ({"tokenauth": "true"} if login.is_delegated else {})))

    def line(self, mode: str, **options: object) -> list[str]:
        options |= {"bootstrap": self.address, "config": self.config}
        if self.client == "sarama":
            return programs.line("franz-go", mode, options | {"library": "sarama"})
        program, *arguments = programs.line(self.client, mode, options)
        return [program, *(self.broker.provider.variables.values() if self.client == "java" else ()), *arguments]

    def run(self, mode: str, **options: object) -> subprocess.CompletedProcess[str]:
        """Standard input stays open, because its end makes a member leave."""
        ends = os.pipe()
        try:
            return subprocess.run(self.line(mode, **options), stdin=ends[0], capture_output=True, text=True,
                                  timeout=PATIENCE, env=programs.ENVIRONMENT)
        finally:
            for end in ends:
                os.close(end)

    def tool(self, name: str, *arguments: str, given: str = "") -> subprocess.CompletedProcess[str]:
        done = tool(name, self.address, self.config, *arguments, given=given, more=self.broker.provider.variables)
        self.broker.file("out").write_text(done.stdout + done.stderr)
        return done

    def fails_with(self, expected: str) -> None:
        """Some clients try again for a minute, so a program is ended when its output matches. Klamm's tools must give up."""
        def matches(printed: str) -> bool:
            return bool(re.search(expected, printed, re.IGNORECASE))

        if self.client == "klamm":
            done = self.tool("kafka-topics", "--list")
            code, printed = done.returncode, done.stdout + done.stderr
        else:
            file = self.broker.file("errors")
            with (open(file, "wb") as errors,
                  subprocess.Popen(self.line("connect"), stdin=subprocess.DEVNULL, stdout=errors, stderr=errors,
                                   env=programs.ENVIRONMENT) as process):
                try:
                    wait_for("the client fails", lambda: process.poll() is not None or matches(file.read_text(errors="replace")), PATIENCE)
                finally:
                    process.kill()
            code, printed = process.returncode, file.read_text(errors="replace")
        assert code != 0, "the client was accepted"
        assert matches(printed), f"no {expected!r} in: {printed[-1200:]}"
