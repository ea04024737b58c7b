"""One attack as a process: `attack.py NAME`, a Target as JSON on standard input; prints as JSON what it did and saw."""
import json
import os
import sys

import attacks  # noqa: F401 (fills the list)
from load import OPENINGS
from target import ATTACKS, Target


def stand_back():
    """Attacks run as if on another machine: they only get processor time that the broker and the honest
    clients leave, and lose it at once. (A process of low priority may keep a processor for milliseconds
    although others need it.)"""
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def main():
    told = json.load(sys.stdin)
    # Beside another suite, an attack would get too little time for its handshakes. The short form checks no latencies.
    if not (told["ca"] and told["is_short"]):
        stand_back()
    told["advertised"] = {int(key): versions for key, versions in told["advertised"].items()}
    seen = ATTACKS[sys.argv[1]].run(Target(**told)) | OPENINGS
    if OPENINGS["logins refused"]:
        seen["attack"] = "could not log in with the right password"
    print(json.dumps(seen), flush=True)
    # Thousands of open connections end with the process.
    os._exit(0)


if __name__ == "__main__":
    main()
