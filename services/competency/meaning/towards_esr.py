"""Translates LMS completions into ESR competences: one per mapping, sent once. No I/O.

Records that came from ESR, or that ESR already holds, are not sent. A decision to send is never reversed.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date, timedelta
from typing import Final

import msgspec
from msgspec.structs import replace

from services.competency.meaning.catalogue import Catalogue, Definition
from services.competency.meaning.decision import Before, Decision, Known, Verdict
from services.competency.meaning.learning import Completion
from shared.config.mappings import Row
from shared.events import NON_STAFF_PREFIX
from shared.facts import Fact


class InEsr(msgspec.Struct, frozen=True, gc=False):
    """An ESR achievement's date and last valid day. None means it never expires or the expiry is unknown."""

    day: date
    until: date | None = None

    def covers(self, day: date) -> bool:
        """Whether it counts on ``day``."""
        return self.day <= day and (self.until is None or day <= self.until)


Held = Mapping[str, Sequence[InEsr]]
"""A person's ESR achievements by competence ID."""


Brought = Mapping[str, Collection[str]]
"""ISO dates of the achievements that the bridge wrote to the LMS, by certification."""

NOTHING_BROUGHT: Final[Brought] = {}


def decide_completion(
    person: Known,
    fact: Fact,
    completion: Completion,
    catalogue: Catalogue,
    held: Held,
    before: Before,
    brought: Brought = NOTHING_BROUGHT,
) -> list[Decision]:
    """Decide on a completion in the LMS."""
    key, certification = completion.key, completion.certification_idnumber
    if not person.state:
        return [Decision("lms", key, "parked_person", fact.version)]
    if fact.owner.startswith(NON_STAFF_PREFIX):  # ESR has no record of them, whatever their current state
        return [Decision("lms", key, "not_staff", fact.version, certification=certification)]
    told = {
        known.removeprefix(f"{key}|"): one
        for (source, known), one in before.items()
        if source == "lms" and one.verdict == "to_esr" and known.startswith(f"{key}|")
    }
    sent = {one.competence_id for one in told.values()}
    competences: dict[str, tuple[Row | None, Definition | None]] = {
        row.said: (row, definition)
        for row, definition in catalogue.competences(certification, completion.day)
        if row.said in told or definition is None or definition.competence_id not in sent
    }
    for name, one in told.items():  # a changed mapping or name does not withdraw what was sent
        row, definition = competences.get(name, (None, None))
        competences[name] = (row, catalogue.find(one.competence_id, one.competence_name) or definition)
    if not competences:
        verdict: Verdict = "not_for_esr" if catalogue.knows(certification, completion.day) else "unmapped"
        return [Decision("lms", key, verdict, fact.version, certification=certification)]
    decided = [
        _as_competence(f"{key}|{name}", fact, completion, mapped, catalogue, held, before)
        for name, mapped in competences.items()
    ]
    if completion.day.isoformat() not in brought.get(certification, ()):
        return decided
    reason = "the bridge brought it to the LMS from ESR"
    return [
        replace(one, verdict="held_by_esr", why="brought", reason=reason)
        if one.verdict == "to_esr" and one.key.removeprefix(f"{key}|") not in told
        else one
        for one in decided
    ]


def _as_competence(
    key: str,
    fact: Fact,
    completion: Completion,
    mapped: tuple[Row | None, Definition | None],
    catalogue: Catalogue,
    held: Held,
    before: Before,
) -> Decision:
    """Decide on a completion for one competence. With no mapping it was sent earlier, and keeps that expiry."""
    row, definition = mapped
    said = before.get(("lms", key))
    if definition is None:
        need = row.said if row else said.competence_id if said else ""
        return Decision("lms", key, "parked_competence", fact.version, need=need)
    if row is not None:
        expiry = catalogue.expiry(row, definition, completion.day, completion.expires_on)
        expires_on, reason = expiry.day.isoformat() if expiry.day else "", expiry.reason
    else:
        expires_on, reason = (said.expires_on, said.reason) if said else ("", "")
    told = Decision(
        "lms",
        key,
        "to_esr",
        fact.version,
        certification=completion.certification_idnumber,
        competence_id=definition.competence_id,
        competence_name=definition.competence_name,
        achieved_on=completion.day.isoformat(),
        expires_on=expires_on,
        completed_at=completion.moment.isoformat(),
        method=completion.method,
        course=completion.course_idnumber,
        reason=reason,
    )
    if said is not None and said.verdict in ("to_esr", "removed"):  # ESR's record may be the one that we sent
        return told
    code, reason = _held_already(completion.day, held.get(definition.competence_id, ()), catalogue)
    return replace(told, verdict="held_by_esr", why=code, reason=reason) if code else told


def _held_already(day: date, held: Sequence[InEsr], catalogue: Catalogue) -> tuple[str, str]:
    """Return the code and reason for not sending a completion to ESR. Both are empty if it should be sent."""
    dates = catalogue.said.dates
    near = timedelta(days=dates.same_within_days)
    for one in held:
        if abs(one.day - day) <= near:
            return "same", f"ESR holds it as achieved on {one.day}"
    if dates.when_they_differ == "lms":
        return "", ""
    newest = max(held, key=lambda one: one.day, default=None)
    if newest is not None and newest.day > day:
        return "newer_in_esr", f"ESR holds a newer achievement on {newest.day}"
    if dates.when_they_differ == "esr" and newest is not None and newest.covers(day):
        return "kept_by_esr", f"what ESR holds of {newest.day} counts until {newest.until or 'it is ended there'}"
    return "", ""


def tell_once(decisions: Sequence[Decision], before: Before, near: int) -> list[Decision]:
    """Send a completion to ESR only once when several certifications map to the same competence.

    One module may count towards two such certifications. A completion sent earlier takes precedence.
    """

    def order(one: Decision) -> tuple[bool, str]:
        said = before.get(one.identity)
        return (said is None or said.verdict != "to_esr", one.key)

    told: dict[str, list[date]] = defaultdict(list)
    found: list[Decision] = []
    for one in sorted(decisions, key=order):
        if one.verdict != "to_esr":
            found.append(one)
            continue
        day = date.fromisoformat(one.achieved_on)
        same = [other for other in told[one.competence_id] if abs(other - day) <= timedelta(days=near)]
        if same and order(one)[0]:
            reason = f"ESR is told of {same[0]} by another completion"
            found.append(replace(one, verdict="held_by_esr", why="told", reason=reason))
        else:
            told[one.competence_id].append(day)
            found.append(one)
    return found
