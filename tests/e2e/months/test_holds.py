"""Which holds a month waits for, and what it counts once they have ended. Nine of ten people are trained."""

import pytest

from services.outbound.holds.month_holds import MATTERS
from services.outbound.model.holds import HoldKind
from shared.contracts.reporting import months
from tests.e2e import feed
from tests.e2e.months.trust import FIRE, LOW_LIMITS, STRUCTURE, MonthTrust, day, morning, training

pytestmark = [pytest.mark.usefixtures("reused_database"), pytest.mark.sweep(3)]

STAFF = range(1, 11)
TRAINED = range(1, 10)
AFFECTED = range(1, 8)
TRAINED_ON = day(-20)


def start_trust(folder, records=(), **settings):
    trust = MonthTrust(folder, **(LOW_LIMITS | settings))
    trust.send_esr(day(-2), [*STRUCTURE, *feed.staff(STAFF), *records])
    return trust


async def pass_night(trust, offset, records=(), completions=()):
    trust.send_esr(day(offset), records)
    trust.send_lms(f"night-{offset}", [(999, day(-400 + offset)), *completions][bool(completions) :])
    await trust.run(morning(offset))


async def read_state(trust):
    month = await trust.read_month()
    return month.state, month.percent


def test_every_kind_of_hold_says_whether_it_can_change_a_month():
    assert set(MATTERS) == set(HoldKind)


@pytest.mark.parametrize(
    ("removed_on", "verdicts", "percent"),
    [(-1, ["reject"], 90), (1, ["approve", "reject"], 60)],
)
async def test_a_month_waits_until_every_removal_in_the_lms_is_decided(tmp_path, removed_on, verdicts, percent):
    trust = start_trust(tmp_path)
    completions = [(key, TRAINED_ON) for key in TRAINED]
    trust.send_lms("trained", completions)
    async with trust.running(morning(-2)):
        trust.confirm_completions()
        await trust.run()
        trust.send_lms("removed", completions[:7], withdrawn=True)
        await pass_night(trust, removed_on)
        await pass_night(trust, 2)
        waits = (await trust.read_month()).notes[0]
        assert waits == "The LMS had removed training of 7 people, and that had not been decided."

        for verdict in verdicts:
            assert await read_state(trust) == ("provisional", None)
            await trust.decide_hold("esr-withdrawals", verdict, only=["1", "2", "3"] if verdict == "approve" else [])

        month = await trust.read_month()
        assert (month.state, month.percent, month.notes) == ("closed", percent, [])


async def test_a_rejection_after_a_forced_close_puts_the_month_in_doubt(tmp_path):
    trust = start_trust(tmp_path)
    completions = [(key, TRAINED_ON) for key in TRAINED]
    trust.send_lms("trained", completions)
    async with trust.running(morning(-2)):
        trust.confirm_completions()
        await trust.run()
        trust.send_lms("removed", completions[:7], withdrawn=True)
        await pass_night(trust, 1)
        month = await trust.decide(months.RESTATE_MONTH)
        assert month.percent == 20
        assert "The LMS had removed training of 7 people, and that had not been decided." in month.notes

        await trust.decide_hold("esr-withdrawals", "reject")

        assert await read_state(trust) == ("in_doubt", 20)


@pytest.mark.parametrize("why", ["trained later", "trained twice", "not required"])
async def test_removals_that_cannot_change_the_month_do_not_delay_it(tmp_path, why):
    rules = [{"subject": "fire_safety", "organisations": ["21"]}] if why == "not required" else None
    records = [feed.assignment(10, organisation_id="21")]
    if why == "trained twice":
        records += [training(key, day(-5)) for key in TRAINED]
    trust = start_trust(tmp_path, records, **({"compliance": {"rules": rules}} if rules else {}))
    completions = [(key, day(1) if why == "trained later" else day(-2)) for key in TRAINED]
    async with trust.running(morning(-2)):
        trust.send_lms("trained", completions)
        await trust.run(morning(1))
        trust.confirm_completions()
        await trust.run()
        trust.send_lms("removed", completions[:7], withdrawn=True)
        await pass_night(trust, 2)

        assert await trust.list_holds() == ["esr-withdrawals"]
        assert await read_state(trust) == ("closed", 90 if why == "trained twice" else 0)


def leave(key, last_day):
    return feed.person(key, system_person_type="EX_EMP", actual_termination_date=str(last_day))


