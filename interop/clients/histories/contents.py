"""What producers write to a topic. The histories of journeys.py begin with one of these."""
import dataclasses
from collections.abc import Callable

from topic import GZIP, Topic

# Seven batches of `keys` fill a segment.
SEGMENT_BYTES = 8192
# More than any of the clients requests for a partition by default, which is 1 MiB or less, except for rskafka.
LARGE_BYTES = 1_100_000


@dataclasses.dataclass(frozen=True)
class Content:
    write: Callable[[Topic], None]
    is_compacted: bool = False
    # Whether compaction continues until all tombstones and markers have expired.
    expires: bool = False
    deletes: bool = False
    segment_bytes: int = SEGMENT_BYTES
    # The size of a batch that closes the last segment of this content.
    filler_bytes: int = SEGMENT_BYTES


def keys(prefix: str, count: int = 5) -> list[str]:
    return [f"{prefix}-{number}" for number in range(count)]


def epochs(topic: Topic) -> None:
    """Each of three leaders begins with more than a segment of which nothing survives."""
    for leader in range(3):
        topic.change_leader()
        for _ in range(16):
            topic.write(keys("price"))
        topic.write(keys(f"leader-{leader}", 2))


def lost_epoch(topic: Topic) -> None:
    """Nothing survives of two successive epochs between others, and of the first batch of the last one."""
    topic.write(keys("first"))
    for _ in range(3):
        topic.change_leader()
        for _ in range(9):
            topic.write(keys("price"))


def epoch_before_large(topic: Topic) -> None:
    """The first batch of an epoch does not survive, and the next one does not fit into a fetch together with it."""
    topic.write(keys("first"))
    topic.change_leader()
    topic.write(keys("price"))
    topic.write(["large"], LARGE_BYTES)
    topic.write(keys("price"))


def thinned(topic: Topic) -> None:
    """Batches with and without compression lose their first, middle or last records. Tombstones stay."""
    for codec in (0, GZIP):
        for lost in (slice(0, 2), slice(2, 3), slice(3, 5)):
            batch = keys(f"{codec}-{lost.start}")
            topic.write(batch, codec=codec)
            topic.write(batch[lost], None if lost.start == 2 else 200)
        topic.change_leader()
    # The last batch of a segment loses its last records, so the next fetch begins inside it.
    topic.write(keys("last"))
    topic.roll()
    topic.write(keys("last")[3:])


def ended_producers(topic: Topic) -> None:
    """The last batch of each idempotent producer stays without its records, between batches that have some."""
    for number in range(4):
        producer = topic.producer()
        topic.write(keys("price"), by=producer)
        topic.write(keys(f"after-{number}", 1), 20)
        if number % 2:
            topic.change_leader()


def ended_producers_alone(topic: Topic) -> None:
    """The same, but nothing else survives in the segments of these batches."""
    for _ in range(3):
        producer = topic.producer()
        for _ in range(10):
            topic.write(keys("price"), by=producer)
        topic.change_leader()


def transactions(topic: Topic) -> None:
    """Committed and aborted transactions overlap, span segments and leaders, and begin epochs. The log ends with an abort."""
    first, second = topic.producer(transactional=True), topic.producer(transactional=True)
    for number in range(3):
        for _ in range(9 if number == 1 else 1):
            topic.write(keys("price"), by=first)
        topic.write(keys(f"order-{number}"), by=second)
        topic.write(keys(f"plain-{number}", 2))
        topic.change_leader()
        topic.end_transaction(first, commit=number == 2)
        topic.end_transaction(second, commit=number != 2)
    topic.write(keys("order-0", 2), None, by=second)
    topic.end_transaction(second, commit=True)
    topic.change_leader()
    topic.write(keys("price"), by=first)
    topic.end_transaction(first, commit=False)


def deleted(topic: Topic) -> None:
    """The log starts in the middle of a compressed batch of its second segment."""
    for number in range(10):
        topic.write(keys(f"old-{number}"))
    topic.change_leader()
    topic.write(keys("split"), codec=GZIP)
    start = topic.end - 2
    for number in range(10):
        topic.write(keys(f"new-{number}"))
    topic.delete_before(start)


def deleted_in_transaction(topic: Topic) -> None:
    """The log starts in the middle of a batch of an aborted transaction."""
    producer = topic.producer(transactional=True)
    for commit in (False, True):
        for number in range(2):
            topic.write(keys(f"{commit}-{number}"), by=producer)
        topic.end_transaction(producer, commit)
    topic.delete_before(topic.start + 7)


def large(topic: Topic) -> None:
    """A batch of many records and one of a single record exceed the size of a fetch. The first begins the log."""
    topic.write(keys("many", 110), LARGE_BYTES // 110)
    topic.change_leader()
    topic.write(keys("small"))
    topic.write(["large"], LARGE_BYTES)


# Room for one large batch and the small ones around it, but not for a filler after them.
LARGE_SEGMENT_BYTES, FILLER_BYTES = LARGE_BYTES + 20_000, 30_000
CONTENTS = {
    "epochs": Content(epochs, is_compacted=True),
    "lost-epoch": Content(lost_epoch, is_compacted=True),
    "epoch-before-large": Content(epoch_before_large, is_compacted=True, segment_bytes=LARGE_SEGMENT_BYTES, filler_bytes=FILLER_BYTES),
    "thinned": Content(thinned, is_compacted=True),
    "ended-producers": Content(ended_producers, is_compacted=True),
    "ended-producers-alone": Content(ended_producers_alone, is_compacted=True),
    "compacted-transactions": Content(transactions, is_compacted=True),
    "expired-transactions": Content(transactions, is_compacted=True, expires=True),
    "transactions": Content(transactions),
    "deleted": Content(deleted, deletes=True),
    "deleted-in-transaction": Content(deleted_in_transaction, deletes=True),
    "large": Content(large, segment_bytes=LARGE_SEGMENT_BYTES, filler_bytes=FILLER_BYTES),
}
