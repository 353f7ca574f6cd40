"""Processes results that the LMS reports after accepting a batch, as HR Import does in its log.

Once an account is imported, training that another driver could not deliver to it is requeued.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from sqlalchemy import text

from services.outbound.learning import due as due_learning
from shared import events
from shared.db.unit import Work
from shared.lms.writer_port import Channel, News, TellsLater

NO_CAUSE: Final = events.Cause("", "", 0)


class NewsDesk:
    """Records deferred results, mainly refusals of operations that were assumed to have succeeded."""

    def __init__(self, work: Work, vpd: str, channels: Sequence[Channel]) -> None:
        self._work = work
        self._vpd = vpd
        self._tellers = [channel for channel in channels if isinstance(channel, TellsLater)]

    @property
    def expected(self) -> bool:
        """Whether any driver reports deferred results."""
        return bool(self._tellers)

    async def run(self) -> int:
        """Process every driver's new results. Return the number of refusals."""
        told = [one for teller in self._tellers for one in await teller.news()]
        refused = [one for one in told if one.answer.status == "rejected"]
        if refused:
            async with self._work.unit() as unit:
                for one in sorted(refused, key=lambda news: (news.kind, news.key)):
                    row = await unit.connection.execute(_STATEMENTS[one.kind], self._values(one))
                    for found in row:
                        event = events.DeliveryFailed(
                            vpd=self._vpd, cause=NO_CAUSE, subject=one.key, code=one.answer.code
                        )
                        unit.emit(event, one.key, found.revision, one.answer.code)
        made = [self._person(one) for one in told if one.kind == "account" and one.answer.status == "applied"]
        if made:
            async with self._work.engine.begin() as connection:
                await connection.execute(_FOUND, {"vpd": self._vpd, "people": sorted(made)})
                await due_learning.wake(connection, self._vpd, made)
        for teller in self._tellers:
            await teller.noted()
        return len(refused)

    def _values(self, one: News) -> dict[str, object]:
        tomorrow = self._work.clock.today() + timedelta(days=1)
        return {
            "vpd": self._vpd,
            "key": self._person(one),
            "idnumber": one.key,
            "code": one.answer.code or "refused",
        } | ({"there": one.answer.there, "tomorrow": tomorrow} if one.kind == "account" else {})

    def _person(self, one: News) -> str:
        return one.key.removeprefix(f"{self._vpd}-")


_FOUND: Final = text(
    "UPDATE outbound.accounts SET refused = '' "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND refused = 'unknown-account'"
)

_ACCOUNT: Final = text("""
UPDATE outbound.accounts SET refused = :code, seen = CASE WHEN CAST(seen->>'suspended' AS boolean)
    THEN jsonb_set(seen, '{suspended}', 'false') WHEN CAST(:there AS boolean)
    THEN jsonb_set(seen, '{last_name}', to_jsonb(seen->>'last_name' || ' ')) ELSE NULL END,
    look_on = CASE WHEN CAST(seen->>'suspended' AS boolean) THEN CAST(:tomorrow AS date) ELSE look_on END,
    released = released OR COALESCE(CAST(seen->>'suspended' AS boolean), false)
WHERE vpd = :vpd AND person_id = :key AND refused = '' AND CAST(:idnumber AS text) <> '' RETURNING revision
""")
"""Reverts an account's accepted state after a deferred refusal.

A failed creation means no account. A failed suspension means it is active, and is retried the next day. After a failed
update, a trailing space that no real row has makes it differ, so it is sent again next time.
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
