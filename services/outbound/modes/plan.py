"""Carries out a requested plan. It runs between sync passes, under the LMS lease, and writes nothing to the LMS."""

from collections.abc import AsyncGenerator, Collection
from dataclasses import replace
from typing import Final

import msgspec
import structlog
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.decisions.stages import ORDER, ApprovalCheck, check_approval, decide_approval
from services.outbound.matching.matcher import has_bridge_idnumber
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.completions import CompletionCase, NextStep
from services.outbound.model.matches import StoredMatch
from services.outbound.model.plans import PlanGaps, PlannedChange, Stage, StoredPlan
from services.outbound.modes.preview.night import NightPreview
from services.outbound.rules.go_live.descriptions import describe_convention
from services.outbound.rules.holds.surges import describe_record_in_esr
from services.outbound.store.accounts import match_store, people_store
from services.outbound.store.go_live import plan_store, stage_store
from services.outbound.store.to_esr import completion_store
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.existing_training import await_linked_history, find_date_error
from services.outbound.sync.idnumbers import IdnumberWriter
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.reader import AccountReader
from services.outbound.sync.second_accounts import SecondAccountFinder
from services.outbound.to_esr.file_builder import CompletionFileBuilder
from services.outbound.to_esr.withheld import WITHHELD_STATES
from shared.codes import LmsCode
from shared.common.read_ahead import read_ahead
from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.db.engine import autocommit
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import Candidate

PAGE_SIZE: Final = 1_000
_KIND_BY_STATE: Final = {**dict.fromkeys(WITHHELD_STATES, "esr-withheld"), "unsendable": "refused"}
_FIELD_LABELS: Final = {"completed_at": "completion date", "expires_on": "expiry date"}

log = structlog.get_logger(__name__)


