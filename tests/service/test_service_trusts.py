"""Each service's API responses, and that a trust sees only its own data."""

from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from datetime import UTC, datetime
from itertools import product
from typing import Any

import msgspec
import pytest
from sqlalchemy import Table, insert, null, select
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.embedded import as_role
from services.competency.training.store import people as competency
from services.confirmations import schema as confirmations
from services.console.dead_letters import intake
from services.console.dead_letters.history import list_actions
from services.ingest import schema as ingest
from services.outbound.store.schema import ACCOUNTS, COMPLETIONS, DELIVERIES
from services.people import store as people
from shared.accounting import Fate
from shared.audit.schema import AUDIT
from shared.db.engine import make_engine
from shared.db.ledger import OutcomeLedger
from shared.messaging.message import Message
from tests.service.conftest import Serve
from tests.service.harness import RunningService

OWN_TRUST, OTHER_TRUST, UNKNOWN_TRUST = "/v1/trusts/991", "/v1/trusts/992", "/v1/trusts/993"
NOON = datetime(2026, 3, 3, 12, tzinfo=UTC)
FILE = "CS_991_CST_CSF_20260302_00000001.DAT"

OpenTransaction = Callable[[str], AbstractAsyncContextManager[AsyncConnection]]


@pytest.fixture
def rows(module_database: str, passwords: Mapping[str, str]) -> OpenTransaction:
    """``async with rows("people") as connection``: a transaction with the service's own login."""

    @asynccontextmanager
    async def begin(service: str) -> AsyncIterator[AsyncConnection]:
        engine = make_engine(as_role(module_database, service, passwords[service]), name="test")
        try:
            async with engine.begin() as connection:
                yield connection
        finally:
            await engine.dispose()

    return begin


async def insert_rows(connection: AsyncConnection, table: Table, values: Sequence[dict[str, Any]]) -> None:
    await connection.execute(insert(table), list(values))


async def get_json(running: RunningService, path: str, status: int = 200) -> Any:
    response = await running.client.get(path)
    assert response.status_code == status, response.text
    return response.json()


# --- ingest -----------------------------------------------------------------------------------------------------


def file(vpd: str, name: str, number: int) -> dict[str, Any]:
    return {
        "vpd": vpd,
        "name": name,
        "sha256": "0" * 64,
        "origin": "esr",
        "size": 1,
        "mtime_ns": 1,
        "received_at": NOON,
        "status": "complete",
        "number": number,
        "records": 2,
        "fates": {str(int(Fate.APPLIED)): 1, str(int(Fate.PARKED_PERSON_UNKNOWN)): 1},
    }


async def test_ingest_lists_a_trusts_files_with_their_outcome_counts(serve: Serve, rows: OpenTransaction) -> None:
    async with rows("ingest") as connection:
        await insert_rows(connection, ingest.FILES, [file("991", FILE, 1), file("992", "theirs.DAT", 1)])
    async with serve("ingest") as running:
        [own] = await get_json(running, f"{OWN_TRUST}/files")
        [other] = await get_json(running, f"{OTHER_TRUST}/files")
        await get_json(running, f"{UNKNOWN_TRUST}/files", 404)
    assert (own["vpd"], own["name"], other["name"]) == ("991", FILE, "theirs.DAT")
    assert own["adds_up"]
    assert own["accounted"] == {
        "applied": 1, "unchanged": 0, "superseded": 0, "parked": 1, "ignored": 0, "dead_lettered": 0
    }  # fmt: skip
    assert sum(own["accounted"].values()) == own["records"]


async def test_ingest_returns_a_line_outcome_only_to_its_own_trust(serve: Serve, rows: OpenTransaction) -> None:
    async with rows("ingest") as connection:
        await OutcomeLedger("ingest").decide(
            connection, [(("991", FILE), 2, Fate.APPLIED), (("991", FILE), 600, Fate.PARKED_PERSON_UNKNOWN)]
        )
    async with serve("ingest") as running:
        assert (await get_json(running, f"{OWN_TRUST}/files/{FILE}/lines/2"))["fate"] == "applied"
        parked = await get_json(running, f"{OWN_TRUST}/files/{FILE}/lines/600")
        assert (parked["line"], parked["fate"], parked["rule"]) == (600, "parked", "parked_person_unknown")
        for missing in (f"{FILE}/lines/3", f"{FILE}/lines/100000", "other.DAT/lines/2", f"{FILE}/lines/{10**12}"):
            await get_json(running, f"{OWN_TRUST}/files/{missing}", 404)
        await get_json(running, f"{OTHER_TRUST}/files/{FILE}/lines/2", 404)
        for wrong in ("0", "-1", "two", "1.5"):
            await get_json(running, f"{OWN_TRUST}/files/{FILE}/lines/{wrong}", 422)


