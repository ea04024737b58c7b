"""Runs the programs in `workers`, and checks what they were delivered.

A worker has the arguments BOOTSTRAP TOPIC GROUP/MEMBER..., runs a consumer for each member, and ends with its input.
The value of a record begins with what to do: `accept`, `reject`, `retry` (release twice, then accept) or `fail` (always
release). All consumers write to one output, so its order is that of the events:

    got MEMBER PARTITION OFFSET DELIVERY_COUNT MILLISECONDS KEY VALUE
    sent MEMBER MILLISECONDS       before the acknowledgements of a poll are sent
    confirmed MEMBER PARTITION     the broker has confirmed them; franz-go's worker does not print this
"""
import collections
import dataclasses
import itertools
import math
import os
import pathlib
import random
import subprocess
import sys
from collections.abc import Mapping

from confluent_kafka import Consumer, TopicPartition

from brokers import Broker
from children import LoggedChild
from jvm import tool
from wait import wait_for

DELIVERY_LIMIT = 4
# Partition and offset.
Place = tuple[int, int]


@dataclasses.dataclass
class Job:
    key: str
    value: str
    # Milliseconds since 1970.
    due: int = 0


@dataclasses.dataclass
class Delivery:
    job: Job
    count: int
    # Numbers of the lines `got` and `sent`, and their times.
    got: int
    got_ms: int
    sent: float = math.inf
    sent_ms: int = 0
    is_confirmed: bool = False

    @property
    def is_accepted(self) -> bool:
        return self.job.value.startswith("accept") or (self.job.value.startswith("retry") and self.count >= 3)

    @property
    def is_last(self) -> bool:
        return self.is_accepted or self.job.value.startswith("reject") or self.count >= DELIVERY_LIMIT


def random_job(chance: random.Random, keys: int) -> Job:
    kind = chance.choices(["accept", "retry", "reject", "fail"], [85, 7, 5, 3])[0]
    return Job(f"key-{chance.randrange(keys)}", f"{kind}-{chance.getrandbits(48)}{'.' * chance.randrange(100)}")


def create_group(broker: Broker, group: str, replicas: list[int], settings: Mapping[str, object]) -> None:
    """Sets up a group with the dead-letter topic dlq.GROUP."""
    broker.create(f"dlq.{group}", [replicas], {"errors.deadletterqueue.group.enable": "true"})
    broker.configure(group, {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": DELIVERY_LIMIT,
                             "errors.deadletterqueue.topic.name": f"dlq.{group}",
                             "errors.deadletterqueue.copy.record.enable": "true", **settings})


def dead_letters(broker: Broker, group: str) -> list[tuple[Place, Job]]:
    topic = f"dlq.{group}"
    found: list[tuple[Place, Job]] = []
    broker.wait_for_leader(topic)
    end = broker.end(topic)
    consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{broker.plain.port}", "group.id": "unused",
                         "enable.auto.commit": False, "fetch.wait.max.ms": 50})
    consumer.assign([TopicPartition(topic, 0, 0)])
    while len(found) < end:
        letter = wait_for(f"{topic} is read", lambda: consumer.consume(1, 1))[0]
        assert not letter.error(), letter.error()
        headers = dict(letter.headers())
        assert headers["__dlq.errors.group"].decode() == group, headers
        place = int(headers["__dlq.errors.partition"]), int(headers["__dlq.errors.offset"])
        found.append((place, Job((letter.key() or b"").decode(), (letter.value() or b"").decode())))
    consumer.close()
    return found


