"""Compares what people need under two sets of requirements. No I/O."""

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from services.competency.reporting.requirements.requirements import Requirements, list_limits
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.reporting.statistics.notes import describe_source
from services.competency.training.translation.holdings import Holding, latest_expiries
from shared.contracts.reporting.requirements import RequirementChange, RequirementTotals

_CHANGES = ("added", "added_lacking", "removed", "now_valid", "now_lacking")


class RequirementComparison(NamedTuple):
    """The difference between two sets of requirements. ``people`` counts those for whom anything changes."""

    people: int
    before: RequirementTotals
    after: RequirementTotals
    changes: list[RequirementChange]
    notes: list[str]


def compare_requirements(
    before: Requirements,
    after: Requirements,
    individuals: Sequence[Individual],
    holdings: Mapping[str, Sequence[Holding]],
    day: date,
) -> RequirementComparison:
    """Return the totals under each, and for each requirement how many people gain it, lose it or change status."""
    has_staff = bool(individuals)
    totals = (
        RequirementTotals(required=0, valid=0, is_known=has_staff and not before.is_lms_unread),
        RequirementTotals(required=0, valid=0, is_known=has_staff and not after.is_lms_unread),
    )
    changes, people = Counter[tuple[str, str]](), 0
    for individual in individuals:
        if not individual.traits:
            continue
        own = holdings.get(individual.human, ())
        old, new = (_assess(requirements, individual, own, day) for requirements in (before, after))
        for total, assessed in zip(totals, (old, new), strict=True):
            total.required += len(assessed)
            total.valid += sum(assessed.values())
        if old != new and not after.is_lms_unread:  # or everyone would seem to need nothing any more
            people += 1
            for title in old | new:
                for change in _classify(old.get(title), new.get(title)):
                    changes[title, change] += 1
    by_requirement = []
    for title in sorted({title for title, _ in changes}):
        counts = {change: changes[title, change] for change in _CHANGES}
        by_requirement.append(RequirementChange(requirement=title, **counts))
    warnings = {"Now": describe_source(before).warning, "With the draft": describe_source(after).warning}
    notes = [f"{label}: {warning}" for label, warning in warnings.items() if warning]
    if not has_staff:
        notes.append("The bridge is waiting for ESR's first full file. The requirements apply to its staff then.")
    return RequirementComparison(people, *totals, by_requirement, notes)


def _assess(
    requirements: Requirements, individual: Individual, holdings: Sequence[Holding], day: date
) -> dict[str, bool]:
    """Return whether each of a person's requirements is met, by title."""
    needs = requirements.for_person(individual).needs
    expiries = latest_expiries(limit_holdings(holdings, list_limits(needs)), day)
    return {need.title: (need.valid_until(expiries) or date.min) >= day for need in needs}


def _classify(was_valid: bool | None, is_valid: bool | None) -> tuple[str, ...]:
    """Name the changes to one person's requirement. None stands for not required."""
    if was_valid == is_valid:
        return ()
    if was_valid is None:
        return ("added",) if is_valid else ("added", "added_lacking")
    if is_valid is None:
        return ("removed",)
    return ("now_valid",) if is_valid else ("now_lacking",)
