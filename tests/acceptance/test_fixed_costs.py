"""Limits on what a quiet night sends and imports. ``python -m bench.commands`` measures the time that they save."""

from contextlib import contextmanager

import pytest

from bench.round_trips import LMS_CALLS, ROUND_TRIPS, STATEMENTS, count_round_trips
from esrbridge.embedded import Bridge, open_bridge
from esrbridge.folder import CONFIG
from shared.config import load_config
from tests.acceptance.trust import FIRE, account, open_trust
from tests.support.cli import run_cli_process
from tests.support.skipped_tasks import run_until_idle

UNNEEDED_PACKAGES = {
    "alembic",
    "apprise",
    "asyncssh",
    "fastapi",
    "jinja2",
    "ldap3",
    "rapidfuzz",
    "sandbox",
    "uvicorn",
}


@pytest.fixture(scope="module")
def settled(tmp_path_factory, request):
    """A trust that has nothing left to do, and one of its people."""
    with open_trust(tmp_path_factory.mktemp("costs"), simulated=True) as trust:
        trust.settings |= getattr(request, "param", {})
        person = trust.employ()
        trust.run_nights(2)
        yield trust, person


@contextmanager
def limit_round_trips(*, statements, round_trips, lms_calls):
    """These are budgets. Do not raise one for a feature that the trust does not use: give its task a ``when``."""
    with count_round_trips() as counts:
        yield
    assert 0 < counts[STATEMENTS] <= statements
    assert counts[STATEMENTS] < counts[ROUND_TRIPS] <= round_trips
    assert counts[LMS_CALLS] <= lms_calls


def test_commands_do_not_query_features_that_are_not_in_use(settled, monkeypatch):
    trust, person = settled
    monkeypatch.setattr(Bridge, "until_idle", run_until_idle)
    trust.esr.add(person, FIRE, trust.ago(30))
    with limit_round_trips(statements=248, round_trips=519, lms_calls=14):
        trust.run_nights()
    assert trust.lms.certified_on(account(person), "FIRE") == trust.ago(30)
    trust.run("once", "--json")  # reads back what that night wrote
    with limit_round_trips(statements=64, round_trips=160, lms_calls=7):
        trust.run("once", "--json")
    with limit_round_trips(statements=19, round_trips=40, lms_calls=0):
        trust.run("status", "--json")


async def test_tasks_with_nothing_to_do_send_no_statement_of_their_own(settled):
    trust, _ = settled
    async with open_bridge(load_config(trust.folder / CONFIG), trust.folder, trust.clock) as bridge:
        await run_until_idle(bridge)
        with count_round_trips() as counts:
            await run_until_idle(bridge)
    assert (counts[STATEMENTS], counts[LMS_CALLS]) == (4, 0)  # three checks of all conditions, and the marks


@pytest.mark.parametrize(("command", "also_unneeded"), [("once", set()), ("status", {"prometheus_client"})])
def test_commands_do_not_import_what_they_do_not_use(settled, command, also_unneeded):
    trust, _ = settled
    environment = {"ESRBRIDGE_NOW": f"{trust.clock.today()}T06:00", "PYTHONPROFILEIMPORTTIME": "1"}
    lines = run_cli_process(command, trust.folder, env=environment).stderr.splitlines()
    imported = {line.rpartition("|")[2].strip() for line in lines}
    assert imported & {"asyncpg", *UNNEEDED_PACKAGES, *also_unneeded} == {"asyncpg"}
