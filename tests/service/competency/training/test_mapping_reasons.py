"""The reasons given for decisions, warnings of differences between ESR and the LMS, and LMS reports."""

from collections.abc import Mapping
from typing import Any

from services.competency.training.decisions import views
from shared import events
from shared.config.mappings import MappingSet, mappings_from_json
from tests.support.competency.mapping_rig import FIRE, VPD, MappingRig, RawRecord, achieved, running_rig

RENEWED: MappingSet = mappings_from_json(
    {
        "mappings": [{"competence_id": FIRE, "certification": "FIRE", "expiry": "local", "period": "2 years"}],
        "renewals": [{"certification": "FIRE", "method": "expiry", "active": "3 years", "window": "2 months"}],
        "for_esr": [FIRE],
        "on_removal": "withdraw",
    }
)


def report_row(person: str, status: str, at: str = "", expires: str = "", opens: str = "") -> RawRecord:
    columns = {"user_idnumber": f"{VPD}-{person}", "certification_idnumber": "FIRE", "status": status}
    times = {"completed_at": at, "expires_on": expires, "window_opens_on": opens}
    return "certification.upsert", columns | {name: value for name, value in times.items() if value}


def fire_achievement(person: str, day: str, until: str = "") -> RawRecord:
    kind, columns = achieved(person)
    overrides = {"competency_element_id": f"{person}{day}", "date_from": day} | ({"date_to": until} if until else {})
    return kind, columns | overrides


async def apply_renewal_mappings(rig: MappingRig, mappings: MappingSet = RENEWED) -> None:
    await rig.competency.mapping_commands.save_draft(VPD, mappings, "sam", "it is renewed in the LMS now")
    await rig.competency.mapping_commands.apply(VPD, "sam", "checked")
    await rig.run_until_idle()


async def list_decisions_of(rig: MappingRig, person: str) -> list[dict[str, Any]]:
    async with rig.reader.trust(VPD) as connection:
        return [decision.to_json() for decision in await views.list_decisions(connection, VPD, person)]


async def test_each_decision_about_a_person_has_a_reason(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(report_row("3", "certified", "2026-03-02T10:00:00+00:00", "2029-03-02", "2029-01-02"))
        decisions = await list_decisions_of(rig, "3")
    assert [(decision["source"], decision["verdict"], decision.get("reason")) for decision in decisions[:2]] == [
        ("lms", "to_esr", "the LMS shows 2029-03-02 for FIRE"),
        ("esr", "certification", f"does not expire: ESR definition {FIRE} has no renewal period"),
    ]
    assert (decisions[0]["file"], decisions[0]["line"], decisions[0]["expires_on"]) == ("F0003", 1, "2029-03-02")


async def test_warnings_are_counted_by_code_and_listed_with_the_person(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await apply_renewal_mappings(rig)
        await rig.deliver_records(
            fire_achievement("1", "2026-03-01", "2028-03-01"), fire_achievement("2", "2026-03-02", "2028-03-02")
        )
        async with rig.reader.trust(VPD) as connection:
            result = (await views.list_warnings(connection, VPD, 1)).to_json()
    assert result["codes"] == {"RW01": 2}
    (listed,) = result["warnings"]
    assert (listed["person_id"], listed["achieved_on"]) == ("1", "2026-03-01")
    assert listed["warning"].startswith("RW01 365 days apart: it would expire on 2029-03-01 in the LMS")


async def test_completion_in_repeated_reports_is_sent_to_esr_once(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await apply_renewal_mappings(rig)
        rig.published.clear()
        columns = ("3", "certified", "2026-03-02T10:00:00+00:00", "2029-03-02", "2029-01-02")
        await rig.deliver_records(report_row(*columns))
        (event,) = [item for item in rig.published if isinstance(item, events.CertificationCompleted)]
        assert (event.expires_on, event.reason) == (
            "2028-03-02",
            "2 years from 2026-03-02 under the trust's rule for FIRE",
        )
        rig.published.clear()
        await rig.deliver_records(report_row(*columns))
        await rig.deliver_records(report_row("3", "window-open", *columns[2:]))
        await rig.deliver_records(report_row("3", "history", *columns[2:4]))
        await rig.deliver_records(report_row("3", "expired"))
        assert rig.pop_event_names() == []


async def test_history_row_does_not_hide_the_current_certification(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await apply_renewal_mappings(rig)
        columns = ("2023-05-01T10:00:00+00:00", "2026-05-01")
        await rig.deliver_records(
            report_row("3", "window-open", *columns, "2026-03-01"), report_row("3", "history", *columns)
        )
        await rig.deliver_records(fire_achievement("3", "2026-03-02", "2029-03-02"))
        decisions = [
            decision for decision in await list_decisions_of(rig, "3") if decision.get("achieved_on") == "2026-03-02"
        ]
        assert [decision["warnings"][0][:4] for decision in decisions] == ["RW01"]


async def test_effects_wait_for_esrs_file_and_not_for_a_report_of_the_lms(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(fire_achievement("4", "2026-03-01"))
        await rig.deliver_records(report_row("4", "assigned"))
        rig.published.clear()
        await rig.hire("4")
        (event,) = [item for item in rig.published if isinstance(item, events.CompetenceAchieved)]
        assert (event.cause.stream, event.cause.file) == ("feed", "F0003")


async def test_expiry_dropped_by_the_lms_is_the_next_achievements_due_date(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(report_row("3", "certified", "2023-01-10T10:00:00+00:00", "2026-01-10", "2025-11-10"))
        await rig.deliver_records(report_row("3", "expired"))
        rig.published.clear()
        await rig.deliver_records(fire_achievement("3", "2026-03-01"))
        (event,) = [item for item in rig.published if isinstance(item, events.CompetenceAchieved)]
        assert (event.achieved_on, event.due_on) == ("2026-03-01", "2026-01-10")


async def test_removed_achievement_is_withdrawn_unless_the_mappings_say_report(database, passwords):
    async with running_rig(database, passwords) as rig:
        first_deletion: RawRecord = ("competency_element.delete", {"competency_element_id": f"1{FIRE}"})
        second_deletion: RawRecord = ("competency_element.delete", {"competency_element_id": f"2{FIRE}"})
        await rig.deliver_records(first_deletion)
        await apply_renewal_mappings(rig, RENEWED.model_copy(update={"on_removal": "report"}))
        await rig.deliver_records(second_deletion)
        withdrawals = [
            (item.key, item.withdraw) for item in rig.published if isinstance(item, events.CompetenceWithdrawn)
        ]
        assert withdrawals == [(f"1{FIRE}", True), (f"2{FIRE}", False)]


async def test_achievement_deleted_in_esr_is_not_sent_back_from_the_lms(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_records(fire_achievement("3", "2026-03-01"))
        assert [item.certification for item in rig.published if isinstance(item, events.CompetenceAchieved)][-1:] == [
            "FIRE"
        ]
        rig.published.clear()
        await rig.deliver_records(("competency_element.delete", {"competency_element_id": "32026-03-01"}))
        await rig.deliver_records(report_row("3", "certified", "2026-03-01T00:00:00+00:00", "2027-03-01", "2027-01-01"))
        assert [item for item in rig.published if isinstance(item, events.CertificationCompleted)] == []
