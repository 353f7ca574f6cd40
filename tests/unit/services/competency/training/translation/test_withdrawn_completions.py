"""Completions withdrawn in the LMS are withdrawn in ESR too, and do not reappear."""

from datetime import date

import pytest

from services.competency.training.translation.domain import Decision
from shared import events
from tests.support.competency.facts import completion, decide_facts, element, only, published_events, verdicts

KEY = "999-9000001|FIRE|2026-03-03T10:00:00"


def earlier_decisions() -> dict[tuple[str, str], Decision]:
    return decide_facts(completion())


def test_completion_withdrawn_before_publishing_produces_no_event() -> None:
    decision = only(decide_facts(completion(withdrawn="yes")))
    assert (decision.verdict, decision.key) == ("withdrawn", KEY)
    assert published_events(decision) == []


def test_sent_completion_is_withdrawn_in_esr() -> None:
    before = earlier_decisions()
    decisions = decide_facts(completion(withdrawn="yes", line=2), before=before)
    assert verdicts(decisions) == {"lms": "withdrawn"}
    (removed,) = [decision for identity, decision in before.items() if identity not in decisions]
    (event,) = published_events(None, removed, revision=2)
    assert isinstance(event, events.CertificationWithdrawn)
    assert (event.key, event.revision, event.person_id) == (removed.key, 2, "9000001")


def test_completion_repeated_after_withdrawal_is_sent_again() -> None:
    withdrawn = decide_facts(completion(withdrawn="yes", line=2), before=earlier_decisions())
    decisions = decide_facts(completion(line=3), before=withdrawn)
    assert [decision.verdict for decision in decisions.values()] == ["to_esr"]


@pytest.mark.parametrize("first", [True, False])
def test_esr_copy_of_a_withdrawn_completion_is_not_written_to_the_lms(first: bool) -> None:
    mirrored = decide_facts(completion(), element()) if first else earlier_decisions()
    decisions = decide_facts(completion(withdrawn="yes", line=2), element(), before=mirrored)
    (copy,) = [decision for decision in decisions.values() if decision.source == "esr"]
    assert copy.verdict == "mirror"


def test_esr_achievement_of_another_day_is_still_written_to_the_lms() -> None:
    decisions = decide_facts(completion(withdrawn="yes"), element(day=date(2026, 3, 1)))
    (own,) = [decision for decision in decisions.values() if decision.source == "esr"]
    assert own.verdict == "certification"


def test_withdrawn_completion_does_not_supersede_an_esr_achievement() -> None:
    decisions = decide_facts(completion(at="2026-03-05T10:00:00", withdrawn="yes"), element(day=date(2026, 3, 1)))
    (own,) = [decision for decision in decisions.values() if decision.source == "esr"]
    assert own.verdict == "certification"
