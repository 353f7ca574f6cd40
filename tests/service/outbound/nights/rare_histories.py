"""Histories that random ones seldom reach."""

import pytest
from tests.unit.services.outbound.nights.test_nights import Nights

RARE_HISTORIES = {
    "a plan applies the daily limit": [("leave", "12", -1)],
    "a plan shows an edit that no reconciliation has seen and that an update overwrites": [
        ("edit_account", "1", "last_name", "a"),
        ("correct_details", "1", "email", "a"),
    ],
    "a rollback restores an edit whose repair is on hold": [
        ("edit_account", "12", "email", "a"),
        ("run_night",),
        ("correct_details", "1", "email", "b"),
        ("roll_back_a_night",),
    ],
    "after a rollback, a rehire whom a restore suspends is noticed": [
        ("leave", "1", -1),
        ("run_night",),
        ("back_up",),
        ("hire", "1"),
        ("run_night",),
        ("correct_details", "1", "email", "a"),
        ("roll_back_a_night",),
        ("restore",),
    ],
    "a rehire whose suspension was not confirmed is noticed": [
        ("leave", "1", -1),
        ("run_night_with_outage", 1, True),
        ("hire", "1"),
    ],
    "a redated copy is noticed once the original is written again": [
        ("edit_copies", "1", "redate"),
        ("train_in_esr", "1", "FIRE", "2026-01-05", "b"),
    ],
    "a rollback restores an address that was entered in place of a stand-in": [
        ("merge_or_undo", "12"),
        ("run_night",),
        ("merge_or_undo", "12"),
        ("edit_account", "1", "email", "a"),
        ("roll_back_a_night",),
    ],
    "a rejected repair outlasts a suspension by hand": [
        ("edit_account", "12", "email", "a"),
        ("run_night",),
        ("decide", 1, "rejected", ""),
        ("edit_account", "12", "suspended", "a"),
        ("run_night",),
        ("edit_account", "1", "suspended", "a"),
    ],
    "a job that a restore brought back is noticed": [
        ("correct_details", "1", "assignment", "b"),
        ("run_night",),
        ("restore",),
    ],
    "a job that an undo brought back is noticed": [
        ("edit_account", "1", "job", "a"),
        ("run_night",),
        ("decide", 1, "approved", ""),
        ("run_night",),
        ("correct_details", "1", "assignment", "b"),
        ("undo_repairs",),
    ],
    "a leaver's account that a restore brought back is noticed": [
        ("leave", "1", -1),
        ("edit_account", "1", "deleted", "a"),
        ("run_night",),
        ("restore",),
    ],
    "a leaver's account whose creation was not confirmed is noticed": [
        ("hire", "5"),
        ("run_night_with_outage", 0, True),
        ("leave", "5", -1),
    ],
}


def play(steps):
    machine = Nights()
    for name, *arguments in (("go_live", "12"), *steps, ("run_night",)):
        getattr(machine, name)(*arguments)
    return machine


@pytest.mark.parametrize("name", RARE_HISTORIES)
def test_rare_history_keeps_the_promises(name):
    play(RARE_HISTORIES[name])


def test_news_about_a_job_keeps_an_edit_whose_repair_is_on_hold():
    machine = play([("edit_account", "12", "job", "a"), ("run_night",), ("leave", "1", -1)])
    assert [(job.full_name, bool(job.end)) for job in machine.lms.jobs.values() if job.account == "999-1"] == [
        ("edited-a", True)
    ]
