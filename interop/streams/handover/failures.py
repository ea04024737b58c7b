"""Several Rust instances while they, or the brokers, are killed and paused."""
import argparse
import pathlib

from instance import Instance, rust
from nodes import KAFKA
from results import losses
from shop import ALONE, AT_LEAST_ONCE, Settings, Shop, one_node, opened, three_nodes


class Fleet:
    """Three instances with two threads each."""

    def __init__(self, shop: Shop, settings: Settings | None = None) -> None:
        self.shop, self.settings = shop, {"num.stream.threads": 2, **(settings or {})}
        self.instances = [self.start(number) for number in range(3)]
        shop.wait_for_tasks(*self.instances)

    def start(self, number: int) -> Instance:
        return self.shop.start(rust(), f"rust-{number}", self.settings)

    def kill(self) -> None:
        """The new process begins with the state directory of the old one, while that is still a member."""
        self.shop.feed(3)
        number = self.shop.chance.randrange(len(self.instances))
        self.instances[number].kill()
        self.instances[number] = self.start(number)

    def pause(self) -> None:
        """The instance continues its work after the others have taken its tasks and committed newer records."""
        self.shop.wait_for_tasks(*self.instances)
        self.shop.feed(3)
        paused = self.shop.chance.choice(self.instances)
        paused.pause()
        self.shop.wait_for_tasks(*(instance for instance in self.instances if instance is not paused))
        self.shop.feed(3)
        paused.resume()

    def kill_broker(self, node: int) -> None:
        self.shop.feed(3)
        self.shop.cluster.nodes[node].kill()
        self.shop.feed(3)
        self.shop.cluster.start(node)
        self.shop.wait_for("all replicas are in sync", self.is_replicated)

    def is_replicated(self) -> bool:
        topics = self.shop.admin.list_topics(timeout=5).topics.values()
        return all(len(each.isrs) == len(each.replicas) for topic in topics for each in topic.partitions.values())


def kills(home: pathlib.Path, options: argparse.Namespace) -> None:
    with opened(one_node(home), options) as shop:
        fleet = Fleet(shop)
        for _ in range(4):
            fleet.kill()
        shop.finish()


def pauses(home: pathlib.Path, options: argparse.Namespace) -> None:
    with opened(one_node(home), options) as shop:
        fleet = Fleet(shop)
        for _ in range(3):
            fleet.pause()
        shop.feed(3)
        shop.finish()


def brokers(home: pathlib.Path, options: argparse.Namespace) -> None:
    """Each node is killed once, so each coordinator moves."""
    with opened(three_nodes(home), options) as shop:
        fleet = Fleet(shop)
        for node in shop.cluster.nodes:
            fleet.kill_broker(node)
        fleet.kill()
        shop.finish()


def at_least_once(home: pathlib.Path, options: argparse.Namespace) -> None:
    with opened(three_nodes(home), options) as shop:
        fleet = Fleet(shop, AT_LEAST_ONCE)
        fleet.kill()
        fleet.kill_broker(shop.chance.choice(list(shop.cluster.nodes)))
        fleet.pause()
        fleet.kill()
        shop.finish(losses)


def alone(home: pathlib.Path, options: argparse.Namespace) -> None:
    """Without a group, a second process fences the first."""
    with opened(one_node(home), options) as shop:
        first = shop.start(rust(), "first", ALONE)
        shop.feed(5)
        first.may_end = True
        second = shop.start(rust(), "second", ALONE)
        shop.wait_for_tasks(second)
        shop.feed(5)
        first.fails_with("another")
        second.kill()
        shop.start(rust(), "first", ALONE)
        shop.feed(5)
        shop.finish()


def alone_and_paused(home: pathlib.Path, options: argparse.Namespace) -> None:
    """The first process continues after the second has committed newer records."""
    with opened(one_node(home, program=KAFKA), options) as shop:
        first = shop.start(rust(), "first", ALONE | AT_LEAST_ONCE)
        shop.feed(5)
        first.pause()
        shop.wait_for_tasks(shop.start(rust(), "second", ALONE | AT_LEAST_ONCE))
        shop.feed(5)
        first.resume()
        first.fails_with("another")
        shop.finish(losses)
