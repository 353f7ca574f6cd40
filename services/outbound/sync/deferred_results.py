"""Processes results that the LMS reports after accepting a batch, as HR Import does in its log.

Once an account is imported, training that another driver could not deliver to it is requeued.
"""

from collections.abc import Sequence

from services.outbound.store import account_store, delivery_store, retry_store
from services.outbound.store.account_store import Transition
from shared import events
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import Channel, SupportsDeferredResults


class DeferredResultHandler:
    """Records deferred results, mainly refusals of operations that were assumed to have succeeded."""

    def __init__(self, work: UnitOfWorkFactory, vpd: str, channels: Sequence[Channel]) -> None:
        self._work = work
        self._vpd = vpd
        self._drivers = [channel for channel in channels if isinstance(channel, SupportsDeferredResults)]
        self.is_supported = bool(self._drivers)

    async def run(self) -> int:
        """Process every driver's new results. Return the number of refusals."""
        results = [result for driver in self._drivers for result in await driver.fetch_deferred_results()]
        refused = [result for result in results if result.result.status == "rejected"]
        if refused:
            async with self._work.unit() as uow:
                for result in sorted(refused, key=lambda item: (item.kind, item.key)):
                    key, code, today = result.key, result.result.code, self._work.clock.today()
                    for revision in await retry_store.record_refusal(uow.connection, self._vpd, result, today):
                        event = events.DeliveryFailed(vpd=self._vpd, cause=NO_CAUSE, subject=key, code=code)
                        uow.emit(event, key, revision, code)
        imported = [item.key for item in results if (item.kind, item.result.status) == ("account", "applied")]
        if created := [key.removeprefix(f"{self._vpd}-") for key in imported]:
            async with self._work.engine.begin() as connection:
                await account_store.apply(connection, self._vpd, Transition.FOUND, created, is_reattached=False)
                await delivery_store.requeue_for_accounts(connection, self._vpd, created)
        for driver in self._drivers:
            await driver.acknowledge_results()
        return len(refused)
