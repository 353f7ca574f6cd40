"""Turns figures into statistics and into the matrix of organisation by subject."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from datetime import date
from typing import Any, NamedTuple, NotRequired, TypedDict, TypeVar

from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.status import STATUSES
from services.competency.reporting.statistics.figures import (
    Counts,
    Figures,
    Group,
    add_counts,
    compute_percent,
    select_groups,
)
from services.competency.reporting.statistics.notes import Basis, copy_header, describe_report
from services.competency.reporting.statistics.scope import ComplianceScope
from shared.contracts.choices import ComplianceGrouping, MatrixGrouping
from shared.contracts.reporting.compliance import (
    ComplianceMatrix,
    ComplianceRow,
    ComplianceStatistics,
    Heading,
    MatrixCell,
    MatrixRow,
)
from shared.contracts.staff.post_gaps import GROUPING_FACTS, PostGaps

_Row = TypeVar("_Row", bound=ComplianceRow)


class _Label(TypedDict):
    key: str
    name: str
    rolls_up: NotRequired[bool]
    direct: NotRequired[bool]


class _DivisionLevel(NamedTuple):
    """One level of the tree: the organisations whose children are its rows."""

    tree: OrganisationTree
    parents: Collection[str]

    def find_row(self, organisation_id: str) -> str:
        """Return the row that an organisation counts in: its highest ancestor beneath the parents.

        People who are placed in a parent itself get a row of their own.
        """
        path = self.tree.ancestors(organisation_id)
        return next((key for key in reversed(path) if key not in self.parents), organisation_id)


def _find_level(tree: OrganisationTree, scope: ComplianceScope) -> _DivisionLevel:
    """Return the level beneath the chosen organisation, else a manager's organisations, else the trust's divisions."""
    if scope.organisation:
        return _DivisionLevel(tree, set(tree.ancestors(scope.organisation)))
    if scope.within is None:
        return _DivisionLevel(tree, _find_trunk(tree))
    within = set(scope.within)
    tops = [key for key in within if within.isdisjoint(tree.ancestors(key)[1:])]
    if len(tops) == 1:
        return _DivisionLevel(tree, set(tree.ancestors(tops[0])))
    parents: set[str] = set()
    for key in tops:
        parents.update(tree.ancestors(key)[1:])
    return _DivisionLevel(tree, parents)


def build_division_finder(tree: OrganisationTree) -> Callable[[str], str]:
    """Return what gives an organisation's division in the whole trust's reports."""
    return _DivisionLevel(tree, _find_trunk(tree)).find_row


def _find_trunk(tree: OrganisationTree) -> set[str]:
    """Return the organisations that stand for the whole trust, which would make a report of one row.

    A root without children, such as a ward whose parent ESR has not sent, does not make the trust a division.
    """
    trunk: set[str] = set()
    level = tuple(key for key in tree.roots if tree.children(key))
    while len(level) == 1 and tree.children(level[0]):
        trunk.add(level[0])
        level = tree.children(level[0])
    return trunk


class FigureTables:
    """The figures in one scope."""

    def __init__(self, figures: Figures, scope: ComplianceScope, basis: Basis, stored_on: date | None = None) -> None:
        self._scope = scope
        self._titles = figures.subject_titles
        self._tree = OrganisationTree(figures.organisations)
        self._groups = select_groups(figures, self._tree, scope)
        self.total = _add_totals(self._groups)
        self._gaps = PostGaps.model_validate(figures.post_gaps)
        self.description = describe_report(
            scope,
            figures.rules,
            self.total,
            self._tree,
            self._titles,
            basis=basis,
            gaps=self._gaps,
            stored_on=stored_on,
        )
        self.caveats = figures.list_caveats()
        self.description.notes += self.caveats
        if self.description.requirements.warning:
            self.caveats.insert(0, self.description.requirements.warning)

    def build_statistics(self, by: ComplianceGrouping) -> ComplianceStatistics:
        """Return the counts for each group that needs any training, and in total."""
        rows: list[ComplianceRow] = []
        if by == "subject" or by == "level":  # noqa: PLR1714 - mypy narrows this form
            by_subject = add_by_subject(self._groups, levels=by == "level")
            rows = [_to_row({"key": key, "name": self._titles[key]}, counts) for key, counts in by_subject.items()]
        elif by != "trust":
            rows = [_to_row(label, _add_totals(groups)) for label, groups in self._split(by)]
        total = self._correct_empty(_to_row({"key": "", "name": ""}, self.total))
        return ComplianceStatistics(**copy_header(self.description), by=by, rows=_sort(rows), total=total)

    def build_matrix(self, by: MatrixGrouping, *, levels: bool = False) -> ComplianceMatrix:
        """Return the statistics with ``cells``: one for each of ``subjects``, None where it is not required."""
        totals = add_by_subject(self._groups, levels=levels)
        subjects = list_columns(totals, self._titles)

        def to_matrix_row(label: _Label, groups: Sequence[Group]) -> MatrixRow:
            by_subject = totals if groups is self._groups else add_by_subject(groups, levels=levels)
            cells = [_to_cell(by_subject.get(subject.key)) for subject in subjects]
            return MatrixRow(**_to_row(label, _add_totals(groups)).to_json(), cells=cells)

        return ComplianceMatrix(
            **copy_header(self.description),
            by=by,
            subjects=subjects,
            rows=_sort(to_matrix_row(label, groups) for label, groups in self._split(by)),
            total=self._correct_empty(to_matrix_row({"key": "", "name": ""}, self._groups)),
        )

    def _correct_empty(self, total: _Row) -> _Row:
        """Show 0% for a total of nothing, if requirements come from the LMS.

        An LMS that is unread, unmapped or has assigned nothing must not look like full compliance.
        """
        if self.description.requirements.uses_lms and not total.required:
            total.percent = 0.0
        return total

    def _split(self, by: MatrixGrouping) -> list[tuple[_Label, list[Group]]]:
        """Return each row's label and groups."""
        level = _find_level(self._tree, self._scope)
        rows: dict[str, list[Group]] = defaultdict(list)
        for group in self._groups:
            if by == "staff-group":
                key = group.staff_group
            elif by == "division":
                key = level.find_row(group.organisation_id)
            else:
                key = group.organisation_id
            rows[key].append(group)
        if GROUPING_FACTS[by] in self._gaps.missing and not any(rows):
            return []  # one row without a name would only repeat the total
        if by == "staff-group":
            return [({"key": key, "name": key}, groups) for key, groups in rows.items()]
        return [
            (self._label_organisation(key, rolls_up=by == "division" and key not in level.parents), groups)
            for key, groups in rows.items()
        ]

    def _label_organisation(self, key: str, *, rolls_up: bool) -> _Label:
        has_children = bool(key and self._tree.children(key))
        # A manager's people can have their main assignment elsewhere. Their few results are not that ward's figure.
        is_partial = self._scope.within is not None and not self._tree.is_within([key], self._scope.within)
        name = self._tree.name(key) or key
        if is_partial:
            name = f"{name or 'No organisation'} (only your people)"
        return {
            "key": key,
            "name": name,
            "rolls_up": has_children and rolls_up,
            "direct": has_children and not rolls_up,
        }


