"""Computes the compliance trend chart: its points, scale and target line. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any, Final

WIDTH: Final = 720
HEIGHT: Final = 272
LEFT: Final = 80
RIGHT: Final = 16
TOP: Final = 16
BOTTOM: Final = 48
STEP: Final = 10
"""Percentage points between grid lines."""

Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Mark:
    """An axis label and its position: a month below the chart, or a percentage beside it."""

    at: float
    words: str


@dataclass(frozen=True, slots=True)
class Plot:
    """The chart's geometry, in SVG units."""

    past: str
    """Points of the line up to today."""
    ahead: str
    """Points of the forecast from today; empty if there is none."""
    today: Point
    target: float
    """Height of the target's line."""
    months: Sequence[Mark]
    scale: Sequence[Mark]
    words: str
    """The text alternative for screen readers."""


def plot(months: Sequence[Mapping[str, Any]], target: float) -> Plot | None:
    """Return the chart for the monthly trend, or None if there are fewer than 2 past months."""
    past = [one for one in months if not one["ahead"]]
    if len(past) < 2:
        return None
    shares = [float(one["percent"]) for one in months]
    low = max(0, int(min(*shares, target) // STEP * STEP - STEP))

    def height(percent: float) -> float:
        return round(TOP + (HEIGHT - TOP - BOTTOM) * (100 - percent) / (100 - low), 1)

    apart = (WIDTH - LEFT - RIGHT) / (len(months) - 1)
    points = [(round(LEFT + apart * place, 1), height(share)) for place, share in enumerate(shares)]
    here = len(past) - 1
    first, last = past[0], past[-1]
    said = f"Valid training, month by month: {first['percent']}% in {_month(first)}, {last['percent']}% now"
    if len(months) > len(past):
        said += f", {months[-1]['percent']}% in {_month(months[-1])} if nobody learns anything"
    return Plot(
        past=_line(points[: here + 1]),
        ahead=_line(points[here:]) if len(points) > here + 1 else "",
        today=points[here],
        target=height(target),
        months=[Mark(at, _short(one)) for (at, _), one in zip(points, months, strict=True)],
        scale=[Mark(height(percent), f"{percent}%") for percent in range(100, low - 1, -STEP * (1 + (low < 50)))],
        words=f"{said}. The target is {target:g}%.",
    )


def change(months: Sequence[Mapping[str, Any]]) -> float:
    """Return the change in percentage points over the last 3 months; 0 if unknown."""
    past = [float(one["percent"]) for one in months if not one["ahead"]]
    return round(past[-1] - past[-4], 1) if len(past) > 3 else 0.0


def _line(points: Sequence[Point]) -> str:
    return " ".join(f"{x:g},{y:g}" for x, y in points)


def _month(one: Mapping[str, Any]) -> str:
    return f"{date.fromisoformat(one['day']):%B %Y}"


def _short(one: Mapping[str, Any]) -> str:
    return f"{date.fromisoformat(one['day']):%b}"
