"""The region's administrators keep a catalogue with nobody learning in it. See docs/development/tests.md."""

import os

import pytest

from tests.region import rates
from tests.region.administrators import Administrators
from tests.region.diary import DAY, Diary, Dice
from tests.region.findings import Findings
from tests.region.paper_trust import PACE, PaperHospital, Rules
from tests.region.questions import Questions
from tests.region.team import Team
from tests.support.competency.catalogue_site import DEFINITIONS

FIRST_SEED, _, LAST_SEED = os.environ.get("ESRBRIDGE_TEST_CATALOGUE_SEEDS", "1").partition("-")


def describe_fault(entry, rules, presumption):
    """Say why the learners of a course would lose out unseen, or be false misses."""
    key = rules.keys[entry]
    taught = {rates.COURSES[course].competence_id for course in entry.teaches}
    if unsettled := presumption.entries.get(key):
        supposed = set() if unsettled.is_doubtful else set(unsettled.competence_ids)
        return "" if supposed == taught else f"is supposed to teach {sorted(supposed)}"
    catalogue, day = presumption.catalogue, presumption.day
    sent = {definition.competence_id for _, definition in catalogue.competences_for(key, day)}
    rows = [row for item in taught for row in catalogue.certifications_for(DEFINITIONS[item], day)]
    received = {row.competence_id for row in rows if row.certification == key}
    return "" if sent == received == taught else f"is sent as {sorted(sent)}, and takes {sorted(received)}"


def run_year(seed):
    hospital, diary, findings = PaperHospital(), Diary(), Findings()
    rules = Rules(hospital)
    shared = (diary, Dice(seed), findings, PACE)
    administrators, team = Administrators(hospital, *shared), Team(hospital, rules, *shared)
    questions = Questions(hospital, findings)
    administrators.establish()
    rules.run_night()
    known, faults = set(), set()
    for _ in range(365):
        diary.run_until(hospital.today)
        administrators.live()
        hospital.today += DAY
        rules.run_night()
        hospital.lms.run_cron()
        tasks = rules.list_tasks()
        for task in tasks:
            if task["key"] not in known:
                questions.explains(task)
            team.notice_question()
        known = {task["key"] for task in tasks}
        questions.allow_for_rivals(tasks)
        questions.allow_for_guesses()
        questions.close_finished(tasks)
        presumption = rules.presumption
        taken = [entry for entry in rules.keys if entry.is_visible and hospital.lms.enrolled[entry]]
        judged = [entry for entry in taken if not entry.looks_local or entry.is_settled_before(hospital.today)]
        yesterday, faults = faults, {(entry, describe_fault(entry, rules, presumption)) for entry in judged}
        for entry, fault in faults & yesterday:
            if fault:
                findings.disagree("wrong for two mornings", hospital, f"{entry} {fault}")
    return findings


@pytest.mark.parametrize("seed", range(int(FIRST_SEED), int(LAST_SEED or FIRST_SEED) + 1))
def test_each_change_is_one_question_and_no_course_is_misjudged(seed):
    findings = run_year(seed)
    assert findings.catalogue_questions.total() > 10
    assert not findings.has_disagreements, findings.format()
