"""A completion's lifecycle in ESR (sent, confirmed, corrected, withdrawn, resent), and the limits on files."""

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AbstractAsyncContextManager
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from services.outbound.store.to_esr import worklist_store
from shared import events
from shared.config import CompletionPolicy
from shared.errors import DecisionError
from tests.service.outbound.to_esr.bench import EVENING, FERN, LMS, ROWAN, VPD, CompletionBench, completion_bench

BenchFactory = Callable[..., AbstractAsyncContextManager[CompletionBench]]


@pytest.fixture
def open_bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> BenchFactory:
    def open_(**settings: Any) -> AbstractAsyncContextManager[CompletionBench]:
        return completion_bench(database, passwords, tmp_path, **settings)

    return open_


@pytest.fixture
async def bench(open_bench: BenchFactory) -> AsyncIterator[CompletionBench]:
    async with open_bench() as bench:
        await bench.send_person()
        yield bench


# Items


async def test_completion_is_sent_at_the_cut_off_with_an_event(bench: CompletionBench) -> None:
    await bench.send_completion()
    (name,) = await bench.run_night()
    (sent,) = bench.events_of(events.CompletionSent)
    assert (sent.sent_file, sent.position, sent.change, sent.reference) == (name, 1, "new", "L999-0000000001")
    assert sent.sent_at == "2026-03-04T18:30:00+00:00"
    assert await bench.status() == ("sent", "")
    assert await bench.run_night() == []


async def test_nothing_is_sent_before_the_lms_file_is_complete(bench: CompletionBench) -> None:
    await bench.handle_events(bench.completed())
    assert await bench.run_night() == []
    await bench.handle_events(events.FileCompleted(vpd=VPD, cause=LMS, status="complete", records=1))
    assert len(await bench.run_night()) == 1


