"""The single-regex fast path for a row must agree with validating it column by column."""

import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from shared.esr import Profile, load_profile
from shared.esr.row_pattern import row_pattern
from shared.esr.rows import RowFormat
from shared.esr.specification.layout import Column, RecordLayout, ValueList
from shared.esr.specification.syntax import Syntax
from tests.unit.shared.esr.writing import plain_record

CSTF = load_profile("esr-cstf")
GDW = load_profile("esr-go-gdw")
EDGE_VALUES = [
    "",
    " ",
    "\u00a0",
    " x",
    "x ",
    "\0",
    "\r",
    "\ufffd",
    "20240431",
    "20240401",
    "20240401 101500",
    "47121231",
    "²",
    "00000000 000000",
    "-1",
    "1.5",
    ".5",
    "1,5",
    "Y",
    "y",
    "Yes",
    "EMP",
    "x" * 31,
    "x" * 241,
    "x" * 701,
    '"',
    "\\",
]
CELLS = st.sampled_from(EDGE_VALUES) | st.text(max_size=4)
FIELDS = st.sampled_from([*EDGE_VALUES, "2024-04-31", "2024-04-01", "a~b", "\x85"]) | st.text(max_size=4)


def read_by_column(row: RowFormat, text: str) -> tuple[dict[str, str], list[tuple[str, str | None]]]:
    plain = text.translate(row._signs) if row._signs else text  # as when a row that does not match is re-read
    fields, errors = row._read_by_column(plain.split("~"), 7)
    return fields, [(error.code, error.column) for error in errors]


@pytest.mark.parametrize("profile", [CSTF, GDW], ids=lambda profile: profile.name)
@settings(max_examples=400)
@given(data=st.data())
def test_fast_and_slow_row_reading_agree(profile: Profile, data: st.DataObject) -> None:
    code = data.draw(st.sampled_from(sorted(profile.rows)))
    row = profile.rows[code]
    plain = plain_record(profile, code)
    text = row.line({name: plain[name] for name in plain}).split("~")
    for _ in range(data.draw(st.integers(0, 3))):
        text[data.draw(st.integers(1, row.width - 1))] = data.draw(CELLS)
    text = [cell.replace("~", "").replace("\n", "") for cell in text]
    fields, errors = row.read("~".join(text), 7)
    assert (fields, [(error.code, error.column) for error in errors]) == read_by_column(row, "~".join(text))


@pytest.mark.parametrize("profile", [CSTF, GDW], ids=lambda profile: profile.name)
@settings(max_examples=400)
@given(data=st.data())
def test_fast_and_slow_field_checks_agree(profile: Profile, data: st.DataObject) -> None:
    code = data.draw(st.sampled_from(sorted(profile.rows)))
    row = profile.rows[code]
    fields = dict(plain_record(profile, code))
    for _ in range(data.draw(st.integers(0, 3))):
        name = data.draw(st.sampled_from([*fields, "no_such_field"]))
        fields[name] = data.draw(FIELDS)
    assert row.check(fields) == row._check_by_column(fields)


@pytest.mark.parametrize(
    ("profile", "code"), [(candidate, code) for candidate in (CSTF, GDW) for code in sorted(candidate.rows)]
)
def test_valid_row_takes_the_fast_path(profile: Profile, code: str) -> None:
    row = profile.rows[code]
    assert row_pattern(row.layout, "~").fullmatch(row.line(plain_record(profile, code)))
    assert row._is_valid(plain_record(profile, code))


def table_row(column: Column) -> RowFormat:
    record_type = Column("record_type", "F", 3, 0, "M", None, key=False)
    syntax = CSTF.syntax
    assert isinstance(syntax, Syntax)
    return RowFormat(RecordLayout("XXA", (record_type, column), (), ""), syntax)


@pytest.mark.parametrize("use", ["M", "O"])
@pytest.mark.parametrize("value", ["", " ", "a", "ab", "abc", "A", "B~", "12", "0.5", "1"])
@pytest.mark.parametrize("kind", ["X", "F", "N", "L"])
@pytest.mark.parametrize("values", [None, ["a", "ab"], ["1", "0.5", ""], ["too long for it"], ["a~b"]])
def test_value_list_and_column_format_are_checked_independently(
    use: str, value: str, kind: str, values: list[str] | None
) -> None:
    listed = ValueList("things", frozenset(values), closed=True) if values is not None else None
    column = Column("thing", kind, 2, 1 if kind == "N" else 0, use, listed, key=False)  # type: ignore[arg-type]
    row = table_row(column)
    fields, errors = row.read(f"XXA~{value}", 7)
    assert (fields, [(error.code, error.column) for error in errors]) == read_by_column(row, f"XXA~{value}")


def test_row_pattern_does_not_match_a_delimiter_in_a_value() -> None:
    for profile in (CSTF, GDW):
        for code, row in profile.rows.items():
            pattern = row_pattern(row.layout, "~")
            assert pattern.fullmatch("~".join([row.layout.code, *["~"] * (row.width - 1)])) is None, code
            assert re.compile(pattern).groups == sum(column.kept for column in row.layout.columns)
