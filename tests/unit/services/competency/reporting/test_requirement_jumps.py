"""More staff need more training, and nobody has to confirm that."""

from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace

from services.competency.reporting.requirement_changes.census import Census
from services.competency.reporting.requirement_changes.findings import allow_for_starters, update_findings

NOW = datetime(2026, 8, 5, 6, tzinfo=UTC)


def census(people, required):
    empty = {"titles": {}, "selectors": {}, "names": {}, "unusable": [], "lacking": set(), "undated": ""}
    return Census(counts={"fire": required}, people=people, day=NOW.date(), **empty)


@pytest.mark.parametrize(
    ("people", "required", "is_jump"), [(240, 140, False), (200, 140, True), (240, 200, True), (160, 60, True)]
)
def test_only_a_rise_that_starters_explain_is_no_jump(people, required, is_jump):
    after = census(people, required)
    before = allow_for_starters(census(200, 100), after)
    assert bool(update_findings([], before, after, after, NOW)) == is_jump


@pytest.mark.parametrize(("subject", "days", "is_jump"), [("fire", 14, False), ("fire", 61, True), ("resus", 0, True)])
def test_replaced_course_makes_no_jump_in_its_own_subject(subject, days, is_jump):
    usual, fallen = census(200, 200), census(200, 0)
    findings = update_findings([], usual, fallen, fallen, NOW)
    moving = replace(census(200, 100), handed_over={subject: NOW.date() - timedelta(days=days)})
    assert bool(update_findings(findings, fallen, moving, moving, NOW)) == is_jump
    assert bool(update_findings([], fallen, moving, moving, NOW)) == is_jump


@pytest.mark.parametrize(("required", "is_jump"), [(200, False), (0, True)])
def test_after_a_fortnight_only_a_rise_is_put_down_to_the_successor(required, is_jump):
    after = replace(census(200, required), handed_over={"fire": NOW.date() - timedelta(days=15)})
    assert bool(update_findings([], census(200, 100), after, after, NOW)) == is_jump
