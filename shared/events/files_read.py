"""What ``FilesRead`` allows: a confirmation counts as missing only if ingest has just found nothing left to read."""

from datetime import datetime, timedelta
from typing import Final

VALID_FOR: Final = timedelta(minutes=15)
"""An older report may be from before an outage, during which files arrived."""


def are_files_read(reported_at: datetime | None, now: datetime) -> bool:
    """Whether ingest's latest report is recent enough.

    There is none in one-shot mode, which reads every file first.
    """
    return reported_at is None or now - reported_at <= VALID_FOR
