"""Events published by ``console``."""

from datetime import datetime

from shared.events.terms import Event


class FailedRecordsListed(Event, frozen=True, kw_only=True):
    """Whose records have failed and are still open. Published when that changes, and daily while there are any."""

    listed_at: datetime
    """By the database's clock. It only orders the lists."""
    employment: tuple[str, ...] = ()
    """The person IDs in failed lines about people and assignments."""
    esr_training: tuple[str, ...] = ()
    lms_training: tuple[str, ...] = ()
    """Person IDs, or hashed references to employee numbers."""
