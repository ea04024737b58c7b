"""The two versions of Klamm, and their command lines."""
import dataclasses
import json
import os
import subprocess
from typing import Any

from nodes import KLAMM, Program, variables
from wait import PATIENCE

# Between two checks that start a command or a client, in seconds. Faster ones would take the processors from the nodes.
SLOW_PAUSE = 0.5


class CommandFailed(AssertionError):
    """A command has ended with another status than 0."""


@dataclasses.dataclass(frozen=True)
class Version:
    name: str
    program: Program
    # The variable that has the path of the Connect worker.
    connect_variable: str

    def run(self, bootstrap: str, command: str, *arguments: object) -> str:
        """Returns the output of `klamm`. `command` is split into words, and `arguments` are not."""
        name, *rest = command.split()
        # Some of Kafka's tools accept the address only before their verb.
        words = [name, "--bootstrap-server", bootstrap, *rest, *map(str, arguments)]
        done = subprocess.run([os.environ[self.program.variable], *words], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=2 * PATIENCE, env=variables())
        if done.returncode != 0:
            raise CommandFailed(f"the {self.name} klamm {' '.join(words)} fails:\n{done.stdout}{done.stderr}")
        return done.stdout

    def ask(self, bootstrap: str, command: str, *arguments: object) -> Any:
        """The same for output in JSON."""
        return json.loads(self.run(bootstrap, command, *arguments, "--output", "json"))


OLD = Version("old", Program("old-klamm", variable="KLAMM_OLD_BIN"), "KLAMM_OLD_CONNECT_BIN")
NEW = Version("new", KLAMM, "KLAMM_CONNECT_BIN")
