"""Finds out what a plan cannot know yet, above all the training in accounts that have only just been linked.

That training reaches ``competency`` through the LMS's feed. Until then, the plan would list copies that the LMS does
not need and miss rows for ESR.
"""

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

import msgspec
from sqlalchemy import text

from services.outbound.barriers import ACCOUNT_BARRIER, FILE_BARRIER
from services.outbound.desired_state import make_idnumber
from services.outbound.learning.first_read import MAX_ACCOUNTS_PER_READ, MAX_WAIT
from services.outbound.learning.pending import IS_AWAITING_HISTORY
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.plan.plan_store import PlanGaps
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import TrainingCopy
from shared.lms.linking_port import SupportsLinks
from shared.lms.writer_port import ListingUnsupportedError, SupportsTrainingListing, SupportsWithdrawal


async def await_linked_history(work: UnitOfWorkFactory, vpd: str, site: LmsDrivers) -> None:
    """Store the completions to wait for, for each linked account that the bridge has not written to yet."""
    driver: object = site.learning
    if not (isinstance(driver, SupportsTrainingListing) and await _can_link(site)):
        return
    async with work.reading() as connection:
        people = list(await connection.scalars(_LINKED, {"vpd": vpd}))
    for start in range(0, len(people), MAX_ACCOUNTS_PER_READ):
        batch = people[start : start + MAX_ACCOUNTS_PER_READ]
        try:
            awaited = await _list_own_completions(driver, vpd, batch)
        except ListingUnsupportedError:
            return
        async with work.engine.begin() as connection:
            params = {"vpd": vpd, "until": work.clock.now() + MAX_WAIT, "person_id": batch, "awaited": awaited}
            await connection.execute(_AWAIT, params)


async def find_gaps(work: UnitOfWorkFactory, vpd: str, site: LmsDrivers) -> PlanGaps:
    """Count the people about whom the bridge does not know everything yet."""
    can_link = await _can_link(site)
    async with work.reading() as connection:
        row = (await connection.execute(_GAPS, {"vpd": vpd, "now": work.clock.now()})).one()
    can_withdraw = site.learning is None or isinstance(site.learning, SupportsWithdrawal)
    unreadable = 0 if can_link else row.linked
    return PlanGaps(
        row.awaiting_files, row.awaiting_history, unreadable, can_withdraw, row.is_withdrawing, row.has_only_evidence
    )


async def _can_link(site: LmsDrivers) -> bool:
    return isinstance(site.accounts, SupportsLinks) and await site.accounts.can_link()


async def _list_own_completions(driver: SupportsTrainingListing, vpd: str, people: Sequence[str]) -> list[str]:
    """Return the completions that the LMS itself recorded for each person, as JSON."""
    keys = [make_idnumber(vpd, person_id) for person_id in people]
    completions = defaultdict(set)
    async for page in driver.list_training(make_idnumber(vpd, ""), keys):
        for record in page:
            if record.kind == "certification" and record.origin not in ("", "bridge") and not record.is_removed:
                completions[record.idnumber].add((record.reference, record.completed_on))
    return [msgspec.json.encode([TrainingCopy(*copy) for copy in sorted(completions[key])]).decode() for key in keys]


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

_GAPS: Final = text(f"""
SELECT count(*) FILTER (WHERE NOT {ACCOUNT_BARRIER} OR a.person_id IN (
        SELECT d.person_id FROM outbound.deliveries d WHERE d.vpd = :vpd AND NOT {FILE_BARRIER.format(row="d")}))
        AS awaiting_files,
    count(*) FILTER (WHERE {IS_AWAITING_HISTORY.format(row="a")}) AS awaiting_history,
    count(*) FILTER (WHERE {_IS_ONLY_LINKED}) AS linked,
    EXISTS (SELECT FROM outbound.stages WHERE (vpd, stage, state) = (:vpd, 'completions', 'rolling-back'))
        AS is_withdrawing,
    (SELECT bool_and(kind = 'evidence') FROM outbound.deliveries WHERE vpd = :vpd) IS TRUE AS has_only_evidence
FROM outbound.accounts a WHERE a.vpd = :vpd
""")  # noqa: S608 - made of constants
"""``linked`` counts the accounts that a site without links cannot find by their key yet."""
