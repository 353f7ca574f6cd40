"""The monthly pack as tables. The page shows these same tables, so each of its numbers is in the workbook."""

from collections.abc import Iterator, Sequence
from typing import Final

from shared.common.clock import format_day
from shared.common.counts import format_count
from shared.common.percentages import count_shortfall
from shared.contracts.reporting.board import Assurance, BoardPack, ChartPoint, ChartSeries, Variation
from shared.contracts.reporting.compliance import ComplianceMatrix, ComplianceRow
from shared.contracts.reporting.starters import ASSUMED_MINUTES
from shared.contracts.staff.post_gaps import describe_missing
from shared.formats.cstf import format_competence_name
from shared.formats.spreadsheets import Sheet

ALL_SUBJECTS: Final = "All subjects"
PEOPLE: Final = "People counted"
VARIATIONS: Final[dict[Variation, str]] = {
    "unknown": "Too few months",
    "common_cause": "No significant change",
    "improvement": "Improvement",
    "concern": "Concern",
}
ASSURANCES: Final[dict[Assurance, str]] = {
    "unknown": "Too few months",
    "met": "Consistently met",
    "missed": "Consistently missed",
    "by_chance": "Met or missed by chance",
}
_MAX_NAMES: Final = 4
STARTERS_NOTE: Final = (
    "Hours saved is an estimate, from the trust's durations for training that transferred with a starter and was not "
    "repeated by the end of their first month. "
    f"Training without a duration is assumed to take {ASSUMED_MINUTES} minutes."
)


class LowPercent(float):
    """A percentage whose counts are below their target, so that the page marks it."""

    is_low = True


def build_sheets(pack: BoardPack) -> list[Sheet]:
    """Return the workbook's sheets."""
    counts = _tabulate_counts(pack)
    tables = [
        tabulate_subjects(pack),
        _explain_if_empty(
            pack, tabulate_matrix(pack, "By division", pack.divisions), pack.divisions.rows, "organisations"
        ),
        _explain_if_empty(
            pack, tabulate_matrix(pack, "By staff group", pack.staff_groups), pack.staff_groups.rows, "staff_groups"
        ),
        _explain_if_empty(pack, counts, counts.rows, "organisations", "staff_groups"),
        _explain_if_empty(pack, tabulate_wards(pack), pack.wards, "organisations"),
        tabulate_expiries(pack),
    ]
    notes = [*pack.notes, *pack.chart_notes, STARTERS_NOTE]
    return [
        Sheet("Summary", ["Item", "Value"], _list_summary(pack)),
        *(pack.mark_basis(table, "Basis") for table in tables),
        _tabulate_charts(pack),
        _tabulate_points(pack),
        tabulate_starters(pack),
        Sheet("Rules", ["How this report was made"], [[note] for note in notes]),
    ]


def name_owner(pack: BoardPack) -> str:
    """Return whose figures these are."""
    return f"{pack.covers}, {pack.trust_name}" if pack.covers else pack.trust_name


def name_period(pack: BoardPack) -> str:
    """Return the month, or the day and why it is not a month-end figure."""
    if pack.basis == "stored":
        return f"{pack.day:%B %Y}"
    return f"{format_day(pack.day)} ({'not a month end' if pack.basis == 'current' else pack.basis})"


def name_row(row: ComplianceRow) -> str:
    """Return a row's label. A division's own row holds only the people who are not in one of its wards."""
    return f"{row.name} (itself)" if row.direct else format_competence_name(row.name) or "None"


def describe_left_out(pack: BoardPack) -> str:
    """Say who is not in the figures."""
    count = pack.headcount
    reasons = (
        (count.absent, "on a long absence"),
        (count.starters, "in their grace period as starters"),
        (count.without_requirements or 0, "for whom no required training is known"),
    )
    parts = [f"{format_count(number, 'person', 'people')} {reason}" for number, reason in reasons if number]
    unknown = " People with no required training are not in the headcount." * (count.without_requirements is None)
    return (f"Left out: {', '.join(parts)}." if parts else "Nobody was left out.") + unknown


