"""The merge of edits, for mappings and for requirements."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.reporting.requirement_editing.rules import build_layout
from services.competency.training.mappings.rules import LAYOUT
from shared.config.compliance import ComplianceSettings

ROWS = st.fixed_dictionaries(
    {"competence_id": st.sampled_from("123"), "certification": st.sampled_from("ABC")},
    optional={"direction": st.sampled_from(["to-lms", "to-esr"])},
)
DOCUMENTS = st.fixed_dictionaries(
    {},
    optional={
        "mappings": st.lists(ROWS, min_size=1, max_size=4),
        "for_esr": st.lists(st.sampled_from("123"), min_size=1, unique=True),
        "dates": st.fixed_dictionaries({"day": st.just("day-before")}, optional={"same_within_days": st.just(3)}),
    },
)


@given(DOCUMENTS, DOCUMENTS, DOCUMENTS)
def test_a_merge_has_each_edit_and_leaves_every_other_rule(base, edited, current):
    old, new, theirs = map(LAYOUT.split, (base, edited, current))
    merged = LAYOUT.split(LAYOUT.merge(base, edited, current))
    conflicts = LAYOUT.list_conflicts(LAYOUT.follow_edits(base, edited, current), current)
    overruled = {key for edit in conflicts for key in edit.moved_to}
    assert not overruled & set(merged)
    for key in {*old, *new, *theirs} - overruled:
        assert merged.get(key) == (theirs if old.get(key) == new.get(key) else new).get(key)


@given(DOCUMENTS, DOCUMENTS, DOCUMENTS)
def test_without_a_conflict_no_edit_of_the_other_author_is_lost(base, edited, current):
    merged = LAYOUT.split(LAYOUT.merge(base, edited, current))
    if not LAYOUT.list_conflicts(LAYOUT.follow_edits(base, edited, current), current):
        old, theirs = LAYOUT.split(base), LAYOUT.split(current)
        assert all(merged.get(key) == theirs.get(key) for key in {*old, *theirs} if old.get(key) != theirs.get(key))


@pytest.mark.parametrize("moved", [{"certification": "B"}, {"competence_id": "2"}])
@pytest.mark.parametrize("mine", [None, {"direction": "to-lms"}, {"certification": "C"}])
def test_a_rule_that_the_other_author_has_given_another_key_is_still_the_same_rule(moved, mine):
    row, other = {"competence_id": "1", "certification": "A"}, {"competence_id": "9", "certification": "Z"}
    base, current = {"mappings": [other, row]}, {"mappings": [other, row | moved]}
    edited = {"mappings": [other, row | mine] if mine else [other]}
    assert LAYOUT.list_conflicts(LAYOUT.follow_edits(base, edited, current), current)
    assert LAYOUT.merge(base, edited, current) == edited


def test_two_authors_who_start_from_the_default_subjects_both_keep_their_edit():
    layout = build_layout(ComplianceSettings())
    first, *others = layout.spell_out({})["rules"]
    added = {"competence_id": "9", "job_roles": ["Porter"]}
    assert layout.merge({}, {"rules": others}, {"rules": [first, *others, added]}) == {"rules": [*others, added]}


def test_a_removed_subject_stays_if_the_other_author_requires_it():
    base = {"subjects": [{"key": "drill", "levels": [{"any_of": ["9"]}]}], "rules": [{"subject": "fire_safety"}]}
    required = base | {"rules": [*base["rules"], {"subject": "drill"}]}
    assert build_layout(ComplianceSettings()).merge(base, required, {"rules": base["rules"]}) == required
