"""Carries out ``plan``, ``apply`` and ``rollback``: makes the request, waits for it, and returns the exit code."""

import asyncio
import json
import shlex
import textwrap
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from pathlib import Path
from time import monotonic
from typing import Final

import typer

from esrbridge.commands.options import print_json, save_file
from esrbridge.exit_codes import ATTENTION, FAILED, SUCCESS
from esrbridge.reports import plan as report
from esrbridge.targets.session import Session
from esrbridge.targets.target import Target
from shared.common.counts import format_count
from shared.contracts.administration.console import GET_ATTENTION
from shared.contracts.attention.issues import IssueKind
from shared.contracts.choices import PlanStage
from shared.contracts.completions.outbound import WRITE_COMPLETION_FILE
from shared.contracts.feeds.doubts import GET_FEED_DOUBTS, FeedDoubts
from shared.contracts.lms import plan as contract
from shared.contracts.lms.plan import Plan, PlanItem, PlanStatus
from shared.errors import BridgeError, LmsBusyError
from shared.platform.plan_workbook import FetchPage, build_workbook, iterate_items

POLL_INTERVAL_SECONDS: Final = 2.0

_UNAPPLIED_FILES: Final = (IssueKind.FILE_HELD, IssueKind.FILE_QUARANTINED)
_PASSING_ERRORS: Final = ("", LmsBusyError.code)


