"""Local state of Rust instances: standby tasks, restarts, queries and idle windows."""
import argparse
import collections
import pathlib
import shutil

import model
from instance import Instance, rust
from results import differences
from shop import TASKS, Shop, one_node, opened
from workload import PAGES

ROUNDS = 20


def logged(shop: Shop) -> int:
    """The number of committed records in all changelogs."""
    with shop.reader(topic for topic in model.expected(shop.records) if topic.endswith("-changelog")) as reader:
        return sum(map(len, reader.read_all(shop.admin).values()))


def check_tail(shop: Shop, instance: Instance, before: int = 0) -> None:
    """A tail has the changes of up to two rounds, and a whole task at least a third of all."""
    shop.wait_for_tasks(instance)
    restored, total = instance.number("restored") - before, logged(shop)
    print(f"  restored {restored} of {total} records", flush=True)
    assert restored < total * 4 / ROUNDS, "that is more than the tail"


def standby(home: pathlib.Path, options: argparse.Namespace) -> None:
    with opened(one_node(home, "group.streams.num.standby.replicas=1"), options) as shop:
        first, second = (shop.start(rust(), name) for name in ("first", "second"))
        shop.wait_for_tasks(first, second)
        shop.feed(ROUNDS)
        shop.wait_for_commit()
        shop.wait_for("the standby tasks have caught up",
                      lambda: first.number("standby_without_lag") + second.number("standby_without_lag") == TASKS)
        before = second.number("restored")
        assert before > logged(shop) / 8, f"the standby tasks have read only {before} records"
        shop.feed(1)
        first.kill()
        check_tail(shop, second, before)
        shop.feed(5)
        shop.finish()


def tail(home: pathlib.Path, options: argparse.Namespace) -> None:
    """A kill rarely leaves a tail, so an older copy of the state stands for a disk that has lost its last writes."""
    with opened(one_node(home), options) as shop:
        state, copy = shop.home / "state-only", shop.home / "copy"
        first = shop.start(rust(), "only")
        shop.feed(ROUNDS)
        first.kill()
        second = shop.start(rust(), "only")
        check_tail(shop, second)
        second.stop()
        shutil.copytree(state, copy)
        before = logged(shop)

        third = shop.start(rust(), "only")
        shop.feed(3)
        shop.wait_for_commit()
        third.kill()
        missing = logged(shop) - before
        shutil.rmtree(state)
        copy.rename(state)
        last = shop.start(rust(), "only")
        shop.wait_for_tasks(last)
        restored = last.number("restored")
        print(f"  restored {restored} records; the copy had {before}, and lacked {missing}", flush=True)
        assert 0 < missing == restored, "that is not exactly the tail"
        shop.feed(5)
        shop.finish()


def queries(home: pathlib.Path, options: argparse.Namespace) -> None:
    """One instance has the count of a page, and the other names it. Nothing listens at these addresses."""
    with opened(one_node(home), options) as shop:
        servers = {server: shop.start(rust(), server[-1], {"application.server": server})
                   for server in ("127.0.0.1:1", "127.0.0.1:2")}
        shop.wait_for_tasks(*servers.values())
        shop.feed(5)
        counts = collections.Counter(record.value for record in shop.records if record.topic == "visits")

        def is_answered(page: str) -> bool:
            answers = {server: instance.ask(page) for server, instance in servers.items()}
            return any(answers == dict.fromkeys(servers, f"ask {owner}") | {owner: str(counts[page])}
                       for owner in servers)

        shop.wait_for("all pages are answered", lambda: all(map(is_answered, PAGES[:10])))
        servers.popitem()[1].stop()
        shop.wait_for("one instance answers for all pages", lambda: all(map(is_answered, PAGES[:10])))
        shop.finish()


def idle(home: pathlib.Path, options: argparse.Namespace) -> None:
    """All visits are in one window, so they are late only if it closes before all tasks have caught up."""
    with opened(one_node(home), options) as shop:
        start = shop.records[0].time + model.WINDOW_MS
        # The last one is at the end of the window, which therefore closes when the grace has passed.
        visits = [(PAGES[number % len(PAGES)], start + model.WINDOW_MS - 3000 + number) for number in range(3000)]
        for number, (page, time) in enumerate(visits):
            shop.send("visits", f"visitor-{number}", page, time)
        shop.flush()
        instances = [shop.start(rust("idle"), name) for name in ("first", "second")]
        expected = {"window-counts": model.counted((page.encode() + model.i64(start), time) for page, time in visits)}
        with shop.reader(expected) as reader:
            shop.wait_for("the window closes", lambda: len(reader.read()["window-counts"]) >= len(PAGES))
            for instance in instances:
                instance.stop()
            assert not (wrong := differences(reader.read_all(shop.admin), expected)), wrong
