"""The dead letter API of ``console``, including its refusals."""

import json
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any

import msgspec
import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.embedded import as_role
from services.console.dead_letters import intake
from shared.db.engine import make_engine
from tests.service.conftest import Serve
from tests.service.console.dead_letters.rig import NOON, QUEUE, record
from tests.service.harness import bearer, listening
from tests.service.harness import running as run_service
from tests.support.trust_settings import build_bridge_config

TRUST_PATH = "/v1/trusts/991"
LETTERS = f"{TRUST_PATH}/dead-letters"
RUNS = f"{TRUST_PATH}/dead-letter-runs"
ANN, BOB = {"who": "ann", "why": "a test"}, {"who": "bob", "why": "a test"}
OpenTransaction = Callable[[], AbstractAsyncContextManager[AsyncConnection]]


def get_token(name: str) -> str:
    return f"{name}-{'0' * 40}"


@pytest.fixture
def serve(module_database, passwords, rabbitmq_url, tmp_path):
    """Start a service whose client sends the token of the person whom a request names, or else Ann's."""
    tokens = []
    for name in ("ann", "bob"):
        (tmp_path / name).write_text(get_token(name))
        tokens.append(
            {"name": name, "token_file": tmp_path / name, "grants": [{"trust": "*", "roles": ["operator", "auditor"]}]}
        )
    config = build_bridge_config({"trusts": [{"vpd": "991"}, {"vpd": "992"}], "console": {"tokens": tokens}})

    def authenticate(request):
        request.headers.update(bearer(get_token(json.loads(request.content or "{}").get("who", "ann"))))
        return request

    @asynccontextmanager
    async def start(name):
        servers = {"database": module_database, "password": passwords[name], "broker": rabbitmq_url}
        async with run_service(name, **servers, files=tmp_path, config=config) as service:
            service.client.auth = authenticate
            yield service

    return start


