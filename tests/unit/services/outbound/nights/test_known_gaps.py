"""The shortest histories in which outbound's rules still break a promise."""

import pytest

from tests.unit.services.outbound.nights.test_nights import Nights

KNOWN_GAPS = {
    "a plan does not apply the daily limit": [("leave", "12", -1)],
    "an update overwrites an edit that no reconciliation has seen, unannounced": [
        ("edit_account", "1", "last_name", "a"),
        ("correct_details", "1", "email", "a"),
    ],
    "news about a job overwrites an edit whose repair is on hold": [
        ("edit_account", "12", "job", "a"),
        ("run_night",),
        ("leave", "1", 1),
        ("roll_back_a_night",),
    ],
    "a rollback restores the bridge's value, not the edit whose repair is on hold": [
        ("edit_account", "12", "email", "a"),
        ("run_night",),
        ("correct_details", "1", "email", "b"),
        ("roll_back_a_night",),
    ],
    "a rejected repair is forgotten while the account is suspended": [
        ("edit_account", "12", "email", "a"),
        ("run_night",),
        ("decide", 1, "rejected", ""),
        ("edit_account", "12", "suspended", "a"),
        ("run_night",),
        ("edit_account", "1", "suspended", "a"),
    ],
    "after a rollback, a rehire whom a restore suspends is not noticed": [
        ("leave", "1", -1),
        ("run_night",),
        ("back_up",),
        ("hire", "1"),
        ("run_night",),
        ("correct_details", "1", "email", "a"),
        ("roll_back_a_night",),
        ("restore",),
    ],
    "a job that a restore brought back is not noticed": [
        ("correct_details", "1", "assignment", "b"),
        ("run_night",),
        ("restore",),
    ],
    "undoing a repair brings back a job that ESR has since removed": [
        ("edit_account", "1", "job", "a"),
        ("run_night",),
        ("decide", 1, "approved", ""),
        ("run_night",),
        ("correct_details", "1", "assignment", "b"),
        ("undo_repairs",),
    ],
    "a leaver's deleted account that a restore brought back is not noticed": [
        ("leave", "1", -1),
        ("edit_account", "1", "deleted", "a"),
        ("run_night",),
        ("restore",),
    ],
    "an account whose creation was not confirmed stays open when the person leaves": [
        ("hire", "5"),
        ("run_night_with_outage", 0, True),
        ("leave", "5", -1),
    ],
    "an account whose suspension was not confirmed stays closed when the person returns": [
        ("leave", "1", -1),
        ("run_night_with_outage", 1, True),
        ("hire", "1"),
    ],
    "a redated copy is not noticed once the original is written again": [
        ("edit_copies", "1", "redate"),
        ("train_in_esr", "1", "FIRE", "2026-01-05", "b"),
    ],
}


def play(steps, **options):
    machine = Nights(**options)
    for name, *arguments in (("go_live", "12"), *steps, ("run_night",)):
        getattr(machine, name)(*arguments)


@pytest.mark.parametrize("name", KNOWN_GAPS)
def test_random_histories_get_past_the_gap(name):
    play(KNOWN_GAPS[name])


@pytest.mark.xfail(raises=AssertionError, reason="known gap")
@pytest.mark.parametrize("name", KNOWN_GAPS)
def test_promise_is_kept(name):
    play(KNOWN_GAPS[name], has_excuses=False)
