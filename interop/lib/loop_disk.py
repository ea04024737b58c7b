"""A real file system in an image file, which can lose power, stall, fill up or become read-only. Needs root.

    with LoopDisk(folder / "disk", "xfs") as disk:
        ...            # write below disk.path
        disk.cut()     # from now on every write fails with EIO
        ...            # end the processes that have files open there
        disk.remount() # what was not synced is gone

Run the suite with `with_loop_devices` of env.sh, so that the mounts also end if it is killed.
"""
import contextlib
import errno
import fcntl
import os
import pathlib
import struct
import subprocess
from collections.abc import Iterator
from typing import Self

# The commands that make each file system. ext4 reserves no blocks for root, so that it fills up as for other users.
MKFS = {"ext4": ("mkfs.ext4", "-q", "-b", "4096", "-i", "8192", "-m", "0"), "xfs": ("mkfs.xfs", "-q")}
# EXT4_IOC_SHUTDOWN, which equals XFS_IOC_GOINGDOWN, and its flag that writes neither data nor the journal.
SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878


def run(*words: object) -> None:
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, words))}: {done.stderr.strip()}")


class LoopDisk:
    """The file system is mounted at `path`; its sparse image is the file PATH.img. XFS needs at least 300 MB."""

    def __init__(self, path: pathlib.Path, kind: str = "ext4", megabytes: int = 512) -> None:
        self.path, self.kind, self.megabytes = path.resolve(), kind, megabytes
        self.image = self.path.with_name(f"{self.path.name}.img")
        self.is_mounted = False

    def __enter__(self) -> Self:
        self.path.mkdir(parents=True, exist_ok=True)
        self.image.touch(exist_ok=False)
        try:
            os.truncate(self.image, self.megabytes << 20)
            run(*MKFS[self.kind], self.image)
            self.mount()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        """The kernel frees the loop device when the last open file of the file system is closed."""
        if self.is_mounted:
            self.unmount("--lazy")
        self.image.unlink()

    def mount(self) -> None:
        run("mount", "-t", self.kind, "-o", "loop", self.image, self.path)
        self.is_mounted = True

    def unmount(self, *options: str) -> None:
        run("umount", *options, self.path)
        self.is_mounted = False

    def remount(self) -> None:
        """Unmounts and mounts, which replays the journal after `cut`. No process may have a file open."""
        self.unmount()
        self.mount()

    def cut(self) -> None:
        """A power failure: nothing more reaches the image."""
        with self.root() as root:
            fcntl.ioctl(root, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """A stalled disk: writes block, and a blocked process cannot even be killed. Do not kill the caller meanwhile."""
        with self.root() as root:
            try:
                fcntl.ioctl(root, FIFREEZE)
                yield
            finally:
                fcntl.ioctl(root, FITHAW)

    @contextlib.contextmanager
    def root(self) -> Iterator[int]:
        """A descriptor of `path`, checked to be in this image. An ioctl acts on the whole file system of its descriptor,
        and without the mount that would be the machine's own."""
        root = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            if backing_file(os.fstat(root).st_dev) != self.image:
                raise OSError(errno.EXDEV, f"{self.image} is not mounted here", str(self.path))
            yield root
        finally:
            os.close(root)


def backing_file(device: int) -> pathlib.Path | None:
    """The image of a loop device; None for other devices."""
    name = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
    return pathlib.Path(name.read_text().removesuffix("\n")) if name.exists() else None