@dataclass(frozen=True, slots=True)
class GoLive:
    """One command's target and options."""

    target: Target
    address: str
    organisation: str
    wait_seconds: float
    as_json: bool
    _last_remaining: dict[PlanStage, int] = field(default_factory=dict)

    async def plan(self, workbook: Path | None, *, reveal: bool) -> int:
        """Make a plan and print it."""

        async def work(session: Session) -> int:
            if (await session.call(contract.GET_PLAN_STATUS)).mode == "plan":
                await session.wait_until_idle()  # files that are waiting belong in the plan, and may bring the ward
            await self._get_status(session)  # a mistyped ward should not replace the latest plan
            why = "requested on the command line"
            requested = await session.call(contract.REQUEST_PLAN, who=self.target.who, why=why)
            plan = await self._wait_for_plan(session, requested.number)
            if plan.state != "ready":
                typer.echo(report.describe_unfinished(plan), err=True)
                return FAILED
            doubts = await _fetch_doubts(session)
            plan = doubts.add_to(plan)

            async def fetch_page(after: int) -> list[PlanItem]:
                items = contract.LIST_PLAN_ITEMS.at(plan.number)
                return await session.call(items, organisation=self.organisation, reveal=reveal, after=after)

            if workbook is not None:
                await asyncio.to_thread(save_file, workbook, await build_workbook(plan, fetch_page))
            status = await self._get_status(session)
            if self.as_json:
                await _print_json_with_items({"vpd": session.vpd, **status.to_json(), **doubts.to_json()}, fetch_page)
            else:
                await self._print_plan(session, plan, reveal=reveal)
                typer.echo(f"All items: {workbook or 'add --xlsx FILE or --json'}")
                if doubts.doubts:
                    typer.echo("Correct the profile, and plan again. Apply this plan only if the profile is right.")
                else:
                    self._print_status(session, status)
            return ATTENTION if await self._report_unapplied_files(session) or doubts.doubts else SUCCESS

        return await self.target.run_actions(work)

    async def _report_unapplied_files(self, session: Session) -> bool:
        """Warn of a folder's files that the plan leaves out. A service's operators have alerts for them."""
        issues = [] if self.target.is_remote else (await session.fetch_json(GET_ATTENTION))["needs_somebody"]
        count = sum(issue["number"] for issue in issues if issue["what"] in _UNAPPLIED_FILES)
        if count:
            command = f"esrbridge status {shlex.quote(self.address)}"
            typer.echo(
                f"The plan leaves out {format_count(count, 'file')}, rejected or on hold. See: {command}", err=True
            )
        return bool(count)

    async def apply(self, stage: PlanStage, number: int | None, why: str) -> int:
        """Approve a stage unless it has changed, and follow its progress."""

        async def work(session: Session) -> int:
            approval = await session.call(
                contract.APPROVE_STAGE,
                who=self.target.who,
                why=why,
                stage=stage,
                organisation=self.organisation,
                plan=number,
            )
            return await self.follow_approval(session, stage, approval.plan, why)

        return await self.target.run_actions(work)

    async def follow_approval(self, session: Session, stage: PlanStage, number: int | None, why: str) -> int:
        """Wait for the plan that checks an approval, if there is one, and follow the stage's progress."""
        if number is not None:
            plan = await self._wait_for_plan(session, number, stage)
            if plan.state != "approved":
                return await self._report_not_approved(session, plan, stage)
        status = await self._follow(session, stage, why)
        progress = report.get_stage(status, stage)
        has_open_items = status.questions or status.held_suspensions or progress.refused
        return ATTENTION if progress.remaining or has_open_items else SUCCESS

    async def roll_back(self, stage: PlanStage, why: str) -> int:
        """Roll a stage back, and follow its progress."""

        async def work(session: Session) -> int:
            await session.call(contract.ROLL_BACK_STAGE, who=self.target.who, why=why, stage=stage)
            status = await self._follow(session, stage, why)
            if not self.as_json:
                typer.echo(report.describe_rollback(report.get_stage(status, stage)))
            if stage == "training" and status.plan and not status.plan.can_withdraw_training:
                typer.echo(contract.CANNOT_WITHDRAW_NOTE, err=True)
            return SUCCESS if report.get_stage(status, stage).state == "not-approved" else ATTENTION

        return await self.target.run_actions(work)

    async def _get_status(self, session: Session) -> PlanStatus:
        return await session.call(contract.GET_PLAN_STATUS, organisation=self.organisation)

    async def _wait_for_plan(self, session: Session, number: int, stage: PlanStage | None = None) -> Plan:
        """Wait until a plan has finished, the time is up, or the LMS needs more than a pause."""

        async def get_plan() -> Plan:
            return await session.call(contract.GET_PLAN.at(number), organisation=self.organisation)

        async def is_over() -> bool:
            plan = await get_plan()
            if stage is not None and plan.state == "approved":  # a folder goes straight on to do the work
                await self._show_progress(session, stage)
            return plan.finished_at is not None or plan.error not in _PASSING_ERRORS

        await self._wait(session, is_over)
        return await get_plan()

    async def _follow(self, session: Session, stage: PlanStage, why: str) -> PlanStatus:
        """Show a stage's progress until it is done, and print the result."""
        if stage == "completions" and self.target.is_remote:  # or they would wait for the cut-off
            await session.call(WRITE_COMPLETION_FILE, who=self.target.who, why=why)
        await self._wait(session, lambda: self._show_progress(session, stage))
        status = await self._get_status(session)
        if self.as_json:
            print_json({"vpd": session.vpd, **status.to_json()})
        else:
            self._print_status(session, status, is_rollback=report.get_stage(status, stage).state != "approved")
        return status

    async def _show_progress(self, session: Session, stage: PlanStage) -> bool:
        """Print how much of a stage remains. Return whether there is no point in waiting any longer."""
        status = await self._get_status(session)
        progress = report.get_stage(status, stage)
        if progress.remaining not in (0, self._last_remaining.get(stage)):
            self._last_remaining[stage] = progress.remaining
            typer.echo(f"{contract.STAGE_LABELS[stage]}: {progress.remaining:,} to go", err=True)
        is_done = not progress.remaining and progress.state != "rolling-back"
        return is_done or stage == "completions" or status.lms_error not in _PASSING_ERRORS

    async def _wait(self, session: Session, is_over: Callable[[], Awaitable[bool]]) -> None:
        """Poll a service until ``is_over``, or a folder until its bridge is idle."""
        if self.target.is_remote:
            deadline = monotonic() + self.wait_seconds
            while not await is_over() and monotonic() < deadline:  # noqa: ASYNC110 - the work is in another process
                await asyncio.sleep(POLL_INTERVAL_SECONDS)
            return
        bridge = asyncio.create_task(session.wait_until_idle())
        try:
            while not (await asyncio.wait([bridge], timeout=POLL_INTERVAL_SECONDS))[0]:
                await is_over()
            bridge.result()
        finally:
            bridge.cancel()
            await asyncio.gather(bridge, return_exceptions=True)

    async def _report_not_approved(self, session: Session, plan: Plan, stage: PlanStage) -> int:
        if plan.state not in ("stale", "incomplete"):
            typer.echo(report.describe_unfinished(plan), err=True)
            return FAILED
        typer.echo(report.describe_refusal(plan, stage), err=True)
        status = await self._get_status(session)
        if self.as_json:
            print_json({"vpd": session.vpd, **status.to_json()})
        else:
            await self._print_plan(session, plan, reveal=False)
            self._print_status(session, status)
        return ATTENTION

    async def _print_plan(self, session: Session, plan: Plan, *, reveal: bool) -> None:
        examples = [
            item
            for stage in contract.STAGE_LABELS
            for kind in plan.counts[stage]
            for item in await session.call(
                contract.LIST_PLAN_ITEMS.at(plan.number),
                stage=stage,
                kind=kind,
                organisation=self.organisation,
                reveal=reveal,
                limit=report.MAX_EXAMPLES,
            )
        ]
        typer.echo("\n".join(report.describe_plan(plan, examples)))

    def _print_status(self, session: Session, status: PlanStatus, *, is_rollback: bool = False) -> None:
        location = f"{shlex.quote(self.address)} --trust {session.vpd}"
        typer.echo("\n".join(report.describe_status(status, location, self.organisation, is_rollback=is_rollback)))


async def _fetch_doubts(session: Session) -> FeedDoubts:
    try:
        return await session.call(GET_FEED_DOUBTS)
    except BridgeError as error:  # the plan is still worth showing
        typer.echo(f"ESR's files could not be checked for sense: {error}", err=True)
        return FeedDoubts(doubts=[])


async def _print_json_with_items(summary: dict[str, object], fetch_page: FetchPage) -> None:
    """Print one JSON object, without holding its ``items`` in memory."""
    typer.echo("{")
    for key, value in summary.items():
        member = f"{json.dumps(key)}: {json.dumps(value, indent=2)},"
        typer.echo(textwrap.indent(member, "  "))
    await _print_items_member(fetch_page)
    typer.echo("}")


async def _print_items_member(fetch_page: FetchPage) -> None:
    """Print the key ``items`` and its array, with an item on each line."""
    typer.echo('  "items": [', nl=False)
    separator = ""
    async for item in iterate_items(fetch_page):
        typer.echo(f"{separator}\n    {item.model_dump_json()}", nl=False)
        separator = ","
    typer.echo("\n  ]")