class Worker(LoggedChild):
    def __init__(self, client: str, home: pathlib.Path, bootstrap: str, topic: str, members: list[str]) -> None:
        built = pathlib.Path(os.environ["SHARE_WORKERS"])
        java = tool("Worker", jars="INTEROP_BROKER")
        java[-2] += f":{built}"
        line = {"java": java, "franz-go": [str(built / "franz-go")],
                "librdkafka": [sys.executable, str(pathlib.Path(__file__).parent / "workers" / "worker.py")]}[client]
        self.output, self.log_file = home / f"{client}.out", home / f"{client}.err"
        with open(self.output, "a") as output, open(self.log_file, "a") as errors:
            self.process = subprocess.Popen([*line, bootstrap, topic, *members], stdin=subprocess.PIPE, stdout=output,
                                            stderr=errors)

    def lines(self) -> list[str]:
        assert self.process.poll() is None, "the worker has ended"
        return self.output.read_text().split("\n")[:-1]

    def wait_until_finished(self, broker: Broker, group: str, topic: str, ends: list[int]) -> None:
        def is_finished() -> bool:
            assert self.process.poll() is None, "the worker has ended"
            found = [broker.offsets(group, topic, partition) for partition in range(len(ends))]
            if any(lag for _, lag in found):
                raise LookupError(f"start offsets and lags {found}, ends {ends}")
            return True

        wait_for(f"{group} has no lag", is_finished, retried=LookupError)

    def deliveries(self, group: str) -> dict[Place, list[Delivery]]:
        found: dict[Place, list[Delivery]] = collections.defaultdict(list)
        # The deliveries of each member's last poll, with their partitions.
        polled: dict[str, list[tuple[int, Delivery]]] = collections.defaultdict(list)
        sent: dict[str, list[tuple[int, Delivery]]] = {}
        for number, line in enumerate(self.lines()):
            match line.split():
                case [_, member, *_] if not member.startswith(f"{group}/"):
                    pass
                case ["got", member, partition, offset, count, at, key, value]:
                    delivery = Delivery(Job(key, value), int(count), number, int(at))
                    found[int(partition), int(offset)].append(delivery)
                    polled[member].append((int(partition), delivery))
                case ["sent", member, at]:
                    sent[member] = polled.pop(member, [])
                    for _, delivery in sent[member]:
                        delivery.sent, delivery.sent_ms = number, int(at)
                case ["confirmed", member, partition]:
                    for index, delivery in sent[member]:
                        delivery.is_confirmed |= index == int(partition)
                case _:
                    raise AssertionError(f"the worker printed: {line}")
        return found


def problems(jobs: Mapping[Place, Job], deliveries: Mapping[Place, list[Delivery]], dead: list[tuple[Place, Job]],
             kills: int) -> list[str]:
    """What is wrong whatever has failed. A consumer may still get a record from a leader that was killed, but cannot have
    its acknowledgement confirmed, so only confirmed deliveries are compared with earlier ones."""
    found = [f"{place} was never written" for place in deliveries.keys() - jobs.keys()]
    letters = dict(dead)
    for place, job in jobs.items():
        own = deliveries.get(place, [])
        confirmed = [one for one in own if one.is_confirmed]
        copies = [one.job for one in own] + [copy for at, copy in dead if at == place]
        rules = {
            "is lost": place in letters or any(one.is_accepted for one in own),
            "has changed": all((copy.key, copy.value) == (job.key, job.value) for copy in copies),
            "was delivered after a confirmed last acknowledgement": not any(one.is_last for one in confirmed[:-1]),
            "has a delivery count that did not rise": all(a.count < b.count for a, b in itertools.pairwise(confirmed)),
            # A kill may lose one response.
            "has a delivery count that is too high": all(
                one.count <= min(DELIVERY_LIMIT, index + 1 + kills) for index, one in enumerate(own)),
            "is a dead letter although it was accepted": place not in letters or not any(one.is_accepted for one in confirmed),
            "is a dead letter too early": place not in letters or job.value.startswith("reject")
            or max((one.count for one in own), default=0) + kills >= DELIVERY_LIMIT,
        }
        found += [f"{place} {text}: {own}" for text, holds in rules.items() if not holds]
    return found


def disorders(jobs: Mapping[Place, Job], deliveries: Mapping[Place, list[Delivery]]) -> list[str]:
    """The records that were delivered while the previous one with their key was unfinished."""
    found = []
    previous: dict[tuple[int, str], Place] = {}
    for place, job in sorted(jobs.items()):
        earlier = deliveries.get(previous.get((place[0], job.key), (-1, -1)), [])
        previous[place[0], job.key] = place
        if earlier and deliveries.get(place):
            finished = max([min(one.sent for one in earlier), *(one.sent for one in earlier if one.is_confirmed)])
            if deliveries[place][0].got < finished:
                found.append(f"{place} overtook its predecessor: {deliveries[place]} and {earlier}")
    return found


def report(name: str, found: list[str]) -> None:
    assert not found, "\n".join([f"{name}: {len(found)} problems", *found[:10]])
