"""What waits until ingest has found nothing left to read: calling a confirmation missing, and a cut-off."""

from datetime import datetime, timedelta
from typing import Final

REPORT_LEAD: Final = timedelta(minutes=2)
"""How long before a deadline the report is published, so that the other services have it in time."""

VALID_FOR: Final = timedelta(minutes=15)
"""An older report may be from before an outage, during which files arrived."""


def are_files_read(reported_at: datetime | None, now: datetime) -> bool:
    """Whether ingest's latest report is recent enough.

    There is none in one-shot mode, which reads every file first.
    """
    return reported_at is None or now - reported_at <= VALID_FOR
