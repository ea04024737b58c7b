"""Java and Rust run the application alone, or one after the other."""
import argparse
import pathlib

from instance import JAVA, rust
from nodes import KLAMM, Program
from shop import SESSION_MS, Settings, one_node, opened

CLASSIC: Settings = {"group.protocol": "classic", "session.timeout.ms": SESSION_MS, "heartbeat.interval.ms": 500}


def uninterrupted(home: pathlib.Path, options: argparse.Namespace, is_java: bool) -> None:
    """All input exists at the start, so the join is right only if its task takes the records in the order of time."""
    with opened(one_node(home), options) as shop:
        shop.preload(12)
        shop.start(JAVA if is_java else rust(), "only")
        shop.finish()


def handover(home: pathlib.Path, options: argparse.Namespace, broker: Program = KLAMM, is_classic: bool = False,
             is_killed: bool = False) -> None:
    """Each process has a new state directory, and inherits open windows of every kind."""
    java = CLASSIC if is_classic else {}
    threads: Settings = {"num.stream.threads": 2}
    with opened(one_node(home, program=broker), options) as shop:
        for name, program, settings in (("java", JAVA, java), ("rust", rust(), threads)):
            instance = shop.start(program, name, settings)
            shop.feed(6)
            kind = "classic" if settings is CLASSIC else "streams"
            assert (group := shop.group()) and group[0] == kind, f"the group of {name} is {group}"
            if is_killed:
                instance.kill()
            else:
                instance.stop()
            shop.wait_for("the group is empty", lambda: (found := shop.group()) and found[1] == "Empty")
        shop.start(JAVA, "java-again", java)
        shop.feed(4)
        shop.finish()
