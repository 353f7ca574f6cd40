"""A board is told when the denominator moves."""

from datetime import date

from services.competency.reporting.board.month_notes import describe_change
from services.competency.reporting.board.series import Month, MonthFigure


def make_month(required, *keys):
    return Month(date(2026, 5, 31), "stored", dict.fromkeys(("", *keys), MonthFigure(0, 0, required)))


def test_a_jump_and_a_lost_subject_are_named_but_ordinary_turnover_is_not():
    before, titles = make_month(1000, "fire", "resus", "resus:2"), {"resus": "Resuscitation"}
    assert list(describe_change(before, make_month(901, "fire", "resus", "resus:2"), titles)) == []
    assert list(describe_change(before, make_month(900, "fire"), titles)) == [
        "The number of requirements has gone from 1,000 in May to 900.",
        "Counted in May, but for nobody now: Resuscitation.",
    ]
