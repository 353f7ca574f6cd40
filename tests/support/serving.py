"""Serves a web application on loopback."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import uvicorn

from tests.support.waiting import TIMEOUT_SECONDS, eventually_sync

UNTHROTTLED = {"calls_per_minute": 1_000_000}
"""Settings for an LMS in a test, which would otherwise sleep between its calls."""


def open_listener() -> socket.socket:
    """Bind a free port. Unless the protocol is named, asyncio leaves Nagle's algorithm on: 40 ms for each response."""
    listener = socket.socket(proto=socket.IPPROTO_TCP)
    listener.bind(("127.0.0.1", 0))
    listener.listen()  # a client may connect before the server accepts
    return listener


@contextmanager
def serve_app(app: Any) -> Iterator[str]:
    """Serve an application on a port of this machine, in a thread of its own."""
    listener = open_listener()
    server = uvicorn.Server(uvicorn.Config(app, log_level="critical", lifespan="off"))
    thread = threading.Thread(target=server.run, kwargs={"sockets": [listener]}, daemon=True)
    thread.start()
    try:
        eventually_sync(lambda: server.started)
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"
    finally:
        server.should_exit = True
        thread.join(TIMEOUT_SECONDS)
        listener.close()
