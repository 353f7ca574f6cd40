"""Going live by an approval, with running services and a person's own token at the console's address."""

import asyncio
from contextlib import AsyncExitStack

import httpx2
import pytest
from sqlalchemy import text

from services.console.peers import SERVICES
from shared.db.engine import make_engine
from tests.service.harness import TOKEN, bearer, listening, running
from tests.support.cli import run_cli
from tests.support.settings_files import write_settings
from tests.support.waiting import eventually

OWN_TOKEN = "the-token-of-an-operator"
PLAN = "/v1/trusts/991/plan"
REASON = {"who": "anna", "why": "agreed"}


@pytest.fixture
async def services(database, passwords, rabbitmq_url, tmp_path):
    """All services, the console's URL, and a function that sets the trust's mode in the files."""
    (tmp_path / "anna").write_text(OWN_TOKEN)
    token = {"name": "anna", "token_file": "anna", "grants": [{"trust": "991", "roles": ["operator", "auditor"]}]}
    console = {"tokens": [token], "services": {}}

    def set_mode(mode):
        write_settings(tmp_path, {"vpd": "991", "mode": mode}, {"vpd": "992"}, console=console)

    async with AsyncExitStack() as stack:
        started = {}
        for name in (*SERVICES, "console"):
            set_mode("plan")
            options = {"database": database, "password": passwords[name], "broker": rabbitmq_url, "files": tmp_path}
            started[name] = await stack.enter_async_context(running(name, **options, follows=True))
            url = (await stack.enter_async_context(listening(started[name]))).url
            console["services"] |= {name: url} if name in SERVICES else {}
        await started["console"].wait_for_status(PLAN, 200)
        yield started, url, set_mode


async def approve_stages(database):
    engine = make_engine(database, name="test")
    async with engine.begin() as connection:
        await connection.execute(
            text(
                "INSERT INTO outbound.stages (vpd, stage, state, changed_at) "
                "SELECT '991', unnest(ARRAY['accounts', 'training', 'completions']), 'approved', now()"
            )
        )
    await engine.dispose()


async def check_month_end_reaches_people_and_outbound(competency):
    await eventually(
        lambda: competency.client.post("/v1/trusts/991/nights/month-end/2026-01-31", json=REASON),
        lambda response: response.is_success and response.json()["result"] == {"stored": 0},
    )
    pack = (await competency.client.get("/v1/trusts/991/compliance/pack")).json()
    assert pack["verification"] == {"last_check": None, "last_agreement": None}


async def test_an_operator_goes_live_with_their_token_and_the_settings_still_count(services, database):
    started, url, set_mode = services
    outbound = started["outbound"]

    async def run(command, *options, code=0):
        arguments = (*command.split(), url, "--trust", "991", *options)
        return await asyncio.to_thread(run_cli, *arguments, code=code, env={"ESRBRIDGE_API_TOKEN": OWN_TOKEN})

    async def wait_until_planning(is_planning):
        """Only a service that has reloaded its settings answers differently."""
        await eventually(
            lambda: outbound.client.post(f"{PLAN}s", json=REASON), lambda response: response.is_success == is_planning
        )

    async with httpx2.AsyncClient(base_url=url, headers=bearer(OWN_TOKEN), trust_env=False) as anna:
        await run("go-live plan")
        await run("people links")
        await run("reports compliance")
        steps = (await run("admin nights show", "--json", code=None)).stdout
        assert ('"service": "ingest"' in steps, '"service": "outbound"' in steps) == (True, True)
        await check_month_end_reaches_people_and_outbound(started["competency"])
        assert "accounts stage for everyone" in (await anna.post(f"{PLAN}/live", json=REASON)).text
        await approve_stages(database)

        forged = bearer(TOKEN) | {"Esrbridge-Via": "console"}
        assert (await outbound.anonymous.post(f"{PLAN}/live", json=REASON, headers=forged)).status_code == 403
        assert '"mode": "live"' in (await run("go-live start", "--why", "agreed")).stdout
        await wait_until_planning(False)
        assert (await anna.post(f"{PLAN}/live", json=REASON)).status_code == 409
        refusal = await run("go-live rollback", "--stage", "completions", "--why", "a test", code=2)
        assert "return it to plan mode" in refusal.stderr

        assert '"mode": "plan"' in (await run("go-live undo", "--why", "too soon")).stdout
        await wait_until_planning(True)

        await anna.post(f"{PLAN}/live", json=REASON)
        set_mode("live")
        # The first service to reload ends the approval. The mode is live again once outbound has reloaded too.
        await outbound.wait_for_json(PLAN, lambda status: (status["mode"], status["live_since"]) == ("live", None))
        assert "live by its settings" in (await anna.post(f"{PLAN}/return", json=REASON)).text
        set_mode("plan")
        await wait_until_planning(True)
        [entry] = (await anna.get("/v1/trusts/991/audit", params={"action": "plan: roll back"})).json()["entries"]

    assert (entry["who"], entry["credential"], entry["outcome"]) == ("anna", "token:anna", "refused")
