"""LMS reports that repeat the full state: only new, changed and removed rows are published."""

from datetime import datetime
from pathlib import Path
from typing import Final

import msgspec
import pytest
from sqlalchemy import text

from sandbox.totara.certifications.upload_file import UploadSettings
from sandbox.totara.site import SandboxTotara
from services.competency.training.derivation.record_parsing import parse_fact
from services.ingest import store
from services.ingest.lms.files import LmsFileSource
from services.ingest.splitting import report_diff
from services.ingest.splitting.splitter import MAX_IN_FLIGHT, MAX_RECORDS_PER_TURN
from shared import records
from shared.accounting import Fate
from shared.common.clock import LONDON, FixedClock
from shared.errors import BrokerRefusedError
from tests.support.ingest.report_rig import CURRENT, HEADING, ReportRig, ingest

pytestmark = pytest.mark.fresh_sessions

__all__ = ["ingest"]

FERN: Final = "999-1,FIRE,Certified,3 Mar 2026,3 Mar 2027"
ROWAN: Final = "999-2,FIRE,Assigned,,"


async def test_first_report_publishes_all_rows_even_without_completions(ingest: ReportRig) -> None:
    first, second = await ingest.process_report(FERN, ROWAN)
    assert first == {
        "user_idnumber": "999-1",
        "certification_idnumber": "FIRE",
        "status": "certified",
        "completed_at": "2026-03-03T00:00:00",
        "expires_on": "2027-03-03",
        "method": "e-Learning",
    }
    assert second == {
        "user_idnumber": "999-2", "certification_idnumber": "FIRE", "status": "assigned", "method": "e-Learning",
    }  # fmt: skip


async def test_unchanged_report_completes_and_publishes_nothing(ingest: ReportRig) -> None:
    await ingest.process_report(FERN, ROWAN)
    name = await ingest.add_report(ROWAN, FERN)  # in any order
    await ingest.split()
    assert ingest.broker.take() == []
    assert await ingest.outcomes(name) == {Fate.UNCHANGED: 2}
    assert (await ingest.file(name)).status == "complete"


async def test_columns_in_another_order_are_no_change(ingest: ReportRig) -> None:
    await ingest.process_report(FERN)
    await ingest.add_report(
        "3 Mar 2027,3 Mar 2026,Certified,FIRE,999-1", heading=",".join(reversed(HEADING.split(",")))
    )
    await ingest.split()
    assert ingest.broker.take() == []


async def test_new_column_with_known_information_is_not_a_change(ingest: ReportRig) -> None:
    await ingest.add_report("999-1,FIRE,3 Mar 2026,3 Mar 2027", heading=HEADING.replace("Status,", ""))
    await ingest.split()
    assert len(ingest.broker.take()) == 1
    assert await ingest.process_report(FERN) == []


async def test_only_changed_and_new_rows_are_published(ingest: ReportRig) -> None:
    await ingest.process_report(FERN, ROWAN)
    name = await ingest.add_report(FERN, "999-2,FIRE,Certified,4 Mar 2026,4 Mar 2027", "999-2,BLS,Assigned,,")
    await ingest.split()
    published = ingest.broker.take()
    assert [(message.type, message.line) for message in published] == [
        ("certification.upsert", 3),
        ("certification.upsert", 4),
    ]
    assert await ingest.outcomes(name) == {Fate.UNCHANGED: 1}
    assert (await ingest.file(name)).status == "split"  # the consumer reports the other outcomes


async def test_row_that_changes_back_is_published(ingest: ReportRig) -> None:
    for row in (ROWAN, "999-2,FIRE,Certified,4 Mar 2026,4 Mar 2027", ROWAN):
        assert len(await ingest.process_report(row)) == 1


async def test_removed_row_is_published_once_without_a_line_number(ingest: ReportRig) -> None:
    await ingest.process_report(FERN, ROWAN)
    await ingest.add_report(FERN)
    await ingest.split()
    (gone,) = ingest.broker.take()
    assert (gone.line, gone.type, gone.file_no, gone.stream) == (0, "certification.upsert", 2, "lms")
    assert msgspec.json.decode(gone.body) == {
        "user_idnumber": "999-2", "certification_idnumber": "FIRE", "status": "gone",
    }  # fmt: skip
    fact = parse_fact(records.decode(gone))
    assert (fact.key, fact.slice, fact.owner, fact.version.order) == ("999-2|FIRE", "", "2", (2, 0))
    assert await ingest.process_report(FERN) == []
    assert [record["status"] for record in await ingest.process_report(FERN, ROWAN)] == [
        "assigned"
    ]  # published again on return


async def test_empty_report_removes_a_small_number_of_rows(ingest: ReportRig) -> None:
    await ingest.process_report(FERN, ROWAN)
    assert [record["status"] for record in await ingest.process_report()] == ["gone", "gone"]


