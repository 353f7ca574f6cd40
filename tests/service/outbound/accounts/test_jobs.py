"""Syncing job assignments, managers and hierarchies to the LMS."""

from typing import Any

from shared import events
from shared.events import Job
from tests.service.outbound.bench import FEED, VPD, somebody
from tests.service.outbound.conftest import Open

FOLLOW = {"jobs": True, "hierarchies": True}


def organisation(key: str, parent: str = "", revision: int = 1, **details: Any) -> events.HierarchyChanged:
    told = {"name": f"Ward {key}"} | details
    return events.HierarchyChanged(
        vpd=VPD, cause=FEED, kind="organisation", key=key, revision=revision, parent=parent, **told
    )


def position(key: str) -> events.HierarchyChanged:
    return events.HierarchyChanged(
        vpd=VPD, cause=FEED, kind="position", key=key, revision=1, name=f"{key}|Porter|Estates|Porter"
    )


def job(key: str, manager: str = "", manager_job: str = "", **details: Any) -> Job:
    return Job(
        assignment_id=key, primary=True, position_id="P1", position_name="P1|Porter|Estates|Porter",
        organisation_id="O1", start="2020-01-06", manager_person_id=manager, manager_assignment_id=manager_job,
        **details,
    )  # fmt: skip


async def test_organisations_positions_jobs_and_managers_follow_esr(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.hear(organisation("O1", parent="O0"), organisation("O0"), position("P1"))
        await outbound.night(
            somebody("9000001", jobs=(job("41", manager="9000002", manager_job="42"),)),
            somebody("9000002", jobs=(job("42"),)),
        )
        held = {item["idnumber"]: item["parent"] for item in outbound.lms.hierarchy()}
        assert held == {"999-O0": "", "999-O1": "999-O0", "999-P1": ""}
        (first, second) = outbound.lms.jobs()
        assert (first["idnumber"], first["manager"], first["manager_job"]) == ("999-41", "999-9000002", "999-42")
        assert (first["full_name"], first["organisation"], first["position"]) == ("Porter", "999-O1", "999-P1")
        assert (second["idnumber"], second["manager"]) == ("999-42", "")
        assert outbound.of(events.DeliveryFailed) == []


async def test_what_a_job_names_may_come_in_any_order(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(somebody("9000001", jobs=(job("41", manager="9000002"),)))
        assert [(one["organisation"], one["manager"]) for one in outbound.lms.jobs()] == [("", "")]
        await outbound.night(somebody("9000002", jobs=(job("42"),)))
        assert outbound.lms.jobs()[0]["manager_job"] == "999-42"
        await outbound.hear(organisation("O1", parent="O0"), position("P1"))
        await outbound.settle()
        assert {one["organisation"] for one in outbound.lms.jobs()} == {"999-O1"}
        await outbound.hear(organisation("O0"))
        await outbound.settle()
        assert {one["idnumber"]: one["parent"] for one in outbound.lms.hierarchy()}["999-O1"] == "999-O0"
        assert outbound.of(events.DeliveryFailed) == []


async def test_what_esr_has_no_more_stays_in_the_lms_and_nobody_is_placed_there(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.hear(organisation("O0"), organisation("O1", parent="O0"), position("P1"))
        await outbound.night(somebody(jobs=(job("41"),)))
        await outbound.hear(organisation("O1", revision=2, active=False), organisation("O0", revision=2, active=False))
        await outbound.settle()
        assert [(one["organisation"], one["position"]) for one in outbound.lms.jobs()] == [("", "999-P1")]
        assert len(outbound.lms.hierarchy()) == 3


async def test_two_who_manage_each_other_both_get_their_manager(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(
            somebody("9000001", jobs=(job("41", manager="9000002", manager_job="42"),)),
            somebody("9000002", jobs=(job("42", manager="9000001", manager_job="41"),)),
        )
        assert [one["manager_job"] for one in outbound.lms.jobs()] == ["999-42", "999-41"]


async def test_a_job_that_has_ended_is_taken_away_while_the_person_is_still_employed(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(somebody(jobs=(job("41"), job("43"))))
        await outbound.night(somebody(revision=2, jobs=(job("43"),)))
        assert [one["idnumber"] for one in outbound.lms.jobs()] == ["999-43"]


async def test_a_leavers_jobs_stay_and_show_the_last_day(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(somebody(jobs=(job("41"),)))
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        assert [(one["idnumber"], one["end"]) for one in map(_as_said, outbound.lms.jobs())] == [
            ("999-41", "2026-03-02")
        ]


async def test_a_job_that_two_seem_to_have_stays_with_whom_was_heard_of_last_until_the_other_loses_it(
    bench: Open,
) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.tell(somebody("9000001", jobs=(job("41"),)), file_no=7)
        await outbound.tell(somebody("9000002", jobs=(job("41"),)), somebody("9000003", jobs=(job("41"),)), file_no=8)
        await outbound.settle()
        (held,) = outbound.lms.jobs()
        assert held["account"] in ("999-9000002", "999-9000003")
        loser = ({"999-9000002", "999-9000003"} - {held["account"]}).pop()
        owner = held["account"].removeprefix("999-")
        await outbound.tell(somebody("9000001", revision=2), somebody(owner, revision=2), file_no=9)
        await outbound.settle()
        assert [(one["idnumber"], one["account"]) for one in outbound.lms.jobs()] == [("999-41", loser)]


async def test_an_assignment_that_is_corrected_to_be_somebody_elses_moves_with_them(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(somebody("9000001", jobs=(job("41"),)))
        await outbound.night(
            somebody("9000001", "leaver", revision=2, termination_date="2026-03-02"),
            somebody("9000002", jobs=(job("41"),)),
        )
        assert [(one["idnumber"], one["account"]) for one in outbound.lms.jobs()] == [("999-41", "999-9000002")]


async def test_a_manager_who_leaves_manages_nobody_any_more(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(
            somebody("9000001", jobs=(job("41", manager="9000002"),)), somebody("9000002", jobs=(job("42"),))
        )
        assert outbound.lms.jobs()[0]["manager_job"] == "999-42"
        await outbound.night(somebody("9000002", "leaver", revision=2, termination_date="2026-03-02"))
        assert outbound.lms.jobs()[0]["manager_job"] == ""


async def test_whoever_comes_back_has_the_jobs_they_come_back_to(bench: Open) -> None:
    async with bench(accounts=FOLLOW) as outbound:
        await outbound.night(somebody(jobs=(job("41"),)))
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        await outbound.night(somebody(revision=3, jobs=(job("43"),)))
        assert [one["idnumber"] for one in outbound.lms.jobs()] == ["999-43"]


def _as_said(row: dict[str, Any]) -> dict[str, Any]:
    return row | {"end": row["ends"]}


async def test_a_trust_that_wants_no_jobs_gets_none(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.hear(organisation("O1"))
        await outbound.night(somebody(jobs=(job("41"),)))
        assert (outbound.lms.jobs(), outbound.lms.hierarchy()) == ([], [])
