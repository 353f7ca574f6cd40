"""Lists a whole night's changes to the LMS, a page of people at a time."""

from collections.abc import AsyncGenerator, Collection, Iterable, Mapping, Sequence
from typing import Final

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.model.plans import PlannedChange, Stage
from services.outbound.modes.preview.accounts import AccountPage, AccountPreview
from services.outbound.modes.preview.training import TrainingPage, TrainingPreview
from services.outbound.rules.accounts.account_changes import AccountDecision
from services.outbound.rules.go_live.descriptions import Item, describe_hierarchy
from services.outbound.rules.holds.admission import compute_suspension_limit
from services.outbound.rules.jobs.hierarchy import decide_hierarchy
from services.outbound.store.accounts import job_store, people_store
from services.outbound.store.holds import hold_store, suspension_store
from services.outbound.sync.context import SyncContext, SyncWorker
from shared.common.read_ahead import read_ahead
from shared.lms.writer_port import Candidate

PAGE_SIZE: Final = 500
_LIMITED_KINDS: Final[Mapping[HoldKind, Stage]] = {
    HoldKind.SUSPENSIONS: "accounts",
    HoldKind.LMS_WITHDRAWALS: "training",
    HoldKind.ESR_WITHDRAWALS: "completions",
}


class NightPreview(SyncWorker):
    """Lists what the sync passes would write in ``stages``. ``site_accounts`` are those that matching has just read."""

    def __init__(
        self,
        context: SyncContext,
        site_accounts: Iterable[Candidate],
        abilities: SiteAbilities,
        stages: Collection[Stage],
    ) -> None:
        super().__init__(context)
        self._stages = stages
        self._live_trust = self._trust.model_copy(update={"mode": "live"})
        self._holds = TrustHolds(self._work, self._live_trust, is_preview=True)
        self._account_preview = AccountPreview(context, self._holds, site_accounts, abilities)
        self._training_preview = TrainingPreview(context)
        self._open_accounts = 0
        self._linked_leavers: list[HeldChange] = []

    async def list_changes(self) -> AsyncGenerator[list[PlannedChange], None]:
        """Yield pages of the changes to hierarchies, accounts, jobs and training."""
        lists_accounts = "accounts" in self._stages
        if lists_accounts and self._trust.syncs_jobs:
            async with self._work.reading() as connection:
                rows = await job_store.load_all_items(connection, self._vpd)
            changes = decide_hierarchy(self._trust, rows, ())
            yield [PlannedChange("accounts", "", "", *describe_hierarchy(change)) for change in changes]
        if "training" in self._stages:
            async with read_ahead(self._preview_pages()) as pages:
                async for page in pages:
                    if lists_accounts:
                        yield _place_items("accounts", page.accounts, page.accounts.items)
                    yield _place_items("training", page.accounts, await self._training_preview.describe(page))
        elif lists_accounts:
            async for accounts in self._decide_accounts():
                yield _place_items("accounts", accounts, accounts.items)
        yield await self._apply_limits()

    async def _preview_pages(self) -> AsyncGenerator[TrainingPage, None]:
        """The LMS is the slowest part, so the next page is decided and the last described while it works."""
        async with read_ahead(self._decide_pages()) as pages:
            async for page in pages:
                await self._training_preview.ask_lms(page)
                yield page

    async def _decide_pages(self) -> AsyncGenerator[TrainingPage, None]:
        async for accounts in self._decide_accounts():
            yield await self._training_preview.decide(accounts, self._holds)

    async def _decide_accounts(self) -> AsyncGenerator[AccountPage, None]:
        async for rows in people_store.iter_accounts(self._work, self._trust, PAGE_SIZE):
            page = await self._account_preview.preview(rows)
            for row in rows:
                self._count_towards_suspension_limit(row, page.decisions[row.person_id])
            yield page

    def _count_towards_suspension_limit(self, stored: AccountRow, decision: AccountDecision) -> None:
        if decision.row.seen and not decision.row.seen.suspended:
            self._open_accounts += 1
        is_closing = any(step.operation == "suspend" for step in decision.steps)
        if is_closing and not (stored.seen or stored.person.same_as):
            self._linked_leavers.append(HeldChange(stored.person_id, stored.person_id, "", stored.person.state))

    async def _apply_limits(self) -> list[PlannedChange]:
        """Return what the daily limits would put on hold if all were written for everyone. So it has no ward."""
        items = []
        for kind, stage in _LIMITED_KINDS.items():
            if stage not in self._stages:
                continue
            async with self._work.reading() as connection:
                held = await hold_store.list_waiting_keys(connection, self._vpd, kind)
            changes = [
                change for change in await self._judge(kind) if change.state == "held" and change.key not in held
            ]
            items += [PlannedChange(stage, it.person_id, "", "over-limit", f"{kind}: {it.subject}") for it in changes]
        return items

    async def _judge(self, kind: HoldKind) -> list[HeldChange]:
        if kind is not HoldKind.SUSPENSIONS:
            return await self._holds.apply_limits(kind)
        # The store does not know yet the accounts that would be taken over.
        async with self._work.reading() as connection:
            due = await suspension_store.load_due(connection, self._live_trust, self._work.clock.today())
        limit = compute_suspension_limit(self._trust.accounts, self._open_accounts)
        return await self._holds.apply_limits(kind, [*due, *self._linked_leavers], limit)


def _place_items(stage: Stage, page: AccountPage, items: Mapping[str, Sequence[Item]]) -> list[PlannedChange]:
    changes = []
    for person_id in sorted(items):
        organisation_id = page.decisions[person_id].row.person.organisation_id
        changes += [PlannedChange(stage, person_id, organisation_id, *item) for item in items[person_id]]
    return changes