@pytest.fixture
async def rows(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[OpenTransaction]:
    engine = make_engine(as_role(module_database, "console", passwords["console"]), name="test")

    @asynccontextmanager
    async def connect() -> AsyncIterator[AsyncConnection]:
        async with engine.begin() as connection:
            yield connection

    yield connect
    await engine.dispose()


async def store_file_letters(rows: OpenTransaction, file: str, number: int, **extra: Any) -> list[str]:
    """Store dead letters for one file. Nothing consumes their queue, so a replay gets no outcome."""
    messages = [record(line, "A!", file=file, file_no=7, person_id=f"{file}-{line}") for line in range(2, number + 2)]
    attributes = {"code": "R103", "queue": QUEUE, **extra}
    ids = []
    async with rows() as connection:
        for message in messages:
            letter = msgspec.structs.replace(message, message_id=f"{file}-{message.line:04}", **attributes)
            await intake.store_letters(connection, [letter], NOON)
            ids.append(letter.message_id)
    return ids


async def test_letters_are_searched_paged_and_grouped(serve: Serve, rows: OpenTransaction) -> None:
    ids = await store_file_letters(rows, "search", 5)
    async with serve("console") as running:
        get = running.client.get
        first = await get(LETTERS, params={"file": "search", "limit": 3})
        assert [entry["id"] for entry in first.json()] == ids[:3]
        second = await get(first.links["next"]["url"])
        assert [entry["id"] for entry in second.json()] == ids[3:]
        assert "next" not in second.links
        staff = await get(LETTERS, params={"staff": "id:search-4"})
        assert [entry["id"] for entry in staff.json()] == ["search-0004"]
        for params, number in (
            ({"line": 3}, 1), ({"code": "R103"}, 5), ({"code": "R1"}, 0), ({"type": "person.upsert"}, 5),
            ({"since": "2026-03-04T00:00:00Z"}, 0), ({"until": "2026-03-04T00:00:00Z"}, 5), ({"held": True}, 0),
            ({"unassigned": True}, 5), ({"state": "any"}, 5), ({"cause": f"R103:{QUEUE}:person.upsert"}, 5),
        ):  # fmt: skip
            letters = (await get(LETTERS, params={"file": "search", **params})).json()
            assert (params, len(letters)) == (params, number)
        groups = (await get(f"{LETTERS}/groups")).json()
        # The broker is shared, so dead letters from other tests may have been collected too.
        assert f"R103:{QUEUE}:person.upsert" in [entry["cause"] for entry in groups]
        assert (await get(f"{LETTERS}/alarm")).json()["alarm"] is True  # since March
        assert (await get(LETTERS, params={"after": "nowhere"})).status_code == 409
        assert (await get(LETTERS, params={"limit": 1001})).status_code == 422


async def test_letter_is_found_by_an_unambiguous_id_prefix(serve: Serve, rows: OpenTransaction) -> None:
    first, other = await store_file_letters(rows, "begins", 2)
    async with serve("console") as running:
        assert (await running.client.get(f"{LETTERS}/{first}")).json()["id"] == first
        assert (await running.client.get(f"{LETTERS}/{first[:-1]}")).status_code == 404  # ambiguous prefix
        assert (await running.client.post(f"{LETTERS}/{first}/discard", json=ANN)).json()["id"] == first
        async with rows() as connection:
            rename = text("UPDATE console.dead_letters SET id = 'x' || id WHERE id = :id")
            await connection.execute(rename, {"id": other})
        assert (await running.client.get(f"{LETTERS}/xbeg")).json()["id"] == f"x{other}"


async def test_commands_accept_their_short_ids_against_a_running_service(serve: Serve, rows: OpenTransaction) -> None:
    async with rows() as connection:
        letter = msgspec.structs.replace(record(2, "A!"), message_id="5ee" + 29 * "0", code="R103", queue=QUEUE)
        await intake.store_letters(connection, [letter], NOON)
    async with serve("console") as running, listening(running, get_token("ann")) as address:
        listed = await address.run("dead list", "--trust", "991", "--code", "R103", "--limit", "1000")
        short = next(line.split()[0] for line in listed.splitlines() if line.startswith("5ee"))
        assert len(short) < len(letter.message_id)
        shown = json.loads(await address.run("dead show", short, "--trust", "991"))
        assert shown["id"] == letter.message_id
        assigned = json.loads(
            await address.run("dead assign", short, "--trust", "991", "--to", "ann", "--why", "a test")
        )
        assert assigned == {"letters": 1}


async def test_letter_is_edited_replayed_discarded_and_reopened(serve: Serve, rows: OpenTransaction) -> None:
    first, other = await store_file_letters(rows, "single", 2)
    async with serve("console") as running:
        post, get = running.client.post, running.client.get
        bad = await post(f"{LETTERS}/{first}/edit", json=ANN | {"columns": {"hire_date": "soon"}})
        assert (bad.status_code, "R103" in bad.text, "soon" in bad.text) == (409, True, False)
        replayed = await post(
            f"{LETTERS}/{first}/edit-and-replay", json=ANN | {"columns": {"last_name": "B"}, "edits": 0}
        )
        assert (replayed.status_code, replayed.json()) == (
            202,
            {"id": first, "changed": ["last_name"], "state": "replayed"},
        )
        [edit] = (await get(f"{LETTERS}/{first}/edits")).json()
        assert edit["changes"] == [{"column": "last_name", "before": "***", "after": "***"}]
        assert (await get(f"{LETTERS}/nowhere/edits")).status_code == 404
        assert (await post(f"{LETTERS}/{other}/discard", json=ANN)).json()["state"] == "discarded"
        assert (await post(f"{LETTERS}/{other}/undo", json=BOB)).json()["state"] == "open"
        audit_events = (await get(f"{LETTERS}/audit", params={"letter": other})).json()
        assert [(event["who"], event["action"]) for event in audit_events] == [("ann", "discard"), ("bob", "undo")]
        credentials = [(event["credential"], event["self_declared"]) for event in audit_events]
        assert credentials == [("token:ann", False), ("token:bob", False)]


async def test_many_letters_are_assigned_held_linked_and_noted(serve: Serve, rows: OpenTransaction) -> None:
    ids = await store_file_letters(rows, "many", 3)
    async with serve("console") as running:
        post, match = running.client.post, {"match": {"file": "many"}}
        for action, extra in (
            ("assign", {"assignee": "bob"}), ("hold", {"until": "2099-01-01T00:00:00+00:00"}),
            ("link", {"ticket": "INC-1"}), ("note", {}),
        ):  # fmt: skip
            response = await post(f"{LETTERS}/{action}", json=ANN | match | extra)
            assert (response.status_code, response.json()) == (200, {"letters": 3})
        shown = (await running.client.get(f"{LETTERS}/{ids[0]}")).json()
        assert (shown["assignee"], shown["ticket"], shown["hold_until"][:4]) == ("bob", "INC-1", "2099")
        assert (await post(f"{LETTERS}/{ids[0]}/replay", json=ANN)).status_code == 409
        assert (await post(f"{LETTERS}/hold", json=ANN | {"ids": ids})).json() == {"letters": 3}  # releases the hold
        assert (await post(f"{LETTERS}/{ids[0]}/replay", json=ANN)).status_code == 202
        assert (await post(f"{LETTERS}/note", json=ANN)).status_code == 409  # nothing is selected


async def test_a_large_plan_does_not_start_without_an_approver(serve: Serve, rows: OpenTransaction) -> None:
    await store_file_letters(rows, "plan", 11)
    async with serve("console") as running:
        post, get = running.client.post, running.client.get
        created = await post(RUNS, json=ANN | {"kind": "discard", "match": {"file": "plan"}})
        plan = created.json()
        number = plan["operation"]
        assert (created.status_code, plan["state"], plan["total"]) == (201, "proposed", 11)
        assert (await post(f"{RUNS}/{number}/start", json=ANN)).status_code == 409
        for who in (ANN, BOB):  # neither is an approver
            assert (await post(f"/v1/trusts/991/approvals/plan-{number}/approve", json=who)).status_code == 403
        letters = (await get(f"{RUNS}/{number}/letters", params={"limit": 2})).json()
        assert [(entry["place"], entry["expected"], entry["state"]) for entry in letters] == [
            (1, "close", "waiting"),
            (2, "close", "waiting"),
        ]
        assert (await post(f"{RUNS}/{number}/pause", json=ANN)).status_code == 409  # it is not running
        assert (await post(f"{RUNS}/{number}/stop", json=ANN)).json()["state"] == "stopped"
        assert [entry["operation"] for entry in (await get(RUNS)).json()] == [number]
        assert (await get(f"{RUNS}/{number}")).json()["letters"] == {"waiting": 11}
        assert (await get(f"{RUNS}/999999")).status_code == 409
        assert (await get("/v1/trusts/992/dead-letter-runs")).json() == []


async def test_a_small_plan_is_started_paused_resumed_and_stopped(serve: Serve, rows: OpenTransaction) -> None:
    await store_file_letters(rows, "small", 4)
    async with serve("console") as running:
        post = running.client.post
        created = await post(RUNS, json=ANN | {"match": {"file": "small"}, "canary": 1})
        number = created.json()["operation"]
        assert (created.json()["state"], created.json()["expected"]) == ("planned", {"apply": 4})
        assert (await post(f"{RUNS}/{number}/start", json=ANN)).status_code == 202
        assert (await post(f"{RUNS}/{number}/pause", json=BOB)).json()["state"] == "paused"
        assert (await post(f"{RUNS}/{number}/resume", json=BOB)).status_code == 202
        assert (await post(f"{RUNS}/{number}/undo", json=BOB)).status_code == 409  # a replay cannot be undone
        assert (await post(f"{RUNS}/{number}/stop", json=BOB)).json()["state"] == "stopped"


async def test_a_plan_of_one_trust_takes_no_letter_of_another(serve: Serve, rows: OpenTransaction) -> None:
    ids = await store_file_letters(rows, "theirs", 1)
    async with serve("console") as running:
        body = ANN | {"ids": ids}
        assert (await running.client.post("/v1/trusts/992/dead-letter-runs", json=body)).status_code == 409
        assert (await running.client.post("/v1/trusts/992/dead-letters/note", json=body)).status_code == 409
