"""A process of the application, in Java or Rust."""
import json
import os
import pathlib
import re
import subprocess
from collections.abc import Mapping

from children import LoggedChild
from jvm import FRUGAL
from wait import PATIENCE, wait_for

HANDOVER = os.environ["HANDOVER"]
JAVA = ["java", "-Xmx256M", *FRUGAL, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
        "-cp", f"{HANDOVER}/classes:{HANDOVER}/jars/*", "EveryStore"]


def rust(topology: str = "every-store") -> list[str]:
    return [os.environ["EVERY_STORE_BIN"], topology]


class Instance(LoggedChild):
    """Starts at once, and writes its output to `log_file`."""

    def __init__(self, program: list[str], settings: Mapping[str, object], log_file: pathlib.Path) -> None:
        self.is_java, self.log_file = program is JAVA, log_file
        # The scenario has ended the process, or expects its end.
        self.may_end = False
        with open(log_file, "wb") as log:
            self.process = subprocess.Popen([*program, *(f"{name}={value}" for name, value in settings.items())],
                                            stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0)

    def check(self) -> None:
        assert self.may_end or self.process.poll() is None, f"{self.log_file.stem} has ended: {self.process.returncode}"

    def kill(self) -> None:
        self.may_end = True
        super().kill()

    def stop(self) -> None:
        self.check()
        self.may_end = True
        self.process.terminate()
        code = self.process.wait(PATIENCE)
        assert code == (143 if self.is_java else 0), f"{self.log_file.stem} has stopped with exit code {code}"

    def fails_with(self, *words: str) -> None:
        """Waits for the end of the process, whose error must contain the words."""
        self.may_end = True
        code = self.process.wait(PATIENCE)
        error = self.log().rpartition("Error: ")[2]
        assert code == 1 and all(word in error for word in words), f"exit code {code}; expected {words} in: {error}"
        print(f"  {error.strip()}", flush=True)

    def ask(self, question: str) -> str:
        """The Rust program answers each line of its input."""
        def answers() -> list[str]:
            self.check()
            return re.findall(r"^answer: (.*)\n", self.log(), re.MULTILINE)

        before = len(answers())
        assert self.process.stdin
        self.process.stdin.write(f"{question}\n".encode())
        return wait_for(f"{self.log_file.stem} answers", lambda: answers()[before:])[0]

    def number(self, name: str) -> int:
        """One of the statistics."""
        return json.loads(self.ask("statistics"))[name]
