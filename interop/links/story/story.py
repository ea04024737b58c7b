"""Three teams move from Kafka one at a time, lose their site, and go back to it. README.md of the parent folder has the checks."""
import argparse
import contextlib
import json
import os
import pathlib
import subprocess
import time
from collections.abc import Callable
from typing import Any

from clusters import site_of
from link import klamm, recovery_point, succeed
from parts import run_parts
from places import APPLICATIONS, LINK, Campus
from reader import Reader
from registries import Client, Registry
from secured import Security, lines
from shop import ORDERS
from sites import rules
from teams import Data, Mail, Shop
from wait import PATIENCE, wait_for

RIGHTS = (rules(APPLICATIONS, "ALL Topic shop-*", "ALL Topic data-*", "ALL Topic mail-*", "READ Group *", "WRITE TransactionalId *")
          + rules(LINK, "READ,DESCRIBE_CONFIGS Topic *", "DESCRIBE,DESCRIBE_CONFIGS Group *"))
# Links do not copy these. Klamm reserves the topic of the schemas, so `*` does not cover it.
OF_CLUSTER = rules(LINK, "DESCRIBE Cluster kafka-cluster", "READ,DESCRIBE_CONFIGS Topic _schemas")
REVOKED = rules("reader", f"READ Topic {ORDERS}")
IDS = ("Zmlyc3Rfc2l0ZV9rbGFtbQ", "c2Vjb25kX3NpdGVfa2xhbQ", "dGhpcmRfc2l0ZV9rbGFtbQ")
ALL_TOPICS = ("--topic", "(shop|data|mail)-.*")
BACKUP_SECONDS = 2
# Number of results that each team must get between two steps.
STEP = 30


def with_backup(home: pathlib.Path) -> list[str]:
    return lines({"klamm.remote.storage.url": f"file://{home}/store", "klamm.remote.backup.topics": "all",
                  "klamm.remote.backup.interval.ms": BACKUP_SECONDS * 1000,
                  "klamm.remote.backup.secret": "the-secret-of-the-backup-in-this-story"})


