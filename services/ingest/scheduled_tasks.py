"""The nightly tasks of ``ingest``: check that the day's file arrived, and purge expired archives."""

from services.ingest.arrival.archive import ArchivePurger
from services.ingest.arrival.calendar_monitor import CalendarMonitor
from services.ingest.arrival.inbox_purge import InboxPurger
from shared.config import TrustConfig
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun


def files_due_step(trust: TrustConfig) -> Step:
    """Return the schedule of the check that the day's file arrived."""
    return Step("files-due", trust.calendar.latest, "each", trust.calendar.days)


def purge_step(_: TrustConfig) -> Step:
    """Return the schedule of the archive purge."""
    return Step("purge", "03:00")


def build_tasks(monitor: CalendarMonitor, purger: ArchivePurger, inboxes: InboxPurger) -> tuple[ScheduledTask, ...]:
    """Return the scheduled tasks."""

    async def check_files(night: StepRun) -> dict[str, int]:
        return await monitor.check(night.vpd, night.day)

    async def purge_archive(night: StepRun) -> dict[str, int]:
        return {"files": await purger.purge_trust(night.vpd), "originals": await inboxes.purge_trust(night.vpd)}

    return ScheduledTask(files_due_step, check_files), ScheduledTask(purge_step, purge_archive)
