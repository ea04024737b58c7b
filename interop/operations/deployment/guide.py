"""Executes docs/operations/production.md on three hosts. The first line of each block of commands says where it runs."""
import concurrent.futures
import os
import pathlib
import re
import shutil
import signal

from acknowledged import Records
from certificates import Authority
from containers import Container, Engine, run

PACKAGING = pathlib.Path(os.environ["PACKAGING"])
PAGE = (PACKAGING.parent / "docs/operations/production.md").read_text()
FOLDERS = ("/etc/klamm", "/var/lib/klamm", "/var/lib/klamm-service", "/run", "/backup", "/mnt/stand-ins", "/mnt/packaging")


def blocks(section: str, kind: str) -> list[str]:
    text = PAGE.partition(f"## {section}\n")[2].partition("\n## ")[0]
    found = re.findall(rf"```{kind}\n(.*?)```", text, re.DOTALL)
    assert found, section
    return found


class Hosts:
    def __init__(self, engine: Engine) -> None:
        self.authority, self.hosts, self.executed = Authority(engine.home / "guide"), dict[str, Container](), 0
        for number in (1, 2, 3):
            name = f"kafka-{number}"
            mounts = {path: engine.home / name / path.replace("/", "_") for path in FOLDERS}
            for folder in (*mounts.values(), mounts["/run"] / "klamm", mounts["/run"] / "systemd/system", mounts["/etc/klamm"] / "tls"):
                folder.mkdir(parents=True)
            shutil.copytree(PACKAGING, mounts["/mnt/packaging"], dirs_exist_ok=True)
            for program in ("sudo", "systemctl", "deb-systemd-invoke", "getent"):
                shutil.copy(pathlib.Path(__file__).with_name("sudo"), mounts["/mnt/stand-ins"] / program)
            own = self.authority.issue(name, hosts=f"DNS:{name}")
            for file, source in (("tls.key", own.key), ("tls.crt", own.certificate), ("ca.crt", self.authority.certificate)):
                shutil.copy(source, mounts["/etc/klamm"] / "tls" / file)
            settings, secrets = blocks("Three nodes", "properties")
            settings = re.sub("(?m)^(advertised.*)", lambda line: line[1].replace("kafka-1", name), settings)  # noqa: B023
            # The hosts share a disk, which may be full of other files.
            (mounts["/etc/klamm"] / "server.properties").write_text(settings.replace("node.id=1", f"node.id={number}") + "klamm.balance.disk.max.percent=100\n")
            (mounts["/etc/klamm"] / "secrets.properties").write_text(secrets)
            run("chown", "-R", "1000", engine.home / name)
            variables = {"PATH": "/mnt/stand-ins:/usr/local/bin:/usr/bin", "HOME": "/var/lib/klamm-service", "CLUSTER": "abcdefghijklmnopqrstuw", "PASSWORD": "app-secret"}
            self.hosts[name] = host = Container(engine, name, "1000:1000", variables, mounts)
            host.start(["bash", "-c", "while true; do sleep 1; done"])
            (engine.home / f"{name}-node.log").symlink_to(mounts["/run"] / "klamm/log")
            engine.name([name], host.address)

    def shell(self, name: str, script: str) -> str:
        done = self.hosts[name].execute(["timeout", "120", "bash", "-eo", "pipefail", "-c", f"cd; {script}"])
        assert done.returncode == 0, f"{name}: {script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def follow(self, section: str) -> None:
        for block in blocks(section, "sh"):
            place = block.partition("\n")[0]
            with concurrent.futures.ThreadPoolExecutor(1 if "one after the other" in place else 3) as pool:
                for done in [pool.submit(self.shell, name, block) for name in re.findall(r"kafka-\d", place) or self.hosts]:
                    done.result()
            self.executed += 1


def upgrade_worker(hosts: Hosts) -> None:
    """An upgrade restarts the worker, unless systemd would first wait for a node that is starting."""
    for state, expected in (("inactive", "the worker is restarted"), ("activating", "still runs the old version")):
        printed = hosts.shell("kafka-1", f"NODE_STATE={state} sudo dpkg -i klamm.deb")
        assert expected in printed, printed


def follow(engine: Engine) -> None:
    hosts = Hosts(engine)
    upgrade_worker(hosts)
    hosts.follow("Three nodes")
    hosts.shell("kafka-1", f"klamm topic create {Records.TOPIC} --partitions 6; "
                           f"klamm acl create --principal app --preset producer,consumer --topic {Records.TOPIC} --group check")
    login = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(hosts.authority.certificate), "sasl.mechanism": "SCRAM-SHA-512",
             "sasl.username": "app", "sasl.password": "app-secret"}
    with Records("kafka-1:9092,kafka-2:9092", 6, login) as records:
        records.wait_for_more()
        processes = [hosts.shell(name, "cat /run/klamm/pid") for name in hosts.hosts]
        hosts.follow("Upgrade and downgrade")
        assert all(hosts.shell(name, "cat /run/klamm/pid") != before for name, before in zip(hosts.hosts, processes, strict=True))
        hosts.shell("kafka-2", "sudo systemctl stop klamm; rm -r /var/lib/klamm/*")
        printed = hosts.shell("kafka-1", "until grep -q '^stop: later' /run/klamm/status; do sleep 1; done; sudo dpkg -i klamm.deb")
        assert "still runs the old version" in printed, printed
        hosts.follow("Replace a disk or a node")
        records.wait_for_more()
    hosts.follow("Back up")
    hosts.shell("kafka-1", f"klamm topic delete {Records.TOPIC} --yes; klamm user delete app --yes")
    hosts.follow("Restore")
    records.check()
    assert hosts.executed == PAGE.count("```sh\n")
    for host in hosts.hosts.values():
        host.stop(signal.SIGKILL)
