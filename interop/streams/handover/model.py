"""What each output and changelog must contain for an input, computed without Kafka Streams."""
import collections
import struct
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from workload import Input

APPLICATION = "shop"
WINDOW_MS, GAP_MS, GRACE_MS = 30_000, 5_000, 5_000
PAY_MS, PAY_GRACE_MS = 20_000, 180_000


class Row(NamedTuple):
    key: bytes
    value: bytes | None
    # 0 in the topics of UNTIMED.
    time: int


Topics = dict[str, list[Row]]


def changelog(store: str) -> str:
    return f"{APPLICATION}-{store}-changelog"


JOIN_WINDOWS = (changelog("paid-this-join-store"), changelog("paid-outer-other-join-store"))
SUBSCRIPTIONS = changelog("homes-subscription-store")
RESIDENTS = ("city-residents", changelog("residents"))
# Every record counts in these topics; in the others, the last one of each key.
STREAMS = ("window-counts", "titled", "numbered", "paid-orders", *JOIN_WINDOWS)
# Their timestamps depend on which updates a cache has combined.
UNTIMED = (*RESIDENTS, "mayors", SUBSCRIPTIONS)


def i64(*numbers: int) -> bytes:
    return struct.pack(f">{len(numbers)}q", *numbers)


def sized(text: str) -> bytes:
    return struct.pack(">i", len(text)) + text.encode()


def row(key: str, value: str | None, time: int = 0) -> Row:
    return Row(key.encode(), (value or "").encode(), time)


def counted(keys: Iterable[tuple[bytes, int]]) -> list[Row]:
    """The number of times that each key occurs, with its latest time."""
    times = collections.defaultdict(list)
    for key, time in keys:
        times[key].append(time)
    return [Row(key, i64(len(found)), max(found)) for key, found in times.items()]


def window_start(time: int) -> int:
    return time - time % WINDOW_MS


def sessions(visits: list[Input]) -> Iterator[Row]:
    of_visitor: dict[str, list[list[int]]] = collections.defaultdict(list)
    for visit in visits:
        known = of_visitor[visit.key]
        if not known or visit.time - known[-1][-1] > GAP_MS:
            known.append([])
        known[-1].append(visit.time)
    for visitor, known in of_visitor.items():
        yield from (Row(visitor.encode() + i64(times[-1], times[0]), i64(len(times)), times[-1]) for times in known)


def numbered(visits: list[Input]) -> Iterator[Row]:
    numbers: collections.Counter[str] = collections.Counter()
    for visit in visits:
        numbers[visit.key] += 1
        yield Row(visit.key.encode(), i64(numbers[visit.key]), visit.time)


def of_visits(visits: list[Input], titles: dict[str, Input]) -> Topics:
    counts = counted(((visit.value or "").encode(), visit.time) for visit in visits)
    windows = counted((visit.key.encode() + i64(window_start(visit.time)), visit.time) for visit in visits)
    closed = visits[-1].time - GRACE_MS
    return {
        "page-counts": counts, changelog("counts"): counts,
        "window-counts": [window for window in windows if window_start(window.time) + WINDOW_MS <= closed],
        changelog("windows"): [window._replace(key=window.key + bytes(4)) for window in windows],
        "session-counts": list(sessions(visits)), changelog("sessions"): list(sessions(visits)),
        "titled": [row(visit.key, titles[visit.value].value, visit.time) for visit in visits if visit.value in titles],
        "numbered": list(numbered(visits)),
        changelog("numbers"): counted((visit.key.encode(), visit.time) for visit in visits),
    }


def of_orders(orders: list[Input], payments: list[Input]) -> Topics:
    paid, waiting = [], []
    for order in orders:
        found = [each for each in payments if each.key == order.key and 0 <= each.time - order.time <= PAY_MS]
        paid += [row(order.key, f"{order.value}/{payment.value}", payment.time) for payment in found]
        if not found and order.time + PAY_MS + PAY_GRACE_MS < orders[-1].time:
            paid.append(row(order.key, f"{order.value}/unpaid", order.time))
        elif not found:
            # A list with one value of the left side.
            value = b"\1" + struct.pack(">i", 1) + sized(f"\1{order.value}")
            waiting.append(Row(i64(order.time) + b"\1" + order.key.encode(), value, order.time))
    stored = {topic: [row(each.key, each.value, each.time)._replace(key=each.key.encode() + i64(each.time))
                      for each in side] for topic, side in zip(JOIN_WINDOWS, (orders, payments))}
    return {"paid-orders": paid, changelog("paid-left-shared-join-store"): waiting, **stored}


def of_users(users: dict[str, Input], plans: dict[str, Input], cities: dict[str, Input]) -> Topics:
    homes = {user: record.value or "" for user, record in users.items()}
    tables = {"users": users, "plans": plans, "cities": cities}
    return {
        **{changelog(name): [row(each.key, each.value, each.time) for each in rows.values()]
           for name, rows in tables.items()},
        **dict.fromkeys(RESIDENTS, counted((city.encode(), 0) for city in homes.values())),
        "profiles": [row(user, f"{city}/{plans[user].value}", max(users[user].time, plans[user].time))
                     for user, city in homes.items() if user in plans],
        "mayors": [row(user, f"{city}/{cities[city].value}") for user, city in homes.items()],
        SUBSCRIPTIONS: [Row(sized(city) + user.encode(), b"", 0) for user, city in homes.items()],
    }


def expected(records: list[Input]) -> Topics:
    def stream(topic: str) -> list[Input]:
        return [record for record in records if record.topic == topic]

    def table(topic: str) -> dict[str, Input]:
        latest = {record.key: record for record in stream(topic)}
        return {key: record for key, record in latest.items() if record.value is not None}

    return (of_visits(stream("visits"), table("titles")) | of_orders(stream("orders"), stream("payments"))
            | of_users(table("users"), table("plans"), table("cities")))
