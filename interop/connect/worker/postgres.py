"""A temporary PostgreSQL on loopback, with logical replication and the trusted superuser `postgres`."""
import os
import pathlib
import shutil
import subprocess
import tempfile
from typing import Self

from nodes import free_port

PROGRAMS = pathlib.Path(os.environ.get("POSTGRES_BIN", ""))


class Postgres:
    """A server that `with` creates and removes."""

    def __init__(self) -> None:
        self.port = free_port()
        # The server refuses to run as root.
        self.user = 65534 if os.geteuid() == 0 else None

    def run(self, program: str, *arguments: str) -> str:
        done = subprocess.run([PROGRAMS / program, *arguments], user=self.user, cwd=self.home, text=True, capture_output=True,
                              stdin=subprocess.DEVNULL, check=False)
        assert done.returncode == 0, f"{program}: {done.stderr}"
        return done.stdout.strip()

    def start(self) -> None:
        options = f"-p {self.port} -k {self.home} -c listen_addresses=127.0.0.1 -c wal_level=logical -c fsync=off"
        self.run("pg_ctl", "start", "--wait", "-D", "data", "-l", "log", "-o", options)

    def crash(self) -> None:
        """Ends the server without a checkpoint, so that the next start recovers."""
        self.run("pg_ctl", "stop", "--wait", "-D", "data", "-m", "immediate")

    def sql(self, text: str, database: str = "postgres") -> str:
        return self.run("psql", "-XqAt", "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres", "-d", database, "-c", text)

    def __enter__(self) -> Self:
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="klamm-postgres-"))
        if self.user:
            shutil.chown(self.home, self.user)
        self.run("initdb", "-D", "data", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        if (self.home / "data/postmaster.pid").exists():
            self.crash()
        shutil.rmtree(self.home)
