"""Records results that the LMS reports after accepting a batch, as HR Import does in its log."""

from collections.abc import Sequence
from operator import attrgetter

from services.outbound.store.accounts import account_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.to_lms import delivery_store, refusal_store
from shared import events
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import Channel, DeferredResult, SupportsDeferredResults


class DeferredResultHandler:
    """Handles the deferred results of one trust's drivers. Most are refusals."""

    def __init__(self, work: UnitOfWorkFactory, vpd: str, channels: Sequence[Channel]) -> None:
        self._work = work
        self._vpd = vpd
        self._drivers = [channel for channel in channels if isinstance(channel, SupportsDeferredResults)]
        self.is_supported = bool(self._drivers)

    async def run(self) -> int:
        """Process every driver's new results. Return the number of refusals."""
        results: list[DeferredResult] = []
        for driver in self._drivers:
            results += await driver.fetch_deferred_results()
        refused = [item for item in results if item.result.status == "rejected"]
        if refused:
            await self._record_refusals(refused)
        imported = [item.key for item in results if (item.kind, item.result.status) == ("account", "applied")]
        if imported:
            await self._retry_waiting_training(imported)
        for driver in self._drivers:
            await driver.acknowledge_results()
        return len(refused)

    async def _record_refusals(self, refused: Sequence[DeferredResult]) -> None:
        today = self._work.clock.today()
        async with self._work.unit() as uow:
            for item in sorted(refused, key=attrgetter("kind", "key")):
                event = events.DeliveryFailed(vpd=self._vpd, cause=NO_CAUSE, subject=item.key, code=item.result.code)
                for revision in await refusal_store.record_refusal(uow.connection, self._vpd, item, today):
                    uow.emit(event, item.key, revision, item.result.code)

    async def _retry_waiting_training(self, idnumbers: Sequence[str]) -> None:
        """Another driver could not deliver training to these accounts before they were imported."""
        people = [idnumber.removeprefix(f"{self._vpd}-") for idnumber in idnumbers]
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.FOUND, people, is_reattached=False)
            await delivery_store.requeue_for_accounts(connection, self._vpd, people)