async def test_loaded_completion_is_corrected_and_then_withdrawn(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.run_night()
    await bench.confirm()
    await bench.send_completion(expires_on="2028-03-01")
    (name,) = await bench.run_night()
    (record,) = bench.records(name)
    assert (record["why"], record["replaces_reference"]) == ("CORRECTION", "L999-0000000001")
    await bench.confirm(record="E2")
    await bench.handle_events(bench.withdrawn())
    await bench.run_night()
    assert bench.events_of(events.CompletionSent)[-1].change == "withdrawal"
    await bench.confirm()
    assert await bench.status() == ("withdrawn", "")
    await bench.send_completion()
    await bench.run_night()
    assert bench.lines() == [("NEW", "01"), ("CORRECTION", "02"), ("TCD", "02"), ("NEW", "03")]


async def test_change_waits_for_the_pending_confirmation(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.run_night()
    await bench.send_completion(expires_on="2028-03-01")
    assert await bench.run_night() == []
    await bench.confirm()
    await bench.run_night()
    assert bench.lines() == [("NEW", "01"), ("CORRECTION", "02")]


async def test_completion_withdrawn_before_sending_is_never_sent(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.handle_events(bench.withdrawn())
    assert await bench.run_night() == []
    assert await bench.status() == ("withdrawn", "")


async def test_completion_and_withdrawal_can_arrive_in_either_order(bench: CompletionBench) -> None:
    first, second = bench.completed(), bench.withdrawn()
    await bench.handle_events(second)
    await bench.handle_events(first, events.FileCompleted(vpd=VPD, cause=LMS, status="complete", records=1))
    assert await bench.run_night() == []
    assert await bench.status() == ("withdrawn", "")


async def test_newest_confirmation_wins_in_any_order(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.run_night()
    await bench.confirm("B202", revision=2)
    await bench.confirm(revision=1)
    assert await bench.status() == ("rejected", "B202")
    await bench.confirm(revision=3)
    assert await bench.status() == ("confirmed", "")


async def test_confirmation_before_delivery_is_recorded_is_kept(bench: CompletionBench) -> None:
    await bench.send_completion()
    bench.clock.set(EVENING)
    await bench.files.write(VPD)
    (item,) = await bench.query("SELECT * FROM outbound.items")
    fields = {name: item[name] for name in ("reference", "person_id", "key", "sent_file", "position")}
    await bench.handle_events(events.CompletionConfirmed(vpd=VPD, cause=LMS, revision=1, **fields))
    await bench.files.deliver()
    assert await bench.status() == ("confirmed", "")
    assert len(bench.events_of(events.CompletionSent)) == 1


async def test_confirmation_without_a_file_name_applies_to_the_newest_item(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.run_night()
    await bench.handle_events(
        events.CompletionRejected(vpd=VPD, cause=LMS, reference="L999-0000000001", person_id=FERN, key="k", code="B204")
    )
    assert await bench.status() == ("rejected", "B204")


async def test_person_rejection_is_resent_when_the_person_changes(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.run_night()
    await bench.confirm("B202")
    assert await bench.run_night() == []
    await bench.send_person(last_name="Other")
    (name,) = await bench.run_night()
    (record,) = bench.records(name)
    assert (record["why"], record["reference"], record["last_name"]) == ("RESEND", "L999-0000000001", "Other")
    assert bench.events_of(events.CompletionSent)[-1].resend


async def test_content_rejection_gets_a_new_reference_after_remapping(
    bench: CompletionBench,
) -> None:
    await bench.send_completion()
    await bench.run_night()
    await bench.confirm("B204")
    await bench.send_person(last_name="Other")
    assert await bench.run_night() == []
    await bench.send_completion(competence_id="5002")
    await bench.run_night()
    assert bench.lines() == [("NEW", "01"), ("NEW", "02")]


async def test_only_automatic_resends_wait_until_ingest_has_read_its_files(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.send_completion(key="asked", competence_id="5002")
    await bench.run_night()
    await bench.handle_events(*map(bench.overdue, bench.events_of(events.CompletionSent)))
    before_outage = events.FilesRead(vpd=VPD, cause=LMS, at=bench.clock.now().isoformat())
    await bench.handle_events(before_outage)
    await bench.commands.resend(VPD, "ESR never saw it", reference="L999-0000000001")
    await bench.send_completion(key="new", competence_id="5003")

    await bench.run_night(7)
    assert bench.lines()[2:] == [("RESEND", "01"), ("NEW", "03")]

    before_cut_off = bench.clock.now() + timedelta(days=1, minutes=-2)
    await bench.handle_events(events.FilesRead(vpd=VPD, cause=LMS, at=before_cut_off.isoformat()))
    await bench.handle_events(before_outage)
    await bench.run_night()
    assert bench.lines()[4:] == [("RESEND", "02")]


async def test_overdue_completion_is_resent_twice_then_opens_a_case(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.run_night()
    for _ in range(2):
        await bench.handle_events(bench.overdue(bench.events_of(events.CompletionSent)[-1]))
        assert (await bench.status())[0] == "overdue"
        assert await bench.run_night(2) == []
        assert len(await bench.run_night()) == 1
    await bench.handle_events(bench.overdue(bench.events_of(events.CompletionSent)[-1]))
    assert await bench.run_night(9) == []
    assert await bench.status() == ("overdue", "O201")
    assert bench.lines() == [("NEW", "01"), ("RESEND", "01"), ("RESEND", "01")]
    case = await bench.locate()
    assert (case.state, case.page, case.code) == ("unanswered", "completions/references/L999-0000000001", "O201")


async def test_late_confirmation_resolves_an_overdue_completion(bench: CompletionBench) -> None:
    await bench.send_completion()
    await bench.run_night()
    sent = bench.events_of(events.CompletionSent)[0]
    await bench.handle_events(bench.overdue(sent), bench.confirmation_for(sent))
    assert await bench.status() == ("confirmed", "")
    assert await bench.run_night(9) == []


# People


async def test_leaver_completion_can_be_withheld_until_rehire(
    open_bench: BenchFactory,
) -> None:
    async with open_bench(completions={"leavers": "withhold"}) as bench:
        await bench.send_person(state="leaver")
        await bench.send_completion()
        assert await bench.run_night() == []
        assert await bench.run_night() == []
        (withheld,) = bench.events_of(events.CompletionWithheld)
        assert (withheld.code, withheld.person_id, withheld.key) == ("O102", FERN, "k")
        await bench.send_person()
        assert len(await bench.run_night()) == 1


async def test_rejection_for_a_leaver_is_on_the_worklist(open_bench: BenchFactory) -> None:
    async with open_bench() as bench:
        await bench.send_person(state="leaver")
        await bench.send_completion()
        await bench.run_night()
        await bench.confirm("B211")
        async with bench.work.reading() as connection:
            entries = await worklist_store.list_additions(connection, [bench.trust], bench.clock.now())
    assert [entry.person_id for entry in entries] == [FERN]


async def test_withheld_completion_is_sent_after_a_policy_change(open_bench: BenchFactory) -> None:
    async with open_bench(completions={"leavers": "withhold"}) as bench:
        await bench.send_person(state="leaver")
        await bench.send_completion()
        assert await bench.run_night() == []
        bench.trust = bench.trust.model_copy(update={"completions": CompletionPolicy(leavers="send")})
        assert len(await bench.run_night()) == 1


async def test_completions_are_sent_for_applicants_but_not_non_staff(bench: CompletionBench) -> None:
    await bench.send_person(state="applicant", employee_number="", applicant_number="30001")
    await bench.send_person(ROWAN, state="non_staff")
    await bench.send_completion()
    await bench.send_completion(ROWAN)
    (name,) = await bench.run_night()
    (record,) = bench.records(name)
    assert record["applicant_number"] == "30001"
    assert await bench.status(person_id=ROWAN) == ("withheld", "O101")


async def test_completion_waits_for_an_unknown_person(bench: CompletionBench) -> None:
    await bench.send_completion(ROWAN)
    assert await bench.run_night() == []
    await bench.send_person(ROWAN)
    assert len(await bench.run_night()) == 1


async def test_completion_already_in_esr_is_not_sent(bench: CompletionBench) -> None:
    await bench.send_completion()
    mirror = events.CompetenceMirrored(
        vpd=VPD, cause=LMS, person_id=FERN, key="m", revision=1, competence_id="5001", completed_on="2026-03-01"
    )
    await bench.handle_events(mirror)
    assert await bench.run_night() == []
    assert await bench.status() == ("held_by_esr", "O103")
    assert [event.code for event in bench.events_of(events.CompletionWithheld)] == ["O103"]


async def test_completion_is_sent_once_esr_no_longer_has_it(bench: CompletionBench) -> None:
    await bench.send_completion()
    fields = {"vpd": VPD, "cause": LMS, "person_id": FERN, "key": "m", "competence_id": "5001"}
    await bench.handle_events(events.CompetenceMirrored(**fields, completed_on="2026-03-01", revision=1))
    assert await bench.run_night() == []
    await bench.handle_events(events.CompetenceMirrored(**fields, completed_on="2026-03-01", revision=2, ended=True))
    assert len(await bench.run_night(2)) == 1
    assert await bench.status() == ("sent", "")


async def test_corrected_date_is_sent_after_the_withdrawal_is_confirmed(bench: CompletionBench) -> None:
    await bench.send_completion(key="2026-03-03", achieved_on="2026-03-03")
    await bench.run_night()
    await bench.handle_events(bench.withdrawn(key="2026-03-03"))
    await bench.send_completion(key="2026-03-01")
    assert await bench.run_night() == []  # one unconfirmed change at a time
    await bench.confirm()
    (name,) = await bench.run_night()
    assert [record["why"] for record in bench.records(name)] == ["TCD"]
    await bench.confirm()
    (name,) = await bench.run_night()
    assert [record["why"] for record in bench.records(name)] == ["NEW"]


async def test_completion_waits_for_the_hold_days(open_bench: BenchFactory) -> None:
    async with open_bench(completions={"hold_days": 5}) as bench:
        await bench.send_person()
        await bench.send_completion()
        assert await bench.run_night() == []
        assert len(await bench.run_night(2)) == 1


# Files


async def test_unsendable_record_is_skipped_and_the_others_are_sent(bench: CompletionBench) -> None:
    await bench.send_person(ROWAN, last_name="Ma~rk")
    await bench.send_completion(ROWAN)
    await bench.send_completion()
    (name,) = await bench.run_night()
    assert len(bench.records(name)) == 1
    state, code = await bench.status(person_id=ROWAN)
    assert (state, code[0]) == ("unsendable", "R")
    assert [one.code for one in bench.events_of(events.DeliveryFailed)] == [code]
    assert "its column last_name" in (await bench.locate(person_id=ROWAN)).text
    await bench.send_person(ROWAN, last_name="Mark")
    assert len(await bench.run_night()) == 1


async def test_a_completion_that_was_unsendable_for_its_course_is_sent_without_it(
    bench: CompletionBench, monkeypatch: pytest.MonkeyPatch
) -> None:
    await bench.send_completion(course="F" * 101)
    with monkeypatch.context() as stricter:
        stricter.setattr("services.outbound.to_esr.file_builder.FREE_TEXT_COLUMNS", ())
        await bench.run_night()
    assert await bench.status() == ("unsendable", "R102")
    (name,) = await bench.run_night()
    assert [record.get("source_course", "") for record in bench.records(name)] == [""]


@pytest.mark.parametrize(
    ("basis", "method", "sent"),
    [
        ("", "e-Learning", "e-Learning"),
        ("attempt", "e-Learning", "e-Learning"),
        ("attendance", "e-Learning", ""),
        ("sign-off", "e-Learning", ""),
        ("attendance", "Classroom", "Classroom"),
    ],
)
async def test_training_without_an_attempt_is_not_called_e_learning(bench, basis, method, sent):
    await bench.send_completion(basis=basis, method=method)
    (name,) = await bench.run_night()
    assert [record.get("certification_method", "") for record in bench.records(name)] == [sent]


async def test_esr_that_requires_a_method_still_gets_a_class(open_bench, tmp_path):
    profile = tmp_path / "profile.yaml"
    profile.write_text("extends: esr-cstf\nrecords: {TCA: {change: [certification_method M]}}\n")
    async with open_bench(profile=str(profile)) as bench:
        await bench.send_person()
        await bench.send_completion(basis="attendance", method="e-Learning")
        (name,) = await bench.run_night()
        assert [record["certification_method"] for record in bench.records(name)] == ["e-Learning"]


async def test_rows_over_the_limit_go_into_more_files_at_the_cut_off(open_bench: BenchFactory) -> None:
    async with open_bench(completions={"rows_per_file": 2}) as bench:
        await bench.send_person()
        for number in range(5):
            await bench.send_completion(key=f"k{number}", competence_id=str(number))
        names = await bench.run_night()
        assert [len(bench.records(name)) for name in names] == [2, 2, 1]
        headers = [(bench.to_esr / name).read_text().split("\r\n")[0].split("~") for name in names]
        assert [header[4] for header in headers[1:]] == [header[5] for header in headers[:-1]]
        assert [header[5] for header in headers] == [f"20260304 18300{second}" for second in range(3)]
        assert (await bench.query("SELECT sum(records) AS rows FROM outbound.outfiles"))[0]["rows"] == 5


async def test_rows_per_person_and_competence_in_a_file_are_limited(open_bench: BenchFactory) -> None:
    async with open_bench(completions={"rows_per_achievement": 1, "history": "all"}) as bench:
        await bench.send_person()
        await bench.send_person(ROWAN)
        for day in (1, 2, 3):
            await bench.send_completion(key=f"k{day}", achieved_on=f"2026-03-0{day}")
        await bench.send_completion(ROWAN)
        names = await bench.run_night()
        assert [len(bench.records(name)) for name in names] == [2, 1, 1]


@pytest.mark.system
async def test_thousands_of_completions_are_read_in_pages_into_one_file(bench: CompletionBench) -> None:
    people = [str(9000101 + number) for number in range(40)]  # some have completions on two pages
    for person in people:
        await bench.send_person(person)
    completions = [
        bench.completed(people[number % len(people)], f"k{number:04}", competence_id=str(number))
        for number in range(2500)
    ]
    await bench.handle_events(*completions, events.FileCompleted(vpd=VPD, cause=LMS, status="complete", records=1))
    (name,) = await bench.run_night()
    records = bench.records(name)
    assert len({record["reference"] for record in records}) == 2500
    assert [event.position for event in bench.events_of(events.CompletionSent)] == list(range(1, 2501))


async def test_windows_stay_contiguous_when_the_clocks_go_back(bench: CompletionBench) -> None:
    ends = []
    for number, (hour, fold) in enumerate([(1, 0), (1, 1), (2, 0)]):
        now = datetime(2026, 10, 25, hour, 30 - 20 * fold, fold=fold)  # noqa: DTZ001 - UK local time
        bench.clock.set(now)
        await bench.send_completion(key=f"k{number}", competence_id=str(number))
        await bench.files.write(VPD)
        await bench.files.deliver()
        header = (bench.to_esr / bench.file_names[-1]).read_text().split("\r\n")[0].split("~")
        ends.append((header[4], header[5]))
    assert ends[0] == ("00000000 000000", "20261025 013000")
    assert ends[1] == ("20261025 013000", "20261025 013001")
    assert ends[2] == ("20261025 013001", "20261025 023000")


async def test_a_completion_that_comes_after_the_cut_off_waits_for_the_next_day(bench: CompletionBench) -> None:
    assert await bench.run_night() == []
    await bench.send_completion()
    await bench.cut_off()
    assert bench.file_names == []
    assert len(await bench.run_night()) == 1


async def test_two_replicas_write_a_nights_file_once(bench: CompletionBench) -> None:
    await bench.send_completion()
    first, other = bench.files, bench.files
    day = int(bench.clock.now().strftime("%Y%m%d"))
    assert await first.write(VPD, once_on=day) + await other.write(VPD, once_on=day) == 1


async def test_missed_cut_off_can_be_rerun_only_once(bench: CompletionBench) -> None:
    await bench.send_completion()
    assert await bench.files.rerun_cut_off(VPD, 20260303) == 1
    await bench.send_completion(key="other", competence_id="5002")
    assert await bench.files.rerun_cut_off(VPD, 20260303) == 0
    with pytest.raises(DecisionError):
        await bench.files.rerun_cut_off(VPD, 20260304)
    bench.clock.set(datetime(2026, 3, 4, 17))  # noqa: DTZ001 - before the cut-off
    with pytest.raises(DecisionError):
        await bench.files.rerun_cut_off(VPD, 20260304)


async def test_file_confirmation_is_recorded_and_duplicate_is_ignored(
    bench: CompletionBench,
) -> None:
    await bench.send_completion()
    (name,) = await bench.run_night()
    for status, code in (("SUCCESS", ""), ("DUPLICATE", "F007")):
        await bench.handle_events(
            events.CompletionFileAnswered(vpd=VPD, cause=LMS, sent_file=name, status=status, code=code)
        )
    assert (await bench.query("SELECT answer FROM outbound.outfiles"))[0]["answer"] == "SUCCESS"
