"""Reading decisions about account matches from a spreadsheet."""

import pytest

from shared.errors import DecisionError
from shared.sheets.match_sheet import read_decisions

HEADINGS = "Person ID,LMS ID,Decision\n"


def test_decisions_are_read_as_people_and_spreadsheets_write_them():
    text = "Matches\n\ndecision;person id;Note;LMS-ID\n Link ;9000001.0;;17.0\n;9000001;;18\nNEW;2;;4\nnew;2;;5\n"
    decisions = read_decisions(text.encode("utf-16"))
    assert [(item.person_id, item.decision, item.lms_id) for item in decisions] == [
        ("id:9000001", "link", "17"),
        ("id:2", "new", ""),
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (HEADINGS + "1,17,link\n1,18,link\n", "row 3: row 2 has a different decision"),
        (HEADINGS + "1,17,yes\n2,,link\n", "row 2: 'Decision' must be .*; row 3: 'LMS ID' must have an ID"),
        (HEADINGS + "1,17,\n", "enter 'link' or 'new'"),
        (HEADINGS + "1,17\n", "row 2: it has 2 cells"),
        ("Person ID,Decision\n1,new\n", "missing 'LMS ID'"),
    ],
)
def test_file_with_a_problem_decides_nothing(text, message):
    with pytest.raises(DecisionError, match=message):
        read_decisions(text.encode())
