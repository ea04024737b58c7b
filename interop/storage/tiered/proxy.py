"""A proxy between two ports of loopback that delays each HTTP request: `proxy.py PORT TARGET_PORT MILLISECONDS`.

A request begins with the first bytes of a client after a response. The kernel moves the bytes, so the proxy does not limit
the rate."""
import contextlib
import fcntl
import os
import socket
import sys
import threading
import time
from collections.abc import Callable

PIPE_BYTES = 1 << 20


def carry(source: socket.socket, target: socket.socket, before_sending: Callable[[], None]) -> None:
    reading, writing = os.pipe()
    with contextlib.suppress(OSError):
        fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    with contextlib.suppress(OSError):
        while count := os.splice(source.fileno(), writing, PIPE_BYTES):
            before_sending()
            while count:
                count -= os.splice(reading, target.fileno(), count)
    for end in (source, target):
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)
    os.close(reading)
    os.close(writing)


def serve(client: socket.socket, target_port: int, delay: float) -> None:
    is_answered = threading.Event()
    is_answered.set()

    def wait_if_new() -> None:
        if is_answered.is_set():
            is_answered.clear()
            time.sleep(delay)

    with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target_port)) as server:
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        responses = threading.Thread(target=carry, args=(server, client, is_answered.set))
        responses.start()
        carry(client, server, wait_if_new)
        responses.join()


def main() -> None:
    port, target_port, delay_ms = map(int, sys.argv[1:])
    entrance = socket.create_server(("127.0.0.1", port), backlog=1024)
    while True:
        threading.Thread(target=serve, args=(entrance.accept()[0], target_port, delay_ms / 1000)).start()


if __name__ == "__main__":
    main()
