"""Reads an account's training before the first is written to it.

``competency`` decides what to write from what it knows of the LMS. An account that existed before the bridge has
completions that reach it only with the next read of the LMS's feed. Until then, the person's deliveries wait, because
they could duplicate those completions or be outdated by them.
"""

from collections import defaultdict
from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final

import msgspec
import structlog
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.desired_state import make_idnumber
from services.outbound.learning.pending import IS_AWAITING_HISTORY, IS_READ, load_needed_certifications
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import TrainingCopy
from shared.lms.writer_port import ListingUnsupportedError, ObservedTraining, SupportsTrainingListing

MAX_WAIT: Final = timedelta(days=1)
"""After this, training is written anyway, so that a feed that is not working does not block it."""

MAX_ACCOUNTS_PER_READ: Final = 2_000
"""Accounts are read ahead of their deliveries, so that a first load needs few calls and few scans of held rows."""

log = structlog.get_logger(__name__)


async def read_new_accounts(
    work: UnitOfWorkFactory, vpd: str, driver: SupportsTrainingListing, owners: Collection[str]
) -> None:
    """Store the completions to wait for, for the accounts of ``owners`` and others that have not been read yet.

    Every account is read, because not every accounts driver can tell whether it created one or found it.
    """
    params = {"vpd": vpd, "owners": sorted(owners), "limit": max(MAX_ACCOUNTS_PER_READ, len(owners))}
    async with work.reading() as connection:
        accounts = (await connection.execute(_UNREAD, params)).all()
    if not accounts:
        return
    listed = await _list_completions(vpd, driver, [row.person_id for row in accounts if not row.has_training])
    async with work.engine.begin() as connection:
        # A record of unknown origin that matches an achievement may be a copy, which ``competency`` never reports.
        unknown = {owner for owner, records in listed.items() if any(not record.origin for record in records)}
        possible_copies = await load_needed_certifications(connection, vpd, unknown)
        awaited = {
            owner: [
                copy
                for record in records
                if (copy := TrainingCopy(record.reference, record.completed_on)) not in possible_copies[owner]
                or record.origin
            ]
            for owner, records in listed.items()
        }
        await connection.execute(
            _SAVE,
            {
                "vpd": vpd,
                "until": work.clock.now() + MAX_WAIT,
                "person_id": [row.person_id for row in accounts],
                "lms_id": [row.lms_id for row in accounts],
                "awaited": [msgspec.json.encode(awaited.get(row.person_id, ())).decode() for row in accounts],
            },
        )


async def list_awaiting_history(connection: AsyncConnection, now: datetime) -> frozenset[tuple[str, str]]:
    """Return the trust and person ID of each account whose completions ``competency`` does not know yet."""
    return frozenset((row.vpd, row.person_id) for row in await connection.execute(_AWAITING, {"now": now}))


async def _list_completions(
    vpd: str, driver: SupportsTrainingListing, owners: Collection[str]
) -> dict[str, list[ObservedTraining]]:
    """Return each account's completions that the bridge did not write, by person ID."""
    owner_by_idnumber = {make_idnumber(vpd, owner): owner for owner in owners}
    completions = defaultdict(list)
    if not owners:
        return {}
    try:
        async for page in driver.list_training(make_idnumber(vpd, ""), list(owner_by_idnumber)):
            for record in page:
                is_own = record.kind == "certification" and record.origin != "bridge" and not record.is_removed
                if is_own and record.idnumber in owner_by_idnumber:
                    completions[owner_by_idnumber[record.idnumber]].append(record)
    except ListingUnsupportedError as error:
        log.warning("existing training not read before delivery", vpd=vpd, error=str(error))
        return {}
    return completions


_UNREAD: Final = text(f"""
SELECT o.person_id, o.lms_id, EXISTS (SELECT FROM outbound.deliveries d WHERE (d.vpd, d.person_id) = (:vpd, o.person_id)
    AND (d.there OR d.state = 'delivered')) AS has_training
FROM (SELECT o.person_id, COALESCE(o.seen->>'lms_id', '') AS lms_id FROM outbound.accounts o
    WHERE o.vpd = :vpd AND o.seen IS NOT NULL AND NOT {IS_READ}
    ORDER BY o.person_id <> ALL(CAST(:owners AS text[])), o.person_id LIMIT :limit) o
""")

_SAVE: Final = text("""
WITH t AS MATERIALIZED (
    SELECT t.* FROM unnest(CAST(:person_id AS text[]), CAST(:lms_id AS text[]), CAST(:awaited AS text[]))
        AS t(person_id, lms_id, awaited)
    JOIN outbound.accounts a ON (a.vpd, a.person_id) = (:vpd, t.person_id) ORDER BY a.person_id FOR UPDATE OF a)
UPDATE outbound.accounts a SET training_read_for = t.lms_id, awaited = CAST(NULLIF(t.awaited, '[]') AS jsonb),
    awaited_until = CASE WHEN a.training_read_for = '' AND a.awaited = CAST(t.awaited AS jsonb) THEN a.awaited_until
        WHEN t.awaited <> '[]' THEN CAST(:until AS timestamptz) END
FROM t WHERE (a.vpd, a.person_id) = (:vpd, t.person_id)
""")
"""An account is read again once its LMS ID is known. That does not restart its wait."""

HAS_AWAITING: Final = has_rows("outbound.accounts o", IS_AWAITING_HISTORY.format(row="o"))
_AWAITING: Final = text(
    f"SELECT o.vpd, o.person_id FROM outbound.accounts o WHERE {IS_AWAITING_HISTORY.format(row='o')}"
)
