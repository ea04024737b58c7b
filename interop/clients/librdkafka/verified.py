"""The node, certificates and variables for librdkafka's test of certificate verification, 0097."""
import dataclasses
import pathlib
import socket
import threading
import time

from certificates import STORE_PASSWORD, Authority, run
from nodes import FEW_PARTITIONS, Cluster, Program
from relay import Relay, carry
from secured import Security

# Values of `ssl.client.auth` by listener. The test expects that the one with SASL does not check certificates.
CLIENT_AUTH = {"SASL_SSL": "none", "REQUIRED": "required", "REQUESTED": "requested"}
# The authorities that sign certificates of clients.
ISSUERS = ("root", "intermediate")


class LateRelay(Relay):
    """Holds back the client's first message. If the response is already there when librdkafka 2.15.1 first reads, it reports a
    refused certificate as a failure of the transport, and the test expects one of SSL."""

    SECONDS = 0.3

    def accept(self) -> None:
        while True:
            threading.Thread(target=self.connect, args=self.entrance.accept()[:1], daemon=True).start()

    def connect(self, near: socket.socket) -> None:
        near.recv(1, socket.MSG_PEEK)
        time.sleep(self.SECONDS)
        far = socket.create_connection(("127.0.0.1", self.target))
        threading.Thread(target=carry, args=(far, near), daemon=True).start()
        carry(near, far)


class VerifyingNode(Cluster):
    """One node with the listeners of CLIENT_AUTH. Like librdkafka's own test clusters it uses TLS 1.2, whose alerts the test
    expects."""

    MORE_LISTENERS = ("REQUIRED", "REQUESTED")

    def __init__(self, home: pathlib.Path, program: Program) -> None:
        security = Security(home / "certificates")
        own = ["listener.security.protocol.map=SASL_SSL:SASL_SSL,REQUIRED:SSL,REQUESTED:SSL,CONTROLLER:SASL_SSL",
               "ssl.enabled.protocols=TLSv1.2", "allow.everyone.if.no.acl.found=true",
               *(f"listener.name.{name.lower()}.ssl.client.auth={value}" for name, value in CLIENT_AUTH.items())]
        super().__init__(home, [1], [1], {1: program}, FEW_PARTITIONS, {1: own}, security=security)
        self.ca = security.authority.certificate
        issuers = zip(ISSUERS, (security.authority, Authority(self.ca.parent, "intermediate", security.authority)), strict=True)
        self.identities = {name: issuer.issue(f"client-of-{name}", key="rsa") for name, issuer in issuers}
        self.authorities = self.ca.with_name("authorities.pem")
        self.authorities.write_bytes(Authority(self.ca.parent, "unused").certificate.read_bytes() + self.ca.read_bytes())

    def client_settings(self, listener: str, issuer: str) -> dict[str, str]:
        login = dataclasses.replace(self.login(), identity=self.identities[issuer])
        if listener != self.listener:
            login = dataclasses.replace(login, mechanism="")
        return login.librdkafka() | {"ssl.key.password": STORE_PASSWORD}

    def client_files(self, issuer: str) -> dict[str, str]:
        """Writes the client's key and certificates in the other formats; returns the variables that name them."""
        identity = self.identities[issuer]
        own = identity.certificate
        for certificate in (self.ca, own):
            run("openssl", "x509", "-in", certificate, "-outform", "DER", "-out", certificate.with_suffix(".der"))
        files = {"pkcs": identity.pkcs12("-certfile", str(self.ca)), "priv_pem": identity.key, "pub_pem": own,
                 "pub_der": own.with_suffix(".der"), "ca_der": self.ca.with_suffix(".der"), "all_cas_pem": self.authorities}
        if issuer == "intermediate":
            files["intermediate_pub_pem"] = self.ca.with_name("intermediate.crt")
        return {f"SSL_{name}": str(file) for name, file in files.items()} | {"SSL_password": STORE_PASSWORD}
