"""Reduces ESR's achievements to what a month's count needs, and joins them with the LMS's training later. No I/O."""

from collections.abc import Collection, Iterable, Iterator
from datetime import date
from typing import Final

import msgspec

from services.competency.training.translation.decision import Decision, Verdict
from services.competency.training.translation.provenance import Provenance
from shared.facts import Version

_NO_LINE: Final = Version("", 0, 0)


class RecordedAchievement(msgspec.Struct, frozen=True, gc=False):
    """The fields of a decision that compliance and the starters' figures read."""

    key: str
    verdict: Verdict
    competence_id: str
    achieved_on: str
    expires_on: str
    why: str = ""


def record_achievements(decisions: Iterable[Decision], day: date) -> Iterator[RecordedAchievement]:
    """Yield ESR's own achievements up to a day."""
    last_day = day.isoformat()
    for item in filter(_is_esr_original, decisions):
        if item.achieved_on <= last_day:
            yield RecordedAchievement(
                item.key, item.verdict, item.competence_id, item.achieved_on, item.valid_until, item.why
            )
            continue
        # ESR may have renewed the record in place. Only the copies that the LMS keeps still show the earlier training.
        for copy in item.provenance.copies:
            is_accepted = bool(copy.certification) or item.why != "not_accepted"
            if copy.day <= last_day and is_accepted and copy.reference not in item.provenance.retired:
                key = f"{item.key}|{copy.day}"
                yield RecordedAchievement(key, "older", copy.competence_id, copy.day, copy.expires_on)


def join_training(
    recorded: Iterable[RecordedAchievement], current: Collection[Decision]
) -> dict[tuple[str, str], Decision]:
    """Return the recorded achievements, with today's decisions on the LMS's training and on ESR's copies of it."""
    originals = {item.key: item for item in current if _is_esr_original(item)}
    decisions = [_to_decision(item, originals.get(item.key)) for item in recorded]
    decisions += [item for item in current if not _is_esr_original(item)]
    return {item.identity: item for item in decisions}


def _to_decision(recorded: RecordedAchievement, current: Decision | None) -> Decision:
    """A hold is decided after the month's data was recorded, so the current decision has it."""
    decision = Decision(source="esr", version=_NO_LINE, **msgspec.structs.asdict(recorded))
    if current is None or current.achieved_on != recorded.achieved_on:
        return decision
    provenance = Provenance(copy_status=current.provenance.copy_status)
    return msgspec.structs.replace(decision, competence_name=current.competence_name, provenance=provenance)


def _is_esr_original(decision: Decision) -> bool:
    return decision.source == "esr" and not decision.provenance.is_copy