def list_highlights(pack: BoardPack) -> list[str]:
    """Return what the later pages say, in a few sentences."""
    total, below = pack.total, len(list_wards_below(pack))
    lowest_first = sorted(pack.levels, key=lambda row: row.percent)
    names = {
        "Concern": [series.name for series in pack.subjects if series.variation == "concern"],
        "Improvement": [series.name for series in pack.subjects if series.variation == "improvement"],
        "Below the target": [row.name for row in lowest_first if not row.meets(pack.get_target(row.key))],
    }
    lines = [f"{label}: {_join_names(found)}." for label, found in names.items() if found]
    if pack.wards:
        lines.append(f"Wards and teams below the target: {below:,} of {len(pack.wards):,}.")
    lines.append(f"Expiring within 90 days: {format_count(total.valid - total.compliant, 'requirement')}.")
    for month in (month for month in pack.starters if month.day == pack.day):
        hours = (
            f" Transferred training saved about {month.hours_saved:,g} hour{'s' * (month.hours_saved != 1)}."
            if month.hours_saved
            else ""
        )
        if month.hours_assumed:
            hours += f" That assumes {ASSUMED_MINUTES} minutes for training without a duration."
        lines.append(f"Starters: {month.starters:,}, of whom {month.fully_trained:,} fully trained on day one.{hours}")
    return lines


def list_wards_below(pack: BoardPack) -> list[ComplianceRow]:
    """Return the organisations that do not meet the target."""
    return [row for row in pack.wards if not row.meets(pack.target_percent)]


def describe_limits(point: ChartPoint) -> str:
    """Say what a point's mean and limits are; empty if it has none."""
    if point.lower is None or point.upper is None:
        return ""
    return f"Mean {point.mean:.1f}%, limits {point.lower:.1f}% to {point.upper:.1f}%."


def tabulate_subjects(pack: BoardPack) -> Sheet:
    """Return each subject and level, with what its chart says."""
    charts = {series.key: series for series in pack.subjects}
    rows = []
    for row in (*pack.levels, pack.total):
        # A subject with one level has one chart.
        series = charts.get(row.key, charts.get(row.key.partition(":")[0], pack.overall))
        rows.append(
            [
                _name_level(row),
                row.required,
                row.valid,
                row.expired,
                row.never,
                _mark_percent(row.valid, row.required, pack.get_target(row.key)),
                *_judge(series, pack.get_target(series.key)),
                pack.get_target(row.key),
            ]
        )
    headings = ["Subject and level", "Required", "Valid", "Expired", "Never met", "Valid, %", "Variation", "Target"]
    return Sheet("Subjects", [*headings, "Target, %"], rows)


def tabulate_matrix(pack: BoardPack, title: str, matrix: ComplianceMatrix) -> Sheet:
    """Return a column of percentages for each division or staff group."""
    levels: list[list[object]] = []
    for index, level in enumerate(matrix.subjects):
        cells, target = [row.cells[index] for row in matrix.rows], pack.get_target(level.key)
        percents = [_mark_percent(cell.valid, cell.required, target) if cell else None for cell in cells]
        levels.append([format_competence_name(level.name), *percents])
    overall = [_mark_percent(row.valid, row.required, pack.target_percent) for row in matrix.rows]
    totals: list[list[object]] = [[ALL_SUBJECTS, *overall], [PEOPLE, *(row.people for row in matrix.rows)]]
    return Sheet(title, ["Valid, %", *map(name_row, matrix.rows)], [*levels, *totals])


def tabulate_wards(pack: BoardPack) -> Sheet:
    """Return every organisation, the furthest below the target first."""
    rows = [
        [
            name_row(row),
            row.people,
            row.required,
            row.valid,
            _mark_percent(row.valid, row.required, pack.target_percent),
            count_shortfall(row.valid, row.required, pack.target_percent),
        ]
        for row in sorted(pack.wards, key=lambda row: row.meets(pack.target_percent))
    ]
    return Sheet("Wards", ["Ward or team", "People", "Required", "Valid", "Valid, %", "More needed for target"], rows)


def tabulate_expiries(pack: BoardPack) -> Sheet:
    """Return what expires in the next 90 days."""
    rows = [
        [
            _name_level(row),
            row.due_30,
            row.due_60,
            row.due_90,
            row.valid - row.compliant,
            _mark_percent(row.compliant, row.required, pack.get_target(row.key)),
        ]
        for row in (*pack.levels, pack.total)
    ]
    periods = ["Within 30 days", "31 to 60 days", "61 to 90 days", "All within 90 days"]
    return Sheet("Expiring", ["Subject and level", *periods, "Valid if none is renewed, %"], rows)


def tabulate_starters(pack: BoardPack) -> Sheet:
    """Return each month's starters, newest first."""
    rows = [
        [
            f"{month.day:%B %Y}" if pack.basis == "stored" or month.day < pack.day else f"1 to {name_period(pack)}",
            month.starters,
            month.with_requirements,
            month.fully_trained,
            month.percent,
            month.records_transferred,
            month.repeated,
            month.hours_saved,
            month.without_duration,
            month.hours_assumed,
        ]
        for month in reversed(pack.starters)
    ]
    headings = [
        "Month", "Starters", "With required training", "Fully trained on day one", "Fully trained, %",
        "Records transferred", "Repeated although valid", "Hours saved", "Transferred, duration not set",
        "Hours assumed",
    ]  # fmt: skip
    return Sheet("Starters", headings, rows)


