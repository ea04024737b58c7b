"""Producers with transactional ids: in order, out of order, fenced, with partitions and groups of others."""
import time

from batches import batch

from .common import every, new_topic, until_led, until_there

MASKED = {
    # A transaction begins at another time, and producers have other ids.
    "transaction_start_time_ms": lambda time_ms: "<time>" if time_ms > 0 else time_ms,
    "producer_id": lambda producer_id: "<producer id>" if producer_id >= 0 else producer_id,
}
SORTED_BY = {"transaction_states": ("transactional_id",), "topic_results": ("name",), "results_by_topic": ("name",),
             "results_by_partition": ("partition_index",), "markers": ("topics",)}
TRANSACTIONAL = 16
# The first versions of the protocol in which each transaction has a new epoch.
NEW_PRODUCE, NEW_END, NEW_OFFSETS = 12, 5, 5
UNKNOWN_ID, GROUP = 987_654_321, "group"


class Producer:
    """A transactional id with what its requests need."""

    def __init__(self, name):
        self.name, self.id, self.epoch, self.sequence = name, -1, -1, 0

    def identity(self, **changed):
        return {"transactional_id": self.name, "producer_id": self.id, "producer_epoch": self.epoch} | changed

    def init(self, label=None, version=5):
        answer = yield label, "InitProducerId", version, {"transactional_id": self.name,
                                                          "transaction_timeout_ms": 60_000}
        if answer["error_code"] in (14, 15, 16, 51):
            time.sleep(0.05)
            yield from self.init(label and None, version)
            return
        assert answer["error_code"] == 0, answer
        self.id, self.epoch, self.sequence = answer["producer_id"], answer["producer_epoch"], 0

    def add(self, label, version=3, partitions=(0,), **changed):
        return (yield label, "AddPartitionsToTxn", version, self.identity(**changed) | {"topics": [
            {"name": "txn", "partitions": list(partitions)}]})

    def send(self, label, version, **changed):
        name = changed.pop("transactional_id", self.name)
        who = {"producer_id": self.id, "epoch": self.epoch, "sequence": self.sequence} | changed
        answer = yield label, "ProduceInTransaction", version, {"transactional_id": name, "topics": [
            {"name": "txn", "partitions": [{"index": 0, "records": transactional([1_700_000_000_000], **who)}]}]}
        if answer and answer["topics"][0]["partitions"][0]["error_code"] == 0:
            self.sequence += 1
        return answer

    def end(self, label, version, committed=True, **changed):
        answer = yield label, "EndTxn", version, self.identity(**changed) | {"committed": committed}
        if version >= NEW_END and answer["error_code"] == 0:
            self.id, self.epoch, self.sequence = answer["producer_id"], answer["producer_epoch"], 0
        yield from self.until_ended()

    def until_ended(self):
        """Markers are written after the response."""
        for _ in range(400):
            answer = yield None, "DescribeTransactions", 0, {"transactional_ids": [self.name]}
            if not answer["transaction_states"][0]["transaction_state"].startswith("Prepare"):
                return
            time.sleep(0.02)
        raise AssertionError(f"the transaction of {self.name} does not end")

    def describe(self, label):
        yield label, "DescribeTransactions", 0, {"transactional_ids": [self.name]}


def transactional(timestamps, producer_id, epoch, sequence):
    return batch(timestamps, producer_id, epoch, sequence, attributes=TRANSACTIONAL)


def ready():
    yield None, "CreateTopics", 7, {"topics": [new_topic("txn", 3)], "timeout_ms": 10_000}
    yield from until_there("txn")
    yield from until_led("txn")
    for key_type, key in ((0, GROUP), (1, "any")):
        for _ in range(400):
            answer = yield None, "FindCoordinator", 3, {"key": key, "key_type": key_type}
            if answer["error_code"] == 0:
                break
            time.sleep(0.05)
    yield from Producer("first").init()


def initialized():
    for version in every("InitProducerId"):
        producer = Producer(f"init-{version}")
        yield from producer.init("new", version)
        yield from producer.init("again", version)
        for label, changed in [("empty id", {"transactional_id": ""}), ("no timeout", {"transaction_timeout_ms": 0}),
                               ("long timeout", {"transaction_timeout_ms": 900_001})]:
            yield label, "InitProducerId", version, {"transactional_id": producer.name,
                                                     "transaction_timeout_ms": 60_000} | changed
        if version < 3:
            continue
        for label, producer_id, epoch in [
                ("continues", producer.id, producer.epoch), ("continues again", producer.id, producer.epoch),
                ("continues with an old epoch", producer.id, 0), ("continues with a new epoch", producer.id, 9),
                ("continues as another", UNKNOWN_ID, producer.epoch), ("without an epoch", producer.id, -1)]:
            yield label, "InitProducerId", version, {
                "transactional_id": producer.name, "transaction_timeout_ms": 60_000, "producer_id": producer_id,
                "producer_epoch": epoch}


