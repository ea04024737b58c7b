"""What the classes for nodes, workers and clients share: they kill and pause a child process, and show its log."""
import contextlib
import pathlib
import signal
from collections.abc import Iterator
from typing import Any, Self


class Child:
    """A subclass starts the process, perhaps several times."""

    # A `subprocess.Popen`, or None before the first start.
    process: Any = None

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def pause(self) -> None:
        """The kernel still accepts connections for the process, and nothing answers."""
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        self.pause()
        try:
            yield
        finally:
            self.resume()


class LoggedChild(Child):
    """The process is killed at the end of a `with` block. After a failure the end of its log is printed."""

    log_file: pathlib.Path

    def log(self) -> str:
        return self.log_file.read_text(errors="replace")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.kill()
        if kind:
            print(f"--- {self.log_file}\n{self.log()[-4000:]}")