DECISION = {"who": "a.nother", "why": "agreed with ESR"}


def held_file_rows(name: str) -> list[dict[str, Any]]:
    """Return an applied file in its own sequence, and a later one that is held because of the gap."""
    common = {"stream": f"counter of {name}", "fates": {}}
    return [
        file("991", f"before {name}", 1) | common | {"seq": 1, "status": "complete", "code": "", "answered": True},
        file("991", name, 3) | common | {"seq": 3, "status": "held", "code": "F006", "answered": False},
    ]


async def test_ingest_offers_actions_on_a_held_file_and_records_the_operator(
    serve: Serve, rows: OpenTransaction
) -> None:
    name = "CS_991_CST_CSC_20260306_00000005.DAT"
    async with rows("ingest") as connection:
        await insert_rows(connection, ingest.FILES, held_file_rows(name))
    async with serve("ingest") as running:
        [before] = await get_json(running, f"{OWN_TRUST}/files/{name}")
        await get_json(running, f"{OTHER_TRUST}/files/{name}", 404)
        response = await running.relayed.post(f"{OWN_TRUST}/files/{name}/discard", json=DECISION)
        again = await running.relayed.post(
            f"{OWN_TRUST}/approvals/file-{name}/approve", json=DECISION | {"checksum": "1"}
        )
    assert (before["status"], before["offers"]) == ("held", ["release", "discard", "request"])
    assert (response.status_code, response.json()["status"]) == (200, "discarded")
    assert (
        again.status_code,
        again.json()["detail"].endswith(f"file {name} does not wait for approval, because it is discarded"),
    ) == (409, True)
    async with rows("ingest") as connection:
        recorded = await connection.execute(select(AUDIT).where(AUDIT.c.subject.endswith(name)).order_by(AUDIT.c.id))
    assert [(row.who, row.action, row.outcome, row.why) for row in recorded] == [
        ("a.nother", "files: discard", "done", "agreed with ESR"),
        ("a.nother", "approvals: approve", "refused", "agreed with ESR"),
    ]


async def test_ingest_does_nothing_with_a_file_of_another_trust_or_without_a_reason(
    serve: Serve, rows: OpenTransaction
) -> None:
    name = "CS_991_CST_CSC_20260307_00000007.DAT"
    async with rows("ingest") as connection:
        await insert_rows(connection, ingest.FILES, held_file_rows(name))
    async with serve("ingest") as running:
        for action in ("discard", "recheck"):
            other = await running.relayed.post(f"{OTHER_TRUST}/files/{name}/{action}", json=DECISION)
            without_reason = await running.relayed.post(
                f"{OWN_TRUST}/files/{name}/{action}", json=DECISION | {"why": ""}
            )
            [after] = await get_json(running, f"{OWN_TRUST}/files/{name}")
            assert (other.status_code, without_reason.status_code, after["status"]) == (409, 422, "held"), action


async def test_ingest_full_file_request_is_idempotent(serve: Serve) -> None:
    async with serve("ingest") as running:
        first = await running.client.post(f"{OWN_TRUST}/snapshot-requests", json=DECISION)
        again = await running.client.post(f"{OWN_TRUST}/snapshot-requests", json=DECISION)
        unknown = await running.client.post(f"{UNKNOWN_TRUST}/snapshot-requests", json=DECISION)
        [request] = await get_json(running, f"{OWN_TRUST}/snapshot-requests")
    assert (first.status_code, first.json()) == (again.status_code, again.json())
    assert request["as_at"] == first.json()["as_at"]
    assert unknown.status_code == 404


async def test_ingest_lists_absent_people_and_alarms_to_their_own_trust(serve: Serve, rows: OpenTransaction) -> None:
    missing = {"vpd": "991", "person_id": "9000001", "file": "before.DAT", "file_no": 1, "absent_from": FILE}
    alarm = {"vpd": "991", "kind": "late", "subject": "2026-03-03", "raised_at": NOON}
    async with rows("ingest") as connection:
        await insert_rows(connection, ingest.ROSTER, [missing, missing | {"person_id": "9000002", "absent_from": ""}])
        await insert_rows(connection, ingest.ALARMS, [alarm])
    async with serve("ingest") as running:
        own = (await get_json(running, f"{OWN_TRUST}/absent"), await get_json(running, f"{OWN_TRUST}/alarms"))
        assert (
            await get_json(running, f"{OTHER_TRUST}/absent") == await get_json(running, f"{OTHER_TRUST}/alarms") == []
        )
    assert own[0] == [{"person_id": "9000001", "absent_from": FILE, "last_file": "before.DAT"}]
    assert ("late", "2026-03-03") in [(entry["kind"], entry["subject"]) for entry in own[1]]


