"""The input, in rounds of one minute of event time. README.md explains why its results do not depend on timing."""
import random
import time
from typing import NamedTuple

PARTITIONS = 3
# Those that tasks read. The global table reads "titles".
INPUTS = ("visits", "orders", "payments", "users", "plans", "cities")
ROUND_MS = 60_000
# Maximum number of rounds that are written and not yet committed. The grace of the join is longer.
LEAD = 2
# Recent, because the changelogs of windows keep records for about a day.
START_MS = (int(time.time()) // 3600 - 6) * 3_600_000

PAGES = [f"page-{number}" for number in range(40)]
VISITORS = [f"visitor-{number}" for number in range(10)]
CUSTOMERS = [f"customer-{number}" for number in range(20)]
CITIES = [f"city-{number}" for number in range(8)]


class Input(NamedTuple):
    topic: str
    key: str
    value: str | None
    time: int


def beginning() -> list[Input]:
    """What is written before the application starts. Some pages have no title."""
    return ([Input("titles", page, page.upper(), START_MS) for page in PAGES[5:]]
            + [Input("cities", city, "first mayor", START_MS) for city in CITIES])


def round_of(number: int, seed: int) -> list[Input]:
    """Records with different and increasing times. Each round adds two users, and deletes one for good."""
    chance = random.Random(f"{seed} {number}")
    users = [f"user-{user}" for user in range(number + 1, 2 * number + 30)]
    records: list[tuple[str, str, str | None]] = [("users", f"user-{number}", None)]
    records += [("visits", chance.choice(VISITORS), chance.choice(PAGES)) for _ in range(60)]
    records += [("orders", chance.choice(CUSTOMERS), f"order-{number}-{each}") for each in range(30)]
    records += [("payments", chance.choice(CUSTOMERS), f"payment-{number}-{each}") for each in range(40)]
    records += [("users", chance.choice(users), chance.choice(CITIES)) for _ in range(12)]
    records += [("plans", chance.choice(users), f"plan-{number}-{each}") for each in range(8)]
    records.append(("cities", chance.choice(CITIES), f"mayor-{number}"))
    chance.shuffle(records)
    times = sorted(chance.sample(range(1, ROUND_MS), len(records)))
    return [Input(*record, START_MS + number * ROUND_MS + offset) for record, offset in zip(records, times)]


def ending(rounds: int) -> list[Input]:
    """Much later records in every partition, which close all earlier windows."""
    end = START_MS + (rounds + 10) * ROUND_MS
    return ([Input("visits", visitor, PAGES[0], end + number) for number, visitor in enumerate(VISITORS)]
            + [Input("orders", customer, "last order", end + number) for number, customer in enumerate(CUSTOMERS)])
