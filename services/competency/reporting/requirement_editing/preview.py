"""Compares what people need under two sets of requirements, by the steps that the reports take. No I/O."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from typing import NamedTuple

from services.competency.reporting.requirements.requirements import Requirement, Requirements
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.status import STATUS_FILTERS, status_on
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.notes import describe_source
from services.competency.reporting.statistics.scope import ComplianceScope, select_members
from shared.contracts.reporting.requirements import RequirementChange, RequirementTotals


class RequirementComparison(NamedTuple):
    """The difference between two sets of requirements. ``people`` counts those for whom anything changes."""

    people: int
    before: RequirementTotals
    after: RequirementTotals
    changes: list[RequirementChange]
    notes: list[str]


class _Assessment(NamedTuple):
    totals: RequirementTotals
    needed: defaultdict[str, set[str]]
    """The person IDs of those who need each requirement, by its title."""
    lacking: defaultdict[str, set[str]]


def compare_requirements(
    before: Requirements, after: Requirements, individuals: Sequence[Individual], expiries: ExpiryTable, day: date
) -> RequirementComparison:
    """Return the totals under each, and for each requirement how many people gain it, lose it or change status."""
    old, new = (_assess(rules, individuals, expiries, day) for rules in (before, after))
    changes, people = [], set[str]()
    # While the LMS is unread, everyone would seem to need nothing any more.
    for title in () if after.is_lms_unread else sorted(old.needed.keys() | new.needed.keys()):
        added, kept = new.needed[title] - old.needed[title], new.needed[title] & old.needed[title]
        groups = {
            "added": added,
            "added_lacking": added & new.lacking[title],
            "removed": old.needed[title] - kept,
            "now_valid": kept & (old.lacking[title] - new.lacking[title]),
            "now_lacking": kept & (new.lacking[title] - old.lacking[title]),
        }
        if any(groups.values()):
            people.update(*groups.values())
            changes.append(RequirementChange(requirement=title, **{name: len(ids) for name, ids in groups.items()}))
    warnings = {"Now": describe_source(before).warning, "Afterwards": describe_source(after).warning}
    notes = [f"{label}: {warning}" for label, warning in warnings.items() if warning]
    if not individuals:
        notes.append("The bridge is waiting for ESR's first full file. The requirements apply to its staff then.")
    return RequirementComparison(len(people), old.totals, new.totals, changes, notes)


def _assess(
    requirements: Requirements, individuals: Sequence[Individual], expiries: ExpiryTable, day: date
) -> _Assessment:
    by_need: dict[Requirement, list[Individual]] = defaultdict(list)
    for member in select_members(individuals, requirements, ComplianceScope(day)):
        for need in () if member.exclusion else member.needs:
            by_need[need].append(member.individual)
    totals = RequirementTotals(required=0, valid=0, is_known=bool(individuals) and not requirements.is_lms_unread)
    assessment = _Assessment(totals, defaultdict(set), defaultdict(set))
    for need, people in by_need.items():
        ends = expiries.evaluate(need, expiries.find_rows(people))
        lapsed = {until for until in set(ends) if status_on(day, until) in STATUS_FILTERS["lacking"]}
        lacking = [person.person_id for person, until in zip(people, ends, strict=True) if until in lapsed]
        assessment.needed[need.title].update(person.person_id for person in people)
        assessment.lacking[need.title].update(lacking)
        totals.required += len(people)
        totals.valid += len(people) - len(lacking)
    return assessment