# --- people -----------------------------------------------------------------------------------------------------


def person(vpd: str, person_id: str, state: str) -> dict[str, Any]:
    details = {"person_id": person_id, "state": state, "last_name": f"Invented-{vpd}"}
    return {"vpd": vpd, "person_id": person_id, "state": state, "revision": 1, "person": details, "file_no": 1}


async def test_people_with_the_same_id_in_two_trusts_are_separate(serve: Serve, rows: OpenTransaction) -> None:
    async with rows("people") as connection:
        everyone = [
            person("991", "7", "employee"),
            person("991", "8", "leaver"),
            person("992", "7", "applicant"),
            person("992", "9", "employee"),
        ]
        await insert_rows(connection, people.PEOPLE, everyone)
    async with serve("people") as running:
        assert await get_json(running, f"{OWN_TRUST}/people/summary") == {"employee": 1, "leaver": 1}
        assert await get_json(running, f"{OTHER_TRUST}/people/summary") == {"applicant": 1, "employee": 1}
        await get_json(running, f"{UNKNOWN_TRUST}/people/summary", 404)
        assert (await get_json(running, f"{OWN_TRUST}/people/7?reveal=true"))["last_name"] == "Invented-991"
        assert (await get_json(running, f"{OTHER_TRUST}/people/7?reveal=true"))["last_name"] == "Invented-992"
        await get_json(running, f"{OWN_TRUST}/people/9", 404)
        await get_json(running, f"{UNKNOWN_TRUST}/people/7", 404)


# --- competency -------------------------------------------------------------------------------------------------


def decision(vpd: str, key: str, verdict: str, need: str = "") -> dict[str, Any]:
    content = {"version": {"file": FILE, "file_no": 1, "line": 4}}
    return {
        "vpd": vpd,
        "person_id": "7",
        "source": "esr",
        "key": key,
        "verdict": verdict,
        "revision": 1,
        "need": need,
        "decision": content,
    }


async def test_competency_counts_verdicts_and_lists_what_is_parked(serve: Serve, rows: OpenTransaction) -> None:
    async with rows("competency") as connection:
        decisions = [
            decision("991", "a", "achieved"),
            decision("991", "b", "parked_competence_unknown", "NHS|CSTF|Fire Safety|"),
            decision("992", "c", "parked_person_unknown"),
        ]
        await insert_rows(connection, competency.DECISIONS, decisions)
    async with serve("competency") as running:
        assert await get_json(running, f"{OWN_TRUST}/decisions/summary") == {
            "achieved": 1,
            "parked_competence_unknown": 1,
        }
        assert await get_json(running, f"{OTHER_TRUST}/decisions/summary") == {"parked_person_unknown": 1}
        [waiting] = await get_json(running, f"{OWN_TRUST}/parked")
        assert (waiting["file"], waiting["line"], waiting["waits_for"]) == (FILE, 4, "NHS|CSTF|Fire Safety|")
        [waiting] = await get_json(running, f"{OTHER_TRUST}/parked")
        assert waiting["waits_for"] == "7"
        await get_json(running, f"{UNKNOWN_TRUST}/parked", 404)


# --- outbound ---------------------------------------------------------------------------------------------------


def account(vpd: str, person_id: str, **overrides: Any) -> dict[str, Any]:
    empty = {"revision": 1, "file_no": 1, "person": {}, "seen": null(), "dirty": False, "refused": ""}
    return {"vpd": vpd, "person_id": person_id} | empty | overrides


def delivery(vpd: str, kind: str, state: str) -> dict[str, Any]:
    return {
        "vpd": vpd,
        "person_id": "7",
        "key": kind,
        "revision": 1,
        "file_no": 1,
        "kind": kind,
        "content": {},
        "state": state,
    }


