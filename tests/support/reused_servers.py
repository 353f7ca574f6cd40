"""Migrated PostgreSQL servers that a worker lends to one test or file after another.

A server that keeps running also keeps its sessions (see ``kept_sessions.py``), so a statement is planned once a run
instead of once a test. Each borrower gets it without rows. A server on which more than rows has changed is replaced.
"""

import shutil
from contextlib import ExitStack, asynccontextmanager, contextmanager

import asyncpg
import pytest

from esrbridge.folder import STATE
from shared.db.engine import make_engine
from shared.db.rights.roles import DEFAULT_ROLES
from tests.support import kept_sessions
from tests.support.waiting import run_in_thread
from tools.servers import postgres

MAX_GROWTH_BYTES = 24 * 2**20
AUTOVACUUM_ROWS = 10_000
"""Autovacuum discards the plans, so it is kept for large and long tests. The dead rows of the others add up."""

FILLED_BY_MIGRATIONS = "('alembic_version', 'relay_key')"
"""The tables that are not empty in a new database. Their rows count as part of the schema."""

DELETE_ALL_ROWS = f"""
SET session_replication_role = replica;  -- turns off foreign keys and the triggers that protect audit tables
DO $$ DECLARE name regclass; BEGIN
    FOR name IN SELECT oid FROM pg_class WHERE relkind = 'r' AND relname NOT IN {FILLED_BY_MIGRATIONS}
        AND relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
    LOOP
        IF pg_relation_size(name) > 0 THEN EXECUTE format('DELETE FROM %s', name); END IF;
    END LOOP;
END $$
"""
_RESTART_SEQUENCES = """
SELECT setval(format('%I.%I', schemaname, sequencename), start_value, false) FROM pg_sequences WHERE last_value > 0
"""
_END_OTHER_SESSIONS = """
SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity
WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() AND pid <> ALL($1::integer[])
"""
_CATALOGUES = (
    "pg_attrdef", "pg_attribute", "pg_auth_members", "pg_class", "pg_constraint", "pg_database", "pg_db_role_setting",
    "pg_default_acl", "pg_namespace", "pg_policy", "pg_proc", "pg_rewrite", "pg_shdescription", "pg_statistic",
    "pg_trigger",
)  # fmt: skip
# A row's xmin changes whenever it is written. Roles are compared by value, because every command sets their passwords.
_DESCRIBE_SCHEMA = " UNION ALL ".join(
    [
        *(f"SELECT concat_ws(' ', '{name}', count(*), sum(xmin::text::bigint)) FROM {name}" for name in _CATALOGUES),
        "SELECT role::text FROM pg_roles role",
        "SELECT setting::text FROM pg_file_settings setting",
    ]
)
_LIST_FILLED_TABLES = f"SELECT oid::regclass::text FROM pg_class WHERE relname IN {FILLED_BY_MIGRATIONS}"


class ReusedServer:
    """A running server in ``folder``, with the layout of a bridge's ``state/postgres``."""

    def __init__(self, parent):
        self.folder = parent / STATE / "postgres"
        self._stack = ExitStack()
        self._stack.callback(shutil.rmtree, parent)
        self.url = self._stack.enter_context(postgres(self.folder, prefer_wheel=True)).url
        run_in_thread(self._prepare())

    def empty(self):
        run_in_thread(self._execute(f"{DELETE_ALL_ROWS}; {_RESTART_SEQUENCES}"))

    def set_passwords(self, passwords):
        changes = [f"ALTER ROLE {DEFAULT_ROLES.login(name)} PASSWORD '{new}'" for name, new in passwords.items()]
        run_in_thread(self._execute("; ".join(changes)))

    def is_reusable(self):
        """End the sessions that the last borrower left open, and return whether it changed only a few rows."""
        try:
            return run_in_thread(self._check())
        except (OSError, asyncpg.PostgresError, asyncpg.InterfaceError):  # it was stopped or damaged on purpose
            return False

    def stop(self):
        kept_sessions.close_parked_sessions(self.url)
        self._stack.close()

    async def _execute(self, statements):
        async with self._connect() as connection:
            await connection.execute(statements)

    async def _prepare(self):
        async with self._connect() as connection:
            for trigger in ("analyze", "vacuum", "vacuum_insert"):
                await connection.execute(f"ALTER SYSTEM SET autovacuum_{trigger}_threshold = {AUTOVACUUM_ROWS}")
            await connection.execute("SELECT pg_reload_conf()")
            self._schema = await _describe_schema(connection)
            self._size = await _measure_size(connection)

    async def _check(self):
        async with self._connect() as connection:
            await connection.execute(_END_OTHER_SESSIONS, kept_sessions.list_parked_pids(self.url))
            growth = await _measure_size(connection) - self._size
            return growth < MAX_GROWTH_BYTES and await _describe_schema(connection) == self._schema

    @asynccontextmanager
    async def _connect(self):
        engine = make_engine(self.url, name="reused-server", is_direct=True)
        try:
            async with engine.connect() as connection:
                yield (await connection.get_raw_connection()).driver_connection
        finally:
            await engine.dispose()


class ServerPool:
    """One worker's servers. It grows if a test needs several at once."""

    def __init__(self):
        self.is_wanted = True
        """Whether stories' folders use the pool. The fixture ``own_database`` turns that off for one test."""
        self._make_folder = None
        self._free = []

    @contextmanager
    def running(self, make_folder):
        self._make_folder = make_folder
        try:
            yield
        finally:
            while self._free:
                self._free.pop().stop()

    @contextmanager
    def lend(self):
        """Yield a ``ReusedServer`` without rows."""
        server = self._free.pop() if self._free else ReusedServer(self._make_folder())
        try:
            server.empty()
            yield server
        finally:
            if server.is_reusable():
                self._free.append(server)
            else:
                server.stop()


POOL = ServerPool()


@pytest.fixture(scope="session", autouse=True)
def _reused_servers(tmp_path_factory, _embedded_template):
    with POOL.running(lambda: tmp_path_factory.mktemp("reused-server")):
        yield


async def _describe_schema(connection):
    tables = await connection.fetch(_LIST_FILLED_TABLES)
    queries = [f"SELECT '{name} ' || filled::text FROM {name} filled" for (name,) in tables]
    lines = await connection.fetch(" UNION ALL ".join([_DESCRIBE_SCHEMA, *queries]))
    return {line for (line,) in lines}


async def _measure_size(connection):
    return await connection.fetchval("SELECT pg_database_size(current_database())")
