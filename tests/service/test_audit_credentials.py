"""Audits record the credential behind each action, and mark a name that nobody verified."""

import csv
import io
import json

import pytest

from shared.audit.scope import AuditScope, use_scope
from shared.common.credentials import SHARED_TOKEN, SIGN_IN, use_credential
from shared.contracts.feeds.ingest import REQUEST_FULL_FILE
from shared.network.service_client import ServiceClient
from tests.service.console.web.rig import open_console_rig
from tests.service.harness import RELAY_KEY, TOKEN, bearer, running
from tests.support.audit import read_entries
from tests.support.cli import run_cli
from tests.support.tables import engine_of
from tests.support.trust_settings import build_bridge_config, format_settings

MACHINE_TOKEN = "a-machine-token-for-tests"


async def test_the_console_records_which_token_was_used(module_database, passwords, rabbitmq_url, tmp_path):
    (tmp_path / "token").write_text(MACHINE_TOKEN)
    machine = {"name": "anna", "token_file": tmp_path / "token", "grants": [{"trust": "*", "roles": ["operator"]}]}
    unreachable = dict.fromkeys(("ingest", "people", "competency", "outbound", "confirmations"), "http://127.0.0.1:9")
    settings = {"trusts": [{"vpd": "991"}], "console": {"tokens": [machine], "services": unreachable}}
    login = {"database": module_database, "password": passwords["console"], "broker": rabbitmq_url}
    async with running("console", **login, files=tmp_path, config=build_bridge_config(settings)) as console:
        for token in (TOKEN, MACHINE_TOKEN):
            body = {"who": "anna", "why": "a test"}
            await console.anonymous.post("/v1/trusts/991/retelling", json=body, headers=bearer(token))
    async with open_console_rig(module_database, passwords["console"]) as site:
        await site.sign_in("auditor", who="auditor-1")
        download = await site.browser.get("/trusts/991/audit/download")
        page = await site.browser.get("/trusts/991/audit")
    assert [
        (row["who"], row["credential"], row["self_declared"]) for row in csv.DictReader(io.StringIO(download.text))
    ] == [
        ("auditor-1", "sign-in", "no"),
        ("anna", "token:anna", "no"),
        ("anna", "shared-token", "yes"),
    ]
    assert page.text.count("anna (self-declared)") == 1
    assert "token:anna" in page.text


@pytest.mark.parametrize(("relay_key", "recorded"), [(RELAY_KEY, SIGN_IN), ("a guess", SHARED_TOKEN)])
async def test_a_service_believes_only_another_service_about_the_caller(serve, module_database, relay_key, recorded):
    async with serve("ingest") as ingest:
        scope = AuditScope("991", "anna", "", is_action=relay_key != RELAY_KEY)
        client = ServiceClient(lambda _: ingest.client, relay_key=relay_key)
        with use_credential(SIGN_IN), use_scope(scope):
            await client.call(REQUEST_FULL_FILE.at("991"), who="anna", why="x")
    async with engine_of(module_database) as engine:
        entry = (await read_entries(engine))[-1]
    assert (entry.who, entry.action, entry.credential) == ("anna", "files: request", recorded)


@pytest.mark.usefixtures("reused_database")
def test_the_login_name_of_a_command_is_marked_as_self_declared(tmp_path, monkeypatch):
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "999"}]}))
    monkeypatch.setenv("LOGNAME", "somebody-else")
    run_cli("once", tmp_path, code=None)
    run_cli("files", "request", tmp_path, "--why", "a test", code=0)
    [request] = json.loads(run_cli("files", "requests", tmp_path, code=0).stdout)
    assert (request["who"], request["credential"], request["self_declared"]) == ("somebody-else", "folder", True)
