"""Histories that random ones seldom reach. Each begins after two nights, and ends with another."""

NIGHT = ("run_night",)

ACCIDENTS = {
    "a surge of completions waits": [("train_in_lms", "1234", "2026-01-05")],
    "a mistyped expiry waits": [("mistype_expiry", "1")],
    "a mass update of accounts waits": [("correct_details", "1234", "last_name", "a")],
    "a mass update of jobs waits": [("correct_details", "1234", "title", "a")],
    "the mass emptying of a field waits": [("correct_details", "1234", "middle_names", "c")],
    "rejected leavers keep their jobs and teams": [("leave", "34", -1), NIGHT, ("decide", "suspensions", "reject")],
    "rejected repairs settle": [
        ("edit_account", "12", "last_name", "a"),
        NIGHT,
        ("decide", "repairs", "reject"),
        ("edit_account", "3", "last_name", "a"),
        NIGHT,
        ("edit_account", "34", "email", "a"),
        NIGHT,
        ("decide", "repairs", "approve"),
    ],
    "a rejection survives unrelated news": [
        ("edit_account", "12", "last_name", "a"),
        NIGHT,
        ("decide", "repairs", "reject"),
        ("correct_details", "1", "email", "a"),
        NIGHT,
        ("correct_details", "1", "middle_names", "b"),
    ],
    "an undo survives unrelated news": [
        ("edit_account", "1", "last_name", "a"),
        ("undo_repair",),
        ("correct_details", "1", "email", "a"),
        NIGHT,
        ("correct_details", "1", "middle_names", "b"),
    ],
    "a leaver who was rejected in advance is not approved with the rest": [
        ("leave", "123", 1),
        NIGHT,
        ("decide", "upcoming-suspensions", "reject", "1"),
        ("decide", "upcoming-suspensions", "approve"),
    ],
    "changed ID numbers are held, listed and reversible": [
        ("edit_account", "1234", "idnumber", "a"),
        ("correct_details", "1", "email", "a"),
        ("train_in_esr", "23", "FIRE", "2026-01-06", "a"),
        NIGHT,
        ("decide", "repairs", "approve"),
        ("undo_repair",),
    ],
    "a recall withdraws the copies on both sides, and its undo brings them back": [
        ("train_in_lms", "123", "2026-01-05"),
        NIGHT,
        ("decide", "esr-completions", "approve"),
        ("recall", "lms", "approve"),
        ("recall", "esr", "approve", "12"),
        ("undo_recall",),
        ("undo_recall",),
    ],
}

RARE_HISTORIES = {
    "a manager and their team leave on one day": [
        ("leave", "123", 1),
        NIGHT,
        ("decide", "upcoming-suspensions", "approve"),
    ],
    "a correction while the ID number is changed leaves no old copy": [
        ("edit_account", "1", "idnumber", "a"),
        ("train_in_esr", "1", "FIRE", "2026-01-06", "a"),
    ],
    "a leaver's account that is reopened under another ID number is noticed": [
        ("leave", "1", -1),
        NIGHT,
        ("toggle_suspension", "1"),
        ("edit_account", "1", "idnumber", "a"),
    ],
    "a plan keeps the jobs of a held leaver who gets another date": [
        ("leave", "34", -1),
        NIGHT,
        ("leave", "3", -1),
        ("run_planned_night",),
    ],
    "a completion under another ID number is sent after the repair": [
        ("edit_account", "1", "idnumber", "a"),
        ("train_in_lms", "1", "2026-01-05"),
    ],
    "a mistyped expiry waits for a person's other record too": [("mistype_expiry", "2"), ("merge_or_undo", "12")],
    "a plan applies the daily limit": [("leave", "12", -1), ("run_planned_night",)],
    "a plan shows an edit that no reconciliation has seen and that an update overwrites": [
        ("edit_account", "1", "last_name", "a"),
        ("correct_details", "1", "email", "a"),
        ("run_planned_night",),
    ],
    "a rollback restores an edit whose repair is on hold": [
        ("edit_account", "12", "email", "a"),
        NIGHT,
        ("correct_details", "1", "email", "b"),
        ("roll_back_a_night",),
    ],
    "after a rollback, a rehire whom a restore suspends is noticed": [
        ("leave", "1", -1),
        NIGHT,
        ("back_up",),
        ("hire", "1"),
        NIGHT,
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
        NIGHT,
        ("merge_or_undo", "12"),
        ("edit_account", "1", "email", "a"),
        ("roll_back_a_night",),
    ],
    "a rejected repair outlasts a suspension by hand": [
        ("edit_account", "12", "email", "a"),
        NIGHT,
        ("decide", "repairs", "reject"),
        ("toggle_suspension", "12"),
        NIGHT,
        ("toggle_suspension", "1"),
    ],
    "a job that a restore brought back is noticed": [
        ("correct_details", "1", "assignment", "b"),
        NIGHT,
        ("restore",),
    ],
    "a job that an undo brought back is noticed": [
        ("edit_jobs", "1", "a"),
        NIGHT,
        ("decide", "repairs", "approve"),
        NIGHT,
        ("correct_details", "1", "assignment", "b"),
        ("undo_repair",),
    ],
    "a leaver's account that a restore brought back is noticed": [
        ("leave", "1", -1),
        ("delete_account", "1"),
        NIGHT,
        ("restore",),
    ],
    "a leaver's account whose creation was not confirmed is noticed": [
        ("hire", "5"),
        ("run_night_with_outage", 0, True),
        ("leave", "5", -1),
    ],
    "news about a job keeps an edit whose repair is on hold": [
        ("edit_jobs", "12", "a"),
        NIGHT,
        ("correct_details", "1", "manager", "b"),
    ],
}
