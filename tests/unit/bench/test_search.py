"""How the list and search benchmark reports its results."""

import pytest

from bench.search.report import BEGIN, END, Results, format_summary, format_table, replace_section
from bench.search.timing import QueryTiming, percentile

RESULTS = Results(
    1_000, 5_000, "18", 0.5, [QueryTiming("letters", "open", 2.04, 9.0), QueryTiming("letters", "all", 300.0, 1_234.5)]
)


@pytest.mark.parametrize(("number", "place"), [(1, 1), (2, 2), (20, 19), (40, 38), (100, 95)])
def test_percentile_uses_the_nearest_rank(number: int, place: int) -> None:
    assert percentile([float(value) for value in range(number, 0, -1)]) == place


def test_table_counts_goals_met_and_highlights_misses() -> None:
    markdown = format_table(RESULTS)
    assert "1 of 2 are within the goal of 300 ms" in markdown
    assert markdown.splitlines()[-2:] == ["| letters | open | 2.0 | 9.0 |", "| letters | all | **300** | **1234** |"]


def test_summary_gives_the_slowest_query_and_no_goal() -> None:
    summary = format_summary(RESULTS)
    assert "the slowest of 2 lists, searches and pages took 300 ms" in summary
    assert "goal" not in summary


def test_table_replaces_the_text_between_its_markers() -> None:
    document = f"before\n{BEGIN}\nold\n{END}\nafter\n"
    once = replace_section(document, "new\n")
    assert once == f"before\n{BEGIN}\n\nnew\n\n{END}\nafter\n"
    assert replace_section(once, "new\n") == once


def test_a_document_without_the_marks_is_left_alone() -> None:
    with pytest.raises(SystemExit, match="no markers"):
        replace_section("nothing here", "new")
