"""One sync pass over a trust's training: withdraws retired copies, then writes certifications and evidence.

An account's training is read before the first is written to it. ``competency`` decides what to write from what it knows
of the LMS, and the completions in an account from before the bridge reach it only with the next read of the LMS's feed.
Until then, the person's deliveries wait, because they could duplicate those completions or be outdated by them.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date, timedelta
from functools import partial
from typing import Final

import structlog
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.copies import RESTORE_KEY_PREFIX, DeliveryRow, KnownTraining, record_withdrawals
from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.training import (
    EXPIRED_CODES,
    TrainingChange,
    decide_withdrawals,
    decide_write,
    find_refused_withdrawals,
    get_written_kind,
    is_due,
    record_answer,
)
from services.outbound.store.accounts import account_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.go_live import stage_store
from services.outbound.store.reconciliation import observed_store
from services.outbound.store.to_lms import delivery_store, retry_store
from services.outbound.store.to_lms.delivery_store import DeliveryKey, DeliveryUpdate
from services.outbound.store.to_lms.retry_store import RefusalRetrier
from services.outbound.store.to_lms.site_store import DriverStateStorage
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import execute, require_known
from shared import events
from shared.config import TrustConfig
from shared.errors import LmsMisconfiguredError
from shared.events import TrainingCopy
from shared.events.terms import NO_CAUSE
from shared.lms.files.plausible import find_impossible_date
from shared.lms.product import Capability
from shared.lms.reset_port import DueReset, SupportsResets
from shared.lms.writer_port import (
    ListingUnsupportedError,
    ObservedTraining,
    OperationResult,
    SupportsTrainingListing,
    SupportsWithdrawal,
)

_STATE_KEY: Final = "learning/driver"
_NOTHING_TO_WRITE: Final = OperationResult("applied")

_Outcome = tuple[DeliveryRow, TrainingChange | None, OperationResult]

MAX_WAIT: Final = timedelta(days=1)
"""After this, training is written anyway, so that a feed that is not working does not block it."""

MAX_ACCOUNTS_PER_READ: Final = 2_000
"""Accounts are read ahead of their deliveries, so that a first load needs few calls and few scans of held rows."""

log = structlog.get_logger(__name__)


class TrainingSync(SyncWorker):
    """Delivers one trust's achievements to its LMS, for people who already have an account."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._followers = RefusalRetrier(self._vpd, "learning", self._site.learning)

    async def run(self) -> int:
        """Process one batch and return the number of achievements handled."""
        async with self._work.reading() as connection:
            rows = await delivery_store.load_pending_deliveries(connection, self._trust, self._work.clock.now())
        if not rows:
            return 0
        if await self._prepare(rows):
            return await self.run()
        async with self._work.reading() as connection:
            known = await delivery_store.load_known_training(connection, self._vpd, rows)
        unsettled_owners, day = await self._withdraw(rows, known), self._work.clock.today()
        wanted = [row for row in rows if is_due(row, day) and row.person_id not in unsettled_owners]
        results = []
        for kind in ("certification", "evidence"):
            outcomes = await self._write([row for row in wanted if row.delivery.kind == kind], known)
            await self._record([outcome for outcome in outcomes if outcome[2].status != "unknown"])
            results += [result for *_, result in outcomes]
        require_known([*results, *unsettled_owners.values()])
        return len(rows)

    async def manage_resets(self) -> int:
        """Name the accounts in which a plugin may reset courses, and pass on the approvals of resets that wait.

        Call it when no training is pending, because a valid copy makes a reset unnecessary. Returns their number.
        """
        driver: object = self._site.learning
        if not isinstance(driver, SupportsResets):
            return 0
        prefix, holds = make_idnumber(self._vpd, ""), TrustHolds(self._work, self._trust)
        async with self._work.reading() as connection:
            keys = await delivery_store.list_managed_accounts(connection, self._trust)
        await driver.set_managed_accounts(prefix, keys, is_planned=self._trust.is_planning)
        waiting = {describe_reset(self._vpd, reset): reset for reset in await driver.list_waiting_resets(prefix)}
        approved = {change.key for change in await holds.admit(HoldKind.RESETS, waiting) if change.state == "approved"}
        if approved:
            await driver.approve_resets([reset for change, reset in waiting.items() if change.key in approved])
            await holds.admit(HoldKind.RESETS, [change for change in waiting if change.key not in approved])
        return len(approved)

    async def _prepare(self, rows: Sequence[DeliveryRow]) -> bool:
        """Read new accounts and admit withdrawals. Return whether either may have held some of the rows."""
        driver: object = self._site.learning
        unread = {row.person_id for row in rows if not row.is_account_read}
        if unread and isinstance(driver, SupportsTrainingListing) and driver.lists_lms_completions:
            await self._read_new_accounts(driver, unread)
            return True
        if any(row.needs_approval for row in rows) and isinstance(driver, SupportsWithdrawal):
            await TrustHolds(self._work, self._trust).admit(HoldKind.LMS_WITHDRAWALS)
            return True
        return False

    async def _read_new_accounts(self, driver: SupportsTrainingListing, owners: Collection[str]) -> None:
        """Store the completions to wait for, for the accounts of ``owners`` and others that have not been read yet.

        Every account is read, because not every accounts driver can tell whether it created one or found it.
        """
        vpd, clock, limit = self._vpd, self._work.clock, max(MAX_ACCOUNTS_PER_READ, len(owners))
        async with self._work.reading() as connection:
            if not (accounts := await delivery_store.list_unread(connection, vpd, owners, limit)):
                return
        listed = await _list_training(vpd, driver, [key for key, _, has_training in accounts if not has_training])
        async with self._work.engine.begin() as connection:
            awaited = await _select_awaited(connection, vpd, listed, clock.today())
            values = {key: (lms_id, awaited.get(key, ())) for key, lms_id, _ in accounts}
            await account_store.apply(connection, vpd, Transition.READ_TRAINING, values, until=clock.now() + MAX_WAIT)

    async def _withdraw(self, batch: Sequence[DeliveryRow], known: KnownTraining) -> dict[str, OperationResult]:
        """Withdraw the rows' retired copies. Return the people with a withdrawal whose outcome is unknown."""
        if not (rows := [row for row in batch if row.delivery.withdrawals]):
            return {}
        changes = [change for row in rows for change in decide_withdrawals(self._vpd, row, known)]
        unsettled, failed = {}, defaultdict[tuple[str, str], dict[TrainingCopy, str]](dict)
        for change, result in zip(changes, await execute(self._context, changes), strict=True):
            if result.status == "unknown":
                unsettled[change.person_id] = result
            elif not result.is_successful:
                failed[change.person_id, change.key][change.before] = result.code
        updates: dict[DeliveryKey, DeliveryUpdate] = {}
        async with self._work.unit() as uow:
            for row in (row for row in rows if row.person_id not in unsettled):
                refused, code = find_refused_withdrawals(row, failed[row.person_id, row.key], known)
                if code:
                    retry_store.publish_refusal(uow, self._vpd, row.key, row.delivery.revision, code, row.delivery.code)
                updates[self._vpd, row.person_id, row.key] = partial(
                    record_withdrawals, cleared=row.delivery.withdrawals - refused, refused=refused, code=code
                )
            await delivery_store.change_deliveries(uow.connection, updates)
        return unsettled

    async def _write(
        self, rows: Sequence[DeliveryRow], known: KnownTraining, *, is_expired: bool = False
    ) -> list[_Outcome]:
        """Write achievements. A certification that the LMS would expire at once is then written as evidence."""
        changes = [decide_write(self._vpd, row, known, is_expired=is_expired) for row in rows]
        results = iter(await execute(self._context, [change for change in changes if change]))
        outcomes = [
            (row, change, next(results) if change else _NOTHING_TO_WRITE)
            for row, change in zip(rows, changes, strict=True)
        ]
        expired = [index for index, (*_, result) in enumerate(outcomes) if result.code in EXPIRED_CODES]
        if expired and not is_expired:
            fallbacks = await self._write([rows[index] for index in expired], known, is_expired=True)
            for index, fallback in zip(expired, fallbacks, strict=True):
                if fallback[2].status != "rejected":
                    outcomes[index] = fallback
        return outcomes

    async def _record(self, outcomes: Sequence[_Outcome]) -> None:
        if not outcomes:
            return
        today, vpd = self._work.clock.today(), self._vpd
        async with self._work.unit() as uow:
            for row, change, result in outcomes:
                revision = row.delivery.revision
                if not result.is_successful:
                    retry_store.publish_refusal(uow, vpd, row.key, revision, result.code, row.delivery.code)
                elif change and not row.key.startswith(RESTORE_KEY_PREFIX):
                    event = events.CertificationDelivered(
                        vpd=vpd,
                        cause=NO_CAUSE,
                        person_id=row.person_id,
                        key=row.key,
                        revision=revision,
                        as_=get_written_kind(change),
                    )
                    uow.emit(event, row.person_id, row.key, revision)
            updates = {(vpd, item[0].person_id, item[0].key): partial(record_answer, *item) for item in outcomes}
            await delivery_store.change_deliveries(uow.connection, updates)
            resolved = [row.delivery.code for row, change, result in outcomes if change and result.is_successful]
            await self._followers.retry_resolved(uow.connection, resolved, today)
            if not self._trust.lms.imports_accounts:  # otherwise the import's result requeues them
                missing = [row.person_id for row, _, result in outcomes if result.code == "unknown-account"]
                # Tomorrow rather than now, or the two sync passes could trigger each other endlessly.
                tomorrow = today + timedelta(days=1)
                await account_store.apply(uow.connection, vpd, Transition.SEARCH, missing, day=tomorrow)


