"""The night without its last two steps: loads everyone, decides and admits their changes, and describes them."""

from collections.abc import AsyncGenerator, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from services.outbound.holds.gate import admit
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.accounts import CANNOT_KEEP_IDNUMBER, AccountRow, MatchState
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.copies import DeliveryRow, KnownTraining
from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.model.jobs import JobsRow
from services.outbound.model.keys import make_idnumber
from services.outbound.model.mergers import PendingHandover
from services.outbound.model.plans import PlannedChange, Stage
from services.outbound.rules import descriptions
from services.outbound.rules.account_values import build_linked_account, list_owned_by_lms
from services.outbound.rules.accounts import AccountDecision, decide_account, decide_takeover, decide_with_taken_values
from services.outbound.rules.admission import compute_suspension_limit
from services.outbound.rules.hierarchy import decide_hierarchy
from services.outbound.rules.job_adoption import decide_carry_over
from services.outbound.rules.training import EXPIRED_CODES, TrainingChange, decide_withdrawals, decide_write, is_due
from services.outbound.rules.unique_values import has_unique_values, list_claims, list_releases, list_unique_values
from services.outbound.store.accounts import handover_store, job_store, match_store, people_store
from services.outbound.store.holds import hold_store, suspension_store
from services.outbound.store.to_lms import delivery_store
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.jobs import decide_after_reading
from services.outbound.sync.reader import AccountReader
from shared.common.read_ahead import read_ahead
from shared.lms.linking_port import AccountLink, CompletionPreview, ExistingJob, SupportsCompletionPreview
from shared.lms.reset_port import SupportsResets
from shared.lms.writer_port import Candidate, Certification, ListingUnsupportedError

PAGE_SIZE: Final = 500
_LIMITED_KINDS: Final[Mapping[HoldKind, Stage]] = {
    HoldKind.SUSPENSIONS: "accounts",
    HoldKind.LMS_WITHDRAWALS: "training",
    HoldKind.ESR_WITHDRAWALS: "completions",
}
_CERTIFIED: Final = CompletionPreview("certified")

_Items = list[tuple[str, descriptions.Item]]


@dataclass(frozen=True, slots=True)
class _Page:
    """Some people's accounts as they would be, with their items. Everything is keyed by person ID."""

    decisions: Mapping[str, AccountDecision]
    handovers: Mapping[str, PendingHandover]
    items: _Items
    deliveries: Sequence[DeliveryRow]
    known: KnownTraining
    writes: Sequence[tuple[DeliveryRow, TrainingChange]]


