"""Draws a history from a seed. A history is a list of steps, each a method of ``Nights`` with its arguments."""

from dataclasses import fields
from random import Random

from tests.service.outbound.nights.policy import Policy
from tests.service.outbound.nights.unreliable_transport import FaultRates
from tests.service.outbound.nights.world import EVIDENCE

# A list is a choice. Several people at a time exceed a limit.
PEOPLE = ["1", "2", "3", "4", "12", "34", "23", "123", "1234", "5", "345"]
ONE = ["1", "2", "3", "4"]
SOME = ["", "", "", "1", "3", "23"]
TRAINING = ["FIRE", EVIDENCE]
DAYS = ["2026-01-05", "2026-01-06", "2026-01-07"]
DETAILS = ["assignment", "last_name", "middle_names", "email", "title", "manager"]
EDITS = ["last_name", "email", "idnumber"]
VARIANTS = ["a", "b", "c"]
VERDICTS = ["approve", "reject"]

NIGHT = (["run_night", "run_night", "run_night", "run_planned_night"],)
CRASH = ("run_night_with_crash", "commit", list(range(1, 25)))
OTHER_CRASH = ("run_night_with_crash", ["publish", "published", "ack", "write", "written"], [1, 1, 2, 3, 4])
BAD_TRANSPORT = ("run_night_with_bad_transport", [fault.name for fault in fields(FaultRates)])
NEWS = ("correct_details", PEOPLE, DETAILS, VARIANTS)
LOST_FILE = ("run_night_with_lost_file", SOME, PEOPLE, TRAINING)
LATE_FILE = ("run_night_with_late_file", PEOPLE, DETAILS, DAYS, VARIANTS)
CONTRADICTION = ("contradict_dates", PEOPLE, ["2025-12-29", "2026-01-02"])
RECALL = ("recall", ["esr", "lms"], ["approve", "approve", "reject"], SOME)
STEPS = [
    ("hire", PEOPLE),
    ("hire", "1234"),
    ("leave", PEOPLE, [-2, -1, 1]),
    NEWS,
    ("train_in_esr", PEOPLE, TRAINING, DAYS, VARIANTS),
    ("remove_in_esr", PEOPLE, TRAINING),
    ("train_in_lms", PEOPLE, [*DAYS, None]),
    ("mistype_expiry", PEOPLE),
    ("edit_account", PEOPLE, EDITS, VARIANTS),
    (["toggle_suspension", "delete_account", "remove_jobs"], PEOPLE),
    ("edit_jobs", PEOPLE, VARIANTS),
    ("edit_copies", PEOPLE, ["remove", "redate"]),
    ("edit_expiry", PEOPLE),
    ("back_up",),
    ("restore",),
    ("merge_or_undo", ["12", "43"]),
    ("recreate_deleted_accounts",),
    ("decide", "", VERDICTS, SOME, [1, 2, 3, 4]),
    ("decide", "", "approve", PEOPLE, [1, 2]),
    ("approve_everything",),
    ("approve_everything",),
    ("undo_repair",),
    ("undo_recall",),
    RECALL,
    ("run_night_with_outage", [0, 1, 2], [False, True]),
    CRASH,
    OTHER_CRASH,
    ("skip_nights", [2, 6]),
    LOST_FILE,
    CONTRADICTION,
    *[NIGHT] * 3,
]
SEQUENCES = [
    [("train_in_lms", PEOPLE, DAYS), NIGHT, ("approve_everything",), RECALL, NEWS, ("undo_recall",)],
    [NEWS, ("roll_back_a_night",)],
    [NEWS, NIGHT, ("decide", "", VERDICTS, SOME)],
    [("remove_in_esr", "1234", "FIRE"), NIGHT, ("decide", "lms-withdrawals", VERDICTS, SOME)],
    [("train_in_lms", PEOPLE, DAYS), NIGHT, ("decide", "esr-completions", VERDICTS, SOME)],
    [
        ("train_in_lms", "123", DAYS),
        NIGHT,
        ("decide", "esr-completions", "approve"),
        NIGHT,
        ("train_in_lms", "1234", None),
        NIGHT,
        ("decide", "esr-withdrawals", VERDICTS, SOME),
    ],
    [("edit_account", "23", EDITS, VARIANTS), NIGHT, ("decide", "repairs", VERDICTS, SOME), NEWS, NIGHT],
    [("edit_account", "2", EDITS, VARIANTS), NIGHT, ("decide", "repairs", "approve"), ("undo_repair",), NEWS],
    [
        ("leave", "34", -1),
        NIGHT,
        ("leave", PEOPLE, -1),
        NIGHT,
        ("decide", "suspensions", VERDICTS, SOME, [1, 2]),
        NIGHT,
        ("hire", "34"),
    ],
    [
        ("leave", "123", 1),
        NIGHT,
        ("decide", "upcoming-suspensions", VERDICTS, SOME),
        ("decide", "upcoming-suspensions", "approve", SOME, [1, 2]),
        NIGHT,
        ("hire", "123"),
    ],
    [
        ("leave", ["12", "123", "1234"], [4, 5, 5]),
        ("run_night",),
        ("decide", "upcoming-suspensions", VERDICTS, SOME),
        ("skip_nights", 4),
        ("leave", ["", "", "4", "5"], -1),
        NIGHT,
        ("hire", "1234"),
    ],
    [("leave", "1", -1), NIGHT, ("leave", ["2", "23"], -1), NIGHT, ("leave", "4", -1), NIGHT, ("hire", "1234")],
    [
        ("train_in_esr", PEOPLE, "FIRE", DAYS, VARIANTS),
        NIGHT,
        ("train_in_esr", PEOPLE, "FIRE", DAYS, VARIANTS),
        NIGHT,
        ("decide", "lms-completions", VERDICTS, SOME, [1, 2]),
    ],
    [("train_in_lms", ONE, DAYS), BAD_TRANSPORT, ("train_in_lms", PEOPLE, [*DAYS, None]), NIGHT],
    [("train_in_lms", ONE, DAYS), NEWS, OTHER_CRASH],
    [LOST_FILE, ("decide", "", VERDICTS, SOME), ("hire", PEOPLE)],
    [NEWS, ("train_in_esr", PEOPLE, "FIRE", DAYS, VARIANTS), LATE_FILE],
    [CONTRADICTION, NIGHT, ("decide", "lms-completions", VERDICTS, SOME)],
]
"""Steps that would seldom come in this order by chance."""

NIGHTS_PER_HISTORY = 20


def choose_policy(seed):
    """Every fourth seed gives the ID numbers to the bridge, and every third has higher limits."""
    return Policy(limit=2 if seed % 3 == 0 else 1, idnumber_owner="bridge" if seed % 4 == 0 else "auto")


def draw_history(seed):
    random, steps = Random(seed), []
    choices = SEQUENCES + [[step] for step in STEPS]
    while _count_nights(steps) < NIGHTS_PER_HISTORY:
        steps += [_draw_step(random, template) for template in random.choice(choices)]
    return steps


def _count_nights(steps):
    """Every history also has two nights before it and one after."""
    return 3 + sum(name.startswith(("run_", "roll_back", "recall", "undo_repair")) for name, *_ in steps)


def _draw_step(random, template):
    return tuple(random.choice(part) if isinstance(part, list) else part for part in template)
