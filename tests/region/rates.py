"""How the region's people behave. Every rate is an assumption, and docs/development/tests.md lists them.

A float is a share, and a range is a number of days.
"""

from dataclasses import dataclass
from datetime import date

from sandbox.catalogue import NATIONAL

GO_LIVE = date(2026, 7, 27)
BANK_HOLIDAYS = {
    date(2026, 8, 31), date(2026, 12, 25), date(2026, 12, 28), date(2027, 1, 1),
    date(2027, 3, 26), date(2027, 3, 29), date(2027, 5, 3), date(2027, 5, 31),
}  # fmt: skip

# Of the staff
DOCTORS = 0.06
BANK_STAFF = 0.10
YEARLY_TURNOVER = 0.12
YEARLY_NEW_SURNAMES = 0.02
YEARLY_DUPLICATES = 0.005
CLEANSE_DAY = date(2026, 11, 17)
CLEANSED_BANK_STAFF = 0.5

# Of the doctors
ROTATIONS = {date(2026, 8, 5): 1.0, date(2026, 12, 2): 0.2, date(2027, 2, 3): 0.5, date(2027, 4, 7): 0.2}
LEAVE_THE_REGION = 0.25
WORKED_AT_NEXT_TRUST = 0.25
RETURN_UNDER_NEW_ID = 0.5

# Of the starters
INTAKES = {("901", date(2027, 2, 3)): 10}
"""Tidy starters for the stopped job feed. The few doctors of a small trust are below the limit of an incident."""
OFFER_DAYS = range(21, 43)
HIRE_NOTICE_DAYS = range(1, 11)
LATE_HIRES = 0.10
LATE_HIRE_DAYS = range(11)
WITHDRAWN_OFFERS = 0.05
CANCELLED_HIRES = 0.05
WITHDRAWAL_DAYS = range(-3, 7)
"""From the first day."""
OPEN_QUESTIONS = 0.15
LINK_DAYS = range(-3, 21)
ADDRESSES = {"own": 0.91, "missing": 0.03, "ward": 0.03, "agency": 0.03}
HR_CORRECTION_DAYS = range(5, 41)
FORMER_STUDENTS = 0.05
TWINS = 0.005
BRING_TRAINING = 0.4
TRANSFER_NOTICE_DAYS = range(1, 15)
LATE_TRANSFERS = 0.2
LATE_TRANSFER_DAYS = range(1, 29)

# Of the leavers
LEAVING_NOTICE_DAYS = range(7, 29)
BACKDATED_LEAVERS = 0.15
BACKDATED_DAYS = range(1, 31)

# Of the training
_CERTIFICATIONS = ("FIRE-2Y", "SGA-L1-3Y", "RESUS-L2-ADULT-1Y", "IPC-L2-1Y", "IG-1Y", "MH-L1-3Y")
COURSES = {course.certification: course for course in NATIONAL if course.certification in _CERTIFICATIONS}
VALID_AT_FIRST = 0.9
RENEWAL_WINDOW_DAYS = 31
DONE_ON_A_WORKING_DAY = 0.05
DONE_ON_ANOTHER_DAY = 0.01
DONE_ON_A_DOCTORS_LAST_DAY = 0.5
STARTER_EFFORT = 4
STARTER_DAYS = 30
CLASSES_ENTERED_IN_ESR = 0.2
CLASS_ENTRY_DAYS = range(8)
TYPING_ERRORS = 0.01
ENTERED_FOR_ANOTHER = 0.005
TYPING_CORRECTION_DAYS = range(2, 15)

# Of the days
DRAWN_FAULTS = 0.06
EARLY_DRAWN_FAULTS = 0.5
EARLY_DAYS = 45
"""Most of these are taken by the staged faults, and a short run has no others."""
FAULTS_ON_TOP = 0.3
FAULT_DAYS = range(1, 4)

# Of the catalogue
UNCHANGED_COURSE = "MH-L1-3Y"
"""The staged accidents use it."""
WITHOUT_ID_NUMBER = 0.3
ID_NUMBER_MOVED = 0.25
NAME_KEPT = 0.6
NAME_SAYS_NOTHING = 0.3
RETRAINING = 0.2
RETIREMENTS = (("hide",), ("unassign",), ("hide", "unassign"), ("hide", "delete"), ("delete",))
GAP_BETWEEN_STEPS = 0.5
PASSED_IN_AN_OLD_VERSION = 0.5
LOCAL_KINDS = {"certification": 0.3, "course": 0.6, "programme": 0.1}
LOCAL_AUDIENCES = (0.1, 0.1, 0.2, 1.0)
LOCAL_PASSES_BEFORE_GO_LIVE = 2
LOCAL_EFFORT = 0.5


@dataclass(frozen=True)
class Pace:
    """How large each catalogue is, and how fast it changes."""

    entries: int = 300
    old_years: int = 5
    change_days: range = range(5, 20)
    step_days: range = range(1, 8)
    answer_days: range = range(1, 9)
    daily_local_changes: float = 0.5
    draws_faults: bool = True


SHORT_PACE = Pace(
    18, old_years=1, change_days=range(30, 31), step_days=range(1, 2), answer_days=range(2, 3), draws_faults=False
)
