"""Comparing completions that ESR confirmed with the contents of its next full file."""

from datetime import date, timedelta

from hypothesis import given
from hypothesis import strategies as st

from services.competency.training.full_file_check.compare import (
    ConfirmedCompletion,
    ElementInFile,
    compare,
    identify_competence,
)
from services.competency.training.translation.catalogue import Catalogue, Definition
from services.competency.training.translation.training_records import Element

FULL = 20260310_00000009
DAY, UNTIL = date(2026, 3, 3), date(2028, 3, 3)


def confirmed(
    element: str = "12000101", day: date = DAY, until: date | None = UNTIL, competence: str = "100"
) -> ConfirmedCompletion:
    ends = until.isoformat() if until else ""
    return ConfirmedCompletion("9000001", f"k{element}", f"L999-{element}", competence, day.isoformat(), ends, element)


def in_file(
    element: str = "12000101",
    day: date | None = DAY,
    until: date | None = UNTIL,
    competence: str = "100",
    file_no: int = FULL,
    **overrides: str,
) -> ElementInFile:
    kind = {"competency_type": "PERSONAL", "competency_name": "NHS|CSTF|Fire|"} | overrides
    parsed = Element(competency_element_id=element, competence_id=competence, date_from=day, date_to=until, **kind)
    return ElementInFile(file_no, parsed)


def kinds(completion: ConfirmedCompletion, *elements: ElementInFile) -> list[tuple[str, str]]:
    return [(item.kind, item.held) for item in compare([completion], elements, FULL)]


def test_matching_element_is_not_a_difference() -> None:
    assert kinds(confirmed(), in_file()) == []


def test_element_with_only_a_name_matches_a_completion_without_an_element_id() -> None:
    catalogue = Catalogue({"100": Definition(competence_id="100", competence_name="NHS|CSTF|Fire|", date_from=DAY)})
    element = identify_competence(in_file(competence="").element, catalogue)

    assert kinds(confirmed(element=""), ElementInFile(FULL, element)) == []


def test_completion_absent_from_the_full_file_is_missing() -> None:
    assert kinds(confirmed()) == [("missing", "")]


def test_element_only_in_an_older_file_is_missing() -> None:
    assert kinds(confirmed(), in_file(file_no=FULL - 1)) == [("missing", "")]


def test_element_in_a_later_file_is_present() -> None:
    assert kinds(confirmed(), in_file(file_no=FULL + 1)) == []


def test_a_requirement_of_a_post_is_not_an_achievement() -> None:
    assert kinds(confirmed(), in_file(competency_type="REQUIREMENT")) == [("missing", "")]


def test_element_with_another_id_matches_by_competence_and_date() -> None:
    assert kinds(confirmed("12000101"), in_file("777")) == []


def test_another_competence_on_that_day_does_not_count() -> None:
    assert kinds(confirmed("12000101"), in_file("777", competence="200")) == [("missing", "")]


def test_different_date_is_reported_with_the_esr_values() -> None:
    differences = kinds(confirmed(), in_file(day=DAY + timedelta(days=1)))
    assert differences == [("other_day", "element 12000101, 2026-03-04 to 2028-03-03")]


def test_different_expiry_is_reported_with_the_esr_values() -> None:
    assert kinds(confirmed(), in_file(until=None)) == [("other_expiry", "element 12000101, 2026-03-03 to no end date")]


def test_expiry_is_not_compared_if_none_was_sent() -> None:
    assert kinds(confirmed(until=None), in_file()) == []


def test_element_with_the_sent_expiry_is_preferred() -> None:
    assert kinds(confirmed("1"), in_file("2", until=None), in_file("3")) == []


@given(
    st.lists(st.tuples(st.integers(0, 5), st.integers(0, 3), st.integers(0, 2)), max_size=6),
    st.sets(st.integers(0, 5), max_size=6),
)
def test_exactly_the_absent_items_are_reported_once_each(said: list[tuple[int, int, int]], left_out: set[int]) -> None:
    confirmations = [
        confirmed(str(index), DAY + timedelta(days=day), None, f"c{index}") for index, (_, day, _) in enumerate(said)
    ]
    elements = [
        in_file(str(index), DAY + timedelta(days=day), None, f"c{index}")
        for index, (_, day, _) in enumerate(said)
        if index not in left_out
    ]
    differences = compare(confirmations, elements, FULL)
    assert [item.confirmed.reference for item in differences] == [
        item.reference for index, item in enumerate(confirmations) if index in left_out
    ]
    assert all(item.kind == "missing" for item in differences)
