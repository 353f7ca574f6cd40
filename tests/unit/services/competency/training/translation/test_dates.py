"""Date rules: which side's date wins, expired training, expiry calculation, and status in the LMS report."""

from collections.abc import Mapping
from datetime import date, timedelta
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.training.translation.domain import Catalogue, Decision, Definition, PersonState, decide
from shared.config.mappings import DateRules, MappingRow, MappingSet, Renewal
from shared.facts import Fact, Version

FIRE = "3100006"
NAME = "NHS|CSTF|Fire Safety - 1 Year|"
YEARLY = Definition(
    competence_id=FIRE,
    competence_name=NAME,
    date_from=date(2020, 1, 1),
    renewal_period_frequency="1",
    renewal_period_units="Year",
)
TODAY = date(2026, 3, 10)
STAFF = PersonState("employee", "2020-01-01")
ANNUAL = Renewal(certification="FIRE", method="completion", active="1 year", window="2 months")

Identity = tuple[str, str]


def make_catalogue(*renewals: Renewal, row: Mapping[str, Any] | None = None, **dates: Any) -> Catalogue:
    mapping = MappingRow.model_validate({"competence_id": FIRE, "certification": "FIRE"} | dict(row or {}))
    return Catalogue({FIRE: YEARLY}, MappingSet(mappings=(mapping,), dates=DateRules(**dates), renewals=renewals))


def element(day: str, until: str = "", key: str = "1") -> Fact:
    data = {
        "competency_element_id": key, "competency_type": "PERSONAL", "competency_status": "ACHIEVED",
        "competency_name": NAME, "competence_id": FIRE, "person_id": "1", "date_from": day,
    } | ({"date_to": until} if until else {})  # fmt: skip
    return Fact("999", "competency_element", key, "", "1", Version("A.DAT", 1, int(key)), data)


def completion(at: str, expires: str = "", certification: str = "FIRE") -> Fact:
    data = {"reference": "r", "user_idnumber": "999-1", "certification_idnumber": certification, "completed_at": at}
    data |= {"expires_on": expires} if expires else {}
    return Fact("999", "completion", f"999-1|{certification}|{at}", "", "1", Version("C.csv", 7, 2), data)


def row(status: str, at: str = "", expires: str = "", opens: str = "", file_no: int = 8) -> Fact:
    data = {"user_idnumber": "999-1", "certification_idnumber": "FIRE", "status": status}
    data |= {"completed_at": at} if at else {}
    data |= {"expires_on": expires} if expires else {}
    data |= {"window_opens_on": opens} if opens else {}
    return Fact("999", "certification", "999-1|FIRE", at, "1", Version("R.csv", file_no, 2), data)


def decide_facts(
    *facts: Fact, catalogue: Catalogue | None = None, before: Mapping[Identity, Decision] | None = None
) -> Any:
    return decide(STAFF, facts, catalogue or make_catalogue(), before or {}, TODAY)


def to_lms(*facts: Fact, catalogue: Catalogue | None = None, key: str = "1") -> Decision:
    result: Decision = decide_facts(*facts, catalogue=catalogue)["esr", key]
    return result


def to_esr(*facts: Fact, catalogue: Catalogue | None = None) -> Decision:
    (result,) = [
        decision for decision in decide_facts(*facts, catalogue=catalogue).values() if decision.source == "lms"
    ]
    assert isinstance(result, Decision)
    return result


# Which date wins


def test_older_achievement_does_not_overwrite_the_lms() -> None:
    result = to_lms(element("2026-02-01"), completion("2026-03-01T14:05:00"))
    assert (result.verdict, result.why) == ("older", "newer_in_lms")
    assert result.reason == "the LMS has a newer completion on 2026-03-01"


def test_only_the_newer_of_two_achievements_is_sent_to_the_lms() -> None:
    result = decide_facts(element("2025-06-01"), element("2026-02-01", key="2"))
    assert [result["esr", key].verdict for key in ("1", "2")] == ["older", "certification"]
    assert result["esr", "1"].why == "newer_in_esr"


def test_deleting_the_newer_achievement_restores_the_older() -> None:
    both = decide_facts(element("2025-06-01"), element("2026-02-01", key="2"))
    assert decide_facts(element("2025-06-01"), before=both)["esr", "1"].verdict == "certification"


