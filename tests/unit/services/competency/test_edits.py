"""The merge of edits, for mappings and for requirements."""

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
    for key in {*old, *new, *theirs}:
        assert merged.get(key) == (theirs if old.get(key) == new.get(key) else new).get(key)


@given(DOCUMENTS, DOCUMENTS, DOCUMENTS)
def test_without_a_conflict_no_edit_of_the_other_author_is_lost(base, edited, current):
    merged = LAYOUT.split(LAYOUT.merge(base, edited, current))
    if not LAYOUT.list_conflicts(LAYOUT.list_edits(base, edited), current):
        old, theirs = LAYOUT.split(base), LAYOUT.split(current)
        assert all(merged.get(key) == theirs.get(key) for key in {*old, *theirs} if old.get(key) != theirs.get(key))


def test_two_authors_who_start_from_the_default_subjects_both_keep_their_edit():
    layout = build_layout(ComplianceSettings())
    first, *others = layout.spell_out({})["rules"]
    added = {"competence_id": "9", "job_roles": ["Porter"]}
    assert layout.merge({}, {"rules": others}, {"rules": [first, *others, added]}) == {"rules": [*others, added]}


def test_a_removed_subject_stays_if_the_other_author_requires_it():
    base = {"subjects": [{"key": "drill", "levels": [{"any_of": ["9"]}]}], "rules": [{"subject": "fire_safety"}]}
    required = base | {"rules": [*base["rules"], {"subject": "drill"}]}
    assert build_layout(ComplianceSettings()).merge(base, required, {"rules": base["rules"]}) == required
