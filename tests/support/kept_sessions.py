"""Keeps database sessions, with their prepared statements and plans, from one command, test or file to the next.

A new session costs more than the work of a small night: PostgreSQL reads its catalogue and plans every statement. So
when an engine is disposed of, its sessions are parked, and the next engine for the same login takes them over, on
whichever event loop it runs. Running services, migrations, other processes and ``AS_IN_PRODUCTION`` keep nothing.
"""

import asyncio
import socket
import threading
from dataclasses import dataclass

import asyncpg
import pytest
from sqlalchemy.engine import make_url

from shared.db import engine

AS_IN_PRODUCTION = (
    "tests/acceptance/test_fixed_costs.py",
    "tests/e2e/scale/",
    "tests/integration/",
    "tests/service/platform/scheduler/",
    "tests/service/test_advisory_locks.py",
    "tests/service/test_database_faults.py",
    "tests/service/test_service_start.py",
)
"""The tests of locks, plans, start-up and large tables. A file elsewhere can be marked ``fresh_sessions``."""

MAX_PARKED = 70

_connect_as_in_production = engine._connect
_parked = []
_parked_lock = threading.Lock()


def pytest_configure(config):
    config.addinivalue_line("markers", "fresh_sessions: a file whose database sessions and plans are as in production")


@pytest.fixture(autouse=True, scope="module")
def _kept_sessions(request):
    with pytest.MonkeyPatch.context() as patch:
        if not (request.node.nodeid.startswith(AS_IN_PRODUCTION) or request.node.get_closest_marker("fresh_sessions")):
            patch.setattr(engine, "_connect", _connect)
        yield


@pytest.fixture(autouse=True, scope="session")
def _sessions_closed():
    yield
    close_parked_sessions()


def are_kept():
    return engine._connect is _connect


def close_parked_sessions(url=None):
    """End the parked sessions of one server or of all. They would keep their database from being copied."""
    with _parked_lock:
        for parked in _list_parked(url):
            _parked.remove(parked)
            parked.discard()


def list_parked_pids(url):
    with _parked_lock:
        return [parked.session.get_server_pid() for parked in _list_parked(url)]


def _list_parked(url):
    return [parked for parked in _parked if url is None or parked.session.port == make_url(url).port]


async def _connect(sessions, set_up, **arguments):
    is_service = "idle_in_transaction_session_timeout" in set_up
    is_migration = arguments["command_timeout"] is None
    if is_service or is_migration or arguments.get("host") != "127.0.0.1":
        return await _connect_as_in_production(sessions, set_up, **arguments)
    is_folder = arguments.get("ssl") is False  # whose logins get new passwords for each command
    login = repr((set_up, arguments | {"password": None} if is_folder else arguments))
    session = await _take_parked(login) or await _open_session(login, set_up, arguments)
    session.engine_sessions = sessions
    sessions.add(session)
    return session


async def _open_session(login, set_up, arguments):
    wire = _Wire()
    options = arguments | {"ssl": False, "loop": _RunningLoop(wire), "connection_class": _KeptSession}
    options["command_timeout"] = None  # it costs a timer for each statement, and the test has its own timeout
    session = await asyncpg.connect(**options)
    session.login, session.wire, session.statements, session.codecs = login, wire, {}, set()
    session.port = arguments.get("port")
    await session.execute(f"{set_up}; SET plan_cache_mode = force_generic_plan")
    return session


async def _take_parked(login):
    with _parked_lock:
        parked = next((parked for parked in reversed(_parked) if parked.session.login == login), None)
        if parked is None:
            return None
        _parked.remove(parked)
    if not parked.is_alive():
        parked.discard()
        return await _take_parked(login)
    await parked.session.wire.attach(sock=parked.socket)
    return parked.session


class _KeptSession(asyncpg.Connection):
    async def prepare(self, query, **options):
        if query not in self.statements:
            self.statements[query] = await super().prepare(query, **options)
        return self.statements[query]

    async def set_type_codec(self, name, **options):
        if name not in self.codecs:
            await super().set_type_codec(name, **options)
            self.codecs.add(name)

    async def close(self, **options):
        """Park the session. SQLAlchemy gives a timeout when it discards one after a failure, which really ends it."""
        if options or self.is_closed() or self.is_in_transaction():
            await super().close(**options)
            return
        await self.execute("SELECT pg_advisory_unlock_all()")
        self.engine_sessions.discard(self)
        with _parked_lock:
            _parked.append(_ParkedSession(self, self.wire.detach()))
            if len(_parked) > MAX_PARKED:
                _parked.pop(0).discard()


@dataclass(eq=False)
class _ParkedSession:
    session: _KeptSession
    socket: socket.socket

    def is_alive(self):
        """A server sends an idle session nothing but its last error."""
        try:
            self.socket.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT)
        except BlockingIOError:
            return True
        except OSError:
            pass
        return False

    def discard(self):
        self.socket.close()
        self.session.wire.protocol.connection_lost(None)


class _Wire(asyncio.Protocol):
    """Stands between asyncpg's protocol and a transport, so that the transport can be replaced."""

    protocol = None
    _transport = None

    async def attach(self, *address, **options):
        self._transport, _ = await asyncio.get_running_loop().create_connection(lambda: self, *address, **options)

    def detach(self):
        """Take the socket away from the event loop."""
        duplicate = self._transport.get_extra_info("socket").dup()
        self._transport.set_protocol(asyncio.Protocol())
        self._transport.close()
        return duplicate

    def data_received(self, data):
        self.protocol.data_received(data)

    def connection_lost(self, error):
        self.protocol.connection_lost(error)

    def __getattr__(self, name):
        return getattr(self._transport, name)


class _RunningLoop:
    """asyncpg remembers a session's event loop. This one is always the loop that is running."""

    def __init__(self, wire):
        self._wire = wire

    async def create_connection(self, create_protocol, *address, **options):
        if self._wire.protocol is not None:  # a request to cancel a statement
            return await asyncio.get_running_loop().create_connection(create_protocol, *address, **options)
        self._wire.protocol = create_protocol()
        await self._wire.attach(*address, **options)
        self._wire.protocol.connection_made(self._wire)
        return self._wire, self._wire.protocol

    def create_future(self):
        return asyncio.get_running_loop().create_future()

    def __getattr__(self, name):
        return getattr(asyncio.get_running_loop(), name)
