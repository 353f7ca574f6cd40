"""The nightly tasks of ``ingest``: check that the day's file arrived, and purge expired archives."""

from services.ingest.arrival.archive import Purge
from services.ingest.arrival.watch import Watch
from shared.config import TrustConfig
from shared.nights.duties import Duty, Night
from shared.nights.schedule import Step


def files_due(trust: TrustConfig) -> Step:
    """Return the schedule of the check that the day's file arrived."""
    return Step("files-due", trust.calendar.latest, "each", trust.calendar.days)


def purge(_: TrustConfig) -> Step:
    """Return the schedule of the archive purge."""
    return Step("purge", "03:00")


def duties(watch: Watch, archive: Purge) -> tuple[Duty, ...]:
    """Return the scheduled tasks."""

    async def look(night: Night) -> dict[str, int]:
        return await watch.check(night.vpd, night.day)

    async def remove(night: Night) -> dict[str, int]:
        return {"files": await archive.trust(night.vpd)}

    return Duty(files_due, look), Duty(purge, remove)
