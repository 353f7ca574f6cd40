"""Compares a starter's training with what they need on their first day. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from datetime import date, timedelta

import msgspec

from services.competency.reporting.requirements.requirements import Requirement, Requirements, list_limits
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.reporting.starters.brought import Brought, TransferReader
from services.competency.reporting.starters.selection import Start
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.holdings import Holding, latest_expiries
from shared.contracts.reporting.starters import Gap


class Need(msgspec.Struct, frozen=True, gc=False):
    """One requirement on the first day. ``gap`` is None if it is met."""

    requirement: Requirement
    gap: Gap | None = None
    done_on: date | None = None
    """The day on which a gap was closed."""
    is_transferred: bool = False
    """Whether brought training alone meets it."""
    saved_minutes: int | None = 0
    """None if the trust has set no duration."""


class Assessment(msgspec.Struct, frozen=True):
    """A starter's training on their first day."""

    start: Start
    brought: list[Brought]
    needs: list[Need]
    undefined: list[str]
    """The IDs or names of competences that the person has, but ESR has not defined."""


class Durations:
    """How long a trust's training takes."""

    def __init__(self, requirements: Requirements) -> None:
        self._durations = requirements.settings.duration_minutes
        self._competence_minutes: dict[str, int] = {}
        for name, minutes in self._durations.items():
            for competence_id in requirements.subjects.find_versions(name):
                self._competence_minutes[competence_id] = minutes

    def estimate_minutes(self, requirement: Requirement, held: Mapping[str, date]) -> int | None:
        """Return the durations of the competences that meet a requirement if all have one, or else its subject's."""
        known = self._competence_minutes
        timed = known.keys() & held.keys()
        totals = []
        for parts in requirement.options:
            if timed and all(part & timed for part in parts):
                total = 0
                for part in parts:
                    total += min(known[key] for key in part & timed)
                totals.append(total)
        return min(totals, default=self._durations.get(requirement.subject))


class StarterAssessor:
    """Assesses starters under a trust's requirements."""

    def __init__(self, requirements: Requirements, today: date) -> None:
        self._requirements = requirements
        self._reader = TransferReader(requirements.definitions, today)
        self._today = today
        self._durations = Durations(requirements)

    def assess(self, start: Start, decisions: Collection[Decision], holdings: Sequence[Holding]) -> Assessment:
        """Assess a start. An applicant whose date is missing or has passed is taken to start tomorrow."""
        day = start.person.starts_on
        if day is None or (start.is_expected and day < self._today):
            day = self._today + timedelta(days=1)
        required = self._requirements.for_person(start.person).needs
        limits = list_limits(required)
        brought = self._reader.list_brought(decisions, holdings, day, limits)
        holdings = limit_holdings(holdings, limits)
        accepted = {item.competence_id: item for item in brought if item.result == "accepted"}
        transferred = {key: item.valid_until for key, item in accepted.items()}
        not_repeated = {key: item.valid_until for key, item in accepted.items() if item.repeated_on is None}
        # Training on the first day is induction, so it does not make anyone trained on day one.
        held = latest_expiries(holdings, day - timedelta(days=1))
        needs = []
        for requirement in required:
            if requirement.valid_until(transferred):
                is_saved = len(not_repeated) == len(transferred) or requirement.valid_until(not_repeated)
                minutes = self._durations.estimate_minutes(requirement, not_repeated) if is_saved else 0
                needs.append(Need(requirement, is_transferred=True, saved_minutes=minutes))
                continue
            until = requirement.valid_until(held)
            if until and until >= day:
                needs.append(Need(requirement))
            else:
                gap = self._explain_gap(requirement, brought, has_expired=until is not None)
                needs.append(Need(requirement, gap, self._find_completion(requirement, holdings, day)))
        undefined = sorted({decision.need for decision in decisions if decision.verdict == "parked_competence"})
        return Assessment(start, brought, needs, undefined)

    def _explain_gap(self, requirement: Requirement, brought: Sequence[Brought], *, has_expired: bool) -> Gap:
        results = {item.result for item in brought if item.competence_id in requirement.competence_ids}
        if results & {"not_accepted", "undated"}:
            return "not_accepted"
        if has_expired or "expired" in results:
            return "expired"
        if results:
            return "incomplete"
        subjects = {self._reader.find_family(item.competence_id)[0] for item in brought if item.result == "accepted"}
        return "other_level" if requirement.subject in subjects else "none_brought"

    def _find_completion(self, requirement: Requirement, holdings: Sequence[Holding], day: date) -> date | None:
        relevant = [holding for holding in holdings if holding.competence_id in requirement.competence_ids]
        for done_on in sorted({item.achieved_on for item in relevant if day <= item.achieved_on <= self._today}):
            if (requirement.valid_until(latest_expiries(relevant, done_on)) or date.min) >= done_on:
                return done_on
        return None
