"""Who misses an outcome, and when that is an incident."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from random import Random

import pytest

from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import ExpectedTraining, PersonRecords, RunResult
from services.outbound.model.outcomes import (
    CompletionProgress,
    Miss,
    PersonFacts,
    SiteFacts,
    StoredInputs,
    UnlinkedAccounts,
    Verdict,
)
from services.outbound.rules.outcomes.figures import count_verdicts
from services.outbound.rules.outcomes.judge import judge_person
from services.outbound.rules.outcomes.tally import OutcomeTally
from services.outbound.rules.outcomes.to_esr import judge_lms_training
from services.outbound.rules.outcomes.to_lms import judge_esr_training
from shared.contracts.attention.outcomes import MissReason, Outcome, describe_outcome
from shared.events import LmsCompletion, Person, TrainingConflict, UncountedWork
from shared.events.fates import FormerKey, TrainingCoverage, TrainingGap, UncopiedAchievement, UnsentPass
from shared.lms.writer_port import NO_EXPIRY, Candidate, ObservedTraining
from tests.support.trust_settings import build_trust_config

NOW = datetime(2026, 3, 3, 4, tzinfo=UTC)
TODAY = NOW.date()
DAY = timedelta(days=1)
STARTERS = Outcome.STARTERS_READY
SITE = SiteFacts("999", NOW, TODAY, assigned={"1"}, for_esr={"FIRE"})
ROW = AccountRow("1", 1, Person("1", "employee", hire_date="2020-01-01"), None)
ACCOUNT = Candidate("1", "999-1", "fern", email="fern@trust.example", auth="manual", last_login="")
FIRE = ExpectedTraining("1", "key", "certification", "FIRE", "2026-01-05", "2027-01-05", "written")
COPY = ObservedTraining("999-1", "certification", "FIRE", "2026-01-05", "2027-01-05", "bridge")
WORK = UncountedWork("FIRE", "2026-03-02", "mark")


def build_records(account=ACCOUNT, **lists):
    empty = {"deliveries": [], "completions": [], "removed": [], "observed_training": []}
    return PersonRecords(is_disputed=False, jobs={}, observed_account=account, **(empty | lists))


def find_misses(records, *completions, earlier=()):
    verdicts = judge_person(PersonFacts(ROW, records, completions, earlier), SITE)
    return [miss for verdict in verdicts for miss in verdict.misses]


def name_reasons(*facts, **options):
    return " ".join(miss.reason for miss in find_misses(*facts, **options))


@pytest.mark.parametrize(
    ("values", "reason"),
    [
        ({}, "cannot-sign-in"),
        ({"last_login": "2026-03-01"}, ""),
        ({"auth": "saml2"}, ""),
        ({"auth": "nologin"}, "cannot-sign-in"),
    ],
)
def test_placeholder_address_matters_only_while_a_password_is_needed(values, reason):
    assert name_reasons(build_records(replace(ACCOUNT, email="999-1@no-mail.invalid", **values))) == reason


@pytest.mark.parametrize(
    ("values", "reason"),
    [
        ({}, ""),
        ({"expires_on": ""}, ""),
        ({"expires_on": "", "lasts_until": "2026-06-01"}, ""),
        ({"expires_on": "", "lasts_until": "2028-01-05"}, "wrong-validity"),
        ({"expires_on": "", "lasts_until": NO_EXPIRY}, "wrong-validity"),
        ({"expires_on": "2026-06-01"}, "wrong-validity"),
        ({"expires_on": "2036-01-05"}, "wrong-validity"),
        ({"completed_on": "2026-02-05", "replaces": "2026-01-05"}, "wrong-validity"),
        ({"completed_on": "2025-01-05"}, "not-in-lms"),
        ({"is_removed": True}, "not-in-lms"),
        ({"completed_on": "2026-03-02", "origin": "lms"}, ""),
        ({"completed_on": "2026-03-01", "origin": "lms"}, "not-sent"),
    ],
)
def test_training_is_judged_by_what_the_lms_shows(values, reason):
    assert name_reasons(build_records(deliveries=[FIRE], observed_training=[replace(COPY, **values)])) == reason


@pytest.mark.parametrize(
    ("has_copy", "until", "figures", "fates"),
    [
        (True, "", (0, 0, 1), {"counts": 1, "parked": 1}),
        (False, "", (0, 1, 0), {"miss": 1, "parked": 1}),
        (True, "2026-03-02", (1, 0, 0), {"counts": 1}),
    ],
    ids=["valid", "a miss stays one", "expired since"],
)
def test_parked_achievement_leaves_its_person_not_verified(has_copy, until, figures, fates):
    coverage = TrainingCoverage(achievements=(UncopiedAchievement("2", "2026-01-05", until, "parked"),))
    records = build_records(deliveries=[FIRE], observed_training=[COPY] * has_copy, coverage=coverage)
    verdict = judge_esr_training(PersonFacts(ROW, records), SITE)
    counted = count_verdicts(verdict.outcome, [verdict], TODAY, TODAY)
    assert ((counted.held, counted.missed, counted.unverified), verdict.fates) == (figures, fates)


def test_training_that_is_valid_on_one_side_only_misses():
    conflict = TrainingConflict("validity-differs", "key", "FIRE", "1", "2025-01-05", "")
    assert name_reasons(build_records(conflicts=[conflict])) == "wrong-validity"


@pytest.mark.parametrize(
    ("state", "values", "reason"),
    [
        ("sent", {}, ""),
        ("waiting", {}, ""),
        ("held", {}, "not-sent"),
        ("withheld", {"code": "O102"}, "not-sent"),
        ("unsendable", {}, "not-sent"),
        ("written", {"written_on": TODAY - DAY}, ""),
        ("written", {"written_on": TODAY - 2 * DAY}, "not-sent"),
        ("overdue", {}, "unanswered"),
        ("worklist", {"was_rejected": True}, "rejected"),
        ("rejected", {"is_in_esr": True}, ""),
    ],
)
def test_completion_misses_unless_it_has_arrived_or_is_on_time(state, values, reason):
    assert name_reasons(build_records(), CompletionProgress("1", "FIRE", TODAY, state, **values)) == reason


@pytest.mark.parametrize(
    ("state", "deleted", "day", "fates"),
    [
        ("confirmed", (), "2026-03-03", {"in-esr": 1}),
        ("confirmed", ("FIRE",), "2026-03-03", {"declared": 1}),
        ("sent", ("FIRE",), "2026-03-03", {"on-its-way": 1}),
        ("overdue", (), "2026-03-03", {"miss": 1}),
        ("confirmed", (), "2026-03-02", {"in-esr": 1, "declared": 1}),
    ],
)
def test_pass_under_two_keys_of_one_course_has_one_fate(state, deleted, day, fates):
    passes = (UnsentPass("certification:7", day, "declared"),)
    coverage = TrainingCoverage(passes=passes, deleted=deleted, former_keys=(FormerKey("certification:7", "FIRE"),))
    records = build_records(completions=[LmsCompletion("FIRE", TODAY.isoformat(), mapped=True)], coverage=coverage)
    progress = CompletionProgress("1", "FIRE", TODAY, state, is_in_esr=state == "confirmed")
    assert judge_lms_training(PersonFacts(ROW, records, [progress]), SITE).fates == fates


def test_resend_does_not_end_a_miss():
    earlier = find_misses(build_records(), CompletionProgress("1", "FIRE", TODAY, "overdue"))
    assert (
        name_reasons(build_records(), CompletionProgress("1", "FIRE", TODAY, "sent"), earlier=earlier) == "unanswered"
    )


@pytest.mark.parametrize(
    ("subject", "cause", "day", "is_missed"),
    [
        ("FIRE", "esr-completions", TODAY, True),
        ("certification:117", "catalogue-changed", TODAY, True),  # the course has taken FIRE's ID number since
        ("certification:117", "catalogue-changed", TODAY - DAY, False),
        ("SGA", "esr-completions", TODAY, False),
    ],
)
def test_pass_that_waited_is_a_miss_until_esr_has_it(subject, cause, day, is_missed):
    misses = [Miss("1", Outcome.LMS_TRAINING_REACHES_ESR, MissReason.NOT_SENT, day, NOW, subject, cause)]
    for _ in range(2):
        misses = find_misses(build_records(), CompletionProgress("1", "FIRE", TODAY, "sent"), earlier=misses)
        assert [(miss.subject, miss.cause) for miss in misses] == [("FIRE", "on-its-way")] * is_missed
    assert not find_misses(
        build_records(), CompletionProgress("1", "FIRE", TODAY, "sent", is_in_esr=True), earlier=misses
    )


def test_pass_that_is_on_time_is_no_miss_beside_one_of_the_same_day_in_an_unmapped_course():
    records = build_records(coverage=TrainingCoverage(gaps=(TrainingGap(True, "C0412", TODAY.isoformat()),)))
    misses = []
    for _ in range(2):
        misses = find_misses(records, CompletionProgress("1", "FIRE", TODAY, "sent"), earlier=misses)
        assert [miss.subject for miss in misses] == ["C0412"]


@pytest.mark.parametrize(
    ("passed", "day", "has_catalogue_misses", "missed"),
    [
        ("SGA", "2026-02-01", False, ["FIRE", "FIRE27"]),
        ("FIRE27", "2026-02-01", False, ["SGA"]),
        ("FIRE27", "2026-01-04", False, ["FIRE", "FIRE27", "SGA"]),
        ("C0412", "2026-02-01", False, []),  # it may be either subject's
        ("SGA", "2026-02-01", True, []),  # a successor without an ID number would not be listed
    ],
)
def test_unlinked_account_misses_only_training_that_no_other_course_may_stand_for(
    passed, day, has_catalogue_misses, missed
):
    names = {"1": "FIRE", "1|FIRE27": "FIRE27", "2": "SGA"}
    deliveries = [
        ExpectedTraining("1", key, "certification", name, "2026-01-05", "", "pending") for key, name in names.items()
    ]
    in_account = [ObservedTraining("old-7", "certification", passed, day, "", "lms")]
    facts = PersonFacts(ROW, build_records(None, deliveries=deliveries), unlinked=UnlinkedAccounts(True, in_account))
    verdict = judge_esr_training(facts, SiteFacts("999", NOW, TODAY, has_catalogue_misses=has_catalogue_misses))
    assert [miss.subject for miss in verdict.misses] == missed
    assert not verdict.is_verified


@pytest.mark.parametrize(
    ("person", "withholds_leavers", "is_missed"),
    [
        (Person("1", "employee"), True, True),
        (Person("1", "leaver"), False, True),
        (Person("1", "leaver"), True, False),
        (Person("1", "applicant"), False, False),
        (Person("N-1", "non_staff"), False, False),
        (Person("N-1", "leaver"), False, False),
    ],
)
def test_uncounted_work_misses_for_those_whose_training_would_go_to_esr(person, withholds_leavers, is_missed):
    facts = PersonFacts(replace(ROW, person=person), build_records(uncounted=[WORK]))
    assert bool(judge_lms_training(facts, replace(SITE, withholds_leavers=withholds_leavers))) == is_missed


def test_uncounted_work_of_everyone_is_no_incident():
    verdict = judge_lms_training(PersonFacts(ROW, build_records(uncounted=[WORK])), SITE)
    figures = count_verdicts(verdict.outcome, [verdict] * 50, TODAY, TODAY - 9 * DAY)
    assert (figures.missed, figures.failing) == (50, 0)


def test_uncounted_work_neither_hides_nor_re_dates_training_that_has_not_arrived():
    rejected = CompletionProgress("1", "FIRE", TODAY - 300 * DAY, "rejected", "B204")
    verdict = judge_lms_training(PersonFacts(ROW, build_records(uncounted=[WORK]), [rejected]), SITE)
    assert ([miss.reason for miss in verdict.misses], verdict.day) == (["rejected"], rejected.achieved_on)


@pytest.mark.parametrize(("completed_on", "reason"), [("2025-04-01", "not-sent"), (WORK.day, "")])
def test_uncounted_work_ends_with_the_renewal(completed_on, reason):
    assert name_reasons(build_records(uncounted=[WORK], completions=[LmsCompletion("FIRE", completed_on)])) == reason


def test_missing_account_explains_the_missing_training_even_if_nothing_explains_it():
    tally = OutcomeTally(build_trust_config(vpd="999"), StoredInputs(), RunResult(), NOW, has_own_completions=True)
    tally.add(ROW, build_records(None, deliveries=[FIRE]))
    causes = {miss.reason: miss.cause for miss in tally.conclude({}, uses_import=False).misses}
    assert causes == {"no-account": "", "not-in-lms": "outcome-missed"}


def judge_nights(*assigned_people):
    """Return (missed, failing) of 40 employees, given how many are assigned anything each night, or None if unread."""
    last = StoredInputs()
    results = []
    for night, people in enumerate(assigned_people):
        now = NOW + night * DAY
        read_on = None if people is None else now.date()
        stored = StoredInputs(last.memory, assigned=range(people or 0), assigned_on=read_on, misses=last.misses)
        tally = OutcomeTally(build_trust_config(vpd="999"), stored, RunResult(), now, has_own_completions=True)
        for key in map(str, range(40)):
            tally.add(replace(ROW, person_id=key), build_records(replace(ACCOUNT, lms_id=key)))
        last = tally.conclude({}, uses_import=False)
        results.append((last.figures[0].missed, last.figures[0].failing))
    return results


def test_site_that_stops_assigning_is_an_incident_until_it_is_seen_to_work():
    assert judge_nights(0, 25, 0, None, 25) == [(0, 0), (15, 0), (40, 25), (40, 25), (15, 0)]


def test_site_where_a_few_learners_enrol_themselves_has_no_misses():
    assert judge_nights(5, 5, 6) == [(0, 0)] * 3


def build_starter(now, *, fails, is_ordinary=False):
    miss = Miss("1", STARTERS, MissReason.NOTHING_ASSIGNED, now.date(), now, is_ordinary=is_ordinary)
    return Verdict(STARTERS, now.date(), [miss] * fails)


@pytest.mark.parametrize("staff", [100, 18_000])
def test_year_of_neglect_is_no_incident_but_one_bad_day_is(staff):
    """A fifth of the staff start in a year, and 3 % of them miss for good. Each rotation waits for a decision."""
    random = Random(staff)
    verdicts = []
    for night in range(365):
        now = NOW + night * DAY
        starters = sum(random.random() < 0.055 for _ in range(staff // 100))
        verdicts += [build_starter(now, fails=random.random() < 0.03) for _ in range(starters)]
        if night % 120 == 0:
            verdicts += [build_starter(now, fails=True, is_ordinary=True)] * 36
        assert not count_verdicts(STARTERS, verdicts, now.date(), TODAY).failing
    verdicts += [build_starter(now + DAY, fails=True)] * 3
    assert count_verdicts(STARTERS, verdicts, now.date() + DAY, TODAY).failing == 3


def test_sentence_keeps_starters_apart_from_other_employees():
    sentence = describe_outcome(STARTERS, held=41, missed=14, earlier=12, unverified=3)
    assert sentence == "41 of 43 starters are ready; 3 more not verified; 12 other employees are not ready"


@pytest.mark.parametrize(("days_ago", "listed"), [(-15, None), (-1, "upcoming"), (0, "miss"), (29, "miss")])
def test_applicant_is_a_starter_from_the_projected_start(days_ago, listed):
    person = Person("1", "applicant", hire_date="2010-01-01", projected_hire_date=str(TODAY - days_ago * DAY))
    verdicts = judge_person(PersonFacts(replace(ROW, person=person), build_records(None)), SITE)
    found = ["upcoming" if miss.is_upcoming else "miss" for verdict in verdicts for miss in verdict.misses]
    assert found == [listed] * bool(listed)


def test_file_that_cannot_be_uploaded_is_the_incidents_matter():
    written = CompletionProgress("1", "FIRE", TODAY - 3 * DAY, "written", written_on=TODAY - 2 * DAY)
    assert [(miss.cause, miss.is_ordinary) for miss in find_misses(build_records(), written)] == [
        ("work-stopped", True)
    ]
