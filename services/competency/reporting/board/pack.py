"""Assembles the monthly pack from a day's figures and the months before it. No I/O."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import date

from services.competency.reporting.board.months import total_starters
from services.competency.reporting.board.series import Month, build_series
from services.competency.reporting.requirements.targets import split_level_key
from services.competency.reporting.statistics.figures import Counts, Figures
from services.competency.reporting.statistics.notes import Basis, copy_header
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.reporting.statistics.tables import FigureTables
from services.competency.reporting.statistics.verification import describe_verification
from shared.common.counts import format_count
from shared.contracts.reporting.board import OVERALL, BoardPack, Headcount, StarterMonth
from shared.contracts.reporting.month_ends import Verification


def build_pack(
    trust_name: str,
    figures: Figures,
    scope: ComplianceScope,
    basis: Basis,
    stored_on: date | None,
    *,
    months: list[Month],
    starters: list[StarterMonth],
    chart_notes: list[str],
    month_notes: Sequence[str] = (),
) -> BoardPack:
    """Return the pack. Figures that are not a stored month end are never added to the charts."""
    tables = FigureTables(figures, scope, basis, stored_on)
    target = figures.rules.target_percent
    by_level = tables.build_statistics("level")
    subjects = {row.key: row.name for row in tables.build_statistics("subject").rows}
    targets = figures.rules.targets
    titles = _list_charts(subjects, {row.key: row.name for row in by_level.rows}, targets)
    if basis != "stored":
        so_far = total_starters(figures, scope, scope.day)
        if so_far:
            starters = [*starters, so_far]
    verification = Verification.model_validate(figures.verification) if figures.verification else None
    tables.description.notes += month_notes
    return BoardPack(
        **copy_header(tables.description),
        trust_name=trust_name,
        target_percent=target,
        headcount=_count_heads(tables.total, figures),
        total=by_level.total,
        caveats=[*month_notes, *_list_caveats(tables, figures)],
        verification=verification,
        verification_statement=describe_verification(verification),
        overall=build_series(months, OVERALL, "All subjects", target),
        subjects=[build_series(months, key, name, targets.get(key, target)) for key, name in titles.items()],
        chart_notes=chart_notes,
        levels=by_level.rows,
        divisions=tables.build_matrix("division", levels=True),
        staff_groups=tables.build_matrix("staff-group", levels=True),
        wards=sorted(tables.build_statistics("organisation").rows, key=lambda row: (row.percent, -row.required)),
        starters=starters,
    )


def _list_charts(
    subjects: Mapping[str, str], levels: Mapping[str, str], targets: Mapping[str, float]
) -> dict[str, str]:
    """Return the title of each subject, followed by its levels if it has several or one has another target."""
    titles: dict[str, str] = {}
    for subject, title in subjects.items():
        own = {key: name for key, name in levels.items() if key not in subjects and split_level_key(key)[0] == subject}
        has_other_target = any(targets.get(key) != targets.get(subject) for key in own)
        titles[subject] = title
        if len(own) > 1 or has_other_target:
            titles |= own
    return titles


def _count_heads(total: Counts, figures: Figures) -> Headcount:
    return Headcount(
        total=total.people + total.left_out_absent + total.left_out_starters + total.without_requirements,
        counted=total.people,
        absent=total.left_out_absent,
        starters=total.left_out_starters,
        without_requirements=total.without_requirements if figures.has_levels else None,
    )


def _list_caveats(tables: FigureTables, figures: Figures) -> Iterator[str]:
    yield from tables.caveats
    if figures.rules.source != "rules" and tables.total.without_requirements:
        people = format_count(tables.total.without_requirements, "person", "people")
        yield f"Not counted, with no mapped training assigned in the LMS or no account there: {people}."
    if tables.description.gap_note:
        yield tables.description.gap_note
