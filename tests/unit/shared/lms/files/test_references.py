"""Which rows under one reference are corrections."""

import pytest

from shared.lms.files.references import ReferencedRow, find_corrections


def make_rows(*texts):
    return [ReferencedRow(*text.split(), line) for line, text in enumerate(texts, start=2)]


def find(earlier, later):
    return [old.line for old in find_corrections(make_rows(*earlier), make_rows(*later), len(later))]


@pytest.mark.parametrize("later", ["c1 bob fire monday", "c1 ann resus monday"])
def test_another_person_or_course_corrects_a_row(later):
    assert find(["c1 ann fire monday"], [later]) == [2]


@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        (["c1 ann fire monday"], ["c1 bob resus monday"]),
        (["c1 ann fire monday"], ["c1 bob fire tuesday"]),
        (["c1 ann fire monday"], ["c2 bob fire monday"]),
        (["s9 ann fire monday"], ["s9 ann fire monday", "s9 bob fire monday"]),
        (["s9 ann fire monday", "s9 cat fire monday"], ["s9 bob fire monday"]),
        (["1 ann fire monday"], ["1 bob fire monday"]),
        ([f"r{row} am{row} fire monday" for row in "123"], [f"r{row} pm{row} fire monday" for row in "123"]),
        ([f"c7{day} ann fire {day}" for day in "1234"], [f"c7{day} ann fire2 {day}" for day in "1234"]),
    ],
    ids=["both", "time", "reference", "repeated", "session", "row number", "numbered sheets", "renamed course"],
)
def test_rows_that_only_share_a_reference_all_count(earlier, later):
    assert find(earlier, later) == []


def test_whole_class_may_be_moved_to_the_right_course():
    earlier, later = ([f"c7{row} p{row} {course} monday" for row in "1234"] for course in ("fire", "resus"))
    assert find(earlier, later) == [2, 3, 4, 5]
