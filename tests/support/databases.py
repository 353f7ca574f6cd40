"""PostgreSQL for tests. A migrated database is a reused server's, or a template's copy if sessions are not kept.

The fixtures give an administrator's URL; a service's is ``as_role(database, "people", passwords["people"])``. Roles
belong to the whole server, so every server gives them the same passwords for the session.
"""

import os
import secrets
from contextlib import contextmanager

import asyncpg
import pytest
from sqlalchemy.engine import make_url

from shared.db.migrate import migrate_at
from shared.db.releases import SERVICES
from tests.support import kept_sessions
from tests.support.reused_servers import DELETE_ALL_ROWS, POOL
from tests.support.waiting import run_in_thread
from tools.servers import postgres

URL_VARIABLE = "ESRBRIDGE_TEST_DATABASE_URL"


def tune_for_tests(url):
    """Drop some costs from a server of our own. Tests kill processes, never the machine, and have no real passwords."""
    password = make_url(url).password
    execute_sql(
        url,
        "ALTER SYSTEM SET fsync = off",
        "ALTER SYSTEM SET full_page_writes = off",
        "ALTER SYSTEM SET max_wal_size = '128MB'",  # the folder may be in memory
        # The default is 4,096 rounds of hashing for every connection.
        "ALTER SYSTEM SET scram_iterations = 1",
        "SET scram_iterations = 1",
        f"ALTER ROLE postgres PASSWORD '{password}'",
        "SELECT pg_reload_conf()",
    )


@pytest.fixture(scope="session")
def postgres_url(tmp_path_factory):
    given = os.environ.get(URL_VARIABLE)
    with postgres(tmp_path_factory.mktemp("postgres"), external_url=given, prefer_wheel=True) as server:
        if server.origin == "wheel":
            tune_for_tests(server.url)
        yield server.url


@pytest.fixture(scope="session")
def passwords():
    return {service: secrets.token_urlsafe(18) for service in SERVICES}


@pytest.fixture(scope="session")
def migrated_template(postgres_url, passwords):
    """The name of the template database. It cannot be copied while anything is connected to it."""
    with copied_database(postgres_url, "template1") as url:
        run_in_thread(migrate_at(url, passwords, take_over=True))  # a killed run may have left its databases
        yield make_url(url).database


@pytest.fixture
def database(request, passwords):
    """A migrated, empty database for this test alone."""
    with _open_migrated_database(request, passwords) as url:
        yield url


@pytest.fixture
def empty_database(postgres_url):
    """A database before any migration."""
    with copied_database(postgres_url, "template1") as url:
        yield url


@pytest.fixture(scope="module")
def shared_database(request, passwords):
    """Not emptied between tests: for module-scoped fixtures, and property tests that empty it for each example."""
    with _open_migrated_database(request, passwords) as url:
        yield url


@pytest.fixture
def module_database(shared_database):
    """The module's database with all rows deleted, for tests that change only rows. It saves ``database``'s checks."""
    execute_sql(shared_database, DELETE_ALL_ROWS)
    return shared_database


@contextmanager
def _open_migrated_database(request, passwords):
    if kept_sessions.are_kept() and not os.environ.get(URL_VARIABLE):
        with POOL.lend() as server:
            server.set_passwords(passwords)
            yield server.url
    else:
        server_url = request.getfixturevalue("postgres_url")
        with copied_database(server_url, request.getfixturevalue("migrated_template")) as url:
            yield url


@contextmanager
def copied_database(server_url, template):
    name = f"esrbridge_test_{secrets.token_hex(6)}"
    execute_sql(server_url, f"CREATE DATABASE {name} TEMPLATE {template} STRATEGY FILE_COPY")
    try:
        yield make_url(server_url).set(database=name).render_as_string(hide_password=False)
    finally:
        execute_sql(server_url, f"DROP DATABASE {name} WITH (FORCE)")


def execute_sql(url, *statements):
    async def execute_all():
        connection = await asyncpg.connect(url)
        try:
            for statement in statements:
                await connection.execute(statement)
        finally:
            await connection.close()

    run_in_thread(execute_all())
