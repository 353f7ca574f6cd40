"""Lays out the monthly pack, for the console's page and for a file that opens without the console."""

from math import ceil
from typing import Any, Final

from services.console.web.pages.compliance.plot import build_plot
from services.console.web.templates import WEB_DIR, create_environment
from shared.common.percentages import count_shortfall
from shared.contracts.reporting.board import BoardPack
from shared.formats.spreadsheets import Sheet
from shared.sheets import pack_sheets as sheets

LARGE_CHART: Final = (720, 250)
SMALL_CHART: Final = (380, 170)
MATRIX_COLUMNS: Final = 8
"""The groups that fit across an A4 page."""
WARDS_SHOWN: Final = 15
STARTER_MONTHS_SHOWN: Final = 13


def lay_out(pack: BoardPack) -> dict[str, Any]:
    """Return the variables of ``pack_body.html``."""
    target = pack.target_percent
    below = len(sheets.list_wards_below(pack))
    matrices = (("By division", pack.divisions), ("By staff group", pack.staff_groups))
    return {
        "pack": pack,
        "owner": sheets.name_owner(pack),
        "period": sheets.name_period(pack),
        "shortfall": count_shortfall(pack.total.valid, pack.total.required, target),
        "left_out": sheets.describe_left_out(pack),
        "highlights": sheets.list_highlights(pack),
        "overall": build_plot(pack.overall, target, *LARGE_CHART),
        "charts": [
            (series, plot)
            for series in pack.subjects
            if (plot := build_plot(series, pack.get_target(series.key), *SMALL_CHART))
        ],
        "subjects": sheets.tabulate_subjects(pack),
        "expiries": sheets.tabulate_expiries(pack),
        "matrices": [
            (title, _split_columns(sheets.tabulate_matrix(pack, title, matrix)))
            for title, matrix in matrices
            if matrix.rows
        ],
        "wards": _cut_rows(sheets.tabulate_wards(pack), min(below, WARDS_SHOWN)),
        "wards_below": below,
        "starters": _cut_rows(sheets.tabulate_starters(pack), STARTER_MONTHS_SHOWN),
        "starters_note": sheets.STARTERS_NOTE,
    }


def render_file(pack: BoardPack) -> bytes:
    """Return the pack as one HTML file, which has no scripts and loads nothing."""
    styles = (WEB_DIR / "static" / "pack.css").read_text(encoding="utf-8")
    return (
        create_environment().get_template("compliance/pack_file.html").render(styles=styles, **lay_out(pack)).encode()
    )


def _cut_rows(sheet: Sheet, count: int) -> Sheet:
    return Sheet(sheet.title, sheet.headings, sheet.rows[:count])


def _split_columns(sheet: Sheet) -> list[Sheet]:
    """Split a wide table into parts of about equal width, each with the first column."""
    count = len(sheet.headings) - 1
    if not count:
        return []
    part_count = ceil(count / MATRIX_COLUMNS)
    size = ceil(count / part_count)
    parts = []
    for start in range(1, count + 1, size):
        columns = slice(start, start + size)
        rows = [[row[0], *row[columns]] for row in sheet.rows]
        parts.append(Sheet(sheet.title, [sheet.headings[0], *sheet.headings[columns]], rows))
    return parts
