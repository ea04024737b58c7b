"""The processor time and the memory of a process, from /proc."""
import os
import pathlib
import re


def processor_seconds(pid: int) -> float:
    """User and system time of all threads. It can be read until the process is waited for."""
    # The name of the program is in parentheses, and may contain blanks.
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def memory(pid: int) -> dict[str, int]:
    """Bytes by name, such as VmRSS for the resident memory and VmHWM for its peak. It is empty after the process has ended."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return {name: int(kib) * 1024 for name, kib in re.findall(r"^(\w+):\s*(\d+) kB$", status, re.MULTILINE)}
