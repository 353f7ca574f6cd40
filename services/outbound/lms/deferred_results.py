"""Processes results that the LMS reports after accepting a batch, as HR Import does in its log.

Once an account is imported, training that another driver could not deliver to it is requeued.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from sqlalchemy import text

from services.outbound.learning import pending as due_learning
from shared import events
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import Channel, DeferredResult, SupportsDeferredResults


class DeferredResultHandler:
    """Records deferred results, mainly refusals of operations that were assumed to have succeeded."""

    def __init__(self, work: UnitOfWorkFactory, vpd: str, channels: Sequence[Channel]) -> None:
        self._work = work
        self._vpd = vpd
        self._drivers = [channel for channel in channels if isinstance(channel, SupportsDeferredResults)]

    @property
    def is_supported(self) -> bool:
        """Whether any driver reports deferred results."""
        return bool(self._drivers)

    async def run(self) -> int:
        """Process every driver's new results. Return the number of refusals."""
        results = [result for driver in self._drivers for result in await driver.fetch_deferred_results()]
        refused = [result for result in results if result.result.status == "rejected"]
        if refused:
            async with self._work.unit() as uow:
                for result in sorted(refused, key=lambda item: (item.kind, item.key)):
                    updated = await uow.connection.execute(_STATEMENTS[result.kind], self._query_params(result))
                    for updated_row in updated:
                        event = events.DeliveryFailed(
                            vpd=self._vpd, cause=NO_CAUSE, subject=result.key, code=result.result.code
                        )
                        uow.emit(event, result.key, updated_row.revision, result.result.code)
        created = [
            self._person_id(result)
            for result in results
            if result.kind == "account" and result.result.status == "applied"
        ]
        if created:
            async with self._work.engine.begin() as connection:
                await connection.execute(_CLEAR_NOT_FOUND, {"vpd": self._vpd, "people": sorted(created)})
                await due_learning.requeue_for_accounts(connection, self._vpd, created)
        for driver in self._drivers:
            await driver.acknowledge_results()
        return len(refused)

    def _query_params(self, result: DeferredResult) -> dict[str, object]:
        tomorrow = self._work.clock.today() + timedelta(days=1)
        return {
            "vpd": self._vpd,
            "key": self._person_id(result),
            "idnumber": result.key,
            "code": result.result.code or "refused",
        } | ({"there": result.result.account_exists, "tomorrow": tomorrow} if result.kind == "account" else {})

    def _person_id(self, result: DeferredResult) -> str:
        return result.key.removeprefix(f"{self._vpd}-")


_CLEAR_NOT_FOUND: Final = text(
    "UPDATE outbound.accounts SET refused = '' "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND refused = 'unknown-account'"
)

_ACCOUNT: Final = text("""
UPDATE outbound.accounts SET refused = :code, seen = CASE WHEN CAST(seen->>'suspended' AS boolean)
    THEN jsonb_set(seen, '{suspended}', 'false') WHEN CAST(:there AS boolean)
    THEN jsonb_set(seen, '{last_name}', to_jsonb(seen->>'last_name' || ' '))
        || COALESCE(CASE WHEN :code IN ('username-taken', 'email-taken') THEN seen->'previous' END, '{}') END,
    look_on = CASE WHEN CAST(seen->>'suspended' AS boolean) THEN CAST(:tomorrow AS date) ELSE look_on END,
    dirty = dirty OR matched = 'own' AND :code IN ('username-taken', 'email-taken'),
    released = released OR COALESCE(CAST(seen->>'suspended' AS boolean), false)
WHERE vpd = :vpd AND person_id = :key AND refused = '' AND CAST(:idnumber AS text) <> '' RETURNING revision
""")
"""Reverts an account's accepted state after a deferred refusal.

A failed creation means no account. A failed suspension means it is active, and is retried the next day. After a failed
update, a trailing space that no real row has makes it differ, so it is sent again next time. If its new user
name or e-mail address was taken, it still has the previous ones, and ``taken_values`` may replace them.
"""

_JOB: Final = text("""
UPDATE outbound.accounts SET jobs_refused = :code, jobs = jobs - CAST(:idnumber AS text)
WHERE vpd = :vpd AND jobs ? CAST(:idnumber AS text) AND CAST(:key AS text) <> '' RETURNING revision
""")

_ITEM: Final = text("""
UPDATE outbound.hierarchy SET refused = :code, seen = NULL
WHERE vpd = :vpd AND key = :key AND refused = '' AND CAST(:idnumber AS text) <> '' RETURNING revision
""")

_DELIVERY: Final = text("""
UPDATE outbound.deliveries SET state = 'refused', code = :code
WHERE vpd = :vpd AND key = :idnumber AND state = 'delivered' AND CAST(:key AS text) <> '' RETURNING revision
""")

_STATEMENTS: Final = {
    "account": _ACCOUNT,
    "job": _JOB,
    "hierarchy": _ITEM,
    "completion": _DELIVERY,
    "evidence": _DELIVERY,
}
