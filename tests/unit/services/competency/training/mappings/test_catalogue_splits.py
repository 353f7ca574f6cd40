"""Courses that are merged, or split by subject or by staff."""

import pytest

from services.competency.training.mappings.catalogue_changes.model import Learners
from tests.support.competency.catalogue_site import (
    FIRE,
    SAFEGUARDING,
    STAFF,
    Site,
    describe_rows,
)


def test_split_and_merger_are_each_one_change_and_unrelated_changes_are_two():
    site = Site()
    site.add("ACUTE", "Fire in Acute Wards", range(25))
    site.add("HOME", "Staying Safe in Homes", range(25, 40))
    site.unassign("FIRE")
    site.add("CONF", "Conflict Resolution")
    assert site.check() == [["ACUTE", "HOME"], ["CONF"]]
    merged = Site()
    merged.add("DAY", "Fire and Friends Day", STAFF)
    for key in ("FIRE", "GAS"):
        merged.unassign(key)
    assert (merged.check(), merged.find("DAY").predecessors) == ([["DAY"]], ("FIRE", "GAS"))


@pytest.mark.parametrize("is_assigned_at_once", [True, False])
def test_each_part_of_a_combined_course_takes_over_its_own_subject(is_assigned_at_once):
    site = Site()
    site.add("DAY", "Induction Day", STAFF)
    for key in ("FIRE", "C0007"):
        site.unassign(key)
    site.check()
    site.mappings = site.answer("DAY", "replaces")
    site.check(days=100)

    site.edit("DAY", is_hidden=True)
    site.add("FIRE28", "Fire Safety 2028", STAFF)
    site.add("BASICS", "Back to Basics", STAFF if is_assigned_at_once else ())
    site.check()
    site.mappings = site.answer("FIRE28", "new")
    assert describe_rows(site.mappings, "FIRE28") == [(FIRE, "both", None, None)]
    site.check()
    site.learners["BASICS"] = Learners(list(STAFF), untrained=len(STAFF))
    assert (site.check(days=5), site.find("BASICS").competence_ids) == ([["BASICS"]], (SAFEGUARDING,))
    for answer in ("replaces", "new"):
        assert describe_rows(site.answer("BASICS", answer), "BASICS") == [(SAFEGUARDING, "both", None, None)]


def split_fire_by_staff(site):
    """The bridge then records everyone's training in both parts."""
    site.add("ACUTE", "Fire in Acute Wards", range(25))
    site.add("HOME", "Staying Safe in Homes", range(25, 40))
    site.unassign("FIRE")
    site.check()
    site.mappings = site.answer("HOME", "replaces", draft=site.answer("ACUTE", "replaces"))
    site.learners["ACUTE"] = site.learners["HOME"] = Learners(list(STAFF))
    assert site.check(days=100) == []


@pytest.mark.parametrize("part", ["ACUTE", "HOME"])
def test_one_part_of_a_split_is_not_the_successor_of_the_other(part):
    site = Site()
    split_fire_by_staff(site)
    site.edit(part, is_hidden=True)
    site.add("KYP", "Know Your Part", range(25, 40))
    assert (site.check(), site.find("KYP").predecessors) == ([["KYP"]], (part,))

    deleted = Site()
    split_fire_by_staff(deleted)
    del deleted.listed[part]
    assert deleted.check() == [[part]]


def merge_into_a_day(site, *, is_answered_first=False):
    """If the answer comes first, the two courses keep their mappings."""
    site.add("DAY", "Fire Safety and Safeguarding Adults Level 1", STAFF)
    if is_answered_first:
        site.check()
        site.mappings = site.answer("DAY", "replaces")
    for key in ("FIRE", "C0007"):
        site.unassign(key)
    site.check()
    if not is_answered_first:
        site.mappings = site.answer("DAY", "replaces")
    assert site.check(days=20) == []


@pytest.mark.parametrize("is_answered_first", [True, False])
@pytest.mark.parametrize("closing", ["hide", "unassign"])
@pytest.mark.parametrize("answer", ["replaces", "new"])
@pytest.mark.parametrize("order", [("FIRE28", "BASICS"), ("BASICS", "FIRE28")])
def test_split_by_subject_is_one_change_and_either_answer_gives_a_part_its_own(
    is_answered_first, closing, answer, order
):
    site = Site()
    merge_into_a_day(site, is_answered_first=is_answered_first)
    site.close("DAY", closing)
    site.add("FIRE28", "Fire Safety 2028", STAFF)
    site.add("BASICS", "Back to Basics", STAFF)
    assert site.check() == [["BASICS", "FIRE28"]]
    for key in order:
        competence = {"FIRE28": FIRE, "BASICS": SAFEGUARDING}[key]
        assert (site.find(key).predecessors, site.find(key).competence_ids) == (("DAY",), (competence,))
        site.mappings = site.answer(key, answer)
        assert describe_rows(site.mappings, key) == [(competence, "both", None, None)]
        site.check()
    del site.listed["DAY"]
    assert site.check() == []


def test_parts_that_name_every_subject_leave_no_learners_for_a_local_course():
    site = Site()
    merge_into_a_day(site)
    site.edit("DAY", is_hidden=True)
    for key, name in (("FIRE28", "Fire Safety 2028"), ("SGA", "Safeguarding Adults Level 1"), ("PARK", "Parking")):
        site.add(key, name, STAFF)
    assert site.check() == [["FIRE28", "SGA"]]


@pytest.mark.parametrize("is_answered_first", [True, False])
@pytest.mark.parametrize("closing", ["hide", "unassign"])
def test_combined_course_has_a_successor_which_replaces_nothing_older(is_answered_first, closing):
    site = Site()
    merge_into_a_day(site, is_answered_first=is_answered_first)
    site.close("DAY", closing)
    site.add("BASICS", "Back to Basics", STAFF)
    assert (site.check(), site.find("BASICS").predecessors) == ([["BASICS"]], ("DAY",))
    assert [row.combined for row in site.answer("BASICS", "replaces").mappings[-2:]] == [True, True]


@pytest.mark.parametrize("answer", ["replaces", "new"])
def test_part_that_is_settled_before_the_combined_course_closes_takes_its_subject(answer):
    site = Site()
    merge_into_a_day(site)
    site.add("FIRE28", "Fire Safety 2028")
    site.check()
    settled = site.answer("FIRE28", answer)
    assert describe_rows(settled, "FIRE28") == [(FIRE, "both", None, None)]
    assert describe_rows(settled, "DAY") == describe_rows(site.mappings, "DAY")


@pytest.mark.parametrize("answer", ["ACUTE replaces", "FIRE ended"])
def test_deleted_course_may_get_a_successor_after_its_answer(answer):
    site = Site()
    site.add("ACUTE", "Fire Safety (Hospital)", range(25))
    site.unassign("FIRE")
    del site.listed["FIRE"]
    site.check()
    site.mappings = site.answer(*answer.split())
    site.add("HOME", "Staying Safe in Homes", range(25, 40))
    site.check(days=10)
    assert (site.find("HOME").predecessors, site.find("HOME").is_asked) == (("FIRE",), True)