class Planner(SyncWorker):
    """Makes one trust's plans on request."""

    _site_accounts: Collection[Candidate] | None = None
    """The accounts that matching read for the plan in hand."""

    async def run_next(self) -> int:
        """Take the next step of the oldest open plan. Return 1, or 0 if there is none.

        Matching and listing are separate steps, so that the training of newly linked accounts can arrive in between.
        """
        async with autocommit(self._work.engine) as connection:
            plan = await plan_store.get_open(connection, self._vpd)
            if plan is None:
                return 0
            if not (self._trust.is_planning and await plan_store.start_attempt(connection, self._vpd, plan.number)):
                now = self._work.clock.now()
                await plan_store.save(connection, self._vpd, plan.number, state="failed", finished_at=now)
                log.warning("plan abandoned", vpd=self._vpd, code=plan.code)
                return 1
        try:
            if plan.state == "requested" or self._site_accounts is None:
                await self._match(plan)
            else:
                await self._list(plan)
        except Exception as error:
            async with self._work.engine.begin() as connection:
                await plan_store.save(connection, self._vpd, plan.number, code=get_error_code(error))
            raise
        return 1

    async def _match(self, plan: StoredPlan) -> None:
        """Read the site and the directory again, so that the plan shows the matches and user names of today."""
        if self._context.directory is not None:
            async for rows in people_store.iter_accounts(self._work, self._trust):
                await AccountReader(self._context).add_usernames(rows)
        linker = AccountLinker(self._context)
        # A later stage concerns only the accounts that exist, and their links no longer change.
        is_later_stage = plan.approval is not None and plan.approval.stage != "accounts"
        settled = await linker.read_if_settled() if is_later_stage else None
        self._site_accounts = self._site.fixed_accounts or settled or await linker.refresh()
        if not settled:
            await SecondAccountFinder(self._context).check_site()
        await await_linked_history(self._context)
        async with self._work.engine.begin() as connection:
            if await plan_store.lock_if_open(connection, self._vpd, plan.number):
                await plan_store.save(connection, self._vpd, plan.number, state="matched", code="")

    async def _list(self, plan: StoredPlan) -> None:
        """List an approval's own stage first. Nobody sees the others unless that has changed."""
        abilities = await self._context.fetch_abilities()
        site_accounts = self._site_accounts or ()
        self._site_accounts = None
        plan_gaps = await self._begin(plan, abilities)
        stages = ORDER
        if plan.approval:
            own_stage = plan.approval.stage
            preview = NightPreview(self._context, site_accounts, abilities, [own_stage])
            await self._add_stages(plan, [own_stage], preview)
            if await self._finish(plan, plan_gaps, is_partial=True):
                return
            stages = tuple(stage for stage in ORDER if stage != own_stage)
        preview = NightPreview(self._context, site_accounts, abilities, stages)
        del site_accounts  # the preview keeps the little that it needs of them
        await self._add_stages(plan, stages, preview)
        await self._finish(plan, plan_gaps, is_partial=False)

    async def _begin(self, plan: StoredPlan, abilities: SiteAbilities) -> PlanGaps:
        """Return what the plan cannot know yet."""
        work = self._work
        async with autocommit(work.engine) as connection:
            await plan_store.save(connection, self._vpd, plan.number, is_outdated=False)
        can_withdraw = self._site.learning is None or self._site.can_withdraw
        async with work.engine.begin() as connection:
            plan_gaps = await stage_store.find_gaps(
                connection, self._vpd, work.clock.now(), can_link=abilities.can_link, can_withdraw=can_withdraw
            )
            await self._prune_items(connection)  # an interrupted attempt may have left some
        if not abilities.can_link:
            return plan_gaps
        tally = await IdnumberWriter(self._context).update_convention()
        return replace(plan_gaps, idnumbers=describe_convention(self._trust, tally))

    async def _add_stages(self, plan: StoredPlan, stages: Collection[Stage], preview: NightPreview) -> None:
        """Store the items of these stages page by page, so that memory does not grow with the trust."""
        work, trust = self._work, self._trust
        sources = [preview.list_changes()]
        if "accounts" in stages:
            sources = [preview_matches(work, trust), preview_duplicates(work, self._vpd), *sources]
        if "completions" in stages:
            sources += [preview_completions(work, trust), preview_impossible_dates(work, self._vpd)]
        position = 1
        for source in sources:
            async with read_ahead(source) as pages:
                async for page in pages:
                    if page:
                        async with work.engine.begin() as connection:
                            await plan_store.add_items(connection, self._vpd, plan.number, position, page)
                        position += len(page)

    async def _finish(self, plan: StoredPlan, plan_gaps: PlanGaps, *, is_partial: bool) -> bool:
        """Store the plan's outcome. Return False if a partial plan would have to be shown, and so must be completed."""
        async with self._work.engine.begin() as connection:
            await plan_store.lock_trust(connection, self._vpd)
            if await plan_store.lock_if_open(connection, self._vpd, plan.number):  # a rollback cancels approvals
                await plan_store.save_totals(connection, self._vpd, plan.number)
                check = None
                if plan.approval:
                    check = await check_approval(connection, self._vpd, plan.number, plan.approval, plan_gaps)
                    if is_partial and check.state != "approved":
                        return False
                await self._save_outcome(connection, plan, plan_gaps, check)
            await self._prune_items(connection)
        log.info("plan finished", vpd=self._vpd)
        return True

    async def _save_outcome(
        self, connection: AsyncConnection, plan: StoredPlan, plan_gaps: PlanGaps, check: ApprovalCheck | None
    ) -> None:
        now = self._work.clock.now()
        if check:
            await decide_approval(connection, self._vpd, plan.number, check, plan_gaps, now)
        state = check.state if check else "ready"
        outcome = msgspec.to_builtins({"approval": check and check.approval, "gaps": plan_gaps})
        await plan_store.save(connection, self._vpd, plan.number, state=state, finished_at=now, code="", **outcome)

    async def _prune_items(self, connection: AsyncConnection) -> None:
        shown = await plan_store.get_shown(connection, self._vpd)
        await plan_store.delete_items(connection, self._vpd, except_plan=shown.number if shown else 0)