def test_completion_older_than_the_esr_record_is_not_sent() -> None:
    result = to_esr(element("2026-03-01"), completion("2026-02-01T14:05:00"))
    assert (result.verdict, result.why) == ("held_by_esr", "newer_in_esr")
    assert result.reason == "ESR has a newer achievement on 2026-03-01"


def test_completion_newer_than_the_esr_record_is_sent() -> None:
    assert to_esr(element("2026-02-01"), completion("2026-03-01T14:05:00")).verdict == "to_esr"


def test_esr_rule_keeps_the_esr_record_until_it_expires() -> None:
    catalogue = make_catalogue(when_they_differ="esr")
    result = to_esr(element("2026-02-01"), completion("2026-03-01T14:05:00"), catalogue=catalogue)
    assert (result.verdict, result.why, result.reason) == (
        "held_by_esr", "kept_by_esr", "ESR's achievement on 2026-02-01 is valid until 2027-02-01",
    )  # fmt: skip
    assert to_esr(element("2024-02-01"), completion("2026-03-01T14:05:00"), catalogue=catalogue).verdict == "to_esr"
    late = to_esr(element("2025-03-01"), completion("2026-03-01T00:00:00"), catalogue=catalogue)
    assert late.verdict == "held_by_esr"  # the last day still counts


def test_lms_rule_keeps_a_current_certification_and_sends_it_to_esr() -> None:
    catalogue = make_catalogue(when_they_differ="lms")
    certified = row("certified", "2026-01-05T09:00:00+00:00", "2027-01-05", "2026-11-05")
    assert to_lms(element("2026-03-01"), certified, catalogue=catalogue).why == "kept_by_lms"
    assert to_esr(element("2026-03-01"), certified, catalogue=catalogue).verdict == "to_esr"
    expired = row("expired", file_no=9)
    assert to_lms(element("2026-03-01"), certified, expired, catalogue=catalogue).verdict == "certification"


def test_a_bare_date_is_not_newer_than_the_same_day_in_the_afternoon() -> None:
    result = decide_facts(element("2026-03-01"), completion("2026-03-01T14:05:00"))
    assert {decision.verdict for decision in result.values()} == {"mirror", "held_by_esr"}


@pytest.mark.parametrize(("apart", "verdicts"), [(2, {"mirror", "held_by_esr"}), (3, {"older", "to_esr"})])
def test_records_within_the_configured_days_are_the_same_training(apart: int, verdicts: set[str]) -> None:
    later = date(2026, 3, 1) + timedelta(days=apart)
    result = decide_facts(
        element("2026-03-01"), completion(f"{later}T10:00:00"), catalogue=make_catalogue(same_within_days=2)
    )
    assert {decision.verdict for decision in result.values()} == verdicts


def test_completion_from_a_report_and_a_file_counts_once() -> None:
    by_file = completion("2026-03-01T14:05:00+00:00")
    by_report = row("certified", "2026-03-01T14:05:00+00:00", "2027-03-01")
    first = decide_facts(by_file)
    both = decide_facts(by_file, by_report, before=first)
    assert {key: item.content for key, item in both.items()} == {key: item.content for key, item in first.items()}
    assert len(decide_facts(by_report)) == 1


def test_a_history_row_that_appears_when_the_window_opens_is_no_new_completion() -> None:
    current = row("certified", "2025-04-01T14:05:00+00:00", "2026-04-01", "2026-02-01")
    first = decide_facts(current)
    opened = row("window-open", "2025-04-01T14:05:00+00:00", "2026-04-01", "2026-02-01", file_no=9)
    again = row("history", "2025-04-01T14:05:00+00:00", "2026-04-01", file_no=10)
    assert {k: decision.content for k, decision in decide_facts(opened, before=first).items()} == {
        k: decision.content for k, decision in first.items()
    }
    assert {k: decision.content for k, decision in decide_facts(again, before=first).items()} == {
        k: decision.content for k, decision in first.items()
    }


def two_certifications(*facts: Fact, before: Mapping[Identity, Decision] | None = None) -> Any:
    rows = tuple(MappingRow(competence_id=FIRE, certification=name) for name in ("FIRE", "DRILL"))
    return decide_facts(*facts, catalogue=Catalogue({FIRE: YEARLY}, MappingSet(mappings=rows)), before=before)