async def test_outbound_counts_a_trusts_accounts_deliveries_and_completions(
    serve: Serve, rows: OpenTransaction
) -> None:
    async with rows("outbound") as connection:
        accounts = [
            account("991", "1", seen={"suspended": False, "account_type": "TEMP"}),
            account("991", "2", seen={"suspended": True}),
            account("991", "3", refused="L001"),
            account("992", "1"),
        ]
        for account_row in accounts:
            await insert_rows(connection, ACCOUNTS, [account_row])
        deliveries = [
            delivery("991", "certification", "delivered"),
            delivery("991", "evidence", "refused"),
            delivery("992", "evidence", "withdrawn"),
        ]
        await insert_rows(connection, DELIVERIES, deliveries)
        sent = {"person_id": "7", "key": "k", "revision": 1, "file_no": 1, "content": {}, "state": "sent"}
        await insert_rows(connection, COMPLETIONS, [{"vpd": "991"} | sent])
    async with serve("outbound") as running:
        assert await get_json(running, f"{OWN_TRUST}/outbound/summary") == {
            "accounts": {"temporary": 1, "suspended": 1, "refused": 1},
            "certification": {"delivered": 1},
            "evidence": {"refused": 1},
            "completions": {"sent": 1},
        }
        other = await get_json(running, f"{OTHER_TRUST}/outbound/summary")
        assert other == {"accounts": {"none": 1}, "certification": {}, "evidence": {"withdrawn": 1}, "completions": {}}


async def test_outbound_writes_no_file_when_idle_or_for_an_unknown_trust(
    serve: Serve,
) -> None:
    async with serve("outbound") as running:
        response = await running.client.post(f"{OTHER_TRUST}/completion-files")
        assert (response.status_code, response.json()) == (201, {"completions": 0})
        assert (await running.client.post(f"{UNKNOWN_TRUST}/completion-files")).status_code == 404
        assert (await running.client.get(f"{OTHER_TRUST}/completion-files")).status_code == 405


# --- confirmations ----------------------------------------------------------------------------------------------


def item(vpd: str, position: int, state: str) -> dict[str, Any]:
    return {
        "vpd": vpd, "sent_file": "CMP1.DAT", "position": position, "reference": f"r{position}", "person_id": "7",
        "key": f"k{position}", "state": state, "sent_at": NOON, "sent_on": NOON.date(),
    }  # fmt: skip


async def test_confirmations_lists_what_was_sent_by_state(serve: Serve, rows: OpenTransaction) -> None:
    async with rows("confirmations") as connection:
        items = [item("991", 1, "open"), item("991", 2, "confirmed"), item("992", 3, "rejected")]
        await insert_rows(connection, confirmations.ITEMS, items)
        files = [{"vpd": "991", "sent_file": "CMP1.DAT", "sent": 2, "confirmed": 1, "refused": 0}]
        files += [{"vpd": "992", "sent_file": "CMP1.DAT", "sent": 1, "confirmed": 0, "refused": 1}]
        await insert_rows(connection, confirmations.METADATA.tables["confirmations.sent_files"], files)
    async with serve("confirmations") as running:
        assert await get_json(running, f"{OWN_TRUST}/completions/summary") == {"open": 1, "confirmed": 1}
        assert await get_json(running, f"{OTHER_TRUST}/completions/summary") == {"rejected": 1}
        assert [entry["sent"]["reference"] for entry in await get_json(running, f"{OWN_TRUST}/completions")] == [
            "r1",
            "r2",
        ]
        assert [
            entry["sent"]["reference"] for entry in await get_json(running, f"{OWN_TRUST}/completions?state=open")
        ] == ["r1"]
        assert [
            entry["sent"]["key"] for entry in await get_json(running, f"{OWN_TRUST}/completions?after=CMP1.DAT~1")
        ] == ["k2"]
        assert await get_json(running, f"{OWN_TRUST}/completions?state=rejected") == []
        await get_json(running, f"{UNKNOWN_TRUST}/completions", 404)
        await get_json(running, f"{OWN_TRUST}/completions?state=odd", 422)
        await get_json(running, f"{OWN_TRUST}/completions?after=odd", 422)


# --- console ----------------------------------------------------------------------------------------------------


def dead_letter(vpd: str, number: str, **overrides: Any) -> Message:
    body = msgspec.json.encode({"person_id": "7", "last_name": "Canary"})
    defaults: dict[str, Any] = {
        "exchange": "bridge.dead",
        "type": "person.upsert",
        "file": FILE,
        "file_no": 1,
        "line": 7,
        "code": "R101",
    }
    return Message(
        **defaults
        | {"message_id": number, "vpd": vpd, "body": body, "queue": "people.records", "reason": "why"}
        | overrides
    )


async def store_dead_letters(rows: OpenTransaction, *letters: Message) -> None:
    async with rows("console") as connection:
        await intake.store_letters(connection, letters, NOON)