class NightPreview(SyncWorker):
    """Lists what the sync passes would write. ``site_accounts`` are those that matching has just read."""

    def __init__(self, context: SyncContext, site_accounts: Iterable[Candidate], abilities: SiteAbilities) -> None:
        super().__init__(context)
        self._abilities = abilities
        self._live_trust = self._trust.model_copy(update={"mode": "live"})
        self._holds = TrustHolds(self._work, self._live_trust, is_preview=True)
        self._open_accounts = 0
        self._linked_leavers: list[HeldChange] = []
        self._holders = {
            value: AccountLink(account.idnumber, account.lms_id)
            for account in (site_accounts if has_unique_values(self._trust) else ())
            for value in list_unique_values(account)
            if value[1]
        }

    async def list_changes(self) -> AsyncGenerator[list[PlannedChange], None]:
        """Yield pages of the changes to hierarchies, accounts, jobs and training."""
        async with self._work.reading() as connection:
            rows = await job_store.load_all_items(connection, self._vpd) if self._trust.syncs_jobs else []
        changes = decide_hierarchy(self._trust, rows, ())
        yield [PlannedChange("accounts", "", "", *descriptions.describe_hierarchy(change)) for change in changes]
        async with read_ahead(self._preview_pages()) as pages:
            async for page, previews in pages:
                training = await self._describe_training(page, iter(previews))
                stages: dict[Stage, _Items] = {"accounts": page.items, "training": training}
                for stage, items in stages.items():
                    yield [
                        PlannedChange(stage, key, page.decisions[key].row.person.organisation_id, *item)
                        for key, item in items
                    ]
        yield await self._apply_limits()

    async def _apply_limits(self) -> list[PlannedChange]:
        """Return what the daily limits would put on hold if all were written for everyone. So it has no ward."""
        items = []
        for kind, stage in _LIMITED_KINDS.items():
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

    async def _preview_pages(self) -> AsyncGenerator[tuple[_Page, list[CompletionPreview]], None]:
        """The LMS is the slowest part, so the next page is decided and the last described while it works."""
        async with read_ahead(self._decide_pages()) as pages:
            async for page in pages:
                yield page, await self._ask_lms(page)

    async def _decide_pages(self) -> AsyncGenerator[_Page, None]:
        day, abilities = self._work.clock.today(), self._abilities
        async for rows in people_store.iter_accounts(self._work, self._trust, PAGE_SIZE):
            decisions, handovers, items = await self._decide_accounts(rows)
            items += await self._resolve_conflicts(decisions)
            for row, item in ((row, decisions[row.person_id]) for row in rows):
                self._open_accounts += bool(item.row.seen and not item.row.seen.suspended)
                if not (row.seen or row.person.same_as) and any(step.operation == "suspend" for step in item.steps):
                    self._linked_leavers.append(HeldChange(row.person_id, row.person_id, "", row.person.state))
            items += [
                (key, item)
                for key, decision in decisions.items()
                for item in descriptions.describe_account(self._trust, decision, abilities)
            ]
            with_account = {key: decision for key, decision in decisions.items() if decision.account}
            if self._trust.syncs_jobs and self._site.jobs is not None:
                items += await self._preview_jobs(with_account, handovers)
            async with self._work.reading() as connection:
                deliveries = await delivery_store.load_due_deliveries(connection, self._vpd, with_account)
                known = await delivery_store.load_known_training(connection, self._vpd, deliveries)
            known.inherited.update({key: list(handover.training) for key, handover in handovers.items()})
            due = (row for row in deliveries if is_due(row, day) and not decisions[row.person_id].row.person.same_as)
            writes = [(row, change) for row in due if (change := decide_write(self._vpd, row, known))]
            yield _Page(decisions, handovers, sorted(items, key=lambda item: item[0]), deliveries, known, writes)

    async def _decide_accounts(
        self, rows: Sequence[AccountRow]
    ) -> tuple[dict[str, AccountDecision], dict[str, PendingHandover], _Items]:
        """A linked account that has not been taken over is decided as it will be then."""
        day, abilities = self._work.clock.today(), self._abilities
        untouched = {row.person_id: row for row in rows if row.seen is None and row.matched == MatchState.LINKED}
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, list(untouched))
            old_trusts = self._context.partners.old_trusts
            handovers = await handover_store.load_pending_handovers(connection, matches, old_trusts)
        decisions = await AccountReader(self._context).decide([row for row in rows if row.person_id not in untouched])
        items: _Items = []
        for key, row in untouched.items():
            candidate = matches[key].candidate(matches[key].lms_id) if key in matches else None
            account = build_linked_account(self._trust, row, candidate, day) if candidate else None
            if account and account.own_idnumber is not None and not abilities.can_link:
                if decide_takeover(self._trust, key, account):
                    items.append((key, ("value", "idnumber", account.own_idnumber, account.idnumber)))
                    account = replace(account, own_idnumber=None)
                else:
                    items.append((key, ("refused", "account", "", CANNOT_KEEP_IDNUMBER.code)))
                    account = None
            closed_on = handovers[key].closed_on if key in handovers else row.closed_on
            taken_over = replace(row, seen=account, closed_on=closed_on)
            decisions[key] = decide_account(self._trust, taken_over, abilities, day)
        return decisions, handovers, items

    async def _resolve_conflicts(self, decisions: dict[str, AccountDecision]) -> _Items:
        """Apply the refusals that the night would get for a user name or address that another account keeps."""
        known = self._holders.keys()
        claims = {key: found for key, item in decisions.items() if (found := list_claims(item.steps) & known)}
        if not claims:
            return []
        holders = {self._holders[value] for values in claims.values() for value in values}
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, list(claims))
            owners = await match_store.find_owners(connection, self._vpd, [holder.lms_id for holder in holders])
            prefix = make_idnumber(self._vpd, "")
            owners = {it.lms_id: it.key.removeprefix(prefix) for it in holders if it.key.startswith(prefix)} | owners
            rows = await people_store.load_accounts(connection, self._vpd, set(owners.values()))
        of_holders, *_ = await self._decide_accounts(rows)
        released = list_releases(step for item in of_holders.values() for step in item.steps)
        abilities, items = self._abilities, _Items()
        for key, values in claims.items():
            taken = {
                value[0]: self._holders[value].lms_id
                for value in values - released
                if owners.get(self._holders[value].lms_id) != key
            }
            if taken:
                decisions[key], code = decide_with_taken_values(
                    self._trust, decisions[key], taken, matches.get(key), abilities, self._work.clock.today()
                )
                refusal = ("refused", "account", "", code) if decisions[key].row.seen else ("question", code, "", "")
                items += [(key, refusal)] if code else []
        return items

    async def _preview_jobs(
        self, decisions: Mapping[str, AccountDecision], handovers: Mapping[str, PendingHandover]
    ) -> _Items:
        rows = await self._load_jobs(decisions)
        decision = await decide_after_reading(self._context, rows, is_forecast=True)
        changes, adopted = decision.changes, decision.adoptable
        for row in rows:
            if row.person_id not in handovers or row.is_lms_owned:
                continue
            old_jobs = [ExistingJob("", job, "") for job in handovers[row.person_id].jobs]
            for change in decide_carry_over(self._trust, row.person, old_jobs, self._work.clock.today()):
                adopted[row.person_id, change.key] = change.before
                if change.operation == "put_job_assignment":
                    changes.append(change)
        admitted = await admit(self._holds, changes)
        items: _Items = []
        for change in admitted.changes:
            existing = adopted.get((change.person_id, change.key))
            items += _name_person(change.person_id, descriptions.describe_job(change, existing))
        return items

    async def _load_jobs(self, decisions: Mapping[str, AccountDecision]) -> list[JobsRow]:
        """Return these people's jobs, with their accounts as they would be."""
        async with self._work.reading() as connection:
            stored = await job_store.load_people(connection, self._trust, list(decisions))
        rows = []
        for row in stored:
            decision = decisions[row.person_id]
            if row.closed and not (decision.row.is_pending or decision.steps):
                continue  # the night does not return to a leaver's jobs
            is_closed = bool(decision.account and decision.account.suspended)
            is_lms_owned = "jobs" in list_owned_by_lms(self._trust, decision.row)
            rows.append(replace(row, closed=is_closed, is_lms_owned=is_lms_owned))
        return rows

    async def _describe_withdrawals(self, page: _Page) -> _Items:
        changes = []
        for row in page.deliveries:
            withdrawals = decide_withdrawals(self._vpd, row, page.known)
            changes += [change for change in withdrawals if change.before in row.delivery.written]
        admitted = await admit(self._holds, changes)
        items: _Items = []
        for change in admitted.changes:
            items += _name_person(change.person_id, descriptions.describe_training(change))
        for change in admitted.waiting:
            items += _name_person(change.person_id, descriptions.describe_training(change, is_held=True))
        return items

    async def _describe_training(self, page: _Page, previews: Iterator[CompletionPreview]) -> _Items:
        known = page.known
        items = await self._describe_withdrawals(page)
        keys = {
            key: page.handovers[key].old_key if key in page.handovers else make_idnumber(self._vpd, key)
            for key, item in page.decisions.items()
            if item.account
        }
        completed = set()
        for row, change in page.writes:
            preview = next(previews) if change.operation == "record_completion" else None
            if preview and preview.code in EXPIRED_CODES:
                if evidence := decide_write(self._vpd, row, known, is_expired=True):
                    items += [(row.person_id, item) for item in descriptions.describe_training(evidence)]
                continue
            items += [(row.person_id, item) for item in descriptions.describe_training(change, preview)]
            if preview and preview.outcome == "certified":
                completed.add((keys[row.person_id], row.content["certification"]))
        driver: object = self._site.learning
        owners = {key: person_id for person_id, key in keys.items()}
        # A course that training from ESR is about to complete is not reset.
        return items + [
            (owners[reset.idnumber], ("reset", reset.certification, reset.completed_on, ""))
            for reset in (await driver.preview_resets(list(owners)) if isinstance(driver, SupportsResets) else ())
            if reset.idnumber in owners and (reset.idnumber, reset.certification) not in completed
        ]

    async def _ask_lms(self, page: _Page) -> list[CompletionPreview]:
        certifications = [
            replace(change.after, idnumber=old.old_key) if (old := page.handovers.get(row.person_id)) else change.after
            for row, change in page.writes
            if isinstance(change.after, Certification)
        ]
        driver: object = self._site.learning
        if certifications and isinstance(driver, SupportsCompletionPreview):
            with suppress(ListingUnsupportedError):
                return await driver.preview_completions(certifications)
        return [_CERTIFIED] * len(certifications)


def _name_person(person_id: str, items: Iterable[descriptions.Item]) -> _Items:
    return [(person_id, item) for item in items]