def describe_reset(vpd: str, reset: DueReset) -> HeldChange:
    """Return a reset that the plugin holds, as a change on hold."""
    person_id, day = reset.idnumber.removeprefix(make_idnumber(vpd, "")), reset.completed_on
    return HeldChange(f"{person_id}/{reset.certification}", person_id, day, reset.certification, day, "reset", "held")


async def apply_driver_change(engine: AsyncEngine, trust: TrustConfig) -> None:
    """Note the trust's learning driver, after requeuing its training if need be.

    Moodle's ratings are not course completions, for example, and writing everything again changes what people see.
    Raises LmsMisconfiguredError if there is training to write again and the trust is not in plan mode.
    """
    storage, driver = DriverStateStorage(engine, trust.vpd, "outbound"), trust.lms.learning_driver
    earlier = (await storage.load()).get(_STATE_KEY)
    rewrites = Capability.REWRITES_TRAINING in trust.lms.learning_capabilities
    if earlier == driver or not (rewrites or earlier):
        return
    if rewrites and await retry_store.has_written_training(engine, trust.vpd):
        if not trust.is_planning:
            raise LmsMisconfiguredError(
                f"Another driver has written this trust's training, and '{driver}' would write it again. Set 'mode: "
                "plan', review 'esrbridge plan', and apply its stages (see docs/go-live.md).",
                "plan-needed",
            )
        await retry_store.requeue_for_new_driver(engine, trust.vpd)
        log.info("training is pending again for the new driver", vpd=trust.vpd)
    await storage.save({_STATE_KEY: driver})


async def _select_awaited(
    connection: AsyncConnection, vpd: str, listed: Mapping[str, Sequence[ObservedTraining]], today: date
) -> dict[str, list[TrainingCopy]]:
    """Return the completions in each person's listing that ``competency`` is going to report as the LMS's own."""
    own = {owner: [record for record in records if _may_be_own(record, today)] for owner, records in listed.items()}
    # A record of unknown origin that matches an achievement may be a copy, which ``competency`` never reports.
    unknown = {owner for owner, records in own.items() if any(not record.origin for record in records)}
    possible_copies = await delivery_store.load_needed_certifications(connection, vpd, unknown)
    awaited = {}
    for owner, records in own.items():
        copies = ((TrainingCopy(record.reference, record.completed_on), record.origin) for record in records)
        awaited[owner] = sorted({copy for copy, origin in copies if origin or copy not in possible_copies[owner]})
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
