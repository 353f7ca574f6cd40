"""Commands on a folder go through the services' routes: they are audited, and reads need no secrets."""

import asyncio
import json
from pathlib import Path

import pytest
from sqlalchemy import select

from esrbridge.tables import with_tables
from shared.audit.schema import AUDIT
from shared.common.clock import SystemClock
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database
from tests.support.trust_settings import format_settings

PEOPLE = (
    "reference,kind,first_name,last_name,birth_date,start\n"
    "V1,volunteer,Orla,Mockford,1990-01-15,2026-01-01\nV2,volunteer,Fern,Sampleton,1990-01-16,not a date\n"
)
SETTINGS = {"trusts": [{"vpd": "999"}]}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("targets")
    (folder / "bridge.yaml").write_text(format_settings(SETTINGS))
    (folder / "999" / "from-trust").mkdir(parents=True)
    (folder / "999" / "from-trust" / "list.csv").write_text(PEOPLE)
    with reuse_database(folder):
        run_cli("once", folder, "--now", "2026-03-03T06:00", code=None)
        yield folder


def read_audit(folder: Path) -> list[tuple[str, str, str]]:
    async def read(tables):
        async with tables.readers["console"].trust("999") as connection:
            return [(row.action, row.who, row.credential) for row in await connection.execute(select(AUDIT))]

    return sorted(asyncio.run(with_tables(folder, SystemClock(), read)))


def test_reveals_and_actions_are_audited_with_the_login_name(folder, monkeypatch):
    monkeypatch.setenv("LOGNAME", "sam")
    (letter,) = json.loads(run_cli("dead", "list", folder, "--json", code=0).stdout)
    assert "Sampleton" not in run_cli("dead", "show", folder, letter["id"][:8], code=0).stdout
    assert "Sampleton" in run_cli("dead", "show", folder, letter["id"][:8], "--reveal", code=0).stdout
    assert "Mockford" in run_cli("people", "show", folder, "N-V1", "--reveal", code=0).stdout
    run_cli("files", "request", folder, "--why", "a check", code=0)
    assert read_audit(folder) == [
        (action, "sam", "folder") for action in ("files: request", "revealed", "revealed a person")
    ] + [("settings: first read", "bridge.yaml", "")]


def test_a_read_needs_none_of_the_consoles_secrets(folder):
    sign_in = {"issuer": "https://id.example", "client_id": "bridge", "client_secret_file": "missing"}
    console = {"address": "https://bridge.example", "sign_in": sign_in}
    (folder / "bridge.yaml").write_text(format_settings(SETTINGS | {"console": console}))
    try:
        assert run_cli("dead", "list", folder, code=0).stdout.endswith("1 open\n")
    finally:
        (folder / "bridge.yaml").write_text(format_settings(SETTINGS))
