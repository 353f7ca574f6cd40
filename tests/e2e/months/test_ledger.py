"""What a month waits for, and what an approver can do with it. One of four people is trained at first."""

from datetime import date, timedelta

import pytest

from shared.contracts.lms import approvals
from shared.contracts.reporting import board, months
from shared.contracts.training import recalls
from shared.network.service_client import ServiceError
from tests.e2e import feed
from tests.e2e.months.trust import REASON, STRUCTURE, MonthTrust, day, morning, training

pytestmark = pytest.mark.usefixtures("reused_database")


@pytest.fixture
def trust(tmp_path):
    trust = MonthTrust(tmp_path)
    trust.send_esr(day(0), [*STRUCTURE, *feed.staff(range(1, 5)), training(1, "2026-01-10")])
    return trust


async def test_a_month_waits_for_esrs_file_and_then_changes_only_by_a_decision(trust):
    async with trust.running(morning(0) + timedelta(hours=17, minutes=10)):
        await trust.run(morning(7))
        assert await trust.list_issues() == set()
        await trust.run(morning(8))
        assert await trust.list_issues() == {"month-not-closed"}
        assert "is provisional. ESR's file for the whole of 30 September" in (await trust.read_pack()).caveats[0]

        trust.send_esr(day(1), [training(2, day(0))])
        trust.send_esr(day(2), [training(3, day(-9))])
        await trust.run()
        assert ((await trust.read_month()).percent, await trust.list_issues()) == (50, set())

        assert (await trust.decide(months.RESTATE_MONTH)).percent == 75
        restated = "September 2026 was restated on 8 October 2026: Agreed by the <committee>."
        assert (await trust.read_pack()).caveats[0] == f"{restated} It had been 50.0%."
        assert (await trust.read_pack(staff_group="")).caveats[0] == restated

        assert (await trust.decide(months.LEAVE_OUT_MONTH)).state == "left_out"
        today = await trust.read_pack(day=None)
        assert (today.overall.points, "It had been 75.0%" in today.chart_notes[0]) == ([], True)
        assert (await trust.decide(months.KEEP_MONTH)).percent == 75
        month = await trust.decide(months.KEEP_MONTH, entry=1)
        assert [entry.percent for entry in month.entries] == [50, 75, None, 75, 50]

        mistakes = {"no figure in entry 3": {"entry": 3}, "has not ended": {"month": day(1)}}
        for words, fields in (mistakes | {"has not counted": {"month": date(2025, 9, 1)}}).items():
            with pytest.raises(ServiceError) as refusal:
                await trust.decide(months.KEEP_MONTH, **fields)
            assert words in refusal.value.detail
        assert await trust.read_month() == month
        async with trust.session.source.database.connect() as connection:
            assert (await connection.exec_driver_sql("SELECT count(*) FROM competency.month_people")).scalar() == 0


@pytest.mark.parametrize("is_forced", [False, True])
async def test_a_month_that_closes_in_doubt_says_what_it_lacks(trust, is_forced):
    trust.send_lms("september", [(2, day(-9))], heading="when")
    async with trust.running(morning(0)):
        trust.send_esr(day(1))
        trust.send_lms("again", [(2, day(-9))])
        await trust.run(morning(1))
        await trust.run(morning(30))
        assert "discard it. From 31 October 2026, it waits only" in " ".join((await trust.read_month()).notes)

        await (trust.decide(months.RESTATE_MONTH) if is_forced else trust.run(morning(31)))

        pack = await trust.read_pack()
        assert (pack.basis, pack.total.percent) == ("stored", 50)
        assert "1 file from the LMS had been held or rejected, and may not have been replaced." in pack.caveats
        assert ("closed by an approver" in pack.caveats[0]) == is_forced


@pytest.mark.parametrize("setting_up", [{"mode": "plan", "compliance": {}}, {"mappings": []}])
async def test_a_month_of_setting_up_is_left_out_until_it_is_imported_or_restated(trust, setting_up):
    finished = trust.settings
    trust.settings = finished | setting_up
    trust.send_lms("september", [(2, day(-9))])
    async with trust.running(morning(0)):
        trust.send_esr(day(1))
        trust.send_lms("october", [(3, day(1))])
    trust.settings = finished
    async with trust.running(morning(1)):
        assert "still setting up" in (await trust.read_month()).notes[0]
        rows = [{"line": 2, "month": day(0), "percents": {"Overall": 90}}]
        await trust.call(board.IMPORT_FIGURES, rows=rows, **REASON)
        assert [point.percent for point in (await trust.read_pack(day=None)).overall.points] == [90]
        assert (await trust.decide(months.RESTATE_MONTH, current_rules=True)).percent == 50


async def test_a_recall_holds_an_open_month_and_puts_a_closed_one_in_doubt(trust):
    async def open_recall():
        number = (await trust.call(recalls.OPEN_RECALL, course="FIRE", **REASON)).number
        hold = await trust.call(approvals.GET_RECALL, number)
        return number, {"checksum": hold.checksum, **REASON}

    trust.send_lms("september", [(2, day(-9))])
    async with trust.running(morning(0)):
        number, decision = await open_recall()
        trust.send_esr(day(1))
        trust.send_lms("october", [(3, day(1))])
        await trust.run(morning(1))
        assert (await trust.read_month()).notes[0] == "A recall of training had not been decided."
        await trust.call(approvals.REJECT_RECALL, number, **decision)
        await trust.run()

        number, decision = await open_recall()
        await trust.call(approvals.APPROVE_RECALL, number, **decision)
        await trust.run()
        pack = await trust.read_pack()
        assert (pack.total.percent, await trust.list_issues()) == (50, {"month-in-doubt"})
        assert pack.caveats[0].endswith("Counted again, it would be 25.0%.")

        await trust.call(recalls.UNDO_RECALL, 2, **REASON)
        await trust.run()
        month = await trust.read_month()
        assert (month.state, month.percent, month.notes, await trust.list_issues()) == ("closed", 50, [], set())


async def test_a_month_that_cannot_be_recorded_delays_later_files_only_briefly(trust, monkeypatch):
    async def fail(*_):
        raise ValueError

    monkeypatch.setattr("services.competency.reporting.month_closing.counting.record_training", fail)
    async with trust.running(morning(0)):
        trust.send_esr(day(1))
        trust.send_esr(day(2), feed.staff([5]))
        for minutes, headcount in ((0, 4), (15, 5)):
            await trust.run(morning(2) + timedelta(minutes=minutes))
            assert (await trust.read_pack(day=day(2))).headcount.total == headcount
        assert trust.session.source.waiting_for


async def test_a_month_waits_for_a_rule_that_stopped_matching_and_then_follows_its_correction(tmp_path):
    def require_of(*categories):
        return {"rules": [{"subject": "fire_safety", "assignment_categories": categories}]}

    trust = MonthTrust(tmp_path, compliance=require_of("Permanent", "Bank"))
    posts = [feed.assignment(1, assignment_category="Permanent"), feed.assignment(2, assignment_category="Bank")]
    trust.send_esr(day(0), [*STRUCTURE, feed.person(1), feed.person(2), *posts, training(1, "2026-01-10")])
    async with trust.running(morning(0)):
        trust.send_esr(day(1), [feed.assignment(2, assignment_category="Locum")])
        await trust.run(morning(1))
        assert "matches nobody" in (await trust.read_month()).notes[0]
    trust.settings |= {"compliance": require_of("Permanent", "Locum")}
    async with trust.running(morning(2)):
        month = await trust.read_month()
        assert (month.percent, "as corrected afterwards" in month.notes[0]) == (50, True)
