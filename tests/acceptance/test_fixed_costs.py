"""Limits on what a quiet night sends and imports. ``python -m bench.commands`` measures the time that they save."""

from contextlib import contextmanager

import pytest
from sqlalchemy import Engine, event

from esrbridge.embedded import Bridge
from tests.acceptance.trust import FIRE, account, open_trust
from tests.support.cli import run_cli_process
from tests.support.skipped_tasks import run_until_idle

UNNEEDED_PACKAGES = {"alembic", "apprise", "asyncssh", "fastapi", "jinja2", "ldap3", "sandbox", "uvicorn"}


@pytest.fixture(scope="module")
def settled(tmp_path_factory):
    """A trust that has nothing left to do, and one of its people."""
    with open_trust(tmp_path_factory.mktemp("costs"), simulated=True) as trust:
        person = trust.employ()
        trust.run_nights(2)
        yield trust, person


@contextmanager
def limit_statements(limit):
    statements = []

    def record(_connection, _cursor, statement, *_):
        statements.append(statement)

    event.listen(Engine, "before_cursor_execute", record)
    try:
        yield
    finally:
        event.remove(Engine, "before_cursor_execute", record)
    assert 0 < len(statements) <= limit


def test_commands_do_not_query_features_that_are_not_in_use(settled, monkeypatch):
    trust, person = settled
    monkeypatch.setattr(Bridge, "until_idle", run_until_idle)
    trust.esr.add(person, FIRE, trust.ago(30))
    with limit_statements(360):
        trust.run_nights()
    assert trust.lms.certified_on(account(person), "FIRE") == trust.ago(30)
    trust.run("once", "--json")  # reads back what that night wrote
    with limit_statements(90):
        trust.run("once", "--json")
    with limit_statements(25):
        trust.run("status", "--json")


@pytest.mark.parametrize("command", ["once", "status"])
def test_commands_do_not_import_what_they_do_not_use(settled, command):
    trust, _ = settled
    environment = {"ESRBRIDGE_NOW": f"{trust.clock.today()}T06:00", "PYTHONPROFILEIMPORTTIME": "1"}
    lines = run_cli_process(command, trust.folder, env=environment).stderr.splitlines()
    imported = {line.rpartition("|")[2].strip() for line in lines}
    assert imported & {"asyncpg", *UNNEEDED_PACKAGES} == {"asyncpg"}
