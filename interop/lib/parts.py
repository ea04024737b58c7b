"""Runs the parts of a suite, each in a temporary directory."""
import argparse
import pathlib
import shutil
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Mapping

Part = Callable[[pathlib.Path, argparse.Namespace], None]


def run_parts(suite: str, parts: Mapping[str, Part], default: list[str], options: argparse.Namespace) -> None:
    """Runs `options.parts`, or `default`, and exits. The directory of a part that fails is copied to `options.keep`."""
    failed = []
    for part in options.parts or default:
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix=f"klamm-{suite}-") as home:
            try:
                parts[part](pathlib.Path(home), options)
            except Exception:
                traceback.print_exc(file=sys.stdout)
                failed.append(part)
                if options.keep:
                    shutil.copytree(home, options.keep / part, dirs_exist_ok=True)
        print(f"{'FAILED' if part in failed else 'passed'} {time.monotonic() - began:5.1f} s  {part}", flush=True)
    sys.exit(1 if failed else 0)
