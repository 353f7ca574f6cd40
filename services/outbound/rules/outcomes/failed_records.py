"""Counts a person as not verified while a failed record may say something else about them."""

from collections.abc import Collection, Iterator, Sequence
from datetime import date

from msgspec.structs import replace

from services.outbound.model.outcomes import FailedPeople, Verdict
from services.outbound.rules.outcomes.accounts import is_recent
from shared.common.number_references import hide_number, make_reference
from shared.contracts.attention.outcomes import Outcome
from shared.events import NON_STAFF_PREFIX, Person


def add_doubts(verdicts: Sequence[Verdict], person: Person, failed: FailedPeople, today: date) -> list[Verdict]:
    """Return a person's verdicts, of which those that a failed record concerns no longer hold. A miss stays one."""
    by_outcome = {verdict.outcome: verdict for verdict in verdicts}
    for outcome in _list_doubted(verdicts, person, failed, today):
        verdict = by_outcome.get(outcome, Verdict(outcome))
        if not verdict.misses:
            by_outcome[outcome] = replace(verdict, day=today, is_verified=False, is_judged=True)
    return list(by_outcome.values())


def list_unknown_starters(failed: FailedPeople, known: Collection[str], today: date) -> list[Verdict]:
    """Return a verdict for each person from ESR of whom nothing but a failed line is known."""
    unknown = [key for key in failed.employment if key not in known and not key.startswith(NON_STAFF_PREFIX)]
    return [Verdict(Outcome.STARTERS_READY, today, is_verified=False) for _ in unknown]


def _list_doubted(verdicts: Sequence[Verdict], person: Person, failed: FailedPeople, today: date) -> Iterator[Outcome]:
    if person.person_id in failed.employment:
        # Someone who has just started or left is in a figure already. Otherwise the line may be their leaving or hire.
        counted = [
            item.outcome for item in verdicts if not item.outcome.is_about_training and is_recent(item.day, today)
        ]
        is_working = person.state in ("employee", "non_staff")
        yield from counted or [Outcome.LEAVERS_CLOSED if is_working else Outcome.STARTERS_READY]
    if person.person_id in failed.esr_training and person.state == "employee":
        yield Outcome.ESR_TRAINING_COUNTS
    if failed.lms_training and not person.person_id.startswith(NON_STAFF_PREFIX):
        names = {person.person_id, hide_number(make_reference(person.employee_number))}
        if not names.isdisjoint(failed.lms_training):
            yield Outcome.LMS_TRAINING_REACHES_ESR
