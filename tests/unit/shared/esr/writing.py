"""Hypothesis strategies for a profile's records, and helpers that write files from them."""

from collections.abc import Mapping, Sequence
from datetime import date, datetime
from functools import cache

from hypothesis import strategies as st

from shared.esr import Column, Profile, write_file

DAY = date(2026, 3, 3)
at = datetime.fromisoformat

Fields = Mapping[str, str]


PLAUSIBLE = {
    "first_name": st.text("Fernë -", min_size=1, max_size=150).filter(str.strip),
    "contact_email": st.integers(0, 10**6).map("{}@trust.example".format),
    "office_email": st.integers(0, 10**6).map("{}@trust.example".format),
    "date_of_birth": st.dates(date(1900, 1, 1), date(1999, 12, 31)).map(date.isoformat),
    "effective_start": st.dates(date(2000, 1, 1), date(4712, 12, 30)).map(date.isoformat),
}
"""Strategies for columns in which implausible values are reported."""


@cache
def letters_of(encoding: str) -> st.SearchStrategy[str]:
    return st.characters(codec=encoding, exclude_characters="~", exclude_categories=["Cc"])


def values_of(column: Column, profile: Profile) -> st.SearchStrategy[str]:
    """Return a strategy for the column's values, including "" if it is optional."""
    if column.name in PLAUSIBLE:
        return PLAUSIBLE[column.name]
    strategy: st.SearchStrategy[str]
    if column.list is not None:
        strategy = st.sampled_from(sorted(column.list.values))
    elif column.type == "D":
        strategy = st.dates(max_value=date(4712, 12, 30)).map(date.isoformat)
    elif column.type in ("T", "DT"):
        strategy = st.datetimes(max_value=at("4712-12-30")).map(
            lambda timestamp: timestamp.replace(microsecond=0).isoformat()
        )
        if column.type == "DT":
            strategy |= st.dates(max_value=date(4712, 12, 30)).map(date.isoformat)
    elif column.type == "N":
        scaled = st.decimals(0, 10 ** (column.length - column.scale) - 1, places=column.scale)
        strategy = scaled.map(lambda number: f"{number:f}")
    elif column.type == "L":
        strategy = st.text("0123456789", min_size=column.length, max_size=column.length)
    else:
        strategy = st.text(letters_of(profile.encoding), min_size=1, max_size=column.length)
    if column.required:
        return strategy.filter(lambda value: bool(value.strip()))
    return strategy | st.just("")


def records_of(profile: Profile, code: str) -> st.SearchStrategy[dict[str, str]]:
    """Return a strategy for writable records of a type, including their empty fields."""
    columns = [column for column in profile.records[code].columns if column.kept]
    return st.fixed_dictionaries({column.name: values_of(column, profile) for column in columns})


def plain_record(profile: Profile, code: str) -> dict[str, str]:
    """Return a record of a type with a simple value in every stored column."""
    plain = {"D": "2026-03-03", "T": "2026-03-03T10:20:30", "DT": "2026-03-03T10:20:30", "N": "1"}
    plausible = {"date_of_birth": "1980-03-03", "contact_email": "a@b.example", "office_email": "a@b.example"}
    return {
        column.name: plausible[column.name]
        if column.name in plausible
        else min(column.list.values)
        if column.list
        else plain.get(column.type, "0" * column.length if column.type == "L" else "a"[: column.length])
        for column in profile.records[code].columns
        if column.kept
    }


def kind_with(profile: Profile, code: str) -> str:
    """Return a file kind that can contain records of a type."""
    return next(kind.code for kind in profile.kinds.values() if code in kind.records)


def write(profile: Profile, kind: str, records: Sequence[tuple[str, Fields]], seq: int = 15) -> bytes:
    """Return the bytes of a file for VPD 999."""
    return write_file(
        profile,
        kind,
        vpd="999",
        date=DAY,
        seq=seq,
        created=at("2026-03-03T18:00:00"),
        previous_run=at("2026-03-02T18:00:00"),
        current_run=at("2026-03-03T18:00:00"),
        records=records,
    )
