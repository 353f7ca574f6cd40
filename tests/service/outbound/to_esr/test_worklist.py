"""Sending under the example profile, whose ESR updates records by its own ID and cannot withdraw them."""

from itertools import permutations
from pathlib import Path

import pytest
import yaml

from services.outbound.decisions.stages import start_rollback
from services.outbound.store.to_esr import worklist_store
from services.outbound.to_esr.completions import CompletionFileService
from shared import events
from shared.config.trust_profiles import load_profiles
from shared.contracts.lms.plan import StageRollback
from tests.service.outbound.to_esr.bench import FERN, LMS, VPD, completion_bench
from tests.support.outbound.esr_decisions import approve, decide

EXAMPLE = Path(__file__).parents[4] / "docs" / "examples" / "example-esr.yaml"
ECHO = events.EsrRecord("E1", "5001", "2026-03-01")
DELETED = events.UnseenRecordDeleted(vpd=VPD, cause=LMS, record_id="E1")


@pytest.fixture
async def bench(database, passwords, tmp_path):
    async with completion_bench(
        database, passwords, tmp_path, profile=str(EXAMPLE), completions={"history": "all"}
    ) as bench:
        await bench.send_person(birth_date="1980-02-03")
        await bench.send_completion()
        yield bench


def configure(bench, **settings):
    bench.trust = bench.trust.model_validate(bench.trust.model_dump(exclude_unset=True) | settings)


def allow_withdrawals(bench, *columns, element_id="esr_record_id"):
    profile = yaml.safe_load(EXAMPLE.read_text("utf-8"))
    profile["kinds"]["CMP"]["records"].append("DEL")
    profile["records"]["DEL"] = ["record_type F(3) M", "esr_record_id X(30) M", *columns]
    profile["meaning"]["DEL"] = "completion.delete"
    profile["meaning"]["CMP"]["columns"]["element_id"] = element_id
    (bench.folder / "own.yaml").write_text(yaml.safe_dump(profile), "utf-8")
    configure(bench, profile=str(bench.folder / "own.yaml"))


async def run_night(bench, record="E1"):
    """Return the night's lines, and confirm the last."""
    files = [(bench.to_esr / name).read_text("latin-1") for name in await bench.run_night()]
    if files:
        await bench.confirm(record=record)
    return [line for content in files for line in content.splitlines()[1:-1]]


async def list_entries(bench):
    async with bench.work.reading() as connection:
        entries = await worklist_store.list_entries(connection, VPD, "", 10)
    return [(entry.action, entry.esr_record_id) for entry in entries]


def history(revision, *records):
    return events.TrainingHistoryChanged(vpd=VPD, cause=LMS, person_id=FERN, revision=revision, esr_records=records)


async def test_update_names_the_id_from_the_feed_and_another_competence_leaves_a_task(bench):
    assert await run_night(bench, record="") == ["CMP~N~9000001~5001~~20260301~"]
    sent = bench.events_of(events.CompletionSent)[0]
    assert (sent.file_number, sent.employee_number, sent.competence_name) == (1, "29000001", "Fire")
    await bench.send_completion(achieved_on="2026-03-02")
    assert await run_night(bench) == []
    await bench.handle_events(history(1, ECHO))
    assert await run_night(bench, record="") == ["CMP~U~9000001~5001~E1~20260302~"]
    await bench.send_completion(competence_id="5002")
    assert await run_night(bench, record="E2") == ["CMP~N~9000001~5002~~20260301~"]
    assert (await run_night(bench), await list_entries(bench)) == ([], [("delete", "E1")])


@pytest.mark.parametrize("news", list(permutations([history(1, ECHO), history(2)])))
async def test_entry_passes_the_hold_and_closes_in_any_order_of_events(bench, news):
    configure(bench, reconciliation={"max_changes_always": 0})
    await run_night(bench)
    await bench.handle_events(bench.withdrawn())
    assert (await run_night(bench), await list_entries(bench)) == ([], [])
    await decide(bench, "approve", 1)
    for event in news:
        assert (await run_night(bench), await list_entries(bench)) == ([], [("delete", "E1")])
        await bench.handle_events(event)
    assert (await run_night(bench), await list_entries(bench), await bench.status()) == ([], [], ("withdrawn", ""))


async def test_rollback_lasts_until_esr_deletes_a_record_that_it_never_showed(bench):
    configure(bench, mode="plan")
    await approve(bench)
    await run_night(bench)
    await start_rollback(bench.work, bench.trust, StageRollback(who="a", why="b", stage="completions"))
    assert (await run_night(bench), await list_entries(bench)) == ([], [("delete", "E1")])
    assert await bench.query("SELECT stage FROM outbound.stages")
    assert [event.reference for event in bench.events_of(events.RecordSuperseded)][:1] == ["L999-0000000001"]
    await bench.handle_events(DELETED)
    assert (await run_night(bench), await bench.query("SELECT stage FROM outbound.stages")) == ([], [])


async def test_withdrawal_is_unsendable_until_it_has_its_facts_and_the_birth_date_is_not_stored(bench):
    allow_withdrawals(bench, "date_of_birth D M", "first_name X(30) M")
    await run_night(bench)
    await bench.handle_events(bench.withdrawn())
    assert (await run_night(bench), await bench.status()) == ([], ("unsendable", "R101"))
    await bench.send_person(birth_date="1980-02-03", first_name="Fern")
    assert await run_night(bench) == ["DEL~E1~19800203~Fern"]
    assert "1980" not in str(await bench.query("SELECT * FROM outbound.items"))


async def test_renewal_in_place_survives_the_older_withdrawal_and_gives_way_when_withdrawn(bench):
    allow_withdrawals(bench, element_id="held_record_id")
    await run_night(bench)
    await bench.send_completion(key="a", achieved_on="2026-03-02")
    await bench.handle_events(bench.withdrawn())
    assert await run_night(bench) == ["CMP~N~9000001~5001~E1~20260302~"]
    assert await run_night(bench) == []
    await bench.send_completion()
    assert await run_night(bench) == []
    assert [event.reference for event in bench.events_of(events.RecordSuperseded)][:1] == ["L999-0000000001"]
    await bench.handle_events(bench.withdrawn(key="a"))
    assert await run_night(bench) == ["DEL~E1"]
    assert await run_night(bench) == ["CMP~N~9000001~5001~~20260301~"]


async def test_one_trusts_failure_stops_no_other(bench):
    marker = bench.folder / "998" / "sent-to-esr" / "CMP.json"
    marker.parent.mkdir(parents=True)
    marker.write_text("damaged")
    trusts = [bench.trust.model_copy(update={"vpd": "998"}), bench.trust]
    files = CompletionFileService(bench.work, trusts, load_profiles(trusts), bench.folder)
    await files.write_all()
    assert (len(bench.file_names), list(files.waiting)) == (1, ["998"])