def test_two_certifications_for_one_competence_are_sent_once() -> None:
    drill, fire = completion("2026-03-01T14:05:00", certification="DRILL"), completion("2026-03-01T09:00:00")
    both = two_certifications(drill, fire)
    assert sorted((decision.verdict, decision.why) for decision in both.values()) == [
        ("held_by_esr", "told"),
        ("to_esr", ""),
    ]
    first = two_certifications(fire)
    after = two_certifications(drill, fire, before=first)
    assert [decision.certification for decision in after.values() if decision.verdict == "to_esr"] == ["FIRE"]


# Expired training


def test_expired_achievement_becomes_evidence() -> None:
    result = to_lms(element("2025-03-01", "2026-03-09"))
    assert (result.verdict, result.why, result.reason) == ("evidence", "run_out", "it expired on 2026-03-09")


def test_achievement_is_valid_on_its_last_day() -> None:
    assert to_lms(element("2025-03-10", "2026-03-10")).verdict == "certification"


def test_achievement_without_an_end_date_uses_the_esr_definition() -> None:
    result = to_lms(element("2025-06-01"))
    assert (result.expires_on, result.reason) == ("2026-06-01", f"1 year from 2025-06-01 under ESR definition {FIRE}")
    assert to_lms(element("2025-03-01")).why == "run_out"


def test_achievement_that_the_lms_would_expire_becomes_evidence() -> None:
    result = to_lms(element("2025-03-01", "2027-03-01"), catalogue=make_catalogue(ANNUAL))
    assert (result.why, result.reason) == ("run_out", "the LMS would show it as expired on 2026-03-01")


def test_achievement_in_its_window_certifies_an_uncertified_learner() -> None:
    result = to_lms(element("2025-04-01"), catalogue=make_catalogue(ANNUAL))
    assert result.verdict == "certification"
    assert [warning[:4] for warning in result.warnings] == ["RW04"]


def test_achievement_in_its_window_leaves_a_certified_learner_alone() -> None:
    certified = row("certified", "2025-03-20T10:00:00+00:00", "2026-03-20", "2026-06-20")
    result = to_lms(element("2025-04-01"), certified, catalogue=make_catalogue(ANNUAL))
    assert (result.verdict, result.why) == ("evidence", "window_open")


def test_published_decision_is_unchanged_when_it_expires() -> None:
    first = decide(STAFF, [element("2025-06-01")], make_catalogue(), {}, TODAY)
    later = decide(STAFF, [element("2025-06-01")], make_catalogue(), first, TODAY + timedelta(days=400))
    assert later == first


def test_expired_evidence_is_unchanged_by_a_newer_completion() -> None:
    first = decide_facts(element("2025-03-01"))
    after = decide_facts(element("2025-03-01"), completion("2026-03-01T10:00:00"), before=first)
    assert after["esr", "1"].content == first["esr", "1"].content


def test_expired_achievement_certifies_once_its_end_is_corrected() -> None:
    first = decide_facts(element("2025-09-01", "2026-03-01"))
    after = decide_facts(element("2025-09-01", "2026-09-01"), before=first)
    assert [(decision.verdict, after[key].verdict) for key, decision in first.items()] == [
        ("evidence", "certification")
    ]


# Status in the LMS report


def test_history_row_does_not_hide_the_current_status() -> None:
    certified = row("certified", "2026-01-05T09:00:00+00:00", "2027-01-05", "2026-11-05")
    older = row("history", "2024-12-01T10:00:00+00:00", "2025-12-01", file_no=9)
    assert (
        to_lms(element("2026-03-01"), certified, older, catalogue=make_catalogue(when_they_differ="lms")).why
        == "kept_by_lms"
    )


def test_newest_report_gives_the_status_in_any_order() -> None:
    certified = row("certified", "2024-12-01T10:00:00+00:00", "2025-12-01", "2025-10-01")
    assert to_lms(element("2026-02-01"), row("expired", file_no=9), certified).due_on == "2025-12-01"


def test_renewal_by_expiry_is_predicted_from_the_last_expiry() -> None:
    by_expiry = Renewal(certification="FIRE", method="expiry", active="1 year", window="2 months")
    certified = row("certified", "2025-03-05T10:00:00+00:00", "2026-03-05", "2026-01-05")
    result = to_lms(
        element("2026-02-01", "2027-03-05"), certified, row("expired", file_no=9), catalogue=make_catalogue(by_expiry)
    )
    assert result.warnings == ()  # counted from 2026-03-05, as it was completed before that


