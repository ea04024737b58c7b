"""Drives the transactional producers of Java (Transactor.java) and of librdkafka (transactor.py).

Each is a process that gets one command in a line, and responds with `ok`, `ok OFFSET` or `error TEXT`:

| Command | Effect |
|---|---|
| `init` | replaces the producer; the new one ends the open transaction of its predecessor |
| `begin`, `commit`, `abort` | as in the clients |
| `send TOPIC PARTITION ID KEY [VALUE]` | sends a record, and waits for its offset |
| `offset TOPIC PARTITION GROUP` | adds an offset of this group to the transaction |
"""
import itertools
import os
import pathlib
import random
import select
import subprocess
import sys
import time
from typing import Any

from jvm import FRUGAL, INTEROP

from clients import OFFSET_PARTITION, Author, Clients
from model import ALL_PARTITIONS, Outcome

# Maximum number of seconds for a command. The clients' own timeouts are shorter, but librdkafka does not always keep them.
COMMAND_SECONDS = 75
KEEPING_EVERYTHING = [partition for partition in ALL_PARTITIONS if partition.keeps_everything]


class Failed(Exception):
    """The producer has to be replaced."""


def command_line(client: str) -> list[str]:
    if client == "librdkafka":
        return [sys.executable, str(pathlib.Path(__file__).with_name("transactor.py"))]
    return ["java", "-Xmx128M", *FRUGAL, f"-Dlog4j2.configurationFile={INTEROP}/lib/kafka-tools/log4j2.xml",
            "-cp", f"{os.environ['TRANSACTOR_CLASSES']}:{os.environ['INTEROP_BROKER']}/*", "Transactor"]


class Transactions:
    """The name of the client is also the transactional id."""

    def __init__(self, client: str, clients: Clients) -> None:
        self.client = client
        self.cluster = clients.admin.cluster
        self.journal = clients.journal
        self.history = clients.history
        self.is_over = clients.is_over
        self.numbers = itertools.count()
        self.process: Any = None
        self.launch()

    def launch(self) -> None:
        with open(self.cluster.home / f"{self.client}.log", "a") as log:
            self.process = subprocess.Popen([*command_line(self.client), self.cluster.bootstrap, self.client],
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def call(self, *words: object) -> str:
        print(*words, file=self.process.stdin)
        if not select.select([self.process.stdout], [], [], COMMAND_SECONDS)[0]:
            self.close()
            self.launch()
            raise Failed(f"{words[0]}: no response")
        verdict, _, rest = self.process.stdout.readline().strip().partition(" ")
        if verdict != "ok":
            assert verdict == "error" or self.cluster.is_closed, f"the process has ended; see {self.client}.log"
            raise Failed(f"{words[0]}: {rest}")
        return rest

    def run(self, rng: random.Random) -> None:
        author = Author(self.client, self.history, rng)
        while not self.cluster.is_closed:
            try:
                # The last command is always this one, so that no transaction stays open.
                self.call("init")
                self.journal.note(f"    {self.client}: new producer")
                if self.is_over.is_set():
                    return
                while not self.is_over.wait(0.2) and self.transact(author, rng):
                    pass
            except Failed as failure:
                # Faults make transactions time out. The check and the progress at the end show whether that did harm.
                self.journal.note(f"    {self.client}: {failure}")
                time.sleep(0.2)

    def transact(self, author: Author, rng: random.Random) -> bool:
        """Returns whether the producer continues. Otherwise it leaves the transaction open, as if it had crashed."""
        name = f"{self.client}-{next(self.numbers)}"
        self.history.outcomes[name] = Outcome.ABORTED
        self.call("begin")
        for partition in (rng.choice(KEEPING_EVERYTHING), *[None] * rng.randint(1, 4)):
            write = author.write(name, partition)
            words = [word for word in (*write.partition, *write.record) if word is not None]
            offset = int(self.call("send", *words))
            write.offset = offset if offset >= 0 else None
        if rng.random() < 0.3:
            self.history.groups[f"group-of-{name}"] = name
            self.call("offset", *OFFSET_PARTITION, f"group-of-{name}")
        # Most faults begin while a transaction is open.
        time.sleep(rng.choice([0, 0, 0.2, 0.5, 2]))
        ending = rng.choices(["commit", "abort", "crash"], [12, 7, 1])[0]
        if ending == "commit":
            self.history.outcomes[name] = Outcome.UNKNOWN
            self.call("commit")
            self.history.outcomes[name] = Outcome.COMMITTED
            self.journal.count(f"commits of {self.client}")
        elif ending == "abort":
            self.call("abort")
            self.journal.count(f"aborts of {self.client}")
        return ending != "crash"
