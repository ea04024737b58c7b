"""Protobuf: protoc and the registry must accept the same schemas, and each stored form must have protoc's descriptor.

If the registry calls a pair compatible, Google's library must read each field of random messages that the reader declares.
For incompatible pairs, the run counts how often a message shows the incompatibility. One difference is counted: the
registry refuses fields with the same name in JSON also in proto2, where protoc only warns.
"""
import base64
import random
from typing import Any

from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message import DecodeError

from protobuf_reference import classes, compile_file, fill, lost_field, without_order
from protobuf_schemas import File, changed, random_file
from tally import Tally
from verdicts import Invalid, Registry

READERS = 9
MESSAGES = 6
# A pair takes several times as long as in the other formats, because protoc compiles each form of a schema.
COST = 6


class Judge:
    def __init__(self, registry: Registry, rng: random.Random, tally: Tally) -> None:
        self.registry, self.rng, self.tally = registry, rng, tally
        self.bases: dict[str, str] = {}

    def body(self, file: File, text: str) -> dict[str, Any]:
        if file.base() not in self.bases:
            self.bases[file.base()] = self.registry.register("PROTOBUF", file.base())
        reference = {"name": "base.proto", "subject": self.bases[file.base()], "version": 1}
        return {"schemaType": "PROTOBUF", "schema": text, "references": [reference]}

    def register(self, file: File) -> tuple[str, dict[str, Any]] | None:
        """Returns the subject and the classes of a valid schema."""
        subject, compiled = next(self.registry.subjects), compile_file(file.text(), file.base())
        try:
            self.registry.call("POST", f"/subjects/{subject}/versions", self.body(file, file.text()))
        except Invalid as refusal:
            if isinstance(compiled, str):
                self.tally.count("invalid")
            elif file.syntax == "proto2" and "JSON name" in str(refusal):
                self.tally.count("invalid only for the registry")
            else:
                self.tally.fail("only the registry refuses a schema", schema=file.text(), refusal=refusal)
            return None
        if isinstance(compiled, str):
            self.tally.fail("only protoc refuses a schema", schema=file.text(), refusal=compiled)
            return None
        self.check_forms(file, subject, compiled[-1])
        return subject, classes(compiled)

    def check_forms(self, file: File, subject: str, descriptor: Any) -> None:
        stored = self.registry.stored(subject)
        again = compile_file(stored, file.base())
        if isinstance(again, str) or without_order(again[-1]) != without_order(descriptor):
            self.tally.fail("the stored text has another descriptor", schema=file.text(), stored=stored)
        serialized = self.registry.call("GET", f"/subjects/{subject}/versions/1?format=serialized")["schema"]
        returned = FileDescriptorProto.FromString(base64.b64decode(serialized))
        if without_order(returned) != without_order(descriptor):
            self.tally.fail("format=serialized returns another descriptor", returned=returned, expected=descriptor)
        body = self.body(file, base64.b64encode(descriptor.SerializeToString()).decode())
        self.registry.call("POST", f"/subjects/{subject}/versions", body)
        if self.registry.call("GET", f"/subjects/{subject}/versions") != [1]:
            self.tally.fail("the descriptor of a registered schema is a new version", schema=file.text())

    def unreadable(self, writers: dict[str, Any], readers: dict[str, Any]) -> str | None:
        for name in list(writers) * MESSAGES:
            written = writers[name]()
            fill(written, self.rng, 2)
            try:
                read = readers[name].FromString(written.SerializePartialToString())
            except DecodeError as error:
                return f"{error}: {written}"
            if lost := lost_field(written, read):
                return f"{lost} is lost: {written}"
            if written.IsInitialized() and not read.IsInitialized():
                return f"{read.FindInitializationErrors()} are missing: {written}"
        return None

    def compare(self, writer: File, subject: str, writers: dict[str, Any]) -> None:
        reader = changed(self.rng, writer)
        if not (registered := self.register(reader)):
            return
        path = f"/compatibility/subjects/{subject}/versions/1"
        is_compatible = self.registry.call("POST", path, self.body(reader, reader.text()))["is_compatible"]
        problem = self.unreadable(writers, registered[1])
        if not is_compatible:
            self.tally.count("incompatible with a message" if problem else "incompatible without a message")
        elif problem:
            self.tally.fail("compatible, but not readable", writer=writer.text(), reader=reader.text(), problem=problem)
        else:
            self.tally.count("compatible")


def run(registry: Registry, rng: random.Random, count: int, tally: Tally) -> None:
    judge, pairs = Judge(registry, rng, tally), count // COST
    for _ in range(pairs // READERS):
        writer = random_file(rng)
        if registered := judge.register(writer):
            for _ in range(READERS):
                judge.compare(writer, *registered)
    tally.demand("compatible", pairs // 5)
    tally.demand("incompatible with a message", pairs // 10)
    tally.demand("invalid", pairs // 20)
