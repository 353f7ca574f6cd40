"""Ends the wait of a completion that was to be written back to the LMS, once the LMS has corrected or removed it."""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.copies import RESTORE_KEY_PREFIX, Delivery, record_duplicate
from services.outbound.store.to_lms.delivery_store import change_deliveries
from shared import events
from shared.db.bulk import execute_bulk


async def end_outdated(
    connection: AsyncConnection, received: Sequence[events.CertificationCompleted | events.CertificationWithdrawn]
) -> None:
    """A write-back may wait for an approval or an account. It must not then bring back what has gone since."""
    rows = []
    for event in received:
        day = event.achieved_on if isinstance(event, events.CertificationCompleted) else ""
        if event.revision > 1:  # a new completion has no write-back, so a first load needs no query
            rows.append((event.vpd, event.person_id, RESTORE_KEY_PREFIX + event.key, event.revision, day))
    if rows:
        outdated = await execute_bulk(connection, _OUTDATED, ("vpd", "person_id", "key", "revision", "day"), rows)
        await change_deliveries(connection, {(row.vpd, row.person_id, row.key): _cancel for row in outdated})


def _cancel(delivery: Delivery) -> Delivery:
    """Leave it if a sync pass has written it meanwhile."""
    return record_duplicate(delivery, delivery.revision) if delivery.state == "wanted" else delivery


# A merged person's completion is written back to the account that they use.
_OUTDATED: Final = text("""
SELECT d.vpd, d.person_id, d.key
FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[]),
    CAST(:day AS text[])) AS t(vpd, person_id, key, revision, day)
CROSS JOIN LATERAL (SELECT holder FROM outbound.accounts WHERE (vpd, person_id) = (t.vpd, t.person_id) LIMIT 1) a
CROSS JOIN LATERAL (
    SELECT vpd, person_id, key FROM outbound.deliveries
    WHERE vpd = t.vpd AND person_id IN (t.person_id, substr(a.holder, length(t.vpd) + 2)) AND key = t.key
        AND state = 'wanted' AND revision < t.revision AND content->>'achieved_on' <> t.day OFFSET 0) d
""")
