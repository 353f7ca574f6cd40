"""Compares the board pack's page with its workbook."""

import io
import re
from html import unescape

from openpyxl import load_workbook

_NUMBER = re.compile(r"\d+(?:,\d{3})*(?:\.\d+)?")
_NOT_FIGURES = re.compile(r'<style>.*?</style>|<g class="app-chart__axes">.*?</g>|<[^>]*>', re.DOTALL)


def read_text(page):
    """Return the words of a page, without the charts' axes."""
    return " ".join(unescape(_NOT_FIGURES.sub(" ", page)).split())


def list_cells(workbook):
    return [cell for sheet in load_workbook(io.BytesIO(workbook)) for row in sheet.iter_rows() for cell in row]


def find_missing_numbers(page, workbook):
    """Return the page's numbers that no cell has, and how many different numbers the page has."""

    def parse(text):
        return {float(number.replace(",", "")) for number in _NUMBER.findall(text)}

    shown = parse(read_text(page))
    return shown - parse(" ".join(str(cell.value) for cell in list_cells(workbook))), len(shown)
