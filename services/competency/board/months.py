"""Reduces stored month ends to the figures of one scope, and finds where the requirements changed. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from itertools import chain
from typing import Final, NamedTuple

import msgspec

from services.competency.board.series import Month, MonthFigure
from services.competency.compliance.audiences import list_conditions
from services.competency.compliance.organisations import OrganisationTree
from services.competency.compliance.reporting.figures import (
    Counts,
    Figures,
    StarterCounts,
    add_counts,
    compute_percent,
    select_groups,
)
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.compliance.subjects import SubjectCatalogue
from services.competency.compliance.targets import split_level_key
from services.competency.translation.catalogue import Definition
from shared.config.compliance import ComplianceSettings
from shared.contracts.board import OVERALL, StarterMonth

MIN_CHANGED_SHARE: Final = 0.01
"""ESR's requirements change for single posts all the time, so one that comes or goes counts only from this share."""


class StoredMonth(NamedTuple):
    """A decoded month end."""

    day: date
    figures: Figures
    settings: ComplianceSettings


def summarise_months(
    stored: Iterable[StoredMonth], scope: ComplianceScope, definitions: Mapping[str, Definition]
) -> Iterator[tuple[Month, StarterMonth | None]]:
    """Yield each month's figures and starters. ``stored`` is in order, and at most two are held at a time."""
    before: StoredMonth | None = None
    for month in stored:
        changed = set[str]()
        if before is not None:
            changed = _compare_rules(before.settings, month.settings, definitions)
            changed |= _compare_subjects(before.figures, month.figures)
        figures = {
            key: MonthFigure(compute_percent(counts.valid, counts.required), counts.valid, counts.required)
            for key, counts in _add_by_key(month.figures, scope).items()
            if counts.required
        }
        yield Month(month.day, "stored", figures, changed), total_starters(month.figures, scope, month.day)
        before = month


def total_starters(figures: Figures, scope: ComplianceScope, day: date) -> StarterMonth | None:
    """Return the figures of a month's starters in scope, or None if they were not counted."""
    if figures.starters is None:
        return None
    tree = OrganisationTree(figures.organisations)
    rows = [
        msgspec.structs.astuple(group.counts)
        for group in figures.starters
        if scope.includes(tree, group.organisation_id, group.organisation_ids, group.staff_group)
    ]
    total = StarterCounts(*map(sum, zip(*rows, strict=True)))
    return StarterMonth(
        day=day,
        starters=total.starters,
        with_requirements=total.with_requirements,
        fully_trained=total.fully_trained,
        percent=compute_percent(total.fully_trained, total.with_requirements) if total.with_requirements else None,
        records_transferred=total.records_transferred,
        repeated=total.repeated,
        hours_saved=round(total.minutes_saved / 60, 1) if total.minutes_saved or not total.without_duration else None,
        without_duration=total.without_duration,
    )


def _add_by_key(figures: Figures, scope: ComplianceScope) -> dict[str, Counts]:
    parts: dict[str, list[Counts]] = defaultdict(list)
    for group in select_groups(figures, OrganisationTree(figures.organisations), scope):
        parts[OVERALL].append(group.total)
        for key, counts in (group.subjects | group.levels).items():
            parts[key].append(counts)
    return {key: add_counts(counts) for key, counts in parts.items()}


def _compare_rules(
    before: ComplianceSettings, after: ComplianceSettings, definitions: Mapping[str, Definition]
) -> set[str]:
    """Return the subjects whose rules differ. Their order, titles and the target do not change what is measured."""
    if before == after:
        return set()
    return {subject for subject, _ in _list_terms(before, definitions) ^ _list_terms(after, definitions)}


def _list_terms(settings: ComplianceSettings, definitions: Mapping[str, Definition]) -> set[tuple[str, object]]:
    """Return everything that decides what is counted, each with the subject that it affects."""
    general = (settings.esr_requirements, settings.higher_levels, settings.exclude_absent, settings.starter_grace_days)
    terms: set[tuple[str, object]] = {(OVERALL, general)}
    terms.update((subject.key, level) for subject in settings.subjects for level in subject.levels)
    catalogue = SubjectCatalogue(settings, definitions)
    for rule in () if settings.esr_requirements == "only" else settings.effective_rules:
        target = catalogue.resolve_rule(rule)
        terms.add((target.subject, (target, frozenset(map(frozenset, list_conditions(rule))))))
    return terms


def _compare_subjects(before: Figures, after: Figures) -> set[str]:
    """Return the subjects of which a sizeable part is required in only one of two months."""
    changed = set()
    for figures, other in ((before, after), (after, before)):
        keys = figures.subject_titles.keys() - other.subject_titles.keys()
        totals = _add_by_key(figures, ComplianceScope(date.min)) if keys else {}
        levels = set(chain.from_iterable(group.levels for group in figures.groups)) if keys else set()
        for key in keys & totals.keys():
            is_comparable = other.has_levels or key not in levels
            if is_comparable and totals[key].required >= MIN_CHANGED_SHARE * totals[OVERALL].required:
                changed.add(split_level_key(key)[0] if key in levels else key)
    return changed
