"""Training from ESR that would certify unusually many people waits, and ordinary training passes it."""

from contextlib import asynccontextmanager
from itertools import count

import pytest

from services.outbound.store import counter_store
from services.outbound.store.reports import report_store
from shared import events
from tests.service.outbound.bench import FEED, VPD, make_person
from tests.service.outbound.decisions import apply_stage, count_issues, decide, make_plan

HOLD = "lms-completions"
STAFF = "123456"
OLD, RECENT = "2025-06-01", "2026-03-02"
REVISIONS = count(1)


def train(people, day, certification="FIRE", key="", name="Fire", **details):
    return [
        events.CompetenceAchieved(
            vpd=VPD, cause=FEED, person_id=person, key=key or day, revision=next(REVISIONS), competence_name=name,
            achieved_on=day, certification=certification, **details,
        )
        for person in people
    ]  # fmt: skip


def employ(people, state="employee", hire_date="2020-01-06", **details):
    return [make_person(key, state, revision=next(REVISIONS), hire_date=hire_date, **details) for key in people]


async def run_night(outbound, training=(), people=(), days=1):
    outbound.advance_clock(days=days)
    await outbound.handle_events(*training)
    await outbound.sync_people(*people)


def list_certified(outbound, day, certification="FIRE"):
    rows = outbound.lms.certifications()["current"]
    found = [row["idnumber"] for row in rows if (row["certification"], row["completed_on"]) == (certification, day)]
    return "".join(sorted(idnumber[-1] for idnumber in found))


@pytest.fixture
def open_trust(bench):
    """Open a trust with a limit of 2, after a first night that brings its staff with their history."""

    @asynccontextmanager
    async def open_(history=STAFF, **settings):
        async with bench(surges={"max_completions_always": 2}, **settings) as outbound:
            for name in ("FIRE", "RESUS"):
                outbound.lms.add_certification(name, name)
            await run_night(outbound, train(history, OLD), employ(STAFF))
            yield outbound

    return open_


@pytest.mark.parametrize("day", [RECENT, "2025-12-01"])
async def test_surge_waits_from_its_first_batch_and_follows_decisions(open_trust, day):
    async with open_trust(lms={"batch": 1}) as outbound:
        await run_night(outbound, train(STAFF, day))
        await run_night(outbound, days=40)
        assert list_certified(outbound, OLD) == STAFF
        assert await count_issues(outbound) == {HOLD: 6}

        await decide(outbound, HOLD, "reject", "1", "2")
        await decide(outbound, HOLD, "approve", "FIRE")
        await run_night(outbound, train("1", day) + train("2", "2026-03-01", key=day))
        assert [list_certified(outbound, each) for each in (OLD, "2026-03-01", day)] == ["1", "2", "3456"]
        assert await count_issues(outbound) == {"rejection-uncorrected": 1}
        async with outbound.work.reading() as connection:
            counts = (await report_store.count_by_state(connection, outbound.trust.vpd, outbound.clock.today()))[
                "certification"
            ]
        assert (counts.get("wanted"), counts.get("unapproved")) == (None, 1)


@pytest.mark.parametrize("day", [RECENT, "2025-12-01"])
async def test_daily_parts_add_up(open_trust, day):
    async with open_trust() as outbound:
        for part in ("12", "34", "56"):
            await run_night(outbound, train(part, day))
        assert list_certified(outbound, day) == "12"


async def test_wrong_mapping_withdraws_nothing_and_its_correction_needs_no_approval(open_trust):
    async with open_trust() as outbound:
        await run_night(outbound, train(STAFF, OLD, "RESUS", replaces=(events.TrainingCopy("FIRE", OLD),)))
        assert (list_certified(outbound, OLD), list_certified(outbound, OLD, "RESUS")) == (STAFF, "")

        await run_night(outbound, train(STAFF, OLD, replaces=(events.TrainingCopy("RESUS", OLD),)))
        assert (list_certified(outbound, OLD), await count_issues(outbound)) == (STAFF, {})


async def test_recent_part_of_a_wrong_mapping_waits_but_that_days_renewal_does_not(open_trust):
    async with open_trust() as outbound:
        wrong = train("1234", "2025-12-01", name="Other") + train("5", RECENT, name="Other")
        await run_night(outbound, wrong + train("6", RECENT))
        assert (list_certified(outbound, OLD), list_certified(outbound, RECENT)) == ("12345", "6")