def list_columns(subjects: Iterable[str], titles: Mapping[str, str]) -> list[Heading]:
    """Return a matrix's columns in order of title."""
    return sorted((Heading(key=key, name=titles[key]) for key in subjects), key=_order_by_name)


def add_by_subject(groups: Iterable[Group], *, levels: bool) -> dict[str, Counts]:
    """Return the counts of each subject that anyone needs, or of each of its levels."""
    parts: dict[str, list[Counts]] = defaultdict(list)
    for group in groups:
        by_subject = group.split_by_level() if levels else group.subjects
        for subject, counts in by_subject.items():
            parts[subject].append(counts)
    totals = {subject: add_counts(counts) for subject, counts in parts.items()}
    return {subject: total for subject, total in totals.items() if total.required}


def _to_row(label: _Label, counts: Counts) -> ComplianceRow:
    statuses: dict[str, Any] = {status: getattr(counts, status) for status in STATUSES}
    return ComplianceRow(
        **label,
        people=counts.people,
        lacking_people=counts.lacking_people,
        required=counts.required,
        **statuses,
        valid=counts.valid,
        percent=compute_percent(counts.valid, counts.required),
        absent_people=counts.absent_people,
        exempt=counts.exempt,
        held=counts.held,
    )


def _to_cell(counts: Counts | None) -> MatrixCell | None:
    if counts is None:
        return None
    return MatrixCell(
        required=counts.required, valid=counts.valid, percent=compute_percent(counts.valid, counts.required)
    )


def _sort(rows: Iterable[_Row]) -> list[_Row]:
    return sorted((row for row in rows if row.required), key=_order_by_name)


def _order_by_name(item: Heading | ComplianceRow) -> tuple[str, str]:
    return (item.name.casefold(), item.key)


def _add_totals(groups: Iterable[Group]) -> Counts:
    return add_counts(group.total for group in groups)
