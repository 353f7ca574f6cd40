"""Reads an account's training before the first is written to it.

``competency`` decides what to write from what it knows of the LMS. An account that existed before the bridge has
completions that reach it only with the next read of the LMS's feed. Until then, the person's deliveries wait, because
they could duplicate those completions or be outdated by them.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date, datetime, timedelta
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
from shared.lms.files.plausible import find_impossible_date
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
    listed = await _list_training(vpd, driver, [row.person_id for row in accounts if not row.has_training])
    async with work.engine.begin() as connection:
        awaited = await select_awaited(connection, vpd, listed, work.clock.today())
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


async def select_awaited(
    connection: AsyncConnection, vpd: str, listed: Mapping[str, Sequence[ObservedTraining]], today: date
) -> dict[str, list[TrainingCopy]]:
    """Return the completions in each person's listing that ``competency`` is going to report as the LMS's own."""
    own = {owner: [record for record in records if _may_be_own(record, today)] for owner, records in listed.items()}
    # A record of unknown origin that matches an achievement may be a copy, which ``competency`` never reports.
    unknown = {owner for owner, records in own.items() if any(not record.origin for record in records)}
    possible_copies = await load_needed_certifications(connection, vpd, unknown)
    return {
        owner: sorted(
            {
                copy
                for record in records
                if (copy := TrainingCopy(record.reference, record.completed_on)) not in possible_copies[owner]
                or record.origin
            }
        )
        for owner, records in own.items()
    }


def find_date_error(record: ObservedTraining, today: date) -> tuple[str, str] | None:
    """Return the field and reason for which the feed's row of a completion is rejected, or None."""
    try:
        expires = date.fromisoformat(record.expires_on) if record.expires_on else None
        return find_impossible_date(date.fromisoformat(record.completed_on), expires, today)
    except ValueError:
        return "completed_at", "is outside the supported range"


def _may_be_own(record: ObservedTraining, today: date) -> bool:
    is_completion = record.kind == "certification" and not record.is_removed
    return is_completion and record.origin != "bridge" and not find_date_error(record, today)


async def list_awaiting_history(connection: AsyncConnection, now: datetime) -> frozenset[tuple[str, str]]:
    """Return the trust and person ID of each account whose completions ``competency`` does not know yet."""
    return frozenset((row.vpd, row.person_id) for row in await connection.execute(_AWAITING, {"now": now}))


async def _list_training(
    vpd: str, driver: SupportsTrainingListing, owners: Collection[str]
) -> dict[str, list[ObservedTraining]]:
    """Return each account's training, by person ID."""
    owner_by_idnumber = {make_idnumber(vpd, owner): owner for owner in owners}
    training = defaultdict(list)
    if not owners:
        return {}
    try:
        async for page in driver.list_training(make_idnumber(vpd, ""), list(owner_by_idnumber)):
            for record in page:
                if record.idnumber in owner_by_idnumber:
                    training[owner_by_idnumber[record.idnumber]].append(record)
    except ListingUnsupportedError as error:
        log.warning("existing training not read before delivery", vpd=vpd, error=str(error))
        return {}
    return training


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
