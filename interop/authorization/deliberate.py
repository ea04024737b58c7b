"""Differences from Kafka that are meant: patterns of the printed lines, with the reason."""

DELIBERATE: dict[str, str] = {}
