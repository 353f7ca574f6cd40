"""Which changes go ahead, which wait, and what an operator's decision covers."""

from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from services.outbound.model.holds import ALL_GROUPS, HeldChange, Hold, HoldKind
from services.outbound.rules.holds.admission import (
    apply_decisions,
    apply_limits,
    apply_verdict,
    choose_changes,
    compute_suspension_limit,
)
from shared.config.accounts import AccountPolicy
from shared.errors import DecisionError

NOW = datetime(2026, 3, 3, 2, tzinfo=UTC)
TOMORROW = NOW + timedelta(days=1)


def make_changes(people, state="new", fingerprint="2026-03-01"):
    return [HeldChange(f"{person}/key", str(person), fingerprint, state=state) for person in people]


def store(people, state):
    return {change.key: replace(change, since=NOW) for change in make_changes(people, state)}


def list_states(proposed, stored, limit=10, used=(), **group_limits):
    changes = apply_decisions(proposed, stored, TOMORROW)
    judged = apply_limits(changes.values(), {ALL_GROUPS: limit} | group_limits, Counter(used))
    return [change.state for change in (changes | {change.key: change for change in judged}).values()]


def make_group(name, people, **details):
    return [replace(change, group=name, **details) for change in make_changes(people)]


@pytest.mark.parametrize(
    ("due", "earlier_today", "accounts", "expected"),
    [
        (20, 0, 1_000, {"approved"}),
        (21, 0, 1_000, {"held"}),
        (11, 10, 1_000, {"held"}),
        (5, 0, 10, {"approved"}),
        (6, 0, 10, {"held"}),
        (0, 500, 10, set()),
    ],
)
def test_two_percent_or_a_few_are_suspended_without_approval(due, earlier_today, accounts, expected):
    allowance = compute_suspension_limit(AccountPolicy(), accounts) - earlier_today
    assert set(list_states(make_changes(range(due)), {}, allowance)) == expected


def test_group_over_its_limit_holds_no_other_back():
    proposed = make_group("fire", "abc") + make_group("resus", "de")
    assert list_states(proposed, {}, 4, fire=2, resus=2) == ["held"] * 3 + ["approved"] * 2
    assert list_states(proposed, {}, 4, fire=3, resus=2) == ["held"] * 5
    assert list_states(proposed, {}, 9, {"resus": 1}, fire=3, resus=2) == ["approved"] * 3 + ["held"] * 2


def test_accident_in_several_groups_also_holds_the_group_with_a_high_limit():
    proposed = make_group("fire", "abc") + make_group("resus", "def") + make_group("data", "ghi")
    assert set(list_states(proposed, {}, 5, fire=2, resus=2, data=3)) == {"held"}


def test_uncounted_changes_use_no_limit_but_wait_with_their_group():
    starters = make_group("fire", "xyz", is_counted=False)
    assert set(list_states(make_group("fire", "ab") + starters, {}, fire=2)) == {"approved"}
    assert set(list_states(make_group("fire", "abc") + starters, {}, fire=2)) == {"held"}


def test_another_value_in_a_surge_is_judged_afresh():
    assert list_states(make_group("fire", "a", fingerprint="other"), store("a", "rejected")) == ["approved"]


def test_change_that_always_needs_approval_is_held_within_the_limit():
    assert list_states(make_changes("a", "held"), {}) == ["held"]


@pytest.mark.parametrize("state", ["held", "rejected"])
def test_waiting_changes_stay_when_the_list_shrinks_and_a_day_passes(state):
    assert apply_decisions(make_changes("a"), store("abc", state), TOMORROW) == store("a", state)


@pytest.mark.parametrize(("state", "expected"), [("held", "held"), ("rejected", "approved"), ("approved", "approved")])
def test_only_undecided_changes_count_towards_the_limit(state, expected):
    assert list_states(make_changes("abc"), store("ab", state), 2) == [state, state, expected]


@pytest.mark.parametrize("state", ["held", "rejected", "approved"])
def test_change_is_held_again_when_its_fingerprint_changes(state):
    assert list_states(make_changes("a", fingerprint="2026-03-02"), store("a", state)) == ["held"]


