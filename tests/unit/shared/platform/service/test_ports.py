"""Binding a service's ports."""

import socket

import pytest

from shared.errors import ConfigurationError
from shared.platform.service.ports import bind_ports


def test_bound_ports_refuse_connections_until_the_server_listens():
    with bind_ports("127.0.0.1", [0, 0]) as sockets:
        assert len(sockets) == 2
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(sockets[1].getsockname())


def test_a_port_in_use_is_reported_with_the_settings_to_check():
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        with (
            pytest.raises(ConfigurationError, match=f"port {port}: Address already in use.*ESRBRIDGE_PORT"),
            bind_ports("127.0.0.1", [0, port]),
        ):
            pass
