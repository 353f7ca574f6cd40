"""Reads an account's training before the first is written to it, or a copy is withdrawn that may never have arrived.

``competency`` decides what to write from what it knows of the LMS, and the completions in an account from before the
bridge reach it only with the next read of the LMS's feed. Until then, the person's deliveries wait, because they could
duplicate those completions or be outdated by them.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date, timedelta
from typing import Final

import structlog
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.keys import make_idnumber
from services.outbound.store.accounts import account_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.go_live import stage_store
from services.outbound.store.reconciliation import observed_store
from services.outbound.store.to_lms import delivery_store
from services.outbound.sync.context import SyncContext
from shared.events import TrainingCopy
from shared.lms.files.plausible import find_impossible_date
from shared.lms.writer_port import ListingUnsupportedError, ObservedTraining, SupportsTrainingListing

MAX_WAIT: Final = timedelta(days=1)
"""After this, training is written anyway, so that a feed that is not working does not block it."""

MAX_ACCOUNTS_PER_READ: Final = 2_000
"""Accounts are read ahead of their deliveries, so that a first load needs few calls and few scans of held rows."""

log = structlog.get_logger(__name__)


async def read_new_accounts(context: SyncContext, driver: SupportsTrainingListing, owners: Collection[str]) -> None:
    """Store the completions to wait for, for the accounts of ``owners`` and others that have not been read yet.

    Every account is read, because not every accounts driver can tell whether it created one or found it.
    """
    work, vpd = context.work, context.trust.vpd
    async with work.reading() as connection:
        accounts = await delivery_store.list_unread(connection, vpd, owners, max(MAX_ACCOUNTS_PER_READ, len(owners)))
    if not accounts:
        return
    unwritten = [account.person_id for account in accounts if not account.has_training]
    listed = await _list_training(vpd, driver, unwritten)
    async with work.engine.begin() as connection:
        awaited = await _select_awaited(connection, vpd, listed, work.clock.today())
        values = {account.person_id: (account.lms_id, awaited.get(account.person_id, ())) for account in accounts}
        await account_store.apply(connection, vpd, Transition.READ_TRAINING, values, until=work.clock.now() + MAX_WAIT)


async def await_linked_history(context: SyncContext) -> None:
    """Store the completions to wait for, for each linked account that the bridge has not written to yet."""
    work, vpd = context.work, context.trust.vpd
    driver: object = context.site.learning
    if not (isinstance(driver, SupportsTrainingListing) and (await context.fetch_abilities()).can_link):
        return
    async with work.reading() as connection:
        people = await stage_store.list_only_linked(connection, vpd)
    for start in range(0, len(people), MAX_ACCOUNTS_PER_READ):
        batch = people[start : start + MAX_ACCOUNTS_PER_READ]
        pages = driver.list_training(make_idnumber(vpd, ""), [make_idnumber(vpd, person_id) for person_id in batch])
        try:
            await observed_store.store_listing(work.engine, vpd, "training", pages, batch)
        except ListingUnsupportedError:
            return
        async with work.engine.begin() as connection:
            listed = await observed_store.load_observed_training(connection, vpd, batch)
            awaited = await _select_awaited(connection, vpd, listed, work.clock.today())
            values = {person_id: awaited.get(person_id, ()) for person_id in batch}
            until = work.clock.now() + MAX_WAIT
            await account_store.apply(connection, vpd, Transition.AWAIT_HISTORY, values, until=until)


async def read_own_completions(context: SyncContext, owners: Collection[str]) -> dict[str, set[TrainingCopy]]:
    """Return the completions that the LMS knows to be its own, whether or not its feed has reported them yet."""
    driver: object = context.site.learning
    if not (isinstance(driver, SupportsTrainingListing) and driver.lists_lms_completions):
        return {}
    completions = {}
    for owner, records in (await _list_training(context.trust.vpd, driver, owners)).items():
        own = [record for record in records if record.origin == "lms" and not record.is_removed]
        completions[owner] = {TrainingCopy(record.reference, record.completed_on) for record in own}
    return completions


async def _select_awaited(
    connection: AsyncConnection, vpd: str, listed: Mapping[str, Sequence[ObservedTraining]], today: date
) -> dict[str, list[TrainingCopy]]:
    """Return the completions in each person's listing that ``competency`` is going to report as the LMS's own."""
    own = {}
    with_unknown_origin = set()
    for owner, records in listed.items():
        own[owner] = [record for record in records if _may_be_own(record, today)]
        if any(not record.origin for record in own[owner]):
            with_unknown_origin.add(owner)
    # A record of unknown origin that matches an achievement may be a copy, which ``competency`` never reports.
    possible_copies = await delivery_store.load_needed_certifications(connection, vpd, with_unknown_origin)
    awaited = {}
    for owner, records in own.items():
        completions = set()
        for record in records:
            completion = TrainingCopy(record.reference, record.completed_on)
            if record.origin or completion not in possible_copies[owner]:
                completions.add(completion)
        awaited[owner] = sorted(completions)
    return awaited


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
