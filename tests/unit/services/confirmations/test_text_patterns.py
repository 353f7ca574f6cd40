"""ESR's texts form one group if they differ only in numbers, dates or names."""

from services.confirmations.text_patterns import find_pattern

GROUPS = [
    ["Person 17 left on 01-MAR-2026", "Person 9000002 left on 3 April 2026", "Person  8 left on 2026/03/01 00:00"],
    ["Ada Sampleton has no assignment", "O'Mock, Mrs. Zoë has no assignment", "van der Proef, Jan has no assignment"],
    ["PERSON SAMPLETON NOT FOUND", "PERSON MOCK-UP, ORLA NOT FOUND"],
    ["COMPETENCE 100 NOT FOUND"],
    ["Invalid Date From"],
    ["Invalid Date To"],
    ["unknown address ada@trust.example.", "unknown address o.mock@other.example."],
]


def test_texts_are_equal_within_a_group_and_differ_between_groups() -> None:
    patterns = [{find_pattern(text) for text in group} for group in GROUPS]
    assert [group for group in patterns if len(group) > 1] == []
    assert len(set().union(*patterns)) == len(GROUPS)
