"""How held, approved and undone repairs carry over from one check to the next."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from services.outbound.model.drift import Difference, DifferenceCode, Drift, EditedValue, join_names
from services.outbound.rules.reconciliation.tracking import track

NOW = datetime(2026, 3, 3, 2, tzinfo=UTC)
PENDING = Drift("1", DifferenceCode.ACCOUNT_PENDING)


def make_edit(**edits):
    values = tuple(EditedValue(name, value, "from ESR") for name, value in edits.items())
    return Drift("1", DifferenceCode.ACCOUNT_CHANGED, reference=join_names(values), values=values)


EDIT = make_edit(last_name="Edited")


def follow(state, found, before=EDIT, *, is_approved=False):
    current = track({before.id: Difference(before, state, NOW, is_approved)}, found, NOW + timedelta(days=1), 2)
    return [(item.drift, item.state, item.is_approved) for item in current.values()]


@pytest.mark.parametrize("state", ["held", "returned"])
def test_decision_about_an_edit_outlasts_an_edit_to_another_field(state):
    wider = make_edit(last_name="Edited", email="edited@trust.example")
    assert follow(state, [wider]) == [(wider, state, False)]


@pytest.mark.parametrize("state", ["held", "returned"])
def test_edit_is_remembered_only_while_a_pending_update_hides_it(state):
    assert follow(state, [PENDING]) == [(EDIT, state, False)]
    assert follow(state, []) == []


def test_approval_does_not_cover_a_value_that_was_edited_again():
    again = make_edit(last_name="Again")
    assert follow("found", [EDIT], is_approved=True) == [(EDIT, "found", True)]
    assert follow("found", [again], is_approved=True) == [(again, "held", False)]


def test_approval_still_covers_an_edit_of_which_a_part_has_gone():
    wider = make_edit(last_name="Edited", email="edited@trust.example")
    assert follow("found", [EDIT], wider, is_approved=True) == [(EDIT, "found", True)]


def test_undo_waits_although_nothing_differs():
    assert follow("undoing", []) == [(EDIT, "undoing", False)]


def test_undo_is_not_needed_once_the_edit_is_back():
    assert follow("undoing", [EDIT]) == [(EDIT, "returned", False)]


def test_edit_that_returns_after_its_repair_loses_its_approval():
    assert follow("queued", [EDIT], is_approved=True) == [(EDIT, "returned", False)]


def test_held_repair_is_not_watched_again_when_its_details_change():
    back = Drift("1", DifferenceCode.COMPLETION_BACK, "certification", "FIRE", "2026-01-05")
    suspended = replace(back, is_suspended=True)
    assert follow("held", [suspended], back) == [(suspended, "held", False)]


def follow_rejected(before, *found):
    current = track({before.id: Difference(before, "held", NOW, is_rejected=True)}, found, NOW, 2)
    return [(item.drift, "rejected" if item.is_rejected else item.state) for item in current.values()]


def test_rejected_edit_is_kept_apart_from_other_fields():
    other = make_edit(email="edited@trust.example")
    both = make_edit(last_name="Edited", email="edited@trust.example")
    assert follow_rejected(EDIT, both) == [(EDIT, "rejected"), (other, "found")]
    assert follow_rejected(both, EDIT) == [(EDIT, "rejected")]


def test_rejection_ends_when_the_value_is_edited_again():
    again = make_edit(last_name="Again")
    assert follow_rejected(EDIT, again) == [(again, "held")]


def test_rejection_outlasts_a_suspension_and_a_changed_idnumber():
    missing = Drift("1", DifferenceCode.COPY_MISSING, "certification", "FIRE", "2026-01-05")
    suspended = replace(missing, is_suspended=True)
    renamed = Drift("1", DifferenceCode.IDNUMBER_CHANGED)
    assert follow_rejected(missing, suspended) == [(suspended, "rejected")]
    assert follow_rejected(missing, renamed) == [(renamed, "found"), (missing, "rejected")]


@pytest.mark.parametrize("code", ["account-changed", "job-changed", "job-missing", "job-left-over", "copy-purged"])
@pytest.mark.parametrize("decision", [{}, {"is_rejected": True}, {"is_accepted": True}])
def test_only_what_is_settled_is_remembered_while_someone_is_away(code, decision):
    drift = Drift("1", DifferenceCode(code))
    previous = {drift.id: Difference(drift, "held", NOW, **decision)}
    assert track(previous, [], NOW, 2, dormant={"1"}) == (previous if decision else {})
    assert track(previous, [], NOW, 2, dormant={"2"}) == {}