async def test_a_month_follows_esrs_correction_of_false_leavers_and_nothing_else_that_came_later(tmp_path):
    trust = start_trust(tmp_path, [training(key, TRAINED_ON) for key in TRAINED])
    async with trust.running(morning(-2)):
        await pass_night(trust, 1, [leave(key, day(-1)) for key in AFFECTED])
        assert (await trust.list_holds(), await read_state(trust)) == (["suspensions"], ("provisional", None))

        await pass_night(trust, 2, [training(10, day(-3)), *map(feed.person, AFFECTED)])

        assert await read_state(trust) == ("closed", 90)


@pytest.mark.parametrize("removed_on", [-1, 1])
async def test_training_counts_if_its_removal_by_esr_is_rejected(tmp_path, removed_on):
    trust = start_trust(tmp_path, [training(key, TRAINED_ON) for key in TRAINED], on_removal="withdraw")
    deletions = [("CMD", {"competency_element_id": f"{key}{FIRE}"}) for key in AFFECTED]
    async with trust.running(morning(-2)):
        await pass_night(trust, removed_on, deletions)
        await trust.decide_hold("lms-withdrawals", "reject")
        if removed_on < 0:
            await pass_night(trust, 1)

        month = await trust.read_month()
        assert (month.state, month.percent) == ("closed", 90)
        assert month.notes == [
            "It counts training of 7 people that ESR no longer had, because its removal was rejected."
        ]
        assert (await trust.decide(months.RESTATE_MONTH)).percent == 90


async def test_a_month_that_closed_without_false_leavers_is_in_doubt_once_esr_corrects_them(tmp_path):
    trust = start_trust(tmp_path, [training(key, TRAINED_ON) for key in (8, 9, 10)])
    async with trust.running(morning(-2)):
        await pass_night(trust, 1, [leave(key, day(-1)) for key in AFFECTED])
        await trust.decide_hold("suspensions", "reject")
        assert await read_state(trust) == ("closed", 100)

        await pass_night(trust, 2, map(feed.person, AFFECTED))

        assert await read_state(trust) == ("in_doubt", 100)


async def test_a_month_that_waits_for_something_else_names_the_hold_too(tmp_path):
    trust = start_trust(tmp_path)
    async with trust.running(morning(-2)):
        trust.send_lms("earlier", [(10, TRAINED_ON)])
        await trust.run()
        trust.send_esr(day(1), [leave(key, day(-1)) for key in AFFECTED])
        await trust.run(morning(1))

        assert (await trust.read_month()).notes[:2] == [
            "No file from the LMS had been applied since the month ended.",
            "ESR had given 7 people as having left, and that had not been decided.",
        ]


@pytest.mark.parametrize("moved_on", [0, 1])
async def test_held_moves_delay_it_only_if_they_fall_in_the_month(tmp_path, moved_on):
    accounts = {"jobs": True, "hierarchies": True}
    posts = [feed.assignment(key, organisation_id="11") for key in STAFF]
    trust = start_trust(tmp_path, posts, accounts=accounts, surges={"max_updates_always": 2})
    moves = [feed.assignment(key, organisation_id="21", effective_start=str(day(moved_on))) for key in AFFECTED]
    async with trust.running(morning(-2)):
        await pass_night(trust, 1, moves)

        assert await trust.list_holds() == ["job-updates"]
        assert await read_state(trust) == (("closed", 0) if moved_on else ("provisional", None))


async def test_people_who_left_on_the_last_day_do_not_delay_it(tmp_path):
    trust = start_trust(tmp_path, [training(key, TRAINED_ON) for key in TRAINED])
    async with trust.running(morning(-2)):
        await pass_night(trust, 1, [leave(key, day(0)) for key in AFFECTED])

        assert (await trust.list_holds(), await read_state(trust)) == (["suspensions"], ("closed", 90))


async def test_a_surge_of_completions_waits_and_its_removal_is_followed(tmp_path):
    trust = start_trust(tmp_path, surges={"max_completions_always": 2})
    completions = [(key, day(-1)) for key in TRAINED]
    async with trust.running(morning(-2)):
        await pass_night(trust, 1, completions=completions)
        assert (await trust.list_holds(), await read_state(trust)) == (["esr-completions"], ("provisional", None))

        trust.send_lms("removed", completions, withdrawn=True)
        await trust.run()

        assert await read_state(trust) == ("closed", 0)


async def test_a_month_without_a_rejected_surge_is_in_doubt_once_that_is_approved(tmp_path):
    trust = start_trust(tmp_path, surges={"max_completions_always": 2})
    completions = [(key, day(-1)) for key in TRAINED]
    async with trust.running(morning(-2)):
        await pass_night(trust, 1, completions=completions)
        await trust.decide_hold("esr-completions", "reject")
        assert await read_state(trust) == ("closed", 0)

        await trust.decide_hold("esr-completions", "approve", only=["1"])

        assert await read_state(trust) == ("in_doubt", 0)
