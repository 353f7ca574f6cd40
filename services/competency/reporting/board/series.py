"""Turns monthly figures into XmR charts, with a statement of variation and assurance. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, Literal, NamedTuple

from services.competency.reporting.board.xmr import MIN_FIRM_POINTS, Process, Rule, Signal, analyse_process
from shared.common.counts import format_count
from shared.contracts.reporting.board import Assurance, ChartPoint, ChartSeries, Variation

_RULES: Final[dict[Rule, tuple[str, str]]] = {
    "outside_limits": ("below the lower limit", "above the upper limit"),
    "trend": ("one of seven or more falling in a row", "one of seven or more rising in a row"),
    "two_of_three": ("one of two in three near the lower limit", "one of two in three near the upper limit"),
    "shift": ("one of seven or more in a row below the mean", "one of seven or more in a row above the mean"),
}
"""What each rule says of a point that is low, and of one that is high."""

_ASSURANCES: Final[dict[Assurance, str]] = {
    "met": "The target is consistently met.",
    "missed": "The target is consistently missed.",
    "by_chance": "The target is met or missed by chance.",
}


class MonthFigure(NamedTuple):
    """A month's share of valid requirements. An imported one has no counts."""

    percent: float
    valid: int | None = None
    required: int | None = None


@dataclass(frozen=True, slots=True)
class Month:
    """A month's figures by subject or level, with the overall one under ``OVERALL``."""

    day: date
    basis: Literal["stored", "imported"]
    figures: Mapping[str, MonthFigure]
    changed: Collection[str] = ()
    """The keys of the charts that measure something else than before. In an imported month, any stands for all."""

    def has_changed(self, key: str) -> bool:
        """Whether a series measures something else from this month on."""
        return bool(self.changed) if self.basis == "imported" else key in self.changed


def build_series(months: Sequence[Month], key: str, name: str, target: float) -> ChartSeries:
    """Return the chart of one subject or level, or the overall one. New limits start where requirements changed."""
    points: list[ChartPoint] = []
    variation: Variation = "unknown"
    assurance: Assurance = "unknown"
    statement, is_provisional = "No month has been stored or imported yet.", True
    for period in _split_periods(months, key):
        process = analyse_process([month.figures[key].percent for month in period])
        points += [
            _build_point(month, key, process, signal, starts_limits=bool(points) and month is period[0])
            for month, signal in zip(period, process.signals, strict=True)
        ]
        variation, assurance, statement = _interpret(
            process, points[-len(period) :], target, has_changed=len(points) > len(period)
        )
        is_provisional = len(period) < MIN_FIRM_POINTS
    return ChartSeries(
        key=key,
        name=name,
        points=points,
        target_percent=target,
        variation=variation,
        assurance=assurance,
        is_provisional=is_provisional,
        statement=statement,
    )


def _split_periods(months: Sequence[Month], key: str) -> list[list[Month]]:
    """Return the months that have a figure, divided wherever the series starts to measure something else."""
    periods: list[list[Month]] = [[]]
    for month in months:
        if month.has_changed(key):
            periods.append([])
        if key in month.figures:
            periods[-1].append(month)
    return [period for period in periods if period]


def _build_point(month: Month, key: str, process: Process, signal: Signal | None, *, starts_limits: bool) -> ChartPoint:
    return ChartPoint(
        day=month.day,
        basis=month.basis,
        **month.figures[key]._asdict(),
        mean=process.mean,
        lower=process.lower,
        upper=process.upper,
        signal=_name_signal(signal) if signal else "",
        reason=_RULES[signal.rule][signal.is_up] if signal else "",
        starts_limits=starts_limits,
    )


def _name_signal(signal: Signal) -> Literal["improvement", "concern"]:
    return "improvement" if signal.is_up else "concern"


def _interpret(
    process: Process, points: Sequence[ChartPoint], target: float, *, has_changed: bool
) -> tuple[Variation, Assurance, str]:
    """Say what the latest point shows, and whether the process can be expected to meet the target."""
    count = len(process.signals)
    since = " since the requirements changed" if has_changed else ""
    if count == 1:
        return "unknown", "unknown", f"There is only one month{since}, so there are no limits yet."
    sentences = []
    if count < MIN_FIRM_POINTS:
        sentences.append(f"Provisional limits, from only {format_count(count, 'month')}{since}.")
    variation: Variation = "common_cause"
    signal = process.signals[-1]
    if signal:
        variation = _name_signal(signal)
        sentences.append(f"{variation.capitalize()}: the latest month is {_RULES[signal.rule][signal.is_up]}.")
    elif process.lower is None:
        sentences.append(f"The figure has been the same every month{since}.")
    else:
        sentences.append("No significant change: the latest month is within the usual variation.")
    assurance = _judge_assurance(process, points, target)
    opposite_of_latest = "missed" if points[-1].meets(target) else "met"
    if assurance == opposite_of_latest:  # the limits describe a process that has just changed
        sentences.append(f"The target was consistently {assurance} before, but not in the latest month.")
    else:
        sentences.append(_ASSURANCES[assurance])
    return variation, assurance, " ".join(sentences)


def _judge_assurance(process: Process, points: Sequence[ChartPoint], target: float) -> Assurance:
    """Compare the target with the limits, or with the points if there are no limits."""
    if process.lower is None or process.upper is None:
        are_met = [point.meets(target) for point in points]
        is_always_met, is_never_met = all(are_met), not any(are_met)
    else:
        is_always_met, is_never_met = target < process.lower, target > process.upper
    if is_always_met:
        return "met"
    if is_never_met:
        return "missed"
    return "by_chance"
