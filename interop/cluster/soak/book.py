"""Records what is written at each offset and compares it with every acknowledgement and every read.

A record contains its writer and its number, from which its content can be generated again. One consumer, the auditor,
reads each topic from its first record and stores a fingerprint for every offset. Acknowledgements and reads of other
clients are compared with this entry, at once or when the auditor reaches the offset.
"""
import array
import collections
import random
import threading
import time
import traceback
import zlib

WORDS = ["gorge", "water", "rock", "brook", "ford", "mill", "bridge", "alp", "fir", "rain"]
TEXT = " ".join(random.Random(6).choices(WORDS, k=8000)).encode()
# Lengths of values; one in sixteen is larger than a page.
SIZES = (0, 20, 40, 60, 80, 100, 100, 150, 200, 250, 300, 400, 500, 700, 1000, 16000)
KEYS = 60


class Wrong(Exception):
    """The broker lost, changed or misplaced a record."""


def content(writer, number, keyed):
    """Key and value of the record with this writer and number."""
    head = b"%d %d %d " % (writer, number, keyed)
    chance = zlib.crc32(head)
    key = b"key-%d" % (chance // 7 % KEYS) if keyed else None
    start = chance % 4096
    return key, head + TEXT[start:start + SIZES[chance // 4096 % len(SIZES)]]


def check_content(key, value):
    """Checks the content of a record. Returns its writer and number."""
    try:
        writer, number, keyed = map(int, value.split(b" ", 3)[:3])
    except (ValueError, AttributeError):
        raise Wrong(f"not a record of the suite: {key} {value[:40]}") from None
    if content(writer, number, keyed) != (key or None, value):
        raise Wrong(f"changed: {key} {value[:40]}")
    return writer, number


def fingerprint(key, value):
    return hash((key or None, value)) & 0xFFFFFFFFFFFFFFFF


class Book:
    """The fingerprints of the topics that exist during the whole run. Every partition begins at offset 0."""

    def __init__(self, topics):
        self.lock = threading.Lock()
        self.entries = {(topic, p): array.array("Q") for topic, count in topics.items() for p in range(count)}
        self.claims = collections.defaultdict(list)
        self.newest, self.key_homes, self.written, self.seen = {}, {}, {}, collections.Counter()
        self.writers = 0

    def new_writer(self):
        with self.lock:
            self.writers += 1
            return self.writers

    def enter(self, topic, partition, offset, key, value):
        """Stores the next record of a partition; only the auditor calls this."""
        writer, number = check_content(key, value)
        with self.lock:
            entries = self.entries[topic, partition]
            if offset != len(entries):
                raise Wrong(f"{topic} {partition}: {offset} follows {len(entries) - 1}")
            if self.newest.get((writer, topic, partition), -1) >= number:
                raise Wrong(f"{topic} {partition} at {offset}: {number} of writer {writer} out of order or duplicated")
            self.newest[writer, topic, partition] = number
            if key and self.key_homes.setdefault((topic, key), partition) != partition:
                raise Wrong(f"{topic} at {offset}: {key} is in two partitions")
            self.seen[writer] += 1
            entries.append(fingerprint(key, value))
            claims = self.claims.pop((topic, partition, offset), ())
        for claimed, client in claims:
            self.compare(topic, partition, offset, claimed, client)

    def claim(self, topic, partition, offset, key, value, client):
        """Compares the record that a client has written or read at this offset."""
        claimed = fingerprint(key, value)
        with self.lock:
            if offset >= len(self.entries[topic, partition]):
                self.claims[topic, partition, offset].append((claimed, client))
                return
        self.compare(topic, partition, offset, claimed, client)

    def compare(self, topic, partition, offset, claimed, client):
        if self.entries[topic, partition][offset] != claimed:
            raise Wrong(f"{client}: another record is at {offset} of {topic} {partition}")

    def has_written(self, writer, count):
        """Stores the number of acknowledged records of a writer that has finished."""
        with self.lock:
            self.written[writer] = count

    def missing(self):
        """At the end of the run: lost records, and records that clients reported at offsets that do not exist."""
        with self.lock:
            lost = {w: (count, self.seen[w]) for w, count in self.written.items() if self.seen[w] != count}
            return lost, dict(list(self.claims.items())[:3])


class Coverage:
    """The offsets of a partition that were delivered, as intervals."""

    def __init__(self):
        self.intervals, self.delivered = [], 0

    def add(self, offset):
        self.delivered += 1
        intervals = self.intervals
        if intervals and offset == intervals[-1][1]:
            intervals[-1][1] += 1
            return
        for at, (start, end) in enumerate(intervals):
            if start <= offset < end:
                return
            if offset < start:
                intervals.insert(at, [offset, offset + 1])
                break
        else:
            intervals.append([offset, offset + 1])
        self.intervals = [intervals[0]]
        for start, end in intervals[1:]:
            if start <= self.intervals[-1][1]:
                self.intervals[-1][1] = max(end, self.intervals[-1][1])
            else:
                self.intervals.append([start, end])

    def is_whole(self, end):
        return self.intervals == ([[0, end]] if end else [])


class Errors:
    """Errors that clients received. Those that a rebalance may cause are counted separately."""

    def __init__(self):
        self.lock, self.examples = threading.Lock(), {}
        self.counts, self.allowed = collections.Counter(), collections.Counter()

    def add(self, part, error, detail=""):
        kind = f"{part}: {type(error).__name__ if isinstance(error, BaseException) else error}"
        with self.lock:
            self.counts[kind] += 1
            text = f"{time.strftime('%H:%M:%S')} {error} {detail}".strip()
            if isinstance(error, BaseException):
                text += "\n" + "".join(traceback.format_exception(error)[-3:])
            self.examples.setdefault(kind, text)

    def allow(self, part, kind):
        with self.lock:
            self.allowed[f"{part}: {kind}"] += 1
