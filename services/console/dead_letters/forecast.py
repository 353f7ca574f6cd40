"""Predicts the result of replaying a dead letter, from what ``console`` knows. No I/O here.

It knows the record and its edits, the trust's profile, other dead letters about the same record, and the published
outcomes of lines that once failed. It does not know the owning service's data. So ``apply`` is predicted for a valid
record with no known newer version, and ``unknown`` where the cause was outside the record.
"""

from dataclasses import dataclass
from datetime import datetime
from typing import Final, Literal

from services.console.dead_letters.validation import RecordFinding
from shared.accounting import Fate
from shared.codes import LmsCode
from shared.contracts.choices import DeadLetterState
from shared.esr.faults import RecordCode

ExpectedResult = Literal["apply", "superseded", "unchanged", "fail_again", "unknown", "left_out", "close"]

FORMAT_CODES: Final = frozenset(
    [str(code) for code in RecordCode if code.startswith("R1")]
    + [str(code) for code in LmsCode if not code.startswith("L2")]
)
"""Codes that validation detects. If it no longer reports one, the cause is fixed."""


@dataclass(frozen=True, slots=True)
class LetterFacts:
    """The inputs of a forecast. ``newer``: a newer line about the same record failed and was then applied."""

    state: DeadLetterState
    code: str
    queue: str
    edited_since: bool
    hold_until: datetime | None
    fate: Fate
    newer: bool
    findings: tuple[RecordFinding, ...]


@dataclass(frozen=True, slots=True)
class Forecast:
    """The expected result of a replay, and the reason."""

    expected: ExpectedResult
    because: str


def forecast_replay(facts: LetterFacts, now: datetime) -> Forecast:
    """Predict the outcome of replaying a dead letter."""
    left_out = _get_exclusion_reason(facts, now)
    if left_out:
        return Forecast("left_out", left_out)
    if facts.fate.settled:
        return Forecast("unchanged", f"its line now has an outcome: {facts.fate.reason}")
    if facts.newer:
        return Forecast("superseded", "a newer line for the same record has been applied and will not be overwritten")
    return _forecast_from_validation(facts)


def forecast_discard(facts: LetterFacts, now: datetime) -> Forecast:
    """Predict the outcome of discarding a dead letter."""
    del now
    if facts.state != "open":
        return Forecast("left_out", f"it is {facts.state}")
    return Forecast("close", "its line will still count as failed")


def _forecast_from_validation(facts: LetterFacts) -> Forecast:
    if facts.findings:
        return Forecast("fail_again", f"{facts.findings[0].code}: {facts.findings[0].text}")
    if facts.edited_since:
        return Forecast(
            "apply", "it has been edited and its format is valid, but it has not been checked against stored data"
        )
    if facts.code in FORMAT_CODES:
        return Forecast("apply", f"it failed with {facts.code}, but is valid under the current profile")
    if facts.code.startswith(("R9", "B2", "L2")):
        return Forecast("fail_again", f"nothing has changed since it failed with {facts.code}")
    return Forecast("unknown", "the cause was not in the record, so only a replay will show whether it is fixed")


def _get_exclusion_reason(facts: LetterFacts, now: datetime) -> str:
    if facts.state != "open":
        return f"it is {facts.state}"
    if facts.hold_until and now < facts.hold_until:
        return f"it is on hold until {facts.hold_until.isoformat(timespec='minutes')}"
    if not facts.queue:
        return "its source queue is unknown"
    return ""
