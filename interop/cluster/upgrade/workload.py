"""What all parts of the load have in common."""
import threading
from collections.abc import Callable
from typing import Self

from deployment import Deployment
from wait import wait_for

# Between two steps of a client, in seconds. It limits the rate, and nothing depends on it.
PAUSE = 0.5


class Workload:
    """Uses one feature of a cluster from its creation until `finish`, and keeps a ledger of what was acknowledged."""

    def exercise(self) -> None:
        """Returns when the feature has worked in the present stage, on every node."""
        raise NotImplementedError

    def finish(self) -> None:
        """Ends the load, and waits until all its work is done."""

    def check(self, cluster: Deployment) -> None:
        """Compares the ledger with the upgraded cluster, or with one that was restored from its backup."""
        raise NotImplementedError

    def close(self) -> None:
        """Ends all threads and processes, also after a failure."""


class Loop:
    """Repeats a step on a thread of its own, until it is stopped or the step fails."""

    def __init__(self, name: str, step: Callable[[], None]) -> None:
        self.name = name
        self.step = step
        self.failure: Exception | None = None
        self.is_over = threading.Event()
        # A client that waits for a failed cluster must not keep the suite from ending.
        self.thread = threading.Thread(target=self.run, daemon=True)

    def start(self) -> Self:
        self.thread.start()
        return self

    def run(self) -> None:
        try:
            while not self.is_over.wait(PAUSE):
                self.step()
        except Exception as error:
            self.failure = error

    def raise_failure(self) -> None:
        if self.failure:
            raise RuntimeError(f"{self.name} has failed") from self.failure

    def wait_for(self, what: str, holds: Callable[[], object]) -> None:
        """Also ends if the step fails."""
        wait_for(f"{self.name} {what}", lambda: self.failure or holds())
        self.raise_failure()

    def cancel(self) -> None:
        self.is_over.set()

    def stop(self) -> None:
        self.cancel()
        self.wait_for("stops", lambda: not self.thread.is_alive())
