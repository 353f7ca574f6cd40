"""Outages, lost files and restores that come at random, also on top of each other. They are staged as in faults.py."""

from datetime import date
from functools import partial

from tests.region import rates
from tests.region.diary import DAY, Dice
from tests.region.faults import FAULTS, Fault, interrupt
from tests.region.hospital import Hospital

CLEAR_DAYS = 6 * DAY
"""So long before a fault of ``FAULTS`` nothing is drawn, because that one has to be noticed by itself."""

LOST_FILE = "lost file"
RESTORE = "restored LMS"


def draw_fault(hospital: Hospital, dice: Dice, under_way: list[Fault]) -> Fault | None:
    today = hospital.today
    is_near = any(fault.vpd == hospital.vpd and today <= fault.day <= today + CLEAR_DAYS for fault in FAULTS)
    if is_near or not all(fault.is_drawn for fault in under_way):
        return None
    share = rates.EARLY_DRAWN_FAULTS if (today - rates.GO_LIVE).days < rates.EARLY_DAYS else rates.DRAWN_FAULTS
    if not dice.happens(rates.FAULTS_ON_TOP / len(under_way) if under_way else share):
        return None
    days = dice.choice(rates.FAULT_DAYS)
    stages = {
        "LMS down": partial(interrupt, outage="maintenance", days=days),
        "secret revoked": partial(interrupt, outage="secret", days=days),
        "no file": partial(interrupt, outage="feed", days=days),
    }
    if all(fault.name != LOST_FILE for fault in under_way):
        stages[LOST_FILE] = partial(lose_file, days=days)
    if _can_restore(hospital, under_way):
        stages[RESTORE] = partial(restore_lms, days=days)
    name = dice.choice([name for name in stages for _ in range(1 + (name in (LOST_FILE, RESTORE)))])
    return Fault(name, hospital.vpd, today, stages[name], is_drawn=True)


def lose_file(hospital, dice, days):
    hospital.loses_next_file = True
    yield from range(days + 1)
    hospital.loses_next_file = False
    hospital.finds_lost_files = True
    while hospital.finds_lost_files:
        yield


def restore_lms(hospital, dice, days):
    """What the bridge has not read by then would be lost for good, so the restore waits for it."""
    backup = hospital.lms.site.back_up()
    hospital.outages["backup"] += 1
    yield from range(days)
    while not hospital.was_lms_read_today():
        yield
    hospital.outages["backup"] -= 1
    hospital.restore_lms(backup)


def _can_restore(hospital: Hospital, under_way: list[Fault]) -> bool:
    """A correction of a typing error would not find the record that it was planned for."""
    last_correction = max(
        (day for member in hospital.members for day in member.mistyped_until.values()), default=date.min
    )
    return last_correction < hospital.today and all(fault.name != RESTORE for fault in under_way)