class Story:
    def __init__(self, home: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.home, self.stack, self.reader = home, stack, stack.enter_context(Reader())
        self.security = Security(home / "certificates", [APPLICATIONS, LINK])
        self.shop, self.data, self.mail = Shop(home, self.reader), Data(home), Mail(self.reader)
        self.teams: tuple[Shop | Data | Mail, ...] = (self.shop, self.data, self.mail)
        stack.callback(self.shop.accounting.kill)
        # The times between which finished jobs may be forgotten.
        self.unsure = (0.0, 0.0)

    def open(self, name: str, cluster_id: str, settings: list[str] | None = None) -> Campus:
        campus = self.stack.enter_context(Campus(self.home / name, self.security, cluster_id, settings or ()))
        site_of(campus).grant(OF_CLUSTER)
        return campus

    def work(self) -> None:
        wanted = [team.progress() + STEP for team in self.teams]
        wait_for("all teams work", lambda: all(team.progress() >= least for team, least in zip(self.teams, wanted, strict=True)))

    def check(self, campus: Campus, step: str) -> None:
        self.work()
        self.shop.check()
        self.data.check(self.reader, campus.place().site, may_repeat=self.unsure[1] > 0)
        self.mail.check(self.unsure)
        print(f"  {step}: {len(self.shop.acknowledged)} orders, {self.data.input.count} lines, {len(self.mail.finished)} jobs", flush=True)

    def start_on_kafka(self) -> tuple[Campus, Registry]:
        kafka = self.stack.enter_context(Campus(self.home / "kafka", self.security, is_kafka=True))
        site = site_of(kafka)
        site.grant(RIGHTS + OF_CLUSTER + REVOKED)
        registry = Registry(self.home, "registry", kafka.bootstrap, lines(kafka.login().java(), "kafkastore."))
        self.stack.callback(registry.start().kill)
        kafka.registry = registry.url
        # The ids of the shop's schemas are not the first ones, which a new registry would assign too.
        Client(registry.url).register("other-value", '"string"')
        self.shop.create(site)
        self.data.create(site)
        self.mail.create(site, kafka)
        for team in self.teams:
            team.start(kafka)
        self.stack.callback(lambda: self.data.worker.kill())
        self.check(kafka, "on Kafka")
        return kafka, registry

    def move_from_kafka(self, first: Campus) -> None:
        """Each team has a link. That of the shop copies the schemas, which become writable last."""
        kafka, registry = self.start_on_kafka()
        links = {name: first.link_from(kafka, name, "--topic", f"{name}-.*", "--acls") for name in ("shop", "mail", "data")}
        moves: dict[str, Callable[[Campus], None]] = {
            "mail": self.mail.start, "shop": lambda it: self.shop.start(it, has_new_schema=False), "data": self.data.start}
        for name, start in moves.items():
            getattr(self, name).stop()
            links[name].run("verify")
            links[name].run("promote", "--yes")
            start(first)
            self.work()
        links["shop"].run("promote", "--yes")
        for link in links.values():
            link.run("delete", "--yes")
        registry.kill()
        kafka.kill()
        self.mail.schedule(first)
        self.check(first, "after the move")

    def lose(self, first: Campus) -> float:
        self.work()
        for team in self.teams:
            team.abandon()
        first.kill()
        return time.time()

    def continue_on(self, second: Campus, report: dict[str, Any], times: tuple[float, float]) -> None:
        """Imports the orders that the cut has removed, and starts the applications."""
        point, lost = times
        self.shop.forget_after(point)
        self.unsure = (point - 2 * BACKUP_SECONDS, lost + 1)
        for topic in (it["kept_in"] for it in report["cut_topics"] if it["name"] == ORDERS):
            line = [os.environ["KLAMM_BIN"], "record", "produce", ORDERS, "-b", second.bootstrap, *second.command_config()]
            subprocess.run(line, input=succeed(second, "record", "consume", topic, "-o", "json"), text=True, check=True, timeout=PATIENCE)
        for team in self.teams:
            team.start(second)
        removed = {it["name"]: it["removed_offsets"] for it in report["cut_topics"]}
        self.check(second, f"after the loss, with a cut {lost - point:.1f} s before it that has removed {removed}")
        site_of(second).revoke(REVOKED)

    def go_back(self, second: Campus, first: Campus) -> None:
        link = first.link_from(second, "back", *ALL_TOPICS, "--schemas", "--replace-acls")
        for team in self.teams:
            team.stop()
        link.run("promote", "--yes")
        assert site_of(first).acls() == set(RIGHTS + OF_CLUSTER)
        for team in self.teams:
            team.start(first)
        self.check(first, "after the way back")
        for team in self.teams:
            team.stop()


def with_standby(story: Story) -> None:
    first = story.open("first", IDS[0])
    story.move_from_kafka(first)
    second = story.open("second", IDS[1])
    link = second.link_from(first, "standby", *ALL_TOPICS, "--acls")
    link.wait_until("the link has a cut", lambda it: it["has_cut"])
    lost = story.lose(first)
    report = json.loads(link.run("failover", "--cut", "--yes", "-o", "json"))["outcome"]
    story.continue_on(second, report, (recovery_point(report), lost))
    site = site_of(first.start())
    for topic in site.partitions():
        if not topic.startswith("__"):
            succeed(first, "topic", "delete", topic, "--yes")
    story.go_back(second, first)


def with_restore(story: Story) -> None:
    first = story.open("first", IDS[0], with_backup(story.home))
    story.move_from_kafka(first)
    # The backup gets the scheduled job, and the settings of its queue.
    time.sleep(2 * BACKUP_SECONDS)
    lost = story.lose(first)
    second = story.open("second", IDS[1], with_backup(story.home))
    restore = ("restore", "--server-properties", second.nodes[1].properties, "--cut", "--take-over", "--yes", "-o", "json")
    done = klamm(second, *restore)
    # The status is 3 if the site was lost between a recovery point and its records.
    assert done.returncode in (0, 3), f"the restore fails:\n{done.stdout}{done.stderr}"
    report = json.loads(done.stdout)["outcome"]
    story.continue_on(second, report, (report["recovery_point_ms"] / 1000, lost))
    story.go_back(second, story.open("rebuilt", IDS[2]))


def main() -> None:
    def part(tell: Callable[[Story], None]) -> Callable[[pathlib.Path, argparse.Namespace], None]:
        def run(home: pathlib.Path, _: argparse.Namespace) -> None:
            with contextlib.ExitStack() as stack:
                story = Story(home, stack)
                stack.callback(story.data.input.stop)
                tell(story)
        return run

    parts = {"standby": part(with_standby), "restore": part(with_restore)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=" or ".join(parts))
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for the logs and data of parts that fail")
    run_parts("link-story", parts, list(parts), parser.parse_args())


if __name__ == "__main__":
    main()
