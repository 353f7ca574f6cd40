"""Computes the geometry of an XmR chart. No I/O."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date
from itertools import pairwise
from typing import Final, NamedTuple

from shared.contracts.reporting.board import ChartPoint, ChartSeries
from shared.sheets.pack_sheets import describe_limits

LEFT: Final = 44
RIGHT: Final = 12
TOP: Final = 20
BOTTOM: Final = 26
_MAX_GRID_STEPS: Final = 6
_MONTH_LABEL_WIDTH: Final = 64


class Label(NamedTuple):
    """A month below the chart or a percentage beside it, and its position."""

    at: float
    words: str


class Line(NamedTuple):
    """A level line over the months that share their limits."""

    kind: str
    start: float
    end: float
    y: float


class Marker(NamedTuple):
    """A point and its position."""

    x: float
    y: float
    point: ChartPoint


@dataclass(frozen=True, slots=True)
class Plot:
    """A chart in SVG units. The plot area runs from ``left`` to ``right`` and from ``top`` to ``bottom``."""

    width: int
    height: int
    scale: Sequence[Label]
    months: Sequence[Label]
    lines: Sequence[Line]
    paths: Sequence[str]
    """The points of each stretch of months with the same requirements."""
    changes: Sequence[float]
    """Where the requirements changed."""
    markers: Sequence[Marker]
    figures: str
    """The latest figure, and its mean and limits."""
    left: int = LEFT
    top: int = TOP

    @property
    def right(self) -> int:
        """The end of the plot area."""
        return self.width - RIGHT

    @property
    def bottom(self) -> int:
        """The base of the plot area."""
        return self.height - BOTTOM


def build_plot(series: ChartSeries, target: float, width: int, height: int) -> Plot | None:
    """Return a series' chart, or None if it has no points. A month without a figure leaves a gap on the axis."""
    points = series.points
    if not points:
        return None
    percentages = [target]
    for point in points:
        percentages += [value for value in (point.percent, point.lower, point.upper) if value is not None]
    ticks = _choose_ticks(percentages)
    first = _number_month(points[0].day)
    count = _number_month(points[-1].day) - first + 1
    spacing = (width - LEFT - RIGHT) / count

    def find_x(month: int) -> float:
        return round(LEFT + spacing * (month - first + 0.5), 1)

    def find_y(percent: float) -> float:
        return round(TOP + (height - TOP - BOTTOM) * (ticks[-1] - percent) / (ticks[-1] - ticks[0]), 1)

    markers = [Marker(find_x(_number_month(point.day)), find_y(point.percent), point) for point in points]
    starts = [index for index, point in enumerate(points) if point.starts_limits]
    periods = [markers[start:end] for start, end in pairwise([0, *starts, len(markers)])]
    step = next(step for step in (1, 2, 3, 6, 12, count) if step * spacing >= _MONTH_LABEL_WIDTH or step == count)
    lines = []
    for period in periods:
        lines += _list_limits(period, spacing / 2, find_y)
    lines.append(Line("target", LEFT, width - RIGHT, find_y(target)))
    latest = points[-1]
    imported = " (imported)" * (latest.basis == "imported")
    return Plot(
        width=width,
        height=height,
        scale=[Label(find_y(tick), f"{tick}%") for tick in ticks],
        months=[Label(find_x(month), _name_month(month)) for month in range(first + count - 1, first - 1, -step)],
        lines=lines,
        paths=[_draw_path(period) for period in periods],
        changes=[round(markers[start].x - spacing / 2, 1) for start in starts],
        markers=markers,
        figures=f"{latest.day:%B %Y}{imported}: {latest.percent:g}%. {describe_limits(latest)}".strip(),
    )


def _list_limits(period: Sequence[Marker], margin: float, find_y: Callable[[float], float]) -> list[Line]:
    """Return a period's lines. A limit that no percentage can reach is not drawn."""
    point = period[0].point
    start = round(period[0].x - margin, 1)
    end = round(period[-1].x + margin, 1)
    values = (("mean", point.mean if len(period) > 1 else None), ("limit", point.lower), ("limit", point.upper))
    return [Line(kind, start, end, find_y(value)) for kind, value in values if value is not None and 0 <= value <= 100]


def _choose_ticks(values: Sequence[float]) -> list[int]:
    low, high = max(0, min(values) - 0.5), min(100, max(values) + 0.5)
    step = next(
        step for step in (1, 2, 5, 10, 20) if math.ceil(high / step) - math.floor(low / step) <= _MAX_GRID_STEPS
    )
    return list(range(math.floor(low / step) * step, math.ceil(high / step) * step + 1, step))


def _number_month(day: date) -> int:
    return day.year * 12 + day.month - 1


def _name_month(number: int) -> str:
    return f"{date(number // 12, number % 12 + 1, 1):%b %y}"


def _draw_path(markers: Sequence[Marker]) -> str:
    return " ".join(f"{marker.x:g},{marker.y:g}" for marker in markers)
