"""A staff list's rows become the same posts, however they are sorted or spelt."""

import pytest

from shared.esr import load_profile
from shared.esr.reports.columns import ReportRow
from shared.esr.reports.posts import translate_rows
from shared.esr.translation.posts import divide_facts, find_source_gaps
from tests.support.profiles import LEAVING_ON_ASSIGNMENTS, load_example


def translate(*rows):
    return translate_rows(
        ReportRow(line, {"employee_number": str(line)} | values) for line, values in enumerate(rows, start=2)
    )


def list_branches(*paths):
    rows = [{f"level_{depth}": name for depth, name in enumerate(path.split(">"), 1) if name} for path in paths]
    return [[unit["organisation_id"] for unit in post.organisations] for post in translate(*rows)]


def test_a_ward_is_known_by_its_name_despite_padding_case_and_blank_levels():
    branches = list_branches("Trust>Medicine>Ward 7", "Trust>MEDICINE>Ward 7>ward 7", "Trust>>Ward 7")

    assert branches == [["trust", "medicine", "ward-7"], ["trust", "medicine", "ward-7"], ["trust", "ward-7"]]


def test_namesakes_stay_apart_but_one_misplaced_row_does_not_move_a_ward():
    medical, surgical = list_branches("Medicine>Admin", "Surgery>Admin")
    stray, *others = list_branches("Surgery>Ward 7", *["Medicine>Ward 7"] * 9)
    [nested] = list_branches("Estates>Works>Estates")

    assert len({medical[-1], surgical[-1], "admin"}) == 3
    assert stray[-1] != others[0][-1] == "ward-7"
    assert len(set(nested)) == 3


def test_levels_that_contradict_each_other_make_no_cycle():
    posts = translate({"level_1": "A", "level_2": "B"}, {"level_1": "B", "level_2": "A"})

    parents = {unit["organisation_id"]: unit["parent_organisation_id"] for post in posts for unit in post.organisations}
    assert parents == {"a": "", "b": "a"}


def test_rows_without_assignment_numbers_get_the_same_ids_in_any_order():
    main = {"employee_number": "0042", "organisation": "Ward 7", "primary": "Y"}
    bank = {"employee_number": "42", "organisation": "Bank", "primary": "N"}

    assert [post.assignment["assignment_id"] for post in translate(main, bank)] == ["42", "42-2"]
    assert [post.assignment["assignment_id"] for post in translate(bank, main, bank)] == ["42-2", "42", "42-2"]


def test_only_rows_that_disagree_about_an_assignment_are_rejected():
    row = {"employee_number": "42", "assignment_number": "42", "organisation": "Ward 7"}

    assert [post.faults for post in translate(row, row)] == [(), ()]
    assert [post.faults[0].code for post in translate(row, row | {"organisation": "Ward 8"})] == ["R115", "R115"]


@pytest.mark.parametrize(
    ("text", "status", "warnings"),
    [
        ("Maternity & Adoption", "SUSP_ASSIGN", 0),
        ("Suspend With Pay", "SUSP_ASSIGN", 0),
        ("Internal Secondment", "ACTIVE_ASSIGN", 0),
        ("Terminate Assignment", "TERM_ASSIGN", 0),
        ("Sabbatical", "ACTIVE_ASSIGN", 1),
    ],
)
def test_a_status_is_classified_and_its_text_dropped(text, status, warnings):
    [post] = translate({"status": text})

    assert (post.assignment["system_assignment_status"], len(post.faults)) == (status, warnings)
    assert text not in post.assignment.values()


def test_a_second_source_supplies_only_what_the_feed_lacks():
    partial = divide_facts(load_example(LEAVING_ON_ASSIGNMENTS).dialect)
    [gap] = find_source_gaps(load_profile("esr-cstf").dialect, None)

    assert divide_facts(load_example().dialect).added_facts is None
    assert "organisation_id" in partial.added_facts
    assert "system_assignment_status" not in partial.added_facts
    assert "each fact has one source" in gap.text


def test_a_row_whose_numbers_disagree_is_rejected_unless_the_trust_numbers_assignments_its_own_way():
    mistyped = translate({"assignment_number": "002"}, {"assignment_number": "3-2"}, {"assignment_number": "9"})
    unrelated = translate({"assignment_number": "77"}, {"assignment_number": "78"})

    assert [[fault.code for fault in post.faults] for post in mistyped] == [[], [], ["R115"]]
    assert [post.faults for post in unrelated] == [(), ()]