def _explain_if_empty(pack: BoardPack, table: Sheet, groups: Sequence[object], *facts: str) -> Sheet:
    """A sheet without groups says why. It stays in the workbook, because other workbooks may refer to it."""
    missing = [fact for fact in facts if fact in pack.post_gaps.missing]
    if groups or not missing:
        return table
    return Sheet(table.title, ["Not available"], [[describe_missing(missing, is_stored=pack.basis == "stored")]])


def _list_summary(pack: BoardPack) -> list[Sequence[object]]:
    count, total = pack.headcount, pack.total
    below = len(list_wards_below(pack))
    lacks_wards = "organisations" in pack.post_gaps.missing and not pack.wards
    return [
        ("Figures for", name_owner(pack)),
        ("Period", name_period(pack)),
        ("Day", pack.day),
        ("Basis", pack.notes[0]),
        ("Headcount", count.total),
        (PEOPLE, count.counted),
        ("Left out: on a long absence", count.absent),
        ("Left out: starters in their grace period", count.starters),
        ("Left out: no required training", count.without_requirements),
        ("People who lack some training", total.lacking_people),
        ("Requirements", total.required),
        ("Valid requirements", total.valid),
        ("Valid, %", total.percent if total.required else None),
        ("Target, %", pack.target_percent),
        ("More needed for target", count_shortfall(total.valid, total.required, pack.target_percent)),
        ("Wards and teams", "Not known" if lacks_wards else len(pack.wards)),
        ("Wards and teams below the target", "Not known" if lacks_wards else below),
        ("Variation and assurance", pack.overall.statement),
        ("ESR and the LMS", pack.verification_statement),
        *(("In brief", line) for line in list_highlights(pack)),
        *(("Note", caveat) for caveat in pack.caveats),
    ]


def _tabulate_counts(pack: BoardPack) -> Sheet:
    rows = [
        [kind, name_row(row), format_competence_name(level.name), cell.required, cell.valid, cell.percent]
        for kind, matrix in (("Division", pack.divisions), ("Staff group", pack.staff_groups))
        for row in matrix.rows
        for level, cell in zip(matrix.subjects, row.cells, strict=True)
        if cell
    ]
    return Sheet("Counts by group", ["Kind", "Group", "Subject and level", "Required", "Valid", "Valid, %"], rows)


def _tabulate_charts(pack: BoardPack) -> Sheet:
    rows = [
        [name, *_judge(series, pack.get_target(series.key)), series.statement, pack.get_target(series.key)]
        for name, series in _list_series(pack)
    ]
    return Sheet("Charts", ["Chart", "Variation", "Target", "Statement", "Target, %"], rows)


def _tabulate_points(pack: BoardPack) -> Sheet:
    rows = [
        [
            name,
            point.day,
            point.basis,
            point.required,
            point.valid,
            point.percent,
            *(None if value is None else round(value, 1) for value in (point.mean, point.lower, point.upper)),
            point.signal,
            point.reason,
            "yes" if point.starts_limits else None,
        ]
        for name, series in _list_series(pack)
        for point in series.points
    ]
    headings = [
        "Chart", "Month end", "Basis", "Required", "Valid", "Valid, %", "Mean", "Lower limit", "Upper limit", "Signal",
        "Reason", "Requirements changed",
    ]  # fmt: skip
    return Sheet("Chart points", headings, rows)


def _list_series(pack: BoardPack) -> Iterator[tuple[str, ChartSeries]]:
    return ((format_competence_name(series.name), series) for series in (pack.overall, *pack.subjects))


def _mark_percent(valid: int, required: int, target: float) -> float | None:
    if not required:
        return None
    percent = round(100 * valid / required, 1)
    return LowPercent(percent) if count_shortfall(valid, required, target) else percent


def _judge(series: ChartSeries, target: float) -> list[str]:
    assurance = ASSURANCES[series.assurance]
    if series.points and series.assurance == ("missed" if series.points[-1].meets(target) else "met"):
        assurance = f"{series.assurance.capitalize()} until the latest month"
    caution = " (provisional)" * (series.is_provisional and series.assurance != "unknown")
    return [VARIATIONS[series.variation], assurance + caution]


def _join_names(names: Sequence[str]) -> str:
    more = f"; and {len(names) - _MAX_NAMES} more" if len(names) > _MAX_NAMES else ""
    return "; ".join(map(format_competence_name, names[:_MAX_NAMES])) + more


def _name_level(row: ComplianceRow) -> str:
    return format_competence_name(row.name) if row.key else ALL_SUBJECTS
