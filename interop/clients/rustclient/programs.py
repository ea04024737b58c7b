"""Runs the programs of Rust, Java and Python, and collects their output."""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterable, Mapping
from typing import Self

from children import Child
from jvm import FRUGAL, INTEROP
from usage import memory
from wait import PATIENCE, wait_for

Settings = Mapping[str, object]


def rust(name: str) -> list[str]:
    return [f"{os.environ['RUST_PROGRAMS']}/{name}"]


def java(name: str) -> list[str]:
    return ["java", "-Xmx256M", *FRUGAL, f"-Dlog4j2.configurationFile={INTEROP}/lib/kafka-tools/log4j2.xml",
            "-cp", f"{os.environ['JAVA_PROGRAMS']}:{os.environ['INTEROP_BROKER']}/*", name]


def python(name: str) -> list[str]:
    return [sys.executable, str(pathlib.Path(__file__).with_name(f"{name}.py"))]


class Program(Child):
    """A running program, whose first argument is a file with its settings. It is killed at the end of a `with` block."""

    def __init__(self, line: list[str], settings: Settings, *arguments: object) -> None:
        self.name = " ".join(map(str, (pathlib.Path(line[-1]).name, *arguments)))
        self.settings, self.log = tempfile.NamedTemporaryFile("w"), tempfile.NamedTemporaryFile("r")
        self.settings.writelines(f"{name}={value}\n" for name, value in settings.items())
        self.settings.flush()
        with open(self.log.name, "w") as log:
            self.process = subprocess.Popen([*line, self.settings.name, *map(str, arguments)], text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        assert self.process.stdin and self.process.stdout, "they are piped"
        self.input, self.output = self.process.stdin, self.process.stdout
        self.lines: list[str] = []
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        for line in self.output:
            self.lines.append(line.removesuffix("\n"))

    def write(self, lines: Iterable[str]) -> None:
        self.input.write("".join(f"{line}\n" for line in lines))
        self.input.flush()

    def errors(self) -> str:
        return pathlib.Path(self.log.name).read_text()[-2000:]

    def check_is_running(self) -> None:
        assert self.process.poll() is None, f"{self.name} has ended: {self.errors()}"

    def wait_for(self, what: str, holds: Callable[[], object]) -> None:
        """Fails at once if the program ends."""
        def check() -> object:
            self.check_is_running()
            return holds()

        wait_for(f"{self.name}: {what}", check)

    def finish(self) -> list[str]:
        """Closes the input, waits for a successful end, and returns the output."""
        self.input.close()
        code = self.process.wait(PATIENCE)
        assert code == 0, f"{self.name} has ended with {code}: {self.errors()}"
        self.reader.join()
        return self.lines

    def interrupt(self) -> None:
        self.process.send_signal(signal.SIGINT)

    def peak_memory(self) -> int:
        """Maximum resident bytes so far; 0 after the end. The figure of `wait4` would include Python's memory."""
        return memory(self.process.pid).get("VmHWM", 0)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()


def run(line: list[str], settings: Settings, topic: str, lines: Iterable[str]) -> None:
    """Runs a producer with this input."""
    with Program(line, settings, topic) as program:
        program.write(lines)
        program.finish()