async def preview_matches(work: UnitOfWorkFactory, trust: TrustConfig) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield pages of the open questions and the links not yet written to, and then of the unmatched accounts."""
    after = ""
    while True:
        async with work.reading() as connection:
            people = await stage_store.list_matched_people(connection, trust.vpd, after, PAGE_SIZE)
            matches = await match_store.load_matches(connection, trust.vpd, [row.person_id for row in people])
        if not people:
            break
        yield [_describe_match(trust.vpd, matches[row.person_id], row.organisation_id, row.name) for row in people]
        after = people[-1].person_id
    after = ""
    while True:
        async with work.reading() as connection:
            accounts = await match_store.load_unmatched_page(connection, trust.vpd, after, PAGE_SIZE)
        if not accounts:
            return
        yield [
            PlannedChange(
                "accounts", leaver, "", "unmatched-account", f"account {item.lms_id}", _describe_candidate(item)
            )
            for item, leaver in accounts
        ]
        after = accounts[-1][0].lms_id


async def preview_duplicates(work: UnitOfWorkFactory, vpd: str) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield the people for whom nothing is planned, because their record may be a duplicate."""
    async with work.reading() as connection:
        rows = await stage_store.list_suspected_duplicates(connection, vpd)
    yield [
        PlannedChange("accounts", row.person_id, row.organisation_id, "duplicate", f"may be person {row.same_as}")
        for row in rows
    ]


def _describe_match(vpd: str, match: StoredMatch, organisation_id: str, name: str) -> PlannedChange:
    """Return a link or a question. ``before`` describes the accounts, and ``after`` the person in ESR."""
    linked = match.candidate(match.lms_id)
    if match.state == "asked":
        kind = "question"
        subject = match.reason
        accounts = "; ".join(map(_describe_candidate, match.candidates))
    else:
        kind = "link"
        subject = f"account {match.lms_id}"
        accounts = _describe_candidate(linked) if linked else ""
        if linked and has_bridge_idnumber(linked) and not linked.idnumber.startswith(f"{vpd}-"):
            old_vpd = linked.idnumber.partition("-")[0]
            subject += f" of trust {old_vpd}"
    return PlannedChange("accounts", match.person_id, organisation_id, kind, subject, accounts, name)


def _describe_candidate(account: Candidate) -> str:
    return ", ".join(filter(None, (f"{account.first_name} {account.last_name}", account.username, account.email)))


async def preview_completions(work: UnitOfWorkFactory, trust: TrustConfig) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield pages of the rows for ESR, and of the completions that would be held back."""
    profile = load_profiles([trust])[trust.vpd]
    today = work.clock.today()
    if profile.completion_kind is None:
        return
    builder = CompletionFileBuilder(trust, profile, profile.completion_kind)
    after = ("", "")
    while True:
        async with work.reading() as connection:
            keys = await completion_store.list_undecided(connection, trust.vpd, after, PAGE_SIZE)
            if not keys:
                return
            cases = await completion_store.load_cases(connection, trust, today, keys, builder.esr)
        changes = [_to_change(case, builder.preview(case, today)) for case in cases]
        yield [change for change in changes if change]
        after = keys[-1]


def _to_change(case: CompletionCase, step: NextStep) -> PlannedChange | None:
    if step.change:
        kind = "esr-withdrawal" if step.change == "withdrawal" else "esr-row"
        content = step.content
    elif step.state == "waiting" or step.state in _KIND_BY_STATE:
        kind = _KIND_BY_STATE.get(step.state, "esr-waiting")
        content = case.desired.content
    else:
        return None
    parts = (
        content.achieved_on,
        content.expires_on and f"expires {content.expires_on}",
        step.change in ("correction", "resend") and step.change,
        step.code,
    )
    organisation = case.person.organisation_id if case.person else ""
    description = ", ".join(part for part in parts if part)
    before = describe_record_in_esr(case)
    return PlannedChange(
        "completions", case.person_id, organisation, kind, content.competence_name, before, description
    )


async def preview_impossible_dates(work: UnitOfWorkFactory, vpd: str) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield the completions in the LMS's last listing whose dates cannot be right. No plan waits for them."""
    today = work.clock.today()
    async with work.reading() as connection:
        rows = await stage_store.list_doubtful_dates(connection, vpd, today)
    changes = []
    for person_id, organisation, record in rows:
        error = find_date_error(record, today)
        if error:
            after = f"{record.completed_on}, {LmsCode.L110}: the {_FIELD_LABELS[error[0]]} {error[1]}"
            changes.append(
                PlannedChange("completions", person_id, organisation, "refused", record.reference, "", after)
            )
    yield changes