ATTRIBUTION = {"who": "an-operator", "why": "a test"}


async def test_console_lists_dead_letters_by_state_and_code_and_shows_no_values(
    serve: Serve, rows: OpenTransaction
) -> None:
    await store_dead_letters(
        rows, dead_letter("991", "list-1"), dead_letter("991", "list-2", code="R202"), dead_letter("992", "list-1")
    )
    path = f"{OWN_TRUST}/dead-letters"
    async with serve("console") as running:
        listed = [entry["id"] for entry in await get_json(running, path)]
        assert [number for number in listed if number.startswith("list-")] == ["list-1", "list-2"]
        assert [entry["id"] for entry in await get_json(running, f"{path}?code=R202")] == ["list-2"]
        assert await get_json(running, f"{path}?state=discarded") == []
        assert [entry["vpd"] for entry in await get_json(running, f"{OTHER_TRUST}/dead-letters")] == ["992"]
        await get_json(running, f"{UNKNOWN_TRUST}/dead-letters", 404)
        await get_json(running, f"{path}?state=odd", 422)
        shown = await get_json(running, f"{path}/list-1")
        assert shown["columns"] == {"person_id": "***", "last_name": "***"}
        await get_json(running, f"{OTHER_TRUST}/dead-letters/list-2", 404)
        await get_json(running, f"{path}/none", 404)
        assert "Canary" not in (await running.client.get(path)).text


async def test_console_edits_and_replays_once_and_records_who_and_why(serve: Serve, rows: OpenTransaction) -> None:
    await store_dead_letters(rows, dead_letter("991", "correct"))
    path = f"{OWN_TRUST}/dead-letters/correct"
    async with serve("console") as running:
        edited = await running.relayed.post(f"{path}/edit", json=ATTRIBUTION | {"columns": {"last_name": "Other"}})
        assert (edited.status_code, edited.json()) == (200, {"id": "correct", "changed": ["last_name"]})
        assert (await running.relayed.post(f"{path}/replay", json=ATTRIBUTION)).status_code == 202
        for action in ("replay", "discard"):
            assert (await running.relayed.post(f"{path}/{action}", json=ATTRIBUTION)).status_code == 409
        late = await running.relayed.post(f"{path}/edit", json=ATTRIBUTION | {"columns": {}})
        assert late.status_code == 409
        assert "Canary" not in late.text
    async with rows("console") as connection:
        actions = await list_actions(connection, "991", letter="correct")
    assert [(row.action, row.who, row.why, row.columns) for row in actions] == [
        ("edit", "an-operator", "a test", ["last_name"]),
        ("replay", "an-operator", "a test", []),
    ]


async def test_console_acts_on_no_letter_of_another_trust(serve: Serve, rows: OpenTransaction) -> None:
    await store_dead_letters(rows, dead_letter("992", "theirs"))
    async with serve("console") as running:
        for action, body in (
            ("replay", ATTRIBUTION),
            ("discard", ATTRIBUTION),
            ("edit", ATTRIBUTION | {"columns": {"last_name": "x"}}),
        ):
            response = await running.relayed.post(f"{OWN_TRUST}/dead-letters/theirs/{action}", json=body)
            assert response.status_code in {404, 409}
        assert (await get_json(running, f"{OTHER_TRUST}/dead-letters/theirs"))["state"] == "open"
        response = await running.relayed.post(f"{OTHER_TRUST}/dead-letters/theirs/discard", json=ATTRIBUTION)
        assert (response.status_code, response.json()) == (200, {"id": "theirs", "state": "discarded"})


async def test_console_actions_require_who_and_why(serve: Serve, rows: OpenTransaction) -> None:
    bodies: list[dict[str, Any]] = [
        {},
        {"who": "an-operator"},
        {"why": "a test"},
        {"who": "", "why": "a test"},
        {"who": "an-operator", "why": ""},
        {"who": "x" * 101, "why": "a test"},
        {"who": ["a"], "why": "a test"},
    ]
    await store_dead_letters(rows, dead_letter("991", "nobody"))
    path = f"{OWN_TRUST}/dead-letters/nobody"
    async with serve("console") as running:
        for body, action in product(bodies, ("replay", "discard", "edit")):
            response = await running.relayed.post(f"{path}/{action}", json=body | {"columns": {}})
            is_own_name = body.get("who", "an-operator") == "an-operator"
            assert response.status_code == (422 if is_own_name else 403), (body, action)
        assert (await get_json(running, path))["state"] == "open"
