"""Dates and times as people, spreadsheets and learning management systems write them."""

from datetime import date, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.formats.parsing.dates import detect_date_order, parse_datetime

DAY = datetime(2026, 3, 2)  # noqa: DTZ001
AFTERNOON = datetime(2026, 3, 2, 14, 22)  # noqa: DTZ001


@pytest.mark.parametrize(
    "said",
    [
        "02/03/2026", "2/3/2026", "2-3-2026", "02.03.2026", "02/03/26", "2026-03-02", "2026/3/2", "20260302",
        "2 March 2026", "2nd of March, 2026", "02 Mar 2026", "2-Mar-26", "Mon 2 Mar 2026", "Monday, 2 March 2026",
        "March 2, 2026", "2\u00a0March 2026", "46083",
    ],
)  # fmt: skip
def test_a_day_in_every_usual_form_is_that_day(said: str) -> None:
    assert parse_datetime(said) == DAY


@pytest.mark.parametrize(
    "said",
    [
        "Monday, 2 March 2026, 2:22 PM", "2 March 2026 at 14:22", "02/03/2026 14:22", "2026-03-02 14:22:00",
        "2 Mar 2026, 2.22 p.m.", "2026-03-02T14:22:00.000", "2 March 2026, 2:22\u202fpm", "46083.598611111",
    ],
)  # fmt: skip
def test_time_next_to_the_date_is_parsed(said: str) -> None:
    assert parse_datetime(said) == AFTERNOON


@pytest.mark.parametrize(
    "said",
    ["31/02/2026", "13/13/2026", "02/13/2026", "2 März 2026", "2 Ma 2026", "2026", "1234", "soon", "02/03-2026",
     "2 March 2026, 14:22 PM", "2 March 2026 25:00", "٠٢/٠٣/٢٠٢٦", "V-2/3/2026", ""],
)  # fmt: skip
def test_invalid_date_parses_to_none(said: str) -> None:
    assert parse_datetime(said) is None


@pytest.mark.parametrize(
    ("said", "year", "born"), [("61", 2061, 1961), ("70", 1970, 1970), ("29", 2029, 2029), ("30", 2030, 1930)]
)
def test_a_year_of_two_digits_follows_a_rule(said: str, year: int, born: int) -> None:
    text = f"04/05/{said}"
    assert (parse_datetime(text), parse_datetime(text, birth=True)) == (datetime(year, 5, 4), datetime(born, 5, 4))  # noqa: DTZ001


@given(day=st.dates(min_value=date(1930, 1, 1), max_value=date(2069, 12, 31)))
def test_a_day_written_in_any_form_is_read_as_itself(day: date) -> None:
    for form in ("%d/%m/%Y", "%A, %d %B %Y, %I:%M %p", "%d %b %Y", "%Y-%m-%d", "%B %d, %Y"):
        parsed = parse_datetime(day.strftime(form))
        assert parsed is not None
        assert parsed.date() == day


def test_date_order_is_detected_when_unambiguous() -> None:
    texts = ["31/01/2026", "01/31/2026", "1/2/2026", "2026-01-31", "13/13/2026", "soon"]
    assert [detect_date_order(text) for text in texts] == ["day", "month", None, None, None, None]