def test_advance_approval_waits_for_its_day_and_then_ignores_the_limit():
    assert list_states(make_changes("a", "upcoming"), store("a", "scheduled")) == ["scheduled"]
    assert list_states(make_changes("a"), store("a", "scheduled"), 0) == ["approved"]


def test_advance_approval_lapses_when_the_leaving_date_changes():
    assert list_states(make_changes("a", "upcoming", "2026-04-01"), store("a", "scheduled")) == []
    assert list_states(make_changes("a", "new", "2026-02-01"), store("a", "scheduled"), 0) == ["held"]


def test_held_change_that_is_no_longer_due_leaves_the_hold():
    assert list_states(make_changes("a", "upcoming"), store("a", "held")) == []


@pytest.mark.parametrize("state", ["held", "rejected", "scheduled"])
def test_change_whose_file_is_still_arriving_stays_as_it_was(state):
    assert apply_decisions(make_changes("ab", "unsettled", "other"), store("a", state), TOMORROW) == store("a", state)


SHOWN = make_changes("abc", "held")
DIGESTS = {change.digest for change in SHOWN}


def test_decision_covers_neither_newcomers_nor_changes_that_have_changed():
    hold = Hold(HoldKind.SUSPENSIONS, [SHOWN[0], *make_changes("b", "held", "other"), *make_changes("d", "held")])
    assert choose_changes(hold, DIGESTS, "approve") == SHOWN[:1]
    assert hold.checksum != Hold(HoldKind.SUSPENSIONS, SHOWN).checksum


def test_list_from_before_a_rejection_does_not_overrule_it():
    hold = Hold(HoldKind.SUSPENSIONS, [replace(SHOWN[0], state="rejected"), *SHOWN[1:]])
    assert choose_changes(hold, DIGESTS, "approve") == SHOWN[1:]


def test_decision_can_be_narrowed_by_person_or_key():
    assert choose_changes(Hold(HoldKind.SUSPENSIONS, SHOWN), DIGESTS, "approve", ["a", "c/key"]) == [SHOWN[0], SHOWN[2]]


@pytest.mark.parametrize(("people", "only", "message"), [("def", (), "none of the"), ("ad", ("a", "d"), "waits for d")])
def test_decision_about_what_was_not_shown_is_refused(people, only, message):
    with pytest.raises(DecisionError, match=message):
        choose_changes(Hold(HoldKind.SUSPENSIONS, make_changes(people, "held")), DIGESTS, "approve", only)


def test_approval_covers_a_rejected_change_only_by_name():
    first, second = make_changes("ab", "rejected")
    undecided = HeldChange("b/other", "b", "", state="held")
    hold = Hold(HoldKind.REPAIRS, [first, second, undecided])
    shown = {change.digest for change in hold.changes}
    assert choose_changes(hold, shown, "approve") == [undecided]
    assert choose_changes(hold, shown, "approve", ["a", "b"]) == [first, undecided]
    assert choose_changes(hold, shown, "approve", ["b/key"]) == [second]
    with pytest.raises(DecisionError, match="--only"):
        choose_changes(Hold(HoldKind.REPAIRS, [first]), shown, "approve")


def test_decision_can_be_narrowed_to_the_undecided_changes_of_a_group():
    changes = make_group("fire", "a") + make_group("fire", "b", state="rejected") + make_group("resus", "c")
    shown = {change.digest for change in changes}
    assert choose_changes(Hold(HoldKind.ESR_COMPLETIONS, changes), shown, "approve", ["fire"]) == changes[:1]


def test_rejection_in_advance_outlasts_the_approval_of_the_rest():
    day = Hold(HoldKind.UPCOMING_SUSPENSIONS, [*make_changes("a", "rejected"), *SHOWN[1:]], TOMORROW.date())
    decided = apply_verdict(day, [SHOWN[1]], "approve")
    assert {change.person_id: change.state for change in decided} == {"b": "scheduled", "c": "withheld"}
    for state in ("upcoming", "new"):
        assert list_states(make_changes("a", state), store("a", "rejected")) == ["rejected"]
