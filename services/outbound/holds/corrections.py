"""Says when held or rejected changes are corrected at their source, because a closed month may have counted them."""

from collections.abc import Iterable, Sequence

from services.outbound.model.holds import WAITING_STATES, HeldChange, HoldKind
from services.outbound.store import copy_status_store
from services.outbound.store.holds import month_store
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import CertificationWithdrawn
from shared.events.month_ends import HoldDecided
from shared.events.terms import NO_CAUSE


def find_first_day(changes: Iterable[HeldChange]) -> str:
    """Return the ISO day since which the oldest of these has been on hold, or nothing."""
    return min((change.held_on.isoformat() for change in changes if change.held_on), default="")


def announce_corrected(uow: UnitOfWork, vpd: str, kind: HoldKind, changes: Iterable[HeldChange], at: str) -> None:
    """Emit an event if any of these stored changes, which are no longer asked for, was waiting."""
    waiting = [change for change in changes if change.state in WAITING_STATES]
    if waiting:
        held_on = find_first_day(waiting)
        event = HoldDecided(vpd=vpd, cause=NO_CAUSE, hold=kind.value, verdict="corrected", held_on=held_on)
        uow.emit(event, event.hold, waiting[0].digest, at)


async def announce_withdrawn(work: UnitOfWorkFactory, withdrawn: Sequence[CertificationWithdrawn]) -> None:
    """Announce which of the completions that the LMS has removed were never sent, and which had been rejected.

    The rejections stay stored, in case the completions come back.
    """
    for vpd in sorted({event.vpd for event in withdrawn}):
        completions = {(event.person_id, event.key) for event in withdrawn if event.vpd == vpd}
        keys = [f"{person_id}/{key}" for person_id, key in completions]
        async with work.unit() as uow:
            await copy_status_store.publish_changed(uow, vpd, "lms", completions)
            rejected = await month_store.load_rejected_completions(uow.connection, vpd, keys)
            announce_corrected(uow, vpd, HoldKind.ESR_COMPLETIONS, rejected, work.clock.now().isoformat())
