"""The attacks; every file here registers its own, and they run in this order."""
from . import frames, mutants, payloads, costly, crowds, floods, web, security  # noqa: F401