def partitions_added():
    for version in every("AddPartitionsToTxn", until=3):
        producer = Producer(f"add-{version}")
        yield from producer.add("unknown id", version)
        yield from producer.init()
        yield from producer.init()
        yield from producer.describe(f"before, {version}")
        yield from producer.add("one", version)
        yield from producer.add("again, and another", version, (0, 1))
        yield from producer.describe(f"after, {version}")
        yield from producer.add("one of two does not exist", version, (0, 9))
        yield from producer.add("empty id", version, transactional_id="")
        yield from producer.add("other producer", version, producer_id=UNKNOWN_ID)
        yield from producer.add("old epoch", version, producer_epoch=0)
        yield from producer.add("new epoch", version, producer_epoch=5)
        yield "internal topic", "AddPartitionsToTxn", version, producer.identity() | {"topics": [
            {"name": "__consumer_offsets", "partitions": [0]}]}
        yield from producer.end(None, 4, committed=False)
    for version in every("AddPartitionsToTxn", since=4):
        producer = Producer(f"add-{version}")
        yield from producer.init()
        for verify_only in (True, False, True):
            yield f"of a broker, {verify_only}", "AddPartitionsToTxn", version, {"transactions": [
                producer.identity(verify_only=verify_only, topics=[{"name": "txn", "partitions": [0, 1]}])]}
        yield "several", "AddPartitionsToTxn", version, {"transactions": [
            producer.identity(verify_only=True, topics=[{"name": "txn", "partitions": [1, 2]}]),
            producer.identity(transactional_id="unknown", topics=[{"name": "txn", "partitions": [0]}])]}
        yield from producer.end(None, 4, committed=False)


def records_sent():
    for version in every("ProduceInTransaction"):
        is_new = version >= NEW_PRODUCE
        producer = Producer(f"send-{version}")
        yield from producer.init()
        yield from producer.init()
        if not is_new:
            yield from producer.send("not added", version)
            yield from producer.add(None)
        yield from producer.send("first", version)
        yield from producer.send("second", version)
        yield from producer.send("a gap", version, sequence=7)
        yield from producer.send("again", version, sequence=0)
        yield from producer.send("old epoch", version, epoch=0)
        yield from producer.send("other producer", version, producer_id=UNKNOWN_ID)
        yield from producer.send("other id", version, transactional_id="other", producer_id=UNKNOWN_ID)
        yield from producer.send("without id", version, transactional_id=None)
        yield from producer.end(None, NEW_END if is_new else 4)
        if not is_new:
            yield from producer.send("after the end", version)
        yield from producer.send("a gap at first", version, sequence=3)


def transactions_ended():
    for version in every("EndTxn"):
        for committed in (True, False):
            producer = Producer(f"end-{version}-{committed}")
            how = "commit" if committed else "abort"
            yield from producer.end(f"{how} of an unknown id", version, committed)
            yield from producer.init()
            yield from producer.end(f"{how} without a transaction", version, committed)
            yield from producer.init()
            yield from producer.add(None)
            yield from producer.describe(f"open, {how} {version}")
            for label, changed in [("empty id", {"transactional_id": ""}), ("other producer", {"producer_id": UNKNOWN_ID}),
                                   ("old epoch", {"producer_epoch": 0}), ("new epoch", {"producer_epoch": 7})]:
                yield from producer.end(f"{how}, {label}", version, committed, **changed)
            before = producer.epoch
            yield from producer.end(how, version, committed)
            yield from producer.describe(f"ended, {how} {version}")
            yield from producer.end(f"{how} again", version, committed, producer_epoch=before)
            yield from producer.end(f"not {how} after it", version, not committed, producer_epoch=before)
            yield from producer.describe(f"at last, {how} {version}")


