"""Finds out what a plan cannot know yet, above all the training in accounts that have only just been linked.

That training reaches ``competency`` through the LMS's feed. Until then, the plan would list copies that the LMS does
not need and miss rows for ESR.
"""

from collections.abc import AsyncGenerator
from typing import Final

import msgspec
from sqlalchemy import text

from services.outbound.barriers import ACCOUNT_BARRIER, FILE_BARRIER
from services.outbound.desired_state import make_idnumber
from services.outbound.learning.first_read import MAX_ACCOUNTS_PER_READ, MAX_WAIT, find_date_error, select_awaited
from services.outbound.learning.pending import IS_AWAITING_HISTORY, LACKS_HISTORY
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.plan.plan_store import PlanGaps
from services.outbound.plan.previews import PlannedChange
from services.outbound.reconciliation import observed_store
from services.outbound.reconciliation.state_store import load_observed_training
from shared.codes import LmsCode
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.files.plausible import FIRST_PLAUSIBLE_DAY
from shared.lms.linking_port import SupportsLinks
from shared.lms.writer_port import (
    ListingUnsupportedError,
    ObservedTraining,
    SupportsTrainingListing,
    SupportsWithdrawal,
)


async def await_linked_history(work: UnitOfWorkFactory, vpd: str, site: LmsDrivers) -> None:
    """Store the completions to wait for, for each linked account that the bridge has not written to yet."""
    driver: object = site.learning
    if not (isinstance(driver, SupportsTrainingListing) and await _can_link(site)):
        return
    async with work.reading() as connection:
        people = list(await connection.scalars(_LINKED, {"vpd": vpd}))
    for start in range(0, len(people), MAX_ACCOUNTS_PER_READ):
        batch = people[start : start + MAX_ACCOUNTS_PER_READ]
        pages = driver.list_training(make_idnumber(vpd, ""), [make_idnumber(vpd, person_id) for person_id in batch])
        try:
            await observed_store.store_listing(work.engine, vpd, "training", pages, batch)
        except ListingUnsupportedError:
            return
        async with work.engine.begin() as connection:
            listed = await load_observed_training(connection, vpd, batch)
            awaited = await select_awaited(connection, vpd, listed, work.clock.today())
            encoded = [msgspec.json.encode(awaited.get(person_id, ())).decode() for person_id in batch]
            params = {"vpd": vpd, "until": work.clock.now() + MAX_WAIT, "person_id": batch, "awaited": encoded}
            await connection.execute(_AWAIT, params)


async def preview_impossible_dates(work: UnitOfWorkFactory, vpd: str) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield the completions in the LMS's last listing whose dates cannot be right. No plan waits for them."""
    today = work.clock.today()
    params = {"vpd": vpd, "first": FIRST_PLAUSIBLE_DAY.isoformat(), "today": today.isoformat()}
    async with work.reading() as connection:
        rows = (await connection.execute(_DOUBTFUL_DATES, params)).all()
    changes = []
    for row in rows:
        record = msgspec.convert(row.record, ObservedTraining)
        if error := find_date_error(record, today):
            after = f"{record.completed_on}, {LmsCode.L110}: the {_FIELD_LABELS[error[0]]} {error[1]}"
            changes.append(
                PlannedChange("completions", row.person_id, row.organisation_id, "refused", record.reference, "", after)
            )
    yield changes


async def find_gaps(work: UnitOfWorkFactory, vpd: str, site: LmsDrivers) -> PlanGaps:
    """Count the people about whom the bridge does not know everything yet."""
    can_link = await _can_link(site)
    async with work.reading() as connection:
        row = (await connection.execute(_GAPS, {"vpd": vpd, "now": work.clock.now()})).one()
    can_withdraw = site.learning is None or isinstance(site.learning, SupportsWithdrawal)
    unreadable = 0 if can_link else row.linked
    return PlanGaps(
        row.awaiting_files,
        row.awaiting_history,
        unreadable,
        can_withdraw,
        row.is_withdrawing,
        row.has_only_evidence,
        row.overdue_history,
    )


async def _can_link(site: LmsDrivers) -> bool:
    return isinstance(site.accounts, SupportsLinks) and await site.accounts.can_link()


_FIELD_LABELS: Final = {"completed_at": "completion date", "expires_on": "expiry date"}

_IS_ONLY_LINKED: Final = "a.matched = 'linked' AND a.seen IS NULL"

_LINKED: Final = text(
    f"SELECT a.person_id FROM outbound.accounts a WHERE a.vpd = :vpd AND {_IS_ONLY_LINKED} ORDER BY 1"  # noqa: S608
)

_AWAIT: Final = text("""
WITH t AS MATERIALIZED (SELECT t.person_id, CAST(NULLIF(t.awaited, '[]') AS jsonb) AS awaited
    FROM unnest(CAST(:person_id AS text[]), CAST(:awaited AS text[])) AS t(person_id, awaited)
    JOIN outbound.accounts a ON (a.vpd, a.person_id) = (:vpd, t.person_id) ORDER BY a.person_id FOR UPDATE OF a)
UPDATE outbound.accounts a SET awaited = t.awaited,
    awaited_until = CASE WHEN t.awaited IS NOT NULL THEN CAST(:until AS timestamptz) END
FROM t WHERE (a.vpd, a.person_id) = (:vpd, t.person_id) AND a.awaited IS DISTINCT FROM t.awaited
""")
"""An unchanged list keeps its deadline, so that a feed that is not working does not block approvals for ever."""

_DOUBTFUL_DATES: Final = text("""
SELECT o.person_id, COALESCE(a.person->>'organisation_id', '') AS organisation_id, record
FROM outbound.observed_training o JOIN outbound.accounts a USING (vpd, person_id),
    jsonb_array_elements(o.records) record
WHERE o.vpd = :vpd AND record @> '{"kind": "certification", "is_removed": false}'
    AND (record->>'completed_on' NOT BETWEEN :first AND :today
        OR NULLIF(record->>'expires_on', '') < record->>'completed_on')
ORDER BY o.person_id, record->>'reference', record->>'completed_on'
""")

_GAPS: Final = text(f"""
SELECT count(*) FILTER (WHERE NOT {ACCOUNT_BARRIER} OR a.person_id IN (
        SELECT d.person_id FROM outbound.deliveries d WHERE d.vpd = :vpd AND NOT {FILE_BARRIER.format(row="d")}))
        AS awaiting_files,
    count(*) FILTER (WHERE {IS_AWAITING_HISTORY.format(row="a")}) AS awaiting_history,
    count(*) FILTER (WHERE {_IS_ONLY_LINKED} AND a.awaited_until <= :now AND {LACKS_HISTORY.format(row="a")})
        AS overdue_history,
    count(*) FILTER (WHERE {_IS_ONLY_LINKED}) AS linked,
    EXISTS (SELECT FROM outbound.stages WHERE (vpd, stage, state) = (:vpd, 'completions', 'rolling-back'))
        AS is_withdrawing,
    (SELECT bool_and(kind = 'evidence') FROM outbound.deliveries WHERE vpd = :vpd) IS TRUE AS has_only_evidence
FROM outbound.accounts a WHERE a.vpd = :vpd
""")  # noqa: S608 - made of constants
"""``linked`` counts the accounts that a site without links cannot find by their key yet."""
