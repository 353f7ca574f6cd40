"""Binds a service's ports before uvicorn starts, so that one server can listen on several."""

import socket
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager

from shared.errors import ConfigurationError


@contextmanager
def bind_ports(host: str, ports: Iterable[int]) -> Iterator[list[socket.socket]]:
    """Bind each port on every address of ``host``, and close the sockets afterwards.

    The sockets refuse connections until uvicorn has started the application and listens on them, as probes expect.
    Raises ConfigurationError if a port cannot be bound.
    """
    with ExitStack() as stack:
        sockets = []
        for port in ports:
            try:
                addresses = socket.getaddrinfo(host or None, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
                for family, kind, protocol, _, address in dict.fromkeys(addresses):
                    try:
                        listener = stack.enter_context(socket.socket(family, kind, protocol))
                    except OSError:
                        if len(addresses) == 1:
                            raise
                        continue  # "localhost" may resolve to ::1 on a machine without IPv6
                    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    if family == socket.AF_INET6:
                        listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
                    listener.bind(address)
                    sockets.append(listener)
            except OSError as error:
                raise ConfigurationError(
                    f"Cannot listen on {host} port {port}: {error.strerror}. "
                    "Check ESRBRIDGE_HOST, ESRBRIDGE_PORT and ESRBRIDGE_PUBLIC_PORT."
                ) from error
        yield sockets
