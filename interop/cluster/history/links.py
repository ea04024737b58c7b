"""Connections between nodes, which pass through this process, so that each direction can be cut."""
import asyncio
import contextlib
import dataclasses
import os
import pathlib
import socket
import threading
from collections.abc import Callable, Iterable

# From one node to another.
Link = tuple[int, int]
CHUNK = 65_536
# Number of seconds after which a held connection looks again whether its link is restored.
INTERVAL = 0.05


@dataclasses.dataclass(eq=False)
class Connection:
    target: int
    # Ports of the node that connected, and of the proxy.
    ports: tuple[int, int]
    # The node that connected; 0 if it was killed at once. Unknown until a link is cut.
    source: int | None = None


class Links:
    """A proxy for each listener that other nodes connect to. Everything is on 127.0.0.1.

    A cut link delivers nothing, new connections included, and closes none. What was sent before the senders gave up is
    delivered when the link is restored, as TCP does.
    """

    def __init__(self, pids: Callable[[], dict[int, int]]) -> None:
        """`pids` returns the process ids of the running nodes."""
        self.pids = pids
        self.are_cut: set[Link] = set()
        self.connections: set[Connection] = set()
        self.is_searching = asyncio.Lock()
        self.servers: list[asyncio.Server] = []
        self.tasks: set[asyncio.Task[None]] = set()
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, name="links", daemon=True)
        self.thread.start()

    def serve(self, node: int, port: int) -> int:
        """Forwards connections to this port of a node, and returns the port for the other nodes."""
        listener = socket.create_server(("127.0.0.1", 0))

        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = self.loop.create_task(self.forward(reader, writer, node, port))
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)

        started = asyncio.run_coroutine_threadsafe(asyncio.start_server(accept, sock=listener), self.loop)
        self.servers.append(started.result())
        return listener.getsockname()[1]

    async def forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, node: int, port: int) -> None:
        connection = Connection(node, (writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1]))
        self.connections.add(connection)
        try:
            node_reader, node_writer = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(self.pump(reader, node_writer, connection, is_answer=False),
                                 self.pump(node_reader, writer, connection, is_answer=True))
        except OSError:
            pass  # Nodes are killed, so connections end at any time.
        finally:
            writer.close()
            self.connections.discard(connection)

    async def pump(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, connection: Connection,
                   is_answer: bool) -> None:
        try:
            while chunk := await reader.read(CHUNK):
                await self.wait_until_restored(connection, is_answer)
                writer.write(chunk)
                await writer.drain()
            await self.wait_until_restored(connection, is_answer)
        finally:
            writer.close()

    async def wait_until_restored(self, connection: Connection, is_answer: bool) -> None:
        while self.are_cut:
            if connection.source is None:
                await self.find_sources(connection)
            ends = (connection.source, connection.target)
            if (ends[::-1] if is_answer else ends) not in self.are_cut:
                return
            await asyncio.sleep(INTERVAL)

    async def find_sources(self, connection: Connection) -> None:
        """One search for all connections, since it takes long on a busy machine, and another thread for it."""
        async with self.is_searching:
            if connection.source is None:
                unknown = [other for other in self.connections if other.source is None]
                owners = await self.loop.run_in_executor(None, sources, self.pids())
                for other in unknown:
                    other.source = owners.get(other.ports, 0)

    def cut(self, links: Iterable[Link]) -> None:
        self.loop.call_soon_threadsafe(self.are_cut.update, links)

    def restore(self, links: Iterable[Link]) -> None:
        self.loop.call_soon_threadsafe(self.are_cut.difference_update, links)

    def close(self) -> None:
        async def cancel() -> None:
            for server in self.servers:
                server.close()
            for task in self.tasks:
                task.cancel()
            await asyncio.gather(*self.tasks, return_exceptions=True)

        asyncio.run_coroutine_threadsafe(cancel(), self.loop).result(10)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()


def sources(pids: dict[int, int]) -> dict[tuple[int, int], int]:
    """The node that has each connected socket, by the ports of the socket and of its peer."""
    nodes = {inode: node for node, pid in pids.items() for inode in inodes(pid)}
    found = {}
    for table in ("tcp", "tcp6"):
        for line in pathlib.Path("/proc/net", table).read_text().splitlines()[1:]:
            _, own, peer, _, _, _, _, _, _, inode, *_ = line.split()
            if inode in nodes:
                found[int(own.rsplit(":")[-1], 16), int(peer.rsplit(":")[-1], 16)] = nodes[inode]
    return found


def inodes(pid: int) -> list[str]:
    """The sockets of a process."""
    targets = []
    # The process may end, or close a file, while its files are listed.
    with contextlib.suppress(OSError):
        for file in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):
                targets.append(os.readlink(f"/proc/{pid}/fd/{file}"))
    return [target[8:-1] for target in targets if target.startswith("socket:[")]
