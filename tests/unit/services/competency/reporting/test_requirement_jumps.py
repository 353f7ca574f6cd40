"""More staff need more training, and nobody has to confirm that."""

from datetime import UTC, datetime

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


@pytest.mark.parametrize(("settled", "is_jump"), [({"fire": "1"}, False), ({"resuscitation": "1"}, True)])
def test_answer_to_a_change_of_the_catalogue_accepts_the_jump_of_its_own_subject(settled, is_jump):
    usual, fallen = census(200, 200), census(200, 0)
    findings = update_findings([], usual, fallen, fallen, NOW)
    answered = replace(census(200, 100), settled=settled)
    assert bool(update_findings(findings, fallen, answered, answered, NOW)) == is_jump
    assert bool(update_findings([], fallen, answered, answered, NOW)) == is_jump
