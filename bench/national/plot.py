"""Two SVG plots drawn without a library: rates as log-scale bars, and memory over time as lines."""

from collections.abc import Mapping, Sequence
from math import log10
from typing import Final
from xml.sax.saxutils import escape

WIDTH: Final = 820
LEFT: Final = 270
ROW_HEIGHT: Final = 26
COLOURS: Final = ("#005eb8", "#007f3b", "#d5281b", "#7c2855", "#ed8b00", "#425563", "#00a499", "#8a1538", "#41b6e6")


def draw_bars(rates: Mapping[str, float], title: str) -> str:
    """Return a bar chart of per-second rates in the given order, on a logarithmic scale."""
    positive = {name: rate for name, rate in rates.items() if rate > 0}
    low = 10 ** int(log10(min(positive.values())))
    high = max(positive.values()) * 2.2
    parts = [_render_text(10, 20, title, bold=True)]
    for index, (name, rate) in enumerate(positive.items()):
        top = 36 + index * ROW_HEIGHT
        width = max(2.0, (WIDTH - LEFT) * log10(rate / low) / log10(high / low))
        parts += [
            _render_text(LEFT - 8, top + 15, name, anchor="end"),
            f'<rect x="{LEFT}" y="{top}" width="{width:.1f}" height="18" fill="{COLOURS[index % len(COLOURS)]}"/>',
            _render_text(LEFT + width + 6, top + 15, f"{rate:,.0f}"),
        ]
    return _render_svg(parts, 46 + len(positive) * ROW_HEIGHT)


def draw_lines(series: Mapping[str, Sequence[float]], title: str, height: int = 260) -> str:
    """Return a line chart of each series of MiB over the run."""
    y_max = 1.1 * max(max(samples) for samples in series.values() if samples)
    bottom, width = height + 36, WIDTH - LEFT
    parts = [_render_text(10, 20, title, bold=True), _render_text(LEFT - 8, bottom, "0", anchor="end")]
    parts += [_render_text(LEFT - 8, 46, f"{y_max:.0f} MiB", anchor="end")]
    parts += [f'<path d="M{LEFT},36 V{bottom} H{WIDTH - 10}" fill="none" stroke="#425563"/>']
    for index, (name, samples) in enumerate(series.items()):
        colour = COLOURS[index % len(COLOURS)]
        step = (width - 10) / max(1, len(samples) - 1)
        points = " ".join(
            f"{LEFT + n * step:.1f},{bottom - sample / y_max * height:.1f}" for n, sample in enumerate(samples)
        )
        parts += [
            f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="2"/>',
            _render_text(10, 70 + index * 20, f"{name}: {max(samples):.0f} MiB at most", colour=colour),
        ]
    return _render_svg(parts, bottom + 14)


def _render_text(
    x: float, y: float, text: str, *, anchor: str = "start", bold: bool = False, colour: str = "#212b32"
) -> str:
    weight = ' font-weight="bold"' if bold else ""
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" fill="{colour}"{weight}>{escape(text)}</text>'


def _render_svg(parts: Sequence[str], height: float) -> str:
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height:.0f}" '
    body = "\n".join(parts)
    background = '<rect width="100%" height="100%" fill="white"/>'
    return f'{head}font-family="Arial, sans-serif" font-size="13">\n{background}\n{body}\n</svg>\n'
