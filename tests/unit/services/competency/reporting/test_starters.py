"""What a starter brings, needs and repeats."""

from datetime import date, timedelta

import msgspec
import pytest

from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.staff import EVERYONE, Individual
from services.competency.reporting.starters.assessment import StarterAssessor
from services.competency.reporting.starters.selection import Start, select_starts
from services.competency.reporting.starters.views import sort_by_attention, to_starter
from services.competency.training.translation.domain import Decision, Definition
from services.competency.training.translation.holdings import Holding
from services.competency.training.translation.provenance import Provenance
from shared.config.compliance import ComplianceSettings
from shared.contracts.reporting.starters import OtherStart
from shared.facts import Version

START, TODAY = date(2026, 2, 2), date(2026, 9, 1)
NAMES = {
    "1": "NHS|CSTF|Safeguarding Adults - Level 1 - 3 Years|",
    "2": "NHS|CSTF|Safeguarding Adults - Level 2 - 3 Years|",
    "2b": "NHS|CSTF|Safeguarding Adults - Level 2 - 1 Year|",
    "online": "999|LOCAL|Autism online|",
    "live": "999|LOCAL|Autism live|",
}
DEFINITIONS = {
    key: Definition(competence_id=key, competence_name=name, date_from=date.min) for key, name in NAMES.items()
}
LEVEL_2 = {"rules": [{"subject": "safeguarding_adults", "level": "2"}], "duration_minutes": {"safeguarding_adults": 60}}
TWO_PARTS = {
    "subjects": [{"key": "autism", "levels": [{"all_of": ["online", "live"]}]}],
    "rules": [{"subject": "autism"}],
}


def day(offset):
    return START + timedelta(days=offset)


def record(competence, achieved, expires, source="esr", **fields):
    """Return a decision. The dates are in days from the start."""
    dates = {
        "achieved_on": day(achieved).isoformat(),
        "expires_on": day(expires).isoformat() if expires is not None else "",
    }
    verdict = "certification" if source == "esr" else "to_esr"
    names = {"competence_id": competence, "competence_name": NAMES[competence]}
    return Decision(source, f"{competence}{achieved}", verdict, Version("f", 1, 1), **names, **dates, **fields)


def assess(*decisions, settings=LEVEL_2):
    requirements = Requirements(ComplianceSettings.model_validate(settings), (), DEFINITIONS, TODAY)
    holdings = [
        Holding(item.competence_id, date.fromisoformat(item.achieved_on), date.fromisoformat(item.expires_on))
        for item in decisions
        if item.expires_on and item.why != "not_accepted"
    ]
    start = Start(Individual("1", "1", (EVERYONE,), starts_on=START, person_ids=("1",)))
    return StarterAssessor(requirements, TODAY).assess(start, decisions, holdings)


@pytest.mark.parametrize(
    ("decisions", "results", "gap", "minutes"),
    [
        ([], [], "none_brought", 0),
        ([record("2", -100, 0)], ["accepted"], None, 60),
        ([record("2", -100, -1)], ["expired"], "expired", 0),
        ([record("2", -100, 900, why="not_accepted")], ["not_accepted"], "not_accepted", 0),
        ([record("2", -100, None)], ["undated"], "not_accepted", 0),
        ([record("1", -100, 900)], ["not_required"], "other_level", 0),
        ([record("2", -1200, -105), record("2b", -110, 255)], ["accepted"], None, 60),
        ([record("2", 0, 900)], [], "none_brought", 0),
        ([record("2", -5, 900, "lms"), record("2", -5, 900, provenance=Provenance(is_copy=True))], [], None, 0),
    ],
    ids=["nothing", "last day", "expired", "refused", "no expiry", "lower level", "two cycles", "induction", "own LMS"],
)
def test_first_day(decisions, results, gap, minutes):
    assessment = assess(*decisions)

    assert [item.result for item in to_starter(assessment, {}, None).brought] == results
    assert [(need.gap, need.saved_minutes) for need in assessment.needs] == [(gap, minutes)]


@pytest.mark.parametrize(
    ("expires", "again", "is_repeat"),
    [
        (900, record("2", 0, 1095), True),
        (900, record("2b", 3, 368, "lms"), True),
        (900, record("2", -10, 1085, "lms"), True),
        (101, record("2", 10, 1105), True),
        (100, record("2", 10, 1105), False),
        (900, record("2", 90, 1185), True),
        (900, record("2", 91, 1186), False),
        (900, record("1", 0, 1095), False),
    ],
    ids=["induction", "other version", "before start", "91 days left", "renewal", "day 90", "later", "other level"],
)
def test_repeat(expires, again, is_repeat):
    assessment = assess(record("2", -200, expires), again)

    assert [item.repeated_on is not None for item in assessment.brought] == [is_repeat]
    assert assessment.needs[0].saved_minutes == (0 if is_repeat else 60)


def test_training_in_two_parts_needs_both_and_adds_their_durations():
    online, timed = (
        record("online", -50, 900),
        TWO_PARTS | {"duration_minutes": {NAMES["online"]: 90, NAMES["live"]: 60}},
    )

    [need] = assess(online, record("live", 12, 900), settings=timed).needs
    assert (need.gap, need.done_on) == ("incomplete", day(12))
    assert assess(online, record("live", -9, 900), settings=timed).needs[0].saved_minutes == 150
    assert assess(online, record("live", -9, 900), settings=TWO_PARTS).needs[0].saved_minutes is None


def test_second_record_of_an_employee_is_no_start():
    employee = Individual("1", "1", (EVERYONE,), state="employee", starts_on=date(2020, 1, 6), person_ids=("1",))
    second = OtherStart(person_id="2", same_as="1", state="employee", hire_date=TODAY + timedelta(days=7))

    assert select_starts([employee], [second], TODAY, date.max, TODAY) == ([], [])


def test_merged_records_share_an_account_and_an_outage_is_not_a_missing_account():
    start = Start(Individual("2", "1", (EVERYONE,), person_ids=("2", "1")))

    assert start.find_account({"1": "ready", "2": "suspended"}) == "ready"
    assert start.find_account(None) == "unknown"


def test_blocked_accounts_come_first_and_then_training_to_do():
    trained, untrained = assess(record("2", -100, 900)), assess()
    blocked = msgspec.structs.replace(trained, start=Start(Individual("2", "2", (), person_ids=("2",))))

    ordered = sort_by_attention([trained, untrained, blocked], {"1": "ready", "2": "refused"})

    assert ordered == [blocked, untrained, trained]
