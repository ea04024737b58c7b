"""Applications that run in threads of the suite."""
import sys
import threading
import traceback
from typing import Self

from wait import PATIENCE


class Worker:
    """Repeats `step` from `start` until `stop`, which raises what the thread has raised."""

    def __init__(self) -> None:
        self.stopping, self.thread = threading.Event(), threading.Thread(target=self.run, daemon=True)
        self.fault: Exception | None = None

    def step(self) -> None:
        raise NotImplementedError

    def close(self) -> None:
        """Runs in the thread after the last step."""

    def run(self) -> None:
        try:
            while not self.stopping.is_set():
                self.step()
            self.close()
        except Exception as fault:
            self.fault = fault

    def start(self) -> Self:
        self.thread.start()
        return self

    def check(self) -> bool:
        if self.fault:
            raise self.fault
        return True

    def stop(self) -> None:
        self.stopping.set()
        self.thread.join(PATIENCE)
        self.check()
        assert not self.thread.is_alive(), f"{type(self).__name__} does not stop:\n{self.stack()}"

    def stack(self) -> str:
        """The calls that the thread is in."""
        return "".join(traceback.format_stack(sys._current_frames()[self.thread.ident or 0]))

    def abandon(self) -> None:
        """For a worker whose cluster is lost: it may fail, and the test does not wait for it."""
        self.check()
        self.stopping.set()