async def test_evidence_waits_only_in_place_of_a_certification(open_trust):
    def record(key, **details):
        values = {"vpd": VPD, "cause": FEED, "competence_name": "Fire", "achieved_on": OLD, "key": key} | details
        return [events.EvidenceRecorded(person_id=person, revision=next(REVISIONS), **values) for person in STAFF]

    async with open_trust() as outbound:
        await run_night(outbound, record("new") + record(OLD, replaces=(events.TrainingCopy("FIRE", OLD),)))
        assert (list_certified(outbound, OLD), len(outbound.lms.evidence())) == (STAFF, 6)
        await decide(outbound, HOLD, "approve")
        await outbound.reconcile()
        assert (list_certified(outbound, OLD), len(outbound.lms.evidence())) == ("", 12)


async def test_older_part_of_a_surge_waits_with_it(open_trust):
    async with open_trust() as outbound:
        await run_night(outbound, train("12345", RECENT) + train("6", "2025-12-01"))
        assert list_certified(outbound, OLD) == STAFF


async def test_longer_expiries_for_everyone_wait(open_trust):
    async with open_trust() as outbound:
        await run_night(outbound, train(STAFF, OLD, expires_on="2029-01-01"))
        assert await count_issues(outbound) == {HOLD: 6}


async def test_ordinary_work_passes_a_surge_that_waits(open_trust):
    async with open_trust() as outbound:
        await run_night(outbound, train(STAFF, RECENT), employ("rst"))
        await run_night(outbound, people=employ("rst", "leaver", termination_date=RECENT))
        starters = employ("abc", hire_date="2026-03-07") + employ("def", "applicant", hire_date="")
        await run_night(outbound, people=starters + employ("rst", hire_date="2026-03-07"))
        await run_night(outbound, train("abcdefrstxyz", OLD) + train("1", "2026-03-20"), days=20)
        await run_night(outbound, people=employ("xyz"))  # long-serving, but new to the bridge
        assert list_certified(outbound, OLD) == "23456abcdefrstxyz"
        assert list_certified(outbound, "2026-03-20") == "1"
        assert await count_issues(outbound) == {HOLD: 6}


@pytest.mark.parametrize(("days", "certified"), [(5, STAFF), (40, "")])
async def test_first_load_may_follow_the_staff_for_a_month(open_trust, days, certified):
    async with open_trust(history="") as outbound:
        async with outbound.work.engine.begin() as connection:
            await counter_store.set_counter(connection, VPD, "go_live", 20260304)
        await run_night(outbound, train("123", OLD), days=days)
        await run_night(outbound, train("456", OLD), days=0)
        assert list_certified(outbound, OLD) == certified


async def test_stage_covers_its_plan_but_not_what_is_on_hold(open_trust):
    async with open_trust(history="", mode="plan") as outbound:
        await apply_stage(outbound, "accounts")
        await run_night(outbound, train(STAFF, OLD))
        await apply_stage(outbound, "training")
        await run_night(outbound, train(STAFF, RECENT), days=0)
        planned = [item.after for item in await make_plan(outbound) if item.kind == "certification"]
        assert planned == ["waits for approval"] * 6
        assert list_certified(outbound, OLD) == STAFF


async def test_late_entry_passes_a_load_that_waits(open_trust):
    async with open_trust() as outbound:
        await run_night(outbound, train("1234", "2025-12-01"))
        await run_night(outbound, train("5", "2025-12-02"))
        await run_night(outbound, train("56", "2026-04-10"), days=40)
        assert (list_certified(outbound, "2026-04-10"), await count_issues(outbound)) == ("56", {HOLD: 4})


async def test_later_training_through_a_doubted_mapping_joins_its_batch(open_trust):
    async with open_trust() as outbound:
        await run_night(outbound, train("1234", "2025-12-01", name="Other"))
        await run_night(outbound, train("5", "2026-04-10", name="Other"), days=40)
        changes = (await outbound.holds.show(HOLD)).changes
        assert [change.since for change in changes] == [changes[0].since] * 5


async def test_rotations_training_may_be_transferred_months_late(open_trust):
    async with open_trust() as outbound:
        await run_night(outbound, people=employ("abcdef", hire_date=RECENT))
        await run_night(outbound, train("abcdef", "2025-12-01"), days=80)
        assert list_certified(outbound, "2025-12-01") == "abcdef"
