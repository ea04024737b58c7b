"""Keeps the free memory of a virtual machine in use (--warm).

A virtual machine may return unused memory to its host. Afterwards the first write to each page costs ten times as much:
a broker that allocates 50 MB is delayed by about 50 ms, which would distort the latencies. The page cache keeps these
pages in the machine, and the kernel still gives them to processes that need memory.
"""
import os

FREE_BYTES = 1 << 30
PIECE = 1 << 22


def free():
    with open("/proc/meminfo") as lines:
        return next(int(line.split()[1]) << 10 for line in lines if line.startswith("MemFree:"))


class Warmth:
    """A file as large as the free memory. It is deleted with its folder."""

    def __init__(self, folder):
        self.path = folder / "warmth"
        with open(self.path, "wb", buffering=0) as file:
            file.writelines(bytes(PIECE) for _ in range(max(free() - FREE_BYTES, 0) // PIECE))
            os.fsync(file.fileno())

    def again(self):
        """Reads the pages again that the page cache has dropped."""
        with open(self.path, "rb", buffering=0) as file:
            for at in range(0, os.fstat(file.fileno()).st_size, PIECE):
                if free() < FREE_BYTES:
                    return
                if not is_in_memory(file, at):
                    os.pread(file.fileno(), PIECE, at)


def is_in_memory(file, at):
    try:
        return os.preadv(file.fileno(), [bytearray(1)], at, os.RWF_NOWAIT) == 1
    except BlockingIOError:
        return False
