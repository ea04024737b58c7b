"""The workers of docs/guides/queue-workers.md do what that page says. Each language has its own node."""
import concurrent.futures
import pathlib
import random
import time

from confluent_kafka import Consumer, TopicPartition

from brokers import ACCEPT, Broker, Session
from guide_programs import LANGUAGES, Worker, build, create_queue
from guide_service import Service
from nodes import Dev, free_port
from producing import batch
from wait import wait_for

GROUP, TOPIC, PARTITIONS = "workers", "jobs", 3
LOCK = "klamm.share.lock.duration.ms"
LONG_LOCK_MS, SHORT_LOCK_MS = 600_000, 6_000
# Number of requests to the service for each kind of job; 5 is the default delivery limit.
ATTEMPTS = {b"ok": 1, b"slow": 1, b"bad": 1, b"": 1, b"flaky": 3, b"down": 5}
DEAD = (b"bad", b"", b"down")
FAILED_ACKNOWLEDGEMENT = "a job may run again"


def kind_of(job: bytes) -> bytes:
    return job.partition(b" ")[0]


class Queue:
    """The jobs that were sent, and what has become of them."""

    def __init__(self, broker: Broker, service: Service) -> None:
        self.broker = broker
        self.service = service
        self.jobs: dict[str, bytes] = {}
        topics = broker.plain.ask("Metadata", topics=None).topics
        broker.ids.update({topic.name: topic.topic_id for topic in topics})

    def send(self, jobs: list[bytes], partition: int = 0) -> str:
        """Sends one batch, in which an empty job has no value. Returns the id of its first job."""
        self.broker.wait_for_leader(TOPIC, partition)
        first = self.broker.produce(TOPIC, batch([(None, job or None, []) for job in jobs]), partition)
        self.jobs |= {f"{TOPIC}-{partition}-{offset}": job for offset, job in enumerate(jobs, first)}
        return f"{TOPIC}-{partition}-{first}"

    def begin_slow_job(self, *others: bytes) -> None:
        self.service.may_finish.clear()
        job_id = self.send([b"slow", *others])
        wait_for("a worker has begun the slow job", lambda: job_id in self.service.attempts)

    def wait_until_left(self, count: int) -> None:
        def lag() -> int:
            return sum(self.broker.offsets(GROUP, TOPIC, partition)[1] for partition in range(PARTITIONS))

        wait_for("the jobs have begun", lambda: len(self.jobs) - len(self.service.attempts) <= count)
        wait_for(f"at most {count} jobs are unfinished", lambda: lag() <= count)

    def dead_letters(self) -> list[tuple[str, bytes]]:
        consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{self.broker.plain.port}", "group.id": "unused"})
        consumer.assign([TopicPartition("dlq.jobs", 0, 0)])
        found = []
        for letter in consumer.consume(self.broker.end("dlq.jobs"), 60):
            place = [dict(letter.headers())[f"__dlq.errors.{name}"].decode() for name in ("topic", "partition", "offset")]
            found.append(("-".join(place), letter.value() or b""))
        consumer.close()
        return sorted(found)

    def check(self) -> None:
        expected = {job_id: [job] * ATTEMPTS[kind_of(job)] for job_id, job in self.jobs.items()}
        wrong = {job_id: found for job_id, found in self.service.attempts.items() if found != expected.get(job_id)}
        assert not wrong, f"jobs have run too often or too seldom: {wrong}"
        dead = sorted((job_id, job) for job_id, job in self.jobs.items() if kind_of(job) in DEAD)
        wait_for("the dead letters are written", lambda: self.broker.end("dlq.jobs") >= len(dead))
        assert self.dead_letters() == dead


def work_beside_a_busy_worker(queue: Queue, chance: random.Random, locked: int) -> None:
    """All jobs finish but the `locked` ones of the busy worker."""
    for partition in range(PARTITIONS):
        kinds = [b"ok"] * 8 + [b"bad", b"flaky", b"down"]
        chance.shuffle(kinds)
        queue.send([kind + b" " + chance.randbytes(20) for kind in kinds] + [b""], partition)
    queue.wait_until_left(locked)


def stop_during_the_job(queue: Queue, busy: Worker) -> None:
    busy.process.terminate()
    # A worker that does not wait for its job exits in this time.
    time.sleep(1)
    assert busy.process.poll() is None, "the worker has not waited for its job"
    queue.service.may_finish.set()
    busy.wait_for_clean_exit()
    queue.wait_until_left(0)


def lose_the_lock(queue: Queue, worker: Worker, extends_locks: bool) -> None:
    """The worker's process stands still until another member has got its job."""
    assert FAILED_ACKNOWLEDGEMENT not in worker.log()
    queue.broker.configure(GROUP, {LOCK: SHORT_LOCK_MS})
    # A fetch that has begun earlier may still have the long lock.
    queue.send([b"ok"])
    queue.wait_until_left(0)
    queue.begin_slow_job()
    other = Session(queue.broker, GROUP, TOPIC)
    if extends_locks:
        assert not other.fetch(wait_ms=SHORT_LOCK_MS + 1_000), "the lock was not extended"
    worker.pause()
    queue.broker.configure(GROUP, {LOCK: LONG_LOCK_MS})
    taken = other.take(1)
    queue.service.may_finish.set()
    worker.resume()
    wait_for("the worker reports the failed acknowledgement", lambda: FAILED_ACKNOWLEDGEMENT in worker.log())
    other.acknowledge(dict.fromkeys(taken, ACCEPT))
    other.close()
    queue.send([b"ok"])
    queue.wait_until_left(0)


def test(language: str, home: pathlib.Path, seed: int) -> None:
    home.mkdir()
    command = build(language, home)
    http = f"127.0.0.1:{free_port()}"
    settings = [f"klamm.rest.listeners=http://{http}"] if language == "js" else []
    with Dev(settings) as node, Broker(node.bootstrap) as broker, Service() as service:
        create_queue(node.bootstrap)
        broker.configure(GROUP, {"klamm.share.retry.backoff.ms": 20, LOCK: LONG_LOCK_MS})
        queue = Queue(broker, service)
        variables = {"BOOTSTRAP_SERVERS": node.bootstrap, "SERVICE_URL": service.url,
                     "QUEUE_URL": f"http://{http}/queues/{TOPIC}/{GROUP}"}
        with Worker(command, variables, home / "first.log") as first:
            queue.begin_slow_job(b"ok")
            with Worker(command, variables, home / "second.log") as second:
                # librdkafka locks the whole batch, and gives the second job back when it stops.
                work_beside_a_busy_worker(queue, random.Random(seed), locked=2 if language == "python" else 1)
                stop_during_the_job(queue, first)
                lose_the_lock(queue, second, extends_locks=language == "js")
                second.process.terminate()
                second.wait_for_clean_exit()
        queue.check()
    print(f"guide: the {language} workers have made {sum(map(len, service.attempts.values()))} attempts at {len(queue.jobs)} jobs")


def run(home: pathlib.Path, seed: int) -> None:
    # The tests mostly wait for locks to end.
    with concurrent.futures.ThreadPoolExecutor(len(LANGUAGES)) as pool:
        for result in [pool.submit(test, language, home / language, seed) for language in LANGUAGES]:
            result.result()
