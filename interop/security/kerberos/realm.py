"""A realm of MIT Kerberos in a folder, with a KDC on loopback."""
import os
import pathlib
import re
import socket
import subprocess
from typing import Self

from nodes import free_port
from wait import wait_for

REALM = "KLAMM.TEST"
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"


class Realm:
    """`with Realm(folder) as realm:` starts the KDC, and points the variables of this process to it."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.port, self.config = folder, free_port(), folder / "krb5.conf"
        self.config.write_text(f"""[libdefaults]
  default_realm = {REALM}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  qualify_shortname = ""
  rdns = false
  udp_preference_limit = 1
[realms]
  {REALM} = {{
    kdc = 127.0.0.1:{self.port}
    kdc_listen = 127.0.0.1:{self.port}
    kdc_tcp_listen = 127.0.0.1:{self.port}
    database_name = {folder}/database
    key_stash_file = {folder}/stash
  }}
[logging]
  default = FILE:{folder}/kdc.log
""")

    def __enter__(self) -> Self:
        os.environ.update(KRB5_CONFIG=str(self.config), KRB5_KDC_PROFILE=str(self.config), KRB5RCACHEDIR=str(self.folder),
                          KRB5CCNAME=f"FILE:{self.folder}/default.cache")
        subprocess.run(["kdb5_util", "create", "-s", "-P", "master"], check=True, capture_output=True)
        self.process = subprocess.Popen(["krb5kdc", "-n"], stderr=subprocess.DEVNULL)
        wait_for("the KDC has started", self.listens)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def administer(self, *words: str) -> None:
        subprocess.run(["kadmin.local", "-p", "suite", *words], check=True, capture_output=True)

    def keytab(self, principal: str) -> pathlib.Path:
        return self.folder / f"{principal.split('/')[0]}.keytab"

    def add(self, principal: str, *options: str) -> None:
        """Creates a principal, and puts its keys into the keytab for its first component."""
        self.administer("addprinc", "-randkey", *options, principal)
        self.administer("ktadd", "-k", str(self.keytab(principal)), principal)

    def jaas(self, principal: str) -> str:
        return f'{MODULE} useKeyTab=true storeKey=true keyTab="{self.keytab(principal)}" principal="{principal}@{REALM}";'

    def kinit(self, principal: str) -> pathlib.Path:
        """A ticket cache with a ticket of the principal."""
        cache = self.keytab(principal).with_suffix(".cache")
        subprocess.run(["kinit", "-c", f"FILE:{cache}", "-k", "-t", str(self.keytab(principal)), principal], check=True)
        return cache

    def tickets_issued(self, principal: str) -> int:
        """The number of seconds in which the principal got an initial ticket."""
        issued = rf"AS_REQ.* ISSUE: authtime (\d+),.* {principal}@{REALM} for"
        return len(set(re.findall(issued, (self.folder / "kdc.log").read_text())))
