"""Clients that register schemas at all nodes at once, and the check of what they were told."""
import collections
import http.client
import itertools
import json
import random
import threading
import time
from typing import Any, Self

from registries import Client
from wait import wait_for

# Few, so that clients compete for the next version.
SUBJECTS = ("a", "b", "c")
UNREACHABLE = (OSError, http.client.HTTPException)


def schema(name: str) -> str:
    return json.dumps({"type": "fixed", "name": name, "size": 1}, separators=(",", ":"))


class Load:
    """Runs within `with`. Each client uses one node, and reads each new id at once from another."""

    def __init__(self, urls: list[str]) -> None:
        self.urls, self.stopping = urls, threading.Event()
        # Subject, name of the schema, id.
        self.acknowledged: list[tuple[str, str, int]] = []
        self.wrong: list[object] = []
        self.failures: collections.Counter[str] = collections.Counter()
        self.threads = [threading.Thread(target=self.work, args=(number, url), daemon=True)
                        for number, url in enumerate(urls * 2)]

    def work(self, number: int, url: str) -> None:
        for count in itertools.takewhile(lambda _: not self.stopping.wait(0.02), itertools.count()):
            try:
                self.register(url, f"s{self.urls[0].rsplit(':', 1)[1]}_{number}_{count}")
            except UNREACHABLE as error:
                self.failures[type(error).__name__] += 1
                time.sleep(0.2)

    def register(self, url: str, name: str) -> None:
        subject = random.choice(SUBJECTS)
        status, answer = Client(url).call("POST", f"/subjects/{subject}/versions", {"schema": schema(name)})
        if status != 200:
            self.failures[str(answer["error_code"])] += 1
            self.wrong += [(url, name, answer)] if status != 500 else []
            return
        self.acknowledged.append((subject, name, answer["id"]))
        status, found = Client(random.choice(self.urls), seconds=1).call("GET", f"/schemas/ids/{answer['id']}")
        if status != 500 and (status != 200 or json.loads(found["schema"])["name"] != name):
            self.wrong.append((name, answer, found))

    def progress(self, what: str, count: int = 20) -> None:
        """Waits for further acknowledgements."""
        begin, goal = time.monotonic(), len(self.acknowledged) + count
        wait_for(f"schemas are registered {what}", lambda: len(self.acknowledged) >= goal)
        print(f"  {count} schemas {what}: {time.monotonic() - begin:.1f} s", flush=True)

    def __enter__(self) -> Self:
        wait_for("a writer", lambda: Client(self.urls[0]).ok("PUT", "/config", {"compatibility": "NONE"}), retried=AssertionError)
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.stopping.set()
        for thread in self.threads if kind is None else ():
            thread.join()

    def listing(self) -> list[Any] | None:
        """All versions, if all nodes have the same."""
        first, *others = (Client(url).ok("GET", "/schemas?limit=1000000") for url in self.urls)
        return first if all(other == first for other in others) else None

    def check(self, records: list[tuple[Any, Any]]) -> None:
        """`records` are keys and values of the whole topic: they also show what a later record has replaced."""
        assert not self.wrong, self.wrong[:5]
        listed = wait_for("all nodes agree", self.listing, 30)
        stored = {(it["subject"], json.loads(it["schema"])["name"], it["id"]) for it in listed}
        assert stored.issuperset(self.acknowledged), f"lost: {set(self.acknowledged) - stored}"
        written = [value for key, value in records if key["keytype"] == "SCHEMA"]
        assert [value["id"] for value in written] == list(range(1, len(listed) + 1)), "ids are repeated or missing"
        for subject in SUBJECTS:
            versions = [value["version"] for value in written if value["subject"] == subject]
            assert versions == list(range(1, len(versions) + 1)), f"versions of {subject} are repeated or missing"
        print(f"  {len(self.acknowledged)} acknowledged, {len(listed)} stored; failed requests: {dict(self.failures)}")
