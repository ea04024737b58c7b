"""Breaks clusters as users have, and checks that Klamm names the cause. `quiet` checks that a healthy cluster does not warn."""
import argparse
import concurrent.futures
import contextlib
import fnmatch
import pathlib
import shutil
import sys
import tempfile
import time
import traceback

import cases  # noqa: F401
from diagnosis import CASES, diagnose
from lab import Lab, file_system
from quiet import stay_quiet

QUIET = "quiet"


def passes(name: str, options: argparse.Namespace) -> bool:
    began = time.monotonic()
    has_passed = False
    # Messages quote paths, so the folder's name must not give away the cause.
    with tempfile.TemporaryDirectory(prefix="klamm-health-") as home, file_system(home, "16g"):
        try:
            with contextlib.ExitStack() as stack:
                lab = Lab(pathlib.Path(home), stack, 4 if name == QUIET else CASES[name].nodes)
                said = stay_quiet(lab, options.minutes) if name == QUIET else diagnose(lab, CASES[name].breaks)
            has_passed = True
        except Exception as error:
            said = f": {error}" if isinstance(error, AssertionError) and error.args else f"\n{traceback.format_exc()}"
        if options.keep:
            shutil.copytree(home, options.keep / name, ignore=shutil.ignore_patterns("data-*"), dirs_exist_ok=True)
    details = said if options.verbose or not has_passed else ""
    print(f"{'passed' if has_passed else 'FAILED'} {time.monotonic() - began:5.1f} s  {name}{details}\n", end="", flush=True)
    return has_passed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"cases or `{QUIET}`; * matches any text")
    parser.add_argument("--list", action="store_true", help="print the cases with their reports")
    parser.add_argument("--minutes", type=float, default=0.5, help=f"duration of the steady load in `{QUIET}`")
    parser.add_argument("--jobs", type=int, default=10, help="number of cases that run at a time")
    parser.add_argument("--verbose", action="store_true", help="also print the diagnoses that are right")
    parser.add_argument("--keep", type=pathlib.Path, help="folder for the logs and settings of the nodes")
    options = parser.parse_args()
    if options.list:
        for name, case in CASES.items():
            print(f"{name}: {case.breaks.__doc__} {case.report}")
        return
    names: list[str] = []
    for pattern in options.names or ["*"]:
        names += fnmatch.filter([QUIET, *CASES], pattern) or parser.error(f"no case is named {pattern}")
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = list(pool.map(lambda name: passes(name, options), names))
    print(f"{sum(results)} of {len(results)} passed")
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
