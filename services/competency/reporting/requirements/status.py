"""The status of a requirement on a date. No I/O.

Only dates are stored and the status is computed on request, so any date works without a nightly job.
"""

from datetime import date
from typing import Final, Literal

from services.competency.training.translation.holdings import NEVER_EXPIRES

Status = Literal["compliant", "due_30", "due_60", "due_90", "expired", "never"]
"""The statuses are mutually exclusive. ``compliant``: valid for more than 90 days, or never expires.

``due_30``, ``due_60``, ``due_90``: expires in 0 to 30, 31 to 60 or 61 to 90 days. ``never``: never achieved.
"""

STATUSES: Final[tuple[Status, ...]] = ("compliant", "due_30", "due_60", "due_90", "expired", "never")

STATUS_FILTERS: Final[dict[str, tuple[Status, ...]]] = {
    **{status: (status,) for status in STATUSES},
    "valid": ("compliant", "due_30", "due_60", "due_90"),
    "due": ("due_30", "due_60", "due_90"),
    "lacking": ("expired", "never"),
    "all": STATUSES,
}


def status_on(day: date, expires: date | None) -> Status:
    """Return a requirement's status on ``day``, given the latest expiry held (None if never achieved).

    The expiry date is the last valid day, like an achievement's *Date To* in ESR.
    """
    if expires is None:
        return "never"
    days_left = (expires - day).days
    if days_left < 0:
        return "expired"
    if expires == NEVER_EXPIRES or days_left > 90:
        return "compliant"
    if days_left > 60:
        return "due_90"
    if days_left > 30:
        return "due_60"
    return "due_30"


def to_shown_expiry(valid_until: date | None) -> date | None:
    """Return an expiry as reports give it, where None also stands for training that never expires."""
    return None if valid_until == NEVER_EXPIRES else valid_until
