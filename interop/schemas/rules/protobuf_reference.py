"""Google's implementation of Protobuf: protoc, and the library for Python."""
import os
import random
import tempfile
from pathlib import Path
from typing import Any

import grpc_tools
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.descriptor import FieldDescriptor
from google.type import date_pb2
from grpc_tools import protoc

INCLUDES = [Path(grpc_tools.__file__).parent / "_proto", Path(date_pb2.__file__).parents[2]]
VALUES = {FieldDescriptor.TYPE_STRING: "é", FieldDescriptor.TYPE_BYTES: b"b", FieldDescriptor.TYPE_BOOL: True}


def compile_file(text: str, base: str) -> Any:
    """The descriptors of the imports and then of `text`, or the errors as a string."""
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as errors:
        Path(folder, "main.proto").write_text(text, "utf-8")
        Path(folder, "base.proto").write_text(base, "utf-8")
        includes = [f"-I{path}" for path in [folder, *INCLUDES]]
        stderr = os.dup(2)
        os.dup2(errors.fileno(), 2)
        status = protoc.main(["protoc", *includes, "--include_imports", f"-o{folder}/out", "main.proto"])
        os.dup2(stderr, 2)
        os.close(stderr)
        errors.seek(0)
        return errors.read() if status else descriptor_pb2.FileDescriptorSet.FromString(Path(folder, "out").read_bytes()).file


def without_order(file: Any) -> bytes:
    """The descriptor without its name, the spelling of numbers, and the order of fields and of entries of maps."""
    file = descriptor_pb2.FileDescriptorProto.FromString(file.SerializeToString())
    file.ClearField("name")
    file.syntax = file.syntax or "proto2"
    waiting = list(file.message_type)
    while waiting:
        message = waiting.pop()
        message.field.sort(key=lambda field: field.number)
        for field in message.field:
            if field.type == field.TYPE_DOUBLE and field.default_value:
                field.default_value = str(float(field.default_value))
        message.nested_type.sort(key=lambda nested: nested.name if nested.options.map_entry else "")
        waiting += message.nested_type
    return bytes(file.SerializeToString(deterministic=True))


def classes(files: Any) -> dict[str, Any]:
    """The classes of the messages at the top of the last file."""
    pool = descriptor_pool.DescriptorPool()
    added = [pool.AddSerializedFile(file.SerializeToString()) for file in files]
    return {name: message_factory.GetMessageClass(message) for name, message in added[-1].message_types_by_name.items()}


def is_map(field: Any) -> bool:
    return bool(field.message_type and field.message_type.GetOptions().map_entry)


def value_field(field: Any) -> Any:
    return field.message_type.fields_by_number[2] if is_map(field) else field


def lacks_one(field: Any) -> bool:
    enum = value_field(field).enum_type
    return bool(enum and 1 not in enum.values_by_number)


def fill(message: Any, rng: random.Random, depth: int) -> None:
    """Sets most fields. Numbers are 1, which every type can hold and no type leaves out."""
    message.SetInParent()
    for field in message.DESCRIPTOR.fields:
        inner = value_field(field)
        if lacks_one(field) or (inner.message_type and depth == 0) or (not field.is_required and rng.random() < 0.3):
            continue
        target, value = getattr(message, field.name), VALUES.get(inner.type, 1)
        if is_map(field):
            key = VALUES.get(field.message_type.fields_by_number[1].type, 1)
            fill(target[key], rng, depth - 1) if inner.message_type else target.update({key: value})
        elif field.message_type:
            fill(target.add() if field.is_repeated else target, rng, depth - 1)
        elif field.is_repeated:
            target.append(value)
        else:
            setattr(message, field.name, value)


def first_message(field: Any, value: Any) -> Any:
    if is_map(field):
        return next(iter(value.values()))
    return value[0] if field.is_repeated else value


def lost_field(written: Any, read: Any) -> str | None:
    """A field that was written, that the reader declares, and that it has not read."""
    received = {field.number: value for field, value in read.ListFields()}
    for field, value in written.ListFields():
        declared = read.DESCRIPTOR.fields_by_number.get(field.number)
        if declared is None or lacks_one(declared):
            continue
        is_message = bool(value_field(field).message_type)
        if field.number not in received or is_message != bool(value_field(declared).message_type):
            return str(field.full_name)
        if is_message and (lost := lost_field(first_message(field, value), first_message(declared, received[field.number]))):
            return lost
    return None
