"""Runs the cases of a scenario, and reports all that fail."""
import concurrent.futures
import contextlib
import traceback
from collections.abc import Callable, Iterator
from typing import Any


class Cases:
    """`with Cases() as case:`, then `case(name, function, *arguments)` for each. `at_once` of them run at a time."""

    def __init__(self, at_once: int = 3) -> None:
        self.pool = concurrent.futures.ThreadPoolExecutor(at_once)
        self.started: list[tuple[str, concurrent.futures.Future]] = []

    def __enter__(self) -> Callable[..., None]:
        return lambda name, *call: self.started.append((name, self.pool.submit(*call)))

    def __exit__(self, kind: object, *_: object) -> None:
        self.pool.shutdown(cancel_futures=kind is not None)
        if kind is not None:
            return
        failed = [f"* {name}: {describe(error)}" for name, case in self.started if (error := case.exception())]
        assert not failed, "\n".join([f"{len(failed)} of {len(self.started)} cases failed", *failed])
        print(f"  {len(self.started)} cases", flush=True)


def describe(error: BaseException) -> str:
    own = [frame for frame in traceback.extract_tb(error.__traceback__) if "/security/" in frame.filename][-1:]
    return f"{type(error).__name__}: {error}" + "".join(f" (in {frame.name}, line {frame.lineno})" for frame in own)


@contextlib.contextmanager
def raises(kind: type[Exception] | tuple[type[Exception], ...], *arguments: Any) -> Iterator[None]:
    """The block must raise this exception, whose arguments begin with `arguments`."""
    try:
        yield
    except kind as error:
        assert error.args[:len(arguments)] == arguments, f"{error.args} instead of {arguments}"
    else:
        raise AssertionError(f"accepted, instead of {kind} {arguments}")
