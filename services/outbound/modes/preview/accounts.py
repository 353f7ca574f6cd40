"""Lists what the night would write to accounts and jobs."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from services.outbound.holds.gate import admit
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.accounts import CANNOT_KEEP_IDNUMBER, AccountRow, MatchState
from services.outbound.model.changes import AccountChange, SiteAbilities
from services.outbound.model.jobs import JobMove, JobsRow
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import StoredMatch
from services.outbound.model.mergers import PendingHandover
from services.outbound.rules.accounts.account_changes import (
    AccountDecision,
    decide_account,
    decide_takeover,
    decide_with_taken_values,
)
from services.outbound.rules.accounts.account_values import build_first_written, build_linked_account, list_owned_by_lms
from services.outbound.rules.accounts.idnumbers import build_site_idnumber, gives_site_idnumber
from services.outbound.rules.accounts.unique_values import (
    UniqueValue,
    has_unique_values,
    list_claims,
    list_releases,
    list_unique_values,
)
from services.outbound.rules.go_live.descriptions import Item, describe_account, describe_job
from services.outbound.rules.jobs.job_adoption import decide_carry_over
from services.outbound.rules.jobs.job_moves import note_moves
from services.outbound.store.accounts import handover_store, job_store, match_store, people_store
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.jobs import decide_after_reading, decide_releases
from services.outbound.sync.reader import AccountReader
from shared.lms.linking_port import AccountLink, ExistingJob
from shared.lms.writer_port import Account, Candidate


@dataclass(slots=True)
class AccountPage:
    """Some people's accounts as they would be, with the plan's items about them. Everything is keyed by person ID."""

    decisions: dict[str, AccountDecision]
    handovers: Mapping[str, PendingHandover]
    items: defaultdict[str, list[Item]]

    @property
    def with_account(self) -> dict[str, AccountDecision]:
        """The decisions of those who would have an account."""
        return {person_id: decision for person_id, decision in self.decisions.items() if decision.account}


class AccountPreview(SyncWorker):
    """Decides accounts and jobs. ``site_accounts`` are those that matching has just read."""

    def __init__(
        self, context: SyncContext, holds: TrustHolds, site_accounts: Iterable[Candidate], abilities: SiteAbilities
    ) -> None:
        super().__init__(context)
        self._holds = holds
        self._abilities = abilities
        self._holders: dict[UniqueValue, AccountLink] = {}
        self._idnumbers: set[str] = set()
        self._moves: list[JobMove] | None = None
        self._freed_jobs: set[str] = set()
        if has_unique_values(self._trust):
            for account in site_accounts:
                self._idnumbers.add(account.lms_idnumber)
                values = [(name, value) for name, value in list_unique_values(account) if value]
                self._holders |= dict.fromkeys(values, AccountLink(account.idnumber, account.lms_id))

    async def preview(self, rows: Sequence[AccountRow]) -> AccountPage:
        """Return what would happen to these people's accounts and jobs."""
        page = await self._decide(rows)
        await self._resolve_conflicts(page)
        for person_id, decision in page.decisions.items():
            page.items[person_id] += describe_account(self._trust, decision, self._abilities)
            if self._is_idnumber_taken(decision):
                page.items[person_id].append(Item("refused", "idnumber", after="idnumber-taken"))
        if self._trust.syncs_jobs and self._site.jobs is not None:
            await self._add_jobs(page)
        return page

    async def _decide(self, rows: Sequence[AccountRow]) -> AccountPage:
        """A linked account that has not been taken over is decided as it will be then."""
        untouched = {row.person_id: row for row in rows if row.seen is None and row.matched == MatchState.LINKED}
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, list(untouched))
            agreed = await match_store.load_agreed_idnumbers(connection, self._vpd, list(matches))
            old_trusts = self._context.partners.old_trusts
            handovers = await handover_store.load_pending_handovers(connection, matches, old_trusts)
        decisions = await AccountReader(self._context).decide([row for row in rows if row.person_id not in untouched])
        page = AccountPage(decisions, handovers, defaultdict(list))
        for person_id, row in untouched.items():
            account = self._take_over(row, matches.get(person_id), agreed.get(person_id, ""), page.items[person_id])
            taken_over = replace(row, seen=account, reviewed_until=self._work.clock.today())
            if person_id in handovers:
                taken_over = replace(taken_over, closed_on=handovers[person_id].closed_on)
            decisions[person_id] = decide_account(self._trust, taken_over, self._abilities, self._work.clock.today())
        return page

    def _is_idnumber_taken(self, decision: AccountDecision) -> bool:
        """Whether the site's idnumber is due, and another account has it."""
        change = decision.idnumber
        is_created = decision.row.seen is None and decision.steps and decision.desired.awaits_idnumber
        is_filled = change and gives_site_idnumber(change) and not (change.depends_on or change.before.own_idnumber)
        idnumber = build_site_idnumber(self._trust, decision.row)
        return bool(idnumber and (is_created or is_filled)) and idnumber in self._idnumbers

    def _take_over(self, row: AccountRow, match: StoredMatch | None, agreed: str, items: list[Item]) -> Account | None:
        candidate = match and match.candidate(match.lms_id)
        if not candidate:
            return None
        account = build_linked_account(self._trust, row, candidate, self._work.clock.today())
        account = build_first_written(self._trust, row, account, self._work.clock.today(), agreed)
        if account.own_idnumber is None or self._abilities.can_link:
            return account
        if not decide_takeover(self._trust, row.person_id, account):
            items.append(Item("refused", "account", after=CANNOT_KEEP_IDNUMBER.code))
            return None
        items.append(Item("value", "idnumber", account.own_idnumber, account.idnumber))
        return replace(account, own_idnumber=None)

    async def _resolve_conflicts(self, page: AccountPage) -> None:
        """Apply the refusals that the night would get for a user name or address that another account keeps."""
        claims = {}
        holders: set[AccountLink] = set()
        for person_id, decision in page.decisions.items():
            contested = {value for value in list_claims(decision.steps) if value in self._holders}
            if contested:
                claims[person_id] = contested
                holders.update(self._holders[value] for value in contested)
        if not claims:
            return
        owners = await self._find_owners(holders)
        released = await self._list_released_values(set(owners.values()))
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, list(claims))
        for person_id, values in claims.items():
            lms_ids = {name: self._holders[name, value].lms_id for name, value in values - released}
            taken = {name: lms_id for name, lms_id in lms_ids.items() if owners.get(lms_id) != person_id}
            if taken:
                self._refuse_values(page, person_id, taken, matches.get(person_id))

    async def _find_owners(self, holders: Collection[AccountLink]) -> dict[str, str]:
        """Return the person ID of each of these accounts that is the trust's, by LMS ID."""
        prefix = make_idnumber(self._vpd, "")
        owners = {holder.lms_id: holder.key.removeprefix(prefix) for holder in holders if holder.key.startswith(prefix)}
        async with self._work.reading() as connection:
            return owners | await match_store.find_owners(connection, self._vpd, [holder.lms_id for holder in holders])

    async def _list_released_values(self, people: Collection[str]) -> set[UniqueValue]:
        async with self._work.reading() as connection:
            rows = await people_store.load_accounts(connection, self._vpd, people)
        page = await self._decide(rows)
        steps: list[AccountChange] = []
        for decision in page.decisions.values():
            if not decision.row.is_held:
                steps += decision.steps
        admitted = await admit(self._holds, steps)
        return list_releases(admitted.changes)

    def _refuse_values(
        self, page: AccountPage, person_id: str, taken: Mapping[str, str], match: StoredMatch | None
    ) -> None:
        decision, code = decide_with_taken_values(
            self._trust, page.decisions[person_id], taken, match, self._abilities, self._work.clock.today()
        )
        if code and decision.desired.suspended:  # the night suspends a leaver whose last values were refused
            refused = replace(decision.row, refused=code)
            closing = decide_account(self._trust, refused, self._abilities, self._work.clock.today())
            decision = replace(decision, steps=closing.steps)
        page.decisions[person_id] = decision
        if code and decision.row.seen:
            page.items[person_id].append(Item("refused", "account", after=code))
        elif code:
            page.items[person_id].append(Item("question", code))

    async def _add_jobs(self, page: AccountPage) -> None:
        rows = await self._load_jobs(page.with_account)
        decision = await decide_after_reading(self._context, rows, is_forecast=True)
        for row in rows:
            if row.person_id not in page.handovers or row.is_lms_owned:
                continue
            old_jobs = [ExistingJob("", job, "") for job in page.handovers[row.person_id].jobs]
            for change in decide_carry_over(self._trust, row.person, old_jobs, self._work.clock.today()):
                decision.adoptable[row.person_id, change.key] = change.before
                if change.operation == "put_job_assignment":
                    decision.changes.append(change)
        admitted = await admit(self._holds, decision.changes)
        for change in admitted.changes:
            existing = decision.adoptable.get((change.person_id, change.key))
            page.items[change.person_id] += describe_job(change, existing)

    async def _load_jobs(self, decisions: Mapping[str, AccountDecision]) -> list[JobsRow]:
        """Return these people's jobs, with their accounts as they would be."""
        async with self._work.reading() as connection:
            stored = await job_store.load_people(connection, self._trust, list(decisions))
        rows = []
        for row in await self._note_moves(stored):
            decision = decisions[row.person_id]
            if row.closed and not (decision.row.is_pending or decision.steps or row.reassigned):
                continue  # the night does not return to a leaver's jobs
            is_closed = bool(decision.account and decision.account.suspended)
            is_lms_owned = "jobs" in list_owned_by_lms(self._trust, decision.row)
            rows.append(replace(row, closed=is_closed, is_lms_owned=is_lms_owned))
        return rows

    async def _note_moves(self, rows: Sequence[JobsRow]) -> list[JobsRow]:
        """Add the jobs that change hands. They are decided once, as the other person may be on any page."""
        if self._moves is None:
            async with self._work.reading() as connection:
                self._moves = await job_store.load_all_moves(connection, self._trust, is_forecast=True)
            releases = await decide_releases(self._context, self._moves, is_forecast=True)
            admitted = await admit(self._holds, releases)
            self._freed_jobs = {change.key for change in admitted.changes}
        return note_moves(rows, self._moves, self._freed_jobs)
