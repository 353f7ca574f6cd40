"""Makes the rows of the table ``requirements`` from what the compliance reports count. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from functools import cache
from typing import Final, NamedTuple

from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.requirements import Requirement, Requirements
from services.competency.reporting.requirements.staff import Individual
from services.competency.reporting.requirements.status import STATUS_FILTERS, STATUSES, status_on, to_shown_expiry
from services.competency.reporting.requirements.targets import split_level_key
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.figures import Figures, list_organisations
from services.competency.reporting.statistics.scope import ComplianceScope, Member, select_members
from services.competency.reporting.statistics.tables import build_division_finder
from shared.warehouse.tables import RequirementRow

_VALID: Final = STATUS_FILTERS["valid"]


class _Cell(NamedTuple):
    """The smallest part of a trust's figures."""

    organisation_id: str
    staff_group: str
    level_id: str
    status: str


def iter_requirement_rows(
    staff: Sequence[Individual], requirements: Requirements, expiries: ExpiryTable, day: date
) -> Iterator[tuple[str, list[RequirementRow]]]:
    """Yield the person ID and the rows of everyone who needs any training, or would but for an exemption."""
    members = select_members(staff, requirements, ComplianceScope(day), keep_all=True)
    place = cache(_Places(OrganisationTree(list_organisations(requirements.organisations, members))).describe)
    name = cache(_name_requirement)
    judge = cache(lambda until: (status_on(day, until), to_shown_expiry(until)))
    uses_lms = requirements.settings.uses_lms
    dates = _evaluate(members, expiries)
    for member in members:
        person = member.individual
        post: tuple[str, str, str, str, str] = (*place(person.organisation_id), person.staff_group)
        rows = []
        for need in (*member.needs, *member.exempt):
            status, expires_on = judge(next(dates[need]))
            left_out = "exempt" if need in member.exempt else member.exclusion or ""
            required = int(not left_out)
            valid = required if status in _VALID else 0
            due_on = requirements.find_due_date(person, need.target) if uses_lms else None
            rows.append(RequirementRow(*name(need), *post, status, required, valid, left_out, expires_on, due_on))
        if rows:
            yield person.person_id, rows


def list_remainder(figures: Figures, rows: Iterable[RequirementRow]) -> list[RequirementRow]:
    """Return rows for what a month's figures count and its people's rows lack, as after an erasure."""
    missing: Counter[_Cell] = Counter()
    subjects = {}
    for group in figures.groups:
        for level, counts in group.split_by_level().items():
            subjects[level] = split_level_key(level)[0] if level in group.levels else level
            for status in STATUSES:
                missing[_Cell(group.organisation_id, group.staff_group, level, status)] += getattr(counts, status)
    for row in rows:
        missing[_Cell(row.organisation_id, row.staff_group, row.level_id, row.status)] -= row.required
    places, titles = _Places(OrganisationTree(figures.organisations)), figures.subject_titles
    remainder = []
    for cell, number in sorted((+missing).items()):
        level, subject = cell.level_id, subjects[cell.level_id]
        names = ("/".join(cell), titles[level], subject, titles[subject], level, titles[level])
        standing = (cell.status, number, number if cell.status in _VALID else 0)
        remainder.append(RequirementRow(*names, *places.describe(cell.organisation_id), cell.staff_group, *standing))
    return remainder


class _Places:
    """Names organisations and their divisions as the board pack does."""

    def __init__(self, tree: OrganisationTree) -> None:
        self._tree = tree
        self._find_division = build_division_finder(tree)

    def describe(self, organisation_id: str) -> tuple[str, str, str, str]:
        division_id = self._find_division(organisation_id)
        organisation, division = (self._tree.name(key) or key for key in (organisation_id, division_id))
        return organisation_id, organisation, division_id, division


def _name_requirement(need: Requirement) -> tuple[str, str, str, str, str, str]:
    target = need.target
    key = f"{target.subject}:{target.level}:{target.topic}:{target.competence_id}".rstrip(":")
    return key, need.title, need.subject, need.subject_title, need.level, need.level_title


def _evaluate(members: Sequence[Member], expiries: ExpiryTable) -> dict[Requirement, Iterator[date | None]]:
    """Return each requirement's last valid days, for the members who need it and in their order."""
    needed_by: dict[Requirement, list[int]] = defaultdict(list)
    for member, place in zip(members, expiries.find_rows(member.individual for member in members), strict=True):
        for need in (*member.needs, *member.exempt):
            needed_by[need].append(place)
    return {need: iter(expiries.evaluate(need, places)) for need, places in needed_by.items()}
