"""Reads the tables in ``cases/``, as ``cases.php`` does for the plugins. Times are local, and midnight is left out."""

import json
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

ZONE = ZoneInfo("Europe/London")
TABLES = Path(__file__).parent / "cases"


def read_table(table):
    return json.loads((TABLES / f"{table}.json").read_text(encoding="utf-8"), object_pairs_hook=_refuse_repeats)


def _refuse_repeats(pairs):
    names = [name for name, _ in pairs]
    if repeated := {name for name in names if names.count(name) > 1}:
        raise ValueError(f"repeated names, of which only the last would be tested: {sorted(repeated)}")
    return dict(pairs)


def for_each_case(table, section):
    """Parametrize a test with a section's cases, with the table's defaults filled in."""
    sections = read_table(table)
    defaults = sections.get("defaults", {})
    cases = [defaults.get("case", {}) | case for case in sections[section].values()]
    for case in cases:
        for name in defaults.keys() & case.keys():
            case[name] = [defaults[name] | item for item in case[name]]
    return pytest.mark.parametrize("case", cases, ids=list(sections[section]))


def parse_time(text):
    return int(datetime.fromisoformat(text).replace(tzinfo=ZONE).timestamp()) if text else 0


def format_time(seconds):
    return f"{datetime.fromtimestamp(seconds, ZONE):%Y-%m-%d %H:%M:%S}".removesuffix(" 00:00:00") if seconds else ""
