"""Reduces stored month ends to the figures of one scope. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from typing import NamedTuple

from services.competency.reporting.board.changes import Coverage, find_changed_charts
from services.competency.reporting.board.series import Month, MonthFigure
from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.statistics.figures import (
    Counts,
    Figures,
    Group,
    add_counts,
    add_starter_counts,
    compute_percent,
    compute_share,
    select_groups,
)
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.training.translation.catalogue import Definition
from shared.config.compliance import ComplianceSettings
from shared.contracts.reporting.board import OVERALL, StarterMonth


class StoredMonth(NamedTuple):
    """A decoded month end."""

    day: date
    figures: Figures
    settings: ComplianceSettings


class MonthSummary(NamedTuple):
    """A month end, reduced to one scope."""

    month: Month
    starters: StarterMonth | None


def summarise_months(
    stored: Iterable[StoredMonth], scope: ComplianceScope, definitions: Mapping[str, Definition]
) -> Iterator[MonthSummary]:
    """Yield each month's figures and starters. ``stored`` is in order, and at most two are held at a time."""
    names = {name: item.competence_name for item in definitions.values() for name in item.earlier_names}
    before: Coverage | None = None
    for month in stored:
        groups = select_groups(month.figures, OrganisationTree(month.figures.organisations), scope)
        totals = _add_by_key(groups, names)
        coverage = Coverage(figures=month.figures, settings=month.settings, groups=groups, totals=totals, names=names)
        changed = find_changed_charts(before, coverage, definitions) if before else set()
        figures = {key: _build_figure(counts) for key, counts in totals.items() if counts.required}
        # A competence's key is its name, and a pack asks for the one of its own month.
        figures |= {old: figures[new] for old, new in names.items() if new in figures}
        changed |= {old for old, new in names.items() if new in changed}
        yield MonthSummary(
            month=Month(day=month.day, basis="stored", figures=figures, changed=changed),
            starters=total_starters(month.figures, scope, month.day),
        )
        before = coverage


def total_starters(figures: Figures, scope: ComplianceScope, day: date) -> StarterMonth | None:
    """Return the figures of a month's starters in scope, or None if they were not counted."""
    if figures.starters is None:
        return None
    tree = OrganisationTree(figures.organisations)
    in_scope = [
        group.counts
        for group in figures.starters
        if scope.includes(tree, group.organisation_id, group.organisation_ids, group.staff_group)
    ]
    total = add_starter_counts(in_scope)
    minutes = total.minutes_saved + total.minutes_assumed
    return StarterMonth(
        day=day,
        starters=total.starters,
        with_requirements=total.with_requirements,
        fully_trained=total.fully_trained,
        percent=compute_share(total.fully_trained, total.with_requirements),
        records_transferred=total.records_transferred,
        repeated=total.repeated,
        hours_saved=round(minutes / 60, 1) if minutes or not total.without_duration else None,
        hours_assumed=round(total.minutes_assumed / 60, 1),
        without_duration=total.without_duration,
    )


def _build_figure(counts: Counts) -> MonthFigure:
    percent = compute_percent(counts.valid, counts.required)
    return MonthFigure(percent=percent, valid=counts.valid, required=counts.required)


def _add_by_key(groups: Iterable[Group], names: Mapping[str, str]) -> dict[str, Counts]:
    parts: dict[str, list[Counts]] = defaultdict(list)
    for group in groups:
        parts[OVERALL].append(group.total)
        for key, counts in (group.subjects | group.levels).items():
            parts[names.get(key, key)].append(counts)
    return {key: add_counts(counts) for key, counts in parts.items()}