def offsets_committed():
    def offsets(producer, version, offset=5, partition=0, **changed):
        return "TxnOffsetCommit", version, producer.identity(group_id=GROUP, **changed) | {"topics": [
            {"name": "txn", "partitions": [{"partition_index": partition, "committed_offset": offset}]}]}

    def stored():
        return "OffsetFetch", 7, {"group_id": GROUP, "require_stable": True, "topics": [
            {"name": "txn", "partition_indexes": [0]}]}

    for version in every("AddOffsetsToTxn"):
        producer = Producer(f"group-{version}")
        ask = "AddOffsetsToTxn", version
        yield "unknown id", *ask, producer.identity(group_id=GROUP)
        yield from producer.init()
        yield from producer.init()
        yield "added", *ask, producer.identity(group_id=GROUP)
        yield "added again", *ask, producer.identity(group_id=GROUP)
        yield "old epoch", *ask, producer.identity(group_id=GROUP, producer_epoch=0)
        yield "other producer", *ask, producer.identity(group_id=GROUP, producer_id=UNKNOWN_ID)
        yield from producer.end(None, 4)
    for version in every("TxnOffsetCommit"):
        is_new = version >= NEW_OFFSETS
        producer = Producer(f"offsets-{version}")
        yield from producer.init()
        yield from producer.init()
        for committed in (True, False):
            if not is_new:
                yield f"not added, {committed}", *offsets(producer, version)
                yield None, "AddOffsetsToTxn", 3, producer.identity(group_id=GROUP)
            yield f"added, {committed}", *offsets(producer, version, 10 * version + committed)
            yield f"no such partition, {committed}", *offsets(producer, version, partition=9)
            yield f"old epoch, {committed}", *offsets(producer, version, producer_epoch=0)
            if version >= 3:
                yield f"unknown member, {committed}", *offsets(producer, version, member_id="m",
                                                               generation_id_or_member_epoch=1)
            yield f"open, {version} {committed}", *stored()
            yield from producer.end(None, NEW_END if is_new else 4, committed)
            yield f"ended, {version} {committed}", *stored()


def markers_written():
    def marker(producer, version, index=0, **changed):
        return {"producer_id": producer.id, "producer_epoch": producer.epoch, "transaction_result": False,
                "coordinator_epoch": 0, "topics": [{"name": "txn", "partition_indexes": [index]}]} | (
                    {"transaction_version": 0} if version >= 2 else {}) | changed

    for version in every("WriteTxnMarkers"):
        producer = Producer(f"marker-{version}")
        yield from producer.init()
        yield from producer.init()
        yield from producer.add(None)
        yield from producer.send(None, 11)
        for label, changed in [("no such partition", {"index": 9}), ("old epoch", {"producer_epoch": 0}),
                               ("abort", {}), ("abort again", {}), ("old coordinator", {"coordinator_epoch": -1})]:
            yield label, "WriteTxnMarkers", version, {"markers": [marker(producer, version, **changed)]}
        if version >= 2:
            yield from producer.send(None, 11)
            for label, epoch in [("same epoch", 0), ("next epoch", 1), ("next epoch again", 1)]:
                changed = {"producer_epoch": producer.epoch + epoch, "transaction_version": 2}
                yield f"new protocol, {label}", "WriteTxnMarkers", version, {
                    "markers": [marker(producer, version, **changed)]}
    yield "none", "WriteTxnMarkers", 2, {}


def transactions_listed():
    for label, version, filters in [
            ("all", 0, {}), ("ended", 0, {"state_filters": ["CompleteCommit"]}),
            ("unknown states", 1, {"state_filters": ["Odd", "Ongoing"]}),
            ("another producer", 1, {"producer_id_filters": [UNKNOWN_ID]}),
            ("long ones", 1, {"duration_filter": 3_600_000}), ("pattern", 2, {"transactional_id_pattern": "end-[45].*"}),
            ("part of the ids", 2, {"transactional_id_pattern": "end"}),
            ("empty pattern", 2, {"transactional_id_pattern": ""}), ("bad pattern", 2, {"transactional_id_pattern": "("})]:
        yield label, "ListTransactions", version, filters
    # The answers of re2j are in interop/protocol/golden; these show that the API uses its syntax.
    for pattern in (r"\Qend-\E.*", r"end-[\d&&[^4]]+.*", r"\p{Alpha}.*", r"(?=end).*", r"(e+)+\1"):
        yield f"pattern {pattern}", "ListTransactions", 2, {"transactional_id_pattern": pattern}
    yield "unknown and empty ids", "DescribeTransactions", 0, {"transactional_ids": ["unknown", ""]}


CHAPTERS = [ready, initialized, partitions_added, records_sent, transactions_ended, offsets_committed, markers_written,
            transactions_listed]
