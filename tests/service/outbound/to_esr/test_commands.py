"""Operator commands for completions (resend, withdraw, abandon), called directly, over HTTP and from the CLI."""

import json
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from random import Random
from typing import Any

import pytest
from sqlalchemy import text

from services.outbound.store import decision_store
from services.outbound.store.schema import METADATA
from shared import events
from shared.errors import DecisionError
from shared.events import Event
from tests.service.conftest import Serve
from tests.service.outbound.to_esr.bench import FERN, LMS, ROWAN, VPD, CompletionBench, completion_bench
from tests.support.cli import run_cli
from tests.support.trust_settings import format_settings

pytestmark = pytest.mark.usefixtures("reused_database")

FIRST = "L999-0000000001"


@pytest.fixture
async def bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[CompletionBench]:
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.send_person()
        await bench.send_person(ROWAN)
        await bench.send_completion()
        await bench.send_completion(ROWAN)
        await bench.run_night()
        yield bench


async def last_decision(bench: CompletionBench) -> dict[str, Any]:
    async with bench.work.engine.connect() as connection:
        return (await decision_store.list_decisions(connection, VPD))[0].to_json()


async def test_resend_by_reference_is_recorded_with_who_and_why(
    bench: CompletionBench,
) -> None:
    assert (await bench.commands.resend(VPD, "ESR never saw it", reference=FIRST)).to_json() == {
        "decision": "resend",
        "completions": 1,
    }
    (name,) = await bench.run_night()
    assert [(record["why"], record["reference"]) for record in bench.records(name)] == [("RESEND", FIRST)]
    assert await bench.run_night() == []
    decision = await last_decision(bench)
    assert (decision["subject"], decision["who"], decision["why"]) == (FIRST, "a.nother", "ESR never saw it")
    assert decision["details"] == {"reference": FIRST, "completions": 1}


async def test_resend_by_file_skips_records_that_esr_loaded(bench: CompletionBench) -> None:
    first, second = bench.events_of(events.CompletionSent)
    await bench.handle_events(bench.confirmation_for(first), bench.confirmation_for(second, "F005"))
    await bench.commands.resend(VPD, "the file was damaged", file=first.sent_file)
    (name,) = await bench.run_night()
    assert [(record["why"], record["person_id"]) for record in bench.records(name)] == [("RESEND", ROWAN)]


async def test_resend_by_rejection_code(bench: CompletionBench) -> None:
    first, second = bench.events_of(events.CompletionSent)
    await bench.handle_events(bench.confirmation_for(first, "B999"), bench.confirmation_for(second, "B204"))
    assert await bench.run_night() == []
    assert (await bench.commands.resend(VPD, "ESR fixed it", code="B999")).completions == 1
    assert len(bench.records((await bench.run_night())[0])) == 1


async def test_loaded_or_unknown_completion_cannot_be_resent(bench: CompletionBench) -> None:
    await bench.confirm(index=0)
    for selector in ({"reference": FIRST}, {"file": "nothing"}, {"code": "B201"}, {}, {"file": "a", "code": "b"}):
        with pytest.raises(DecisionError):
            await bench.commands.resend(VPD, "why", **selector)


async def test_operator_withdrawal_overrides_the_lms_until_restored(
    bench: CompletionBench,
) -> None:
    await bench.confirm(index=0)
    await bench.commands.decide(VPD, "withdraw", "wrong person", reference=FIRST)
    with pytest.raises(DecisionError):
        await bench.commands.decide(VPD, "withdraw", "again", reference=FIRST)
    await bench.run_night()
    assert bench.lines()[-1] == ("TCD", "01")
    await bench.confirm()
    await bench.send_completion(method="Course")
    assert await bench.run_night() == []
    assert await bench.status() == ("withdrawn", "O203")
    await bench.commands.decide(VPD, "restore", "right after all", person_id=FERN, key="k")
    await bench.run_night()
    assert bench.lines()[-1] == ("NEW", "03")


async def test_abandoned_case_is_reopened_by_command_or_an_lms_change(
    bench: CompletionBench,
) -> None:
    await bench.confirm("B202", index=0)
    await bench.commands.decide(VPD, "settle", "left the country", reference=FIRST)
    await bench.send_person(last_name="Other")
    assert await bench.run_night() == []
    assert await bench.status() == ("settled", "O202")
    await bench.commands.decide(VPD, "reopen", "came back", reference=FIRST)
    assert len(await bench.run_night()) == 1
    await bench.confirm("B202")
    await bench.commands.decide(VPD, "settle", "left again", reference=FIRST)
    await bench.send_completion(competence_id="5002")
    assert len(await bench.run_night()) == 1


