"""Compares what a cluster has after a restore with the acknowledgements, and with a plain computation."""
from collections import Counter
from collections.abc import Iterable
from typing import Any, NamedTuple

from kafka.record.memory_records import MemoryRecords

from brokers import Brokers
from disaster import sales
from disaster.load import Progress, is_aborted
from disaster.topics import CHANGELOG, LINES, PARTITIONS, REPARTITION, SALES, TOTALS, TRANSFERS, Contents, Entry, group_offsets
from registries import Client


class History(NamedTuple):
    """What the clients of the old cluster have seen, and when."""
    sales: list[tuple[float, Entry]]
    transfers: list[tuple[float, int]]
    progress: list[Progress]


def numbers(entries: Iterable[Entry]) -> Counter[int]:
    return Counter(entry.number for entry in entries)


def check_sales(registry: Client, contents: Contents) -> None:
    assert set(numbers(contents[SALES]).values()) == {1}, "a sale is stored twice, or there is none"
    for entry in contents[SALES]:
        sales.check(registry, entry.number, entry.value)


def check_point(history: History, point_ms: int, contents: Contents, restored: Progress) -> None:
    """Everything that was acknowledged before the recovery point is there."""
    stored = {entry.number: entry for entry in contents[SALES]}
    for time_ms, entry in history.sales:
        found = stored.get(entry.number)
        assert found or time_ms >= point_ms, f"{entry} is lost, although it is {point_ms - time_ms:.0f} ms older than the point"
        # The acknowledgement of a repeated batch may have no offset.
        assert found in (None, entry) or entry.offset is None, f"{entry} has become {found}"
    transfers = numbers(contents[TRANSFERS])
    incomplete = [number for time_ms, number in history.transfers if time_ms < point_ms and transfers[number] != PARTITIONS]
    assert not incomplete, f"transfers before the point are incomplete: {incomplete}"
    assert not any(map(is_aborted, transfers)), "an aborted transfer is visible"
    before = [it for it in history.progress if it.time_ms < point_ms][-1]
    assert all(restored.ends[place] >= end for place, end in before.ends.items()), f"records are lost: {before}, {restored}"
    assert all(restored.group[place] >= offset for place, offset in before.group.items()), f"commits are lost: {before}, {restored}"
    assert all(offset <= restored.ends[place] for place, offset in restored.group.items()), f"the group is ahead: {restored}"


def check_incomplete_transactions(brokers: Brokers, report: Any, contents: Contents) -> int:
    """The report names the producer and partition of each visible record whose transaction lacks another one. Returns the
    number of these records."""
    transfers = numbers(contents[TRANSFERS])
    parts = [entry for entry in contents[TRANSFERS] if transfers[entry.number] != PARTITIONS]
    # Streams writes a result and the change of its state in one transaction.
    unpaired = numbers(contents[TOTALS]).keys() ^ numbers(contents[CHANGELOG]).keys()
    parts += [entry for entry in contents[TOTALS] + contents[CHANGELOG] if entry.number in unpaired]
    named = {(it["topic"], it["partition"], it["producer_id"]) for it in report["later_transactions"]}
    for entry in parts:
        producer_id = MemoryRecords(brokers.fetch(*entry.place, entry.offset)).next_batch().producer_id
        assert (*entry.place, producer_id) in named, f"the report omits the incomplete transaction of {producer_id} with {entry}"
    return len(parts)


def expected_work(restored: Contents, start: Progress, all_sales: list[Entry]) -> Counter[int]:
    """How often Streams must add each sale in the new cluster: once for each record after the offsets of its group."""
    return numbers(entry for entry in all_sales + restored[REPARTITION] if entry.offset >= start.group[entry.place])


def has_read(brokers: Brokers, entries: list[Entry]) -> bool:
    offsets = group_offsets(brokers)
    return all(entry.offset < offsets[entry.place] for entry in entries)


def sums(counts: Counter[int]) -> Counter[int]:
    """The plain computation: the sum of each shop."""
    found: Counter[int] = Counter()
    for sale in map(sales.sale, counts.elements()):
        found[sale["shop"]] += sale["amount"]
    return found


def check_totals(restored: Contents, start: Progress, final: Contents) -> str:
    """The sums differ from the plain computation by exactly the work after the recovery point. Describes the difference."""
    plain = numbers(final[SALES])
    work = expected_work(restored, start, final[SALES])
    for topic in (TOTALS, CHANGELOG):
        before, after = numbers(restored[topic]), numbers(final[topic])
        assert set(before.values()) == {1}, f"{topic} has a result twice before the application continues"
        assert not plain - after, f"{topic} lacks the sales {sorted(plain - after)}"
        assert after == before + work, f"{topic} lacks {before + work - after}, and should not have {after - before - work}"
    counted = numbers(restored[CHANGELOG]) + work
    totals = {int(entry.key): int(entry.value.split()[1]) for entry in final[TOTALS]}
    assert totals == sums(counted), f"the sums are {totals} instead of {sums(counted)}"
    times = Counter(counted[number] for number in plain)
    return (f"of {len(plain):,} sales, {times[1]:,} count once, {times[2]} twice and {times[3]} three times; "
            f"{len(counted.keys() - plain.keys())} lost ones count too; the sum is {sum(totals.values()):,} "
            f"instead of {sums(plain).total():,}")


def check_lines(final: Contents, count: int) -> str:
    found = numbers(final[LINES])
    assert found.keys() == set(range(count)), f"the connector has skipped the lines {sorted(set(range(count)) - found.keys())}"
    assert found[0] == 1, "the connector has lost its offset"
    return f"the connector has repeated {found.total() - count} of {count:,} lines"
