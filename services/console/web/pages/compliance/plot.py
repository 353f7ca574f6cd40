"""Computes the compliance trend chart: its points, scale and target line. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from shared.contracts.compliance import ComplianceMonth

WIDTH: Final = 720
HEIGHT: Final = 272
LEFT: Final = 80
RIGHT: Final = 16
TOP: Final = 16
BOTTOM: Final = 48
GRID_STEP_PERCENT: Final = 10
"""Percentage points between grid lines."""

Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class AxisLabel:
    """An axis label and its position: a month below the chart, or a percentage beside it."""

    at: float
    words: str


@dataclass(frozen=True, slots=True)
class Plot:
    """The chart's geometry, in SVG units."""

    past: str
    """The points of the trend line up to today."""
    ahead: str
    """Points of the forecast from today; empty if there is none."""
    today: Point
    stored: Sequence[Point]
    """The points that are stored month ends."""
    target: float
    """The y coordinate of the target line."""
    months: Sequence[AxisLabel]
    scale: Sequence[AxisLabel]
    words: str
    """The text alternative for screen readers."""


def build_plot(months: Sequence[ComplianceMonth], target: float) -> Plot | None:
    """Return the chart for the monthly trend, or None if there are fewer than 2 past months."""
    past = [month for month in months if not month.ahead]
    if len(past) < 2:
        return None
    shares = [month.percent for month in months]
    low = max(0, int(min(*shares, target) // GRID_STEP_PERCENT * GRID_STEP_PERCENT - GRID_STEP_PERCENT))

    def height(percent: float) -> float:
        return round(TOP + (HEIGHT - TOP - BOTTOM) * (100 - percent) / (100 - low), 1)

    spacing = (WIDTH - LEFT - RIGHT) / (len(months) - 1)
    points = [(round(LEFT + spacing * index, 1), height(share)) for index, share in enumerate(shares)]
    today_index = len(past) - 1
    first, last = past[0], past[-1]
    latest = "now" if last.basis in ("", "current") else f"in {_month_name(last)}"
    description = f"Valid training by month: {first.percent}% in {_month_name(first)}, {last.percent}% {latest}"
    if len(months) > len(past):
        description += f", forecast {months[-1].percent}% in {_month_name(months[-1])} with no further training"
    return Plot(
        past=_polyline(points[: today_index + 1]),
        ahead=_polyline(points[today_index:]) if len(points) > today_index + 1 else "",
        today=points[today_index],
        stored=[point for point, month in zip(points, months, strict=True) if month.basis == "stored"],
        target=height(target),
        months=[AxisLabel(at, _short_month_name(month)) for (at, _), month in zip(points, months, strict=True)],
        scale=[
            AxisLabel(height(percent), f"{percent}%")
            for percent in range(100, low - 1, -GRID_STEP_PERCENT * (1 + (low < 50)))
        ],
        words=f"{description}. The target is {target:g}%.",
    )


def quarterly_change(months: Sequence[ComplianceMonth]) -> float:
    """Return the change in percentage points over the last 3 months; 0 if unknown.

    A stored month end is compared only with another, because a recalculated figure would make its headline change.
    """
    past = [month for month in months if not month.ahead][-4:]
    if len(past) < 4 or (past[-1].stored_on and not past[0].stored_on):
        return 0.0
    return round(past[-1].percent - past[0].percent, 1)


def _polyline(points: Sequence[Point]) -> str:
    return " ".join(f"{x:g},{y:g}" for x, y in points)


def _month_name(month: ComplianceMonth) -> str:
    return f"{month.day:%B %Y}"


def _short_month_name(month: ComplianceMonth) -> str:
    return f"{month.day:%b}"
