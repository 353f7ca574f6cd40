"""Translates LMS completions into ESR competences: one per mapping, sent once. No I/O.

Records that came from ESR, or that ESR already holds, are not sent. A decision to send is never reversed.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date, timedelta
from typing import Final

import msgspec
from msgspec.structs import replace

from services.competency.translation.catalogue import Catalogue, Definition
from services.competency.translation.decision import Decision, PersonState, PreviousDecisions, Verdict
from services.competency.translation.training_records import Completion
from shared.config.mappings import MappingRow
from shared.events import NON_STAFF_PREFIX
from shared.facts import Fact


class EsrAchievement(msgspec.Struct, frozen=True, gc=False):
    """An ESR achievement's date and last valid day. None means it never expires or the expiry is unknown."""

    day: date
    until: date | None = None

    def covers(self, day: date) -> bool:
        """Return whether the achievement is valid on ``day``."""
        return self.day <= day and (self.until is None or day <= self.until)


EsrAchievements = Mapping[str, Sequence[EsrAchievement]]
"""A person's ESR achievements by competence ID."""


WrittenByBridge = Mapping[str, Collection[str]]
"""ISO dates of the achievements that the bridge wrote to the LMS, by certification."""

NOTHING_WRITTEN: Final[WrittenByBridge] = {}


def decide_completion(
    person: PersonState,
    fact: Fact,
    completion: Completion,
    catalogue: Catalogue,
    in_esr: EsrAchievements,
    previous: PreviousDecisions,
    written_by_bridge: WrittenByBridge = NOTHING_WRITTEN,
) -> list[Decision]:
    """Derive the decisions for an LMS completion."""
    key, certification = completion.key, completion.certification_idnumber
    if not person.state:
        return [Decision("lms", key, "parked_person", fact.version)]
    if fact.owner.startswith(NON_STAFF_PREFIX):  # ESR has no record of them, whatever their current state
        return [Decision("lms", key, "not_staff", fact.version, certification=certification)]
    already_sent = {
        previous_key.removeprefix(f"{key}|"): decision
        for (source, previous_key), decision in previous.items()
        if source == "lms" and decision.verdict == "to_esr" and previous_key.startswith(f"{key}|")
    }
    sent = {decision.competence_id for decision in already_sent.values()}
    competences: dict[str, tuple[MappingRow | None, Definition | None]] = {
        row.competence_reference: (row, definition)
        for row, definition in catalogue.competences_for(certification, completion.day)
        if row.competence_reference in already_sent or definition is None or definition.competence_id not in sent
    }
    for name, decision in already_sent.items():  # a changed mapping or name does not withdraw what was sent
        row, definition = competences.get(name, (None, None))
        competences[name] = (row, catalogue.find(decision.competence_id, decision.competence_name) or definition)
    if not competences:
        verdict: Verdict = "not_for_esr" if catalogue.is_mapped(certification, completion.day) else "unmapped"
        return [Decision("lms", key, verdict, fact.version, certification=certification)]
    decided = [
        _decide_competence(f"{key}|{name}", fact, completion, mapped, catalogue, in_esr, previous)
        for name, mapped in competences.items()
    ]
    if completion.day.isoformat() not in written_by_bridge.get(certification, ()):
        return decided
    reason = "the bridge copied it from ESR to the LMS"
    return [
        replace(decision, verdict="held_by_esr", why="brought", reason=reason)
        if decision.verdict == "to_esr" and decision.key.removeprefix(f"{key}|") not in already_sent
        else decision
        for decision in decided
    ]


def _decide_competence(
    key: str,
    fact: Fact,
    completion: Completion,
    mapped: tuple[MappingRow | None, Definition | None],
    catalogue: Catalogue,
    in_esr: EsrAchievements,
    before: PreviousDecisions,
) -> Decision:
    """Decide on a completion for one competence. With no mapping it was sent earlier, and keeps that expiry."""
    row, definition = mapped
    previous = before.get(("lms", key))
    if definition is None:
        need = row.competence_reference if row else previous.competence_id if previous else ""
        return Decision("lms", key, "parked_competence", fact.version, need=need)
    if row is not None:
        expiry = catalogue.expiry(row, definition, completion.day, completion.expires_on)
        expires_on, reason = expiry.day.isoformat() if expiry.day else "", expiry.reason
    else:
        expires_on, reason = (previous.expires_on, previous.reason) if previous else ("", "")
    outgoing = Decision(
        "lms",
        key,
        "to_esr",
        fact.version,
        certification=completion.certification_idnumber,
        competence_id=definition.competence_id,
        competence_name=definition.competence_name,
        achieved_on=completion.day.isoformat(),
        expires_on=expires_on,
        completed_at=completion.local_time.isoformat(),
        method=completion.method,
        course=completion.course_idnumber,
        reason=reason,
    )
    if previous is not None and previous.verdict in ("to_esr", "removed"):  # ESR's record may be the one that we sent
        return outgoing
    code, reason = _reason_not_to_send(completion.day, in_esr.get(definition.competence_id, ()), catalogue)
    return replace(outgoing, verdict="held_by_esr", why=code, reason=reason) if code else outgoing


def _reason_not_to_send(day: date, in_esr: Sequence[EsrAchievement], catalogue: Catalogue) -> tuple[str, str]:
    """Return the code and reason for not sending a completion to ESR. Both are empty if it should be sent."""
    dates = catalogue.mapping_set.dates
    tolerance = timedelta(days=dates.same_within_days)
    for achievement in in_esr:
        if abs(achievement.day - day) <= tolerance:
            return "same", f"ESR already has it, achieved on {achievement.day}"
    if dates.when_they_differ == "lms":
        return "", ""
    newest = max(in_esr, key=lambda achievement: achievement.day, default=None)
    if newest is not None and newest.day > day:
        return "newer_in_esr", f"ESR has a newer achievement on {newest.day}"
    if dates.when_they_differ == "esr" and newest is not None and newest.covers(day):
        return "kept_by_esr", f"ESR's achievement on {newest.day} is valid until {newest.until or 'it is ended in ESR'}"
    return "", ""


def deduplicate_for_esr(
    decisions: Sequence[Decision], before: PreviousDecisions, tolerance_days: int
) -> list[Decision]:
    """Send a completion to ESR only once when several certifications map to the same competence.

    One module may count towards two such certifications. A completion sent earlier takes precedence.
    """

    def order(decision: Decision) -> tuple[bool, str]:
        previous = before.get(decision.identity)
        return (previous is None or previous.verdict != "to_esr", decision.key)

    sent_days: dict[str, list[date]] = defaultdict(list)
    results: list[Decision] = []
    for decision in sorted(decisions, key=order):
        if decision.verdict != "to_esr":
            results.append(decision)
            continue
        day = date.fromisoformat(decision.achieved_on)
        same = [
            other for other in sent_days[decision.competence_id] if abs(other - day) <= timedelta(days=tolerance_days)
        ]
        if same and order(decision)[0]:
            reason = f"another completion already sends {same[0]} to ESR"
            results.append(replace(decision, verdict="held_by_esr", why="told", reason=reason))
        else:
            sent_days[decision.competence_id].append(day)
            results.append(decision)
    return results
