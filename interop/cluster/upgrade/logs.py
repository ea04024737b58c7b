"""Searches the logs of nodes and workers for errors."""
import pathlib
import re

from panics import SIGNS, panics_in
from verdicts import require

ERROR = re.compile(r"^\[[^]]*\] (ERROR|FATAL) ")


def errors_in(lines: list[str]) -> list[str]:
    return [line for line in lines if ERROR.match(line) or panics_in(line)]


def check_logs(folder: pathlib.Path) -> None:
    """No log in the folder of a cluster or of the workers has an error or a panic."""
    files = sorted(folder.glob("*.log"))
    assert files, f"{folder} has no logs"
    for file in files:
        lines = file.read_text(errors="replace").splitlines()
        # The error is made from a real line, so that another format of the log cannot make the check pass.
        real = next(line for line in lines if " INFO " in line)
        damaged = {"an error": [real.replace(" INFO ", " ERROR ")], "a panic": SIGNS[:1]}
        require(f"the log {folder.name}/{file.name}", errors_in, lines, damaged)
