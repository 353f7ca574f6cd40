"""Audits record the credential behind each action, and mark a name that nobody verified."""

import csv
import io
import json

import pytest

from shared.common.credentials import SHARED_TOKEN, SIGN_IN, use_credential
from shared.contracts.feeds.ingest import REQUEST_FULL_FILE
from shared.network.service_client import ServiceClient
from tests.service.console.web.rig import open_console_rig
from tests.service.harness import TOKEN, bearer, running
from tests.support.cli import run_cli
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


@pytest.mark.parametrize(
    ("credential", "recorded"), [(SIGN_IN, "shared-token-via-console"), (SHARED_TOKEN, "shared-token")]
)
async def test_a_service_records_whether_the_console_verified_the_name(serve, credential, recorded):
    async with serve("ingest") as ingest:
        with use_credential(credential):
            await ServiceClient(lambda _: ingest.client).call(REQUEST_FULL_FILE.at("991"), who="anna", why="x")
        [request] = (await ingest.client.get("/v1/trusts/991/snapshot-requests")).json()
    assert (request["who"], request["credential"], request["self_declared"]) == ("anna", recorded, True)


@pytest.mark.usefixtures("reused_database")
def test_the_login_name_of_a_command_is_marked_as_self_declared(tmp_path, monkeypatch):
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": "999"}]}))
    monkeypatch.setenv("LOGNAME", "somebody-else")
    run_cli("once", tmp_path, code=None)
    run_cli("files", "request", tmp_path, "--why", "a test", code=0)
    [request] = json.loads(run_cli("files", "requests", tmp_path, code=0).stdout)
    assert (request["who"], request["credential"], request["self_declared"]) == ("somebody-else", "folder", True)