async def test_many_removals_need_confirming_by_the_next_report(
    ingest: ReportRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(report_diff, "MAX_REMOVED_ROWS", 1)
    rows = [f"999-{number},FIRE,Assigned,," for number in range(6)]
    await ingest.process_report(*rows)
    assert await ingest.process_report(*rows[:3]) == []  # truncated
    assert await ingest.process_report(*rows) == []
    assert await ingest.process_report(*rows[:3]) == []  # they were present in between
    gone = await ingest.process_report(*rows[1:4])
    assert [(record["user_idnumber"], record["status"]) for record in gone] == [("999-4", "gone"), ("999-5", "gone")]
    assert await ingest.process_report(*rows[1:4]) == [gone[0] | {"user_idnumber": "999-0"}]


async def test_invalid_row_is_dead_lettered_not_treated_as_removed(ingest: ReportRig) -> None:
    await ingest.process_report(FERN)
    name = await ingest.add_report(FERN.replace("3 Mar 2026", "soon"))
    await ingest.split()
    assert ingest.broker.take() == []
    assert [(message.code, message.line) for message in ingest.broker.letters] == [("L103", 2)]
    assert await ingest.outcomes(name) == {Fate.DEAD_LETTERED: 1}
    assert await ingest.process_report(FERN) == []


async def test_report_without_status_ignores_rows_with_no_completion(ingest: ReportRig) -> None:
    heading = HEADING.replace("Status,", "")
    await ingest.add_report("999-1,FIRE,3 Mar 2026,", heading=heading)
    await ingest.split()
    assert [message.line for message in ingest.broker.take()] == [2]
    name = await ingest.add_report("999-1,FIRE,,", heading=heading)
    await ingest.split()
    assert ingest.broker.take() == []
    assert await ingest.outcomes(name) == {Fate.IGNORED_NOT_USED: 1}


async def test_history_is_published_once_and_omissions_are_not_removals(ingest: ReportRig) -> None:
    rows = ["999-1,FIRE,,3 Mar 2025,3 Mar 2026", "999-1,FIRE,,3 Mar 2024,3 Mar 2025"]
    assert [record["status"] for record in await ingest.process_report(*rows, name="history")] == ["history"] * 2
    assert await ingest.process_report(*rows, name="history") == []
    assert await ingest.process_report(name="history") == []
    other = await ingest.process_report(*rows, "999-1,FIRE,,3 Mar 2024,10 Mar 2025", name="history")
    assert [record["expires_on"] for record in other] == ["2025-03-10"]  # one completion, two expiries


async def test_current_rows_history_and_trusts_are_compared_separately(ingest: ReportRig) -> None:
    await ingest.process_report(FERN)
    assert len(await ingest.process_report("999-1,FIRE,,3 Mar 2026,3 Mar 2027", name="history")) == 1
    assert len(await ingest.process_report(FERN.replace("999-", "998-"), vpd="998")) == 1
    assert await ingest.process_report(FERN) == []


async def test_two_rows_of_one_certification_are_published_in_file_order(ingest: ReportRig) -> None:
    other = FERN.replace("3 Mar 2026", "4 Mar 2026")
    await ingest.process_report(FERN)
    published = await ingest.process_report(other, FERN)
    assert [record["completed_at"][:10] for record in published] == ["2026-03-04", "2026-03-03"]


async def test_unconfirmed_rows_are_published_by_the_next_attempt(ingest: ReportRig) -> None:
    await ingest.process_report(FERN)
    await ingest.add_report(FERN, ROWAN)
    ingest.broker.fails = True
    with pytest.raises(BrokerRefusedError):
        await ingest.split()
    ingest.broker.fails = False
    await ingest.split()
    assert [message.line for message in ingest.broker.take()] == [3]


async def test_resend_after_broker_loss_publishes_the_same_messages(ingest: ReportRig) -> None:
    await ingest.process_report(FERN)
    await ingest.mark_complete()
    name = await ingest.add_report(FERN, ROWAN)
    await ingest.split()
    first = ingest.broker.take()
    await ingest.start_over()
    await ingest.split()
    assert [message.message_id for message in ingest.broker.take()] == [message.message_id for message in first]
    assert len(first) == 1
    assert await ingest.outcomes(name) == {Fate.UNCHANGED: 1}


async def test_row_with_a_key_too_long_to_store_is_always_published(ingest: ReportRig) -> None:
    short, long = (f"999-{'й' * size},{'щ' * 250},Assigned,," for size in (240, 251))
    too_long = long.replace("й", "\U00010330").replace("щ", "\U00010331")
    assert [len(await ingest.process_report(short)) for _ in range(2)] == [1, 0]
    assert [len(await ingest.process_report(short, too_long)) for _ in range(2)] == [1, 1]


async def test_reports_found_together_are_ordered_by_modification_time(ingest: ReportRig) -> None:
    async with ingest.work.engine.begin() as connection:
        for name, mtime in (("A", 3), ("B", 1), ("C", 2)):
            arrival = store.Arrival("999", name, name, "lms", 1, mtime)
            assert await store.add_arrival(connection, arrival, ingest.work.clock.now()) == store.NEW
        assert [row.name for row in await store.list_undecided(connection, ["999"])] == ["B", "C", "A"]


async def test_each_totara_state_over_several_years_is_published_once(ingest: ReportRig, tmp_path: Path) -> None:
    clock = FixedClock(datetime(2026, 6, 1, 9, tzinfo=LONDON))
    site = SandboxTotara(tmp_path / "totara.sqlite", clock=lambda: clock.now().timestamp())
    site.add_user(username="amy", idnumber="999-1")
    site.add_certification("FIRE", "expiry")
    site.assign("amy", "FIRE")

    async def night(day: str) -> list[tuple[str, str]]:
        clock.set(datetime.fromisoformat(f"{day} 01:00"))
        site.cron()
        for history in (False, True):
            name = f"{'history' if history else 'report'}-{day}.csv"
            if site.write_certification_report(tmp_path / name, history=history):
                await ingest.admit(name)
        await ingest.split()
        published = [msgspec.json.decode(message.body, type=dict[str, str]) for message in ingest.broker.take()]
        return sorted((record["status"], record.get("completed_at", "")[:10]) for record in published)

    def upload(day: str, due: str = "") -> None:
        text = f"username,certificationshortname,certificationidnumber,completiondate,duedate\namy,,FIRE,{day},{due}\n"
        site.upload_completions(text.encode(), settings=UploadSettings(action=1))
        site.run_adhoc()

    assert await night("2026-06-01") == [("assigned", "")]
    upload("2026-06-01")
    assert await night("2026-06-02") == [("certified", "2026-06-01")]
    assert await night("2026-06-03") == []
    assert await night("2027-05-02") == [("history", "2026-06-01"), ("window-open", "2026-06-01")]
    assert site.learner_completes("amy", "FIRE")
    assert await night("2027-05-03") == [("certified", "2027-05-02")]
    assert await night("2028-07-01") == [("expired", ""), ("history", "2027-05-02")]
    upload("2028-06-30", due="2028-06-01")
    assert await night("2028-07-02") == [("certified", "2028-06-30")]
    upload("2028-06-30")  # a repeat upload adds a history row
    assert await night("2028-07-03") == [("history", "2028-06-30")]
    site.unassign("amy", "FIRE")
    site.add_user(username="bob", idnumber="999-2")
    site.assign("bob", "FIRE")
    assert await night("2028-07-04") == [("assigned", ""), ("gone", "")]


@pytest.mark.system
async def test_unchanged_report_that_takes_several_turns_publishes_nothing(ingest: ReportRig) -> None:
    rows = [
        f"999-{person},CERT{number:02d},Certified,3 Mar 2026,3 Mar 2027"
        for person in range(1_200)
        for number in range(11)
    ]
    first = await ingest.add_report(*rows)
    while (await ingest.file(first)).status != "split":
        await ingest.split()
        async with ingest.work.engine.begin() as connection:  # as if the consumer had reported outcomes
            await connection.execute(text("UPDATE ingest.files SET fates = jsonb_build_object('16', position)"))
    assert len(ingest.broker.take()) == len(rows)
    name = await ingest.add_report(*rows)
    await ingest.split()
    assert ingest.broker.take() == []
    assert await ingest.outcomes(name) == {Fate.UNCHANGED: len(rows)}
    assert (await ingest.file(name)).status == "complete"
    assert len(rows) > MAX_IN_FLIGHT > 2 * MAX_RECORDS_PER_TURN


async def test_neighbours_rows_are_ignored_and_do_not_affect_the_comparison(ingest: ReportRig) -> None:
    ingest.sources["999", "lms"] = LmsFileSource(CURRENT, "999", neighbours={"998"})
    theirs = [
        f"998-{number},FIRE,Certified,3 Mar 2026,3 Mar 2027" for number in range(2 * report_diff.MAX_REMOVED_ROWS)
    ]
    name = await ingest.add_report(FERN, *theirs, "998-1,SGA,Nonsense,never,", "989-1,FIRE,Assigned,,", ROWAN)
    await ingest.split()
    assert len(ingest.broker.take()) == 2
    assert await ingest.outcomes(name) == {Fate.IGNORED_NOT_USED: len(theirs) + 1, Fate.DEAD_LETTERED: 1}
    await ingest.mark_complete()
    # Had their rows counted as missing, the removal would have had to wait for the next report.
    removed = await ingest.process_report(FERN)
    assert [(row["user_idnumber"], row["status"]) for row in removed] == [("999-2", "gone")]