def test_last_expiry_becomes_the_due_date_after_expiring() -> None:
    certified = row("certified", "2024-12-01T10:00:00+00:00", "2025-12-01", "2025-10-01")
    expired = row("expired", file_no=9)
    assert to_lms(element("2026-02-01"), certified, expired).due_on == "2025-12-01"
    assert to_lms(element("2026-02-01"), certified).due_on == ""


def test_predicted_expiry_mismatch_gives_a_warning() -> None:
    result = to_lms(element("2026-02-01", "2029-02-01"), catalogue=make_catalogue(ANNUAL))
    warning, beyond_period = result.warnings
    assert beyond_period.startswith("RW19 ESR shows 2029-02-01")
    assert warning.startswith("RW01 731 days apart: it would expire on 2027-02-01 in the LMS")


def test_same_training_with_different_expiries_gives_a_warning() -> None:
    result = to_lms(element("2026-03-01", "2027-03-01"), completion("2026-03-01T10:00:00", "2027-03-20"))
    (warning,) = result.warnings
    assert warning == "RW01 19 days apart: the LMS shows 2027-03-20 and ESR shows 2027-03-01 (ESR shows 2027-03-01)."
    assert to_lms(element("2026-03-01"), completion("2026-03-01T10:00:00", "2027-03-01")).warnings == ()


def test_matching_expiries_give_no_warning() -> None:
    assert to_lms(element("2026-02-01"), catalogue=make_catalogue(ANNUAL)).warnings == ()


def test_row_that_was_never_certified_gives_no_decision() -> None:
    assert decide_facts(row("assigned")) == {}


# The expiry sent to ESR, and its reason


@pytest.mark.parametrize(
    ("rule", "expires", "reason"),
    [
        ({}, "2029-01-01", "the LMS shows 2029-01-01 for FIRE"),
        ({"expiry": "esr"}, "2027-03-01", f"1 year from 2026-03-01 under ESR definition {FIRE}"),
        (
            {"expiry": "local", "period": "2 years"},
            "2028-03-01",
            "2 years from 2026-03-01 under the trust's rule for FIRE",
        ),
        ({"expiry": "never"}, "", "does not expire: the trust's rule for FIRE has no period"),
    ],
)
def test_expiry_for_esr_follows_the_mapping_rule_with_a_reason(rule: dict[str, str], expires: str, reason: str) -> None:
    result = to_esr(completion("2026-03-01T14:05:00", "2029-01-01"), catalogue=make_catalogue(row=rule))
    assert (result.expires_on, result.reason) == (expires, reason)


def test_where_the_lms_shows_no_expiry_esrs_own_period_counts() -> None:
    result = to_esr(completion("2026-03-01T14:05:00"), catalogue=make_catalogue())
    assert (result.expires_on, result.reason) == ("2027-03-01", f"1 year from 2026-03-01 under ESR definition {FIRE}")


def test_date_arithmetic_follows_the_trust_settings() -> None:
    catalogue = make_catalogue(row={"expiry": "local", "period": "1 month"}, months="shorten", day="day-before")
    assert to_esr(completion("2026-01-31T14:05:00"), catalogue=catalogue).expires_on == "2026-02-27"


DAYS = st.dates(date(2024, 1, 1), date(2026, 3, 9)).map(date.isoformat)


@given(st.lists(DAYS, min_size=1, max_size=4), st.lists(DAYS, max_size=4), st.sampled_from(["newest", "esr", "lms"]))
def test_neither_side_is_sent_the_same_or_an_older_record(achieved: list[str], completed: list[str], rule: str) -> None:
    facts = [element(day, key=str(number)) for number, day in enumerate(achieved, start=1)]
    facts += [completion(f"{day}T10:00:00") for day in set(completed)]
    result = decide_facts(*facts, catalogue=make_catalogue(when_they_differ=rule)).values()
    written = {decision.achieved_on for decision in result if decision.verdict == "certification"}
    sent = {decision.achieved_on for decision in result if decision.verdict == "to_esr"}
    assert not written & set(completed)
    assert not sent & set(achieved)
    assert all(day >= max(completed, default="") for day in written)
    assert rule == "lms" or all(day > max(achieved) for day in sent)
    assert len(written) <= 1
