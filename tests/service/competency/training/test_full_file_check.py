"""Comparing ESR's confirmations with its full files, and completions that the LMS withdraws."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any

from services.competency.training.decisions import views
from services.competency.training.full_file_check import store as comparisons
from shared import events
from tests.support.competency.confirmations import FIRST, NO_CAUSE, SECOND, confirmation, deliver_events, key_of
from tests.support.competency.mapping_rig import VPD, MappingRig, RawRecord, running_rig

AT = "2026-03-02T10:00:00"


def lms_completion(person: str, *, withdrawn: bool = False, expires: str = "2028-03-02") -> RawRecord:
    columns = {
        "reference": f"r{person}",
        "user_idnumber": f"{VPD}-{person}",
        "certification_idnumber": "FIRE",
        "completed_at": AT,
        "expires_on": expires,
    }
    return "completion.upsert", columns | ({"withdrawn": "yes"} if withdrawn else {})


def element(number: str, person: str, until: str = "2028-03-02", day: str = "2026-03-02") -> RawRecord:
    return "competency_element.upsert", {
        "competency_element_id": number,
        "competency_type": "PERSONAL",
        "competency_name": "NHS|CSTF|Fire Safety - 2 Years|",
        "competence_id": "100",
        "person_id": person,
        "date_from": day,
        "date_to": until,
    }


def full_file_completed(number: int, shows: str) -> events.FileCompleted:
    cause = events.Cause("feed", f"F{number:04d}", number)
    return events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=1, mode="full", shows=shows)


async def esr_result(rig: MappingRig, person: str) -> str:
    async with rig.reader.trust(VPD) as connection:
        decisions = await views.list_decisions(connection, VPD, person)
    return next(decision.esr_said for decision in decisions if decision.verdict == "to_esr")


async def run_comparison(rig: MappingRig) -> dict[str, Any]:
    while await rig.competency.comparer.run():
        pass
    async with rig.reader.trust(VPD) as connection:
        return (await comparisons.latest_comparison(connection, VPD, 100)).to_json()


async def test_lms_withdrawal_is_published_once_with_the_lms_file_as_cause(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        key = key_of(rig, "3")
        rig.published.clear()
        for _ in range(2):
            await rig.deliver_records(lms_completion("3", withdrawn=True))
        (event,) = [item for item in rig.published if not isinstance(item, events.TrainingHistoryChanged)]
        assert isinstance(event, events.CertificationWithdrawn)
        assert (event.person_id, event.key, event.cause.stream, event.revision) == ("3", key, "lms", 2)
        await rig.deliver_records(lms_completion("3"))
        assert isinstance(rig.published[-2], events.CertificationCompleted)
        assert rig.published[-2].revision > event.revision


async def test_rejection_undoes_only_the_withdrawal_that_it_names(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        rejection = events.WithdrawalRejected(vpd=VPD, cause=NO_CAUSE, person_id="3", key=key_of(rig, "3"), revision=2)
        for _ in range(2):
            await rig.deliver_records(lms_completion("3", withdrawn=True))
            await deliver_events(rig, rejection)
        completed, withdrawn = events.CertificationCompleted, events.CertificationWithdrawn
        published = [type(item) for item in rig.published if isinstance(item, completed | withdrawn)]
        assert published == [completed, withdrawn, completed, withdrawn]


async def test_superseded_record_is_not_missed_in_a_full_file(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        await deliver_events(rig, confirmation(rig, "3"), full_file_completed(50, "2026-04-01T00:00:00"))
        assert "L991-3" in str(await run_comparison(rig))
        superseded = events.RecordSuperseded(vpd=VPD, cause=NO_CAUSE, person_id="3", reference="L991-3")
        await deliver_events(rig, superseded, full_file_completed(51, "2026-04-02T00:00:00"))
        assert "L991-3" not in str(await run_comparison(rig))


async def test_only_an_unseen_deletion_under_an_own_profile_is_published(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        deletions = [("competency_element.delete", {"competency_element_id": key}) for key in ("771", "772", "773")]
        await rig.deliver_records(deletions[0], element("772", "3"))
        rig.competency.deriver.with_own_profile.add(VPD)
        await rig.deliver_records(*deletions[1:])
        assert [item.record_id for item in rig.published if isinstance(item, events.UnseenRecordDeleted)] == ["773"]


async def test_newest_confirmation_wins_in_any_order(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        refused = confirmation(rig, "3", kind=events.CompletionRejected, code="B203", revision=1)
        overdue = events.ConfirmationOverdue(
            vpd=VPD, cause=NO_CAUSE, person_id="3", key=key_of(rig, "3"), reference="L991-3", sent_file=FIRST,
            position=1, sent_at="", due_at="",
        )  # fmt: skip
        await deliver_events(rig, overdue)
        assert await esr_result(rig, "3") == "overdue"
        await deliver_events(rig, confirmation(rig, "3", revision=2))
        await deliver_events(rig, refused)
        await deliver_events(rig, overdue)
        assert await esr_result(rig, "3") == "confirmed"
        await deliver_events(
            rig, confirmation(rig, "3", file=SECOND, kind=events.CompletionRejected, code="B203", change="correction")
        )
        await deliver_events(rig, confirmation(rig, "3", revision=3))
        assert await esr_result(rig, "3") == "correction rejected B203"


async def test_a_full_file_newer_than_the_confirmation_is_compared_with_it(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("1"), lms_completion("2"), lms_completion("3"))
        await deliver_events(
            rig,
            confirmation(rig, "1"),
            confirmation(rig, "2", element_id="12000102"),
            confirmation(rig, "3", element_id="3"),
        )
        await rig.deliver_records(element("12000101", "1"), element("12000102", "2", until="2029-01-01"))
        number = next(rig.numbers) - 1
        rig.published.clear()
        await deliver_events(rig, full_file_completed(number, "2026-03-10T00:00:00"))
        comparison = await run_comparison(rig)
        assert (comparison["compared"], comparison["equal"]) == (3, 1)
        assert comparison["differences"] == {"missing": 1, "other_expiry": 1}
        assert [(entry["person_id"], entry["difference"]) for entry in comparison["list"]] == [
            ("2", "other_expiry"),
            ("3", "missing"),
        ]
        missing = [item for item in rig.published if isinstance(item, events.AchievementMissing)]
        assert [(item.reference, item.difference) for item in missing] == [
            ("L991-2", "other_expiry"),
            ("L991-3", "missing"),
        ]
        await deliver_events(rig, full_file_completed(number, "2026-03-10T00:00:00"))
        await run_comparison(rig)
        assert len([item for item in rig.published if isinstance(item, events.AchievementMissing)]) == 2


async def test_completion_confirmed_after_the_full_file_is_not_reported_missing(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        rig.clock.set(datetime(2026, 3, 10, 6))  # noqa: DTZ001 - local
        await deliver_events(rig, confirmation(rig, "3"))
        await deliver_events(rig, full_file_completed(9, "2026-03-10T00:00:00"))
        assert (await run_comparison(rig))["compared"] == 0
        await deliver_events(rig, full_file_completed(10, "2026-03-11T00:00:00"))
        assert (await run_comparison(rig))["differences"] == {"missing": 1}


async def test_withdrawn_completion_is_not_compared(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        withdrawal = confirmation(rig, "3", file=SECOND, change="withdrawal")
        await deliver_events(rig, confirmation(rig, "3"), withdrawal)
        await deliver_events(rig, full_file_completed(9, "2026-03-10T00:00:00"))
        assert (await run_comparison(rig))["compared"] == 0


async def test_changes_file_is_not_compared(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        cause = events.Cause("feed", "F0009", 9)
        shows = "2026-03-10T00:00:00"
        changes = events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=1, mode="changes", shows=shows)
        await deliver_events(rig, changes)
        assert (await run_comparison(rig))["file"] == ""


async def test_deletion_in_esr_is_a_conflict_unless_the_bridge_withdrew_that_record(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        await rig.deliver_records(element("12000101", "3"))
        await rig.deliver_records(("competency_element.delete", {"competency_element_id": "12000101"}))
        duplicate = confirmation(rig, "3", file=SECOND, change="withdrawal", reference="another")
        withdrawal = confirmation(rig, "3", file=SECOND, change="withdrawal", position=2)
        for arrived, expected in (([confirmation(rig, "3"), duplicate], ["changed-in-esr"]), ([withdrawal], [])):
            await deliver_events(rig, *arrived)
            histories = [item for item in rig.published if isinstance(item, events.TrainingHistoryChanged)]
            assert [conflict.code for conflict in histories[-1].conflicts] == expected


async def test_last_item_sent_is_found_by_number_and_by_name_only_without_one(database, passwords) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(lms_completion("3"))
        rejection = {"kind": events.CompletionRejected, "code": "B201"}
        await deliver_events(rig, confirmation(rig, "3", file="C.DAT", **rejection))
        await deliver_events(rig, confirmation(rig, "3", file="B.DAT"))
        assert await esr_result(rig, "3") == "rejected B201"
        await deliver_events(rig, confirmation(rig, "3", file="A.DAT", file_number=2))
        await deliver_events(rig, confirmation(rig, "3", file="Z.DAT", file_number=1, **rejection))
        assert await esr_result(rig, "3") == "confirmed"