async def test_loaded_completion_cannot_be_abandoned(bench: CompletionBench) -> None:
    await bench.confirm(index=0)
    for verdict in ("settle", "reopen", "restore"):
        with pytest.raises(DecisionError):
            await bench.commands.decide(VPD, verdict, "why", reference=FIRST)
    with pytest.raises(DecisionError):
        await bench.commands.decide(VPD, "settle", "why", reference="unknown")


async def test_event_order_and_duplicates_do_not_affect_the_state(bench: CompletionBench) -> None:
    first, second = bench.events_of(events.CompletionSent)
    (name,) = bench.file_names
    incoming: list[Event] = [
        bench.overdue(first),
        bench.overdue(second),
        bench.confirmation_for(first, "B202", revision=1),
        bench.confirmation_for(first, revision=2),
        bench.confirmation_for(second, "B204", revision=1),
        bench.completed(expires_on="2029-01-01"),
        bench.withdrawn(),
        bench.completed(ROWAN, competence_id="5002"),
        events.CompletionFileAnswered(vpd=VPD, cause=LMS, sent_file=name, status="PARTIAL", code="F000"),
        events.CompletionFileAnswered(vpd=VPD, cause=LMS, sent_file=name, status="DUPLICATE", code="F007"),
    ]
    start = await snapshot(bench)
    snapshots = []
    for seed in range(25):
        await restore(bench, start)
        rng = Random(seed)
        mixed = incoming + rng.sample(incoming, 4)
        rng.shuffle(mixed)
        while mixed:
            size = rng.randrange(1, 4)
            await bench.handle_events(*mixed[:size])
            mixed = mixed[size:]
        snapshots.append(await snapshot(bench))
    assert all(state == snapshots[0] for state in snapshots)
    assert [item["state"] for item in snapshots[0]["items"]] == ["confirmed", "rejected"]
    assert snapshots[0]["outfiles"][0]["answer"] == "PARTIAL"


TABLES = ("completions", "items", "outfiles")


async def snapshot(bench: CompletionBench) -> dict[str, Any]:
    return {name: await bench.query(f"SELECT * FROM outbound.{name} t ORDER BY t::text") for name in TABLES}


async def restore(bench: CompletionBench, start: Mapping[str, Any]) -> None:
    async with bench.work.engine.begin() as connection:
        for name in TABLES:
            await connection.execute(text(f"DELETE FROM outbound.{name}"))
            await connection.execute(METADATA.tables[f"outbound.{name}"].insert(), list(start[name]))


# Over HTTP and on the command line


async def test_api_rejects_impossible_decisions_and_invalid_requests(serve: Serve) -> None:
    who = {"who": "sam", "why": "checked"}
    trust_url = "/v1/trusts/991"
    async with serve("outbound") as running:
        unknown = await running.relayed.post(
            f"{trust_url}/completion-decisions", json=who | {"decision": "withdraw", "reference": "L991-0000000001"}
        )
        assert (unknown.status_code, "the completion was not found" in unknown.json()["detail"]) == (409, True)
        for invalid in (
            {"decision": "resend"},
            {"decision": "resend", "file": "f", "code": "c"},
            {"decision": "settle", "person_id": "1"},
            {"decision": "settle", "reference": "r", "person_id": "1", "key": "k"},
        ):
            response = await running.relayed.post(f"{trust_url}/completion-decisions", json=who | invalid)
            assert (invalid, response.status_code) == (invalid, 422)
        early = await running.relayed.post(f"{trust_url}/completion-files", json=who | {"day": "2999-01-01"})
        assert early.status_code == 409
        late = await running.relayed.post(f"{trust_url}/completion-files", json=who | {"day": "2026-03-03"})
        assert (late.status_code, late.json()) == (201, {"completions": 0})
        assert (await running.client.get(f"{trust_url}/decisions")).json()[0]["details"] == {
            "day": 20260303, "completions": 0,
        }  # fmt: skip


def test_cli_commands_work_on_a_folder(tmp_path: Path) -> None:
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": VPD}]}))

    def run(*arguments: str, code: int = 0) -> Any:
        result = run_cli("completions", arguments[0], str(tmp_path), *arguments[1:], code=code)
        return json.loads(result.stdout) if not code else result.stderr

    why = ("--why", "checked")
    assert run("write", *why, "--day", "2026-03-03", "--now", "2026-03-04T09:00") == {"completions": 0}
    assert "cut-off" in run("write", *why, "--day", "2026-03-05", "--now", "2026-03-04T09:00", code=2)
    assert "the completion was not found" in run("withdraw", *why, "--reference", FIRST, code=2)
    assert "there is nothing to resend" in run("resend", *why, "--code", "B201", code=2)
    assert "no matching completion has been abandoned" in run("settle", *why, "--undo", "--reference", FIRST, code=2)
    assert "NO_SUCH_PERSON" in run("settle", *why, "--undo", "--person", "1", "--key", "k", code=1)
    assert "give either 'reference', or 'person_id' and 'key'" in run("settle", *why, code=2)
