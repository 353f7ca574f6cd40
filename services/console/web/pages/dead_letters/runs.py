"""Pages for bulk replay and discard plans: create, view, approve, start, stop and undo."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final, Literal

from starlette.responses import Response

from services.console.dead_letters.search import Selection
from services.console.dead_letters.validation import RecordValidator
from services.console.domain import DeadLetterError, compute_checksum, is_same_person
from services.console.limits import DeadLetterLimits
from services.console.runs.planning import BulkPlanner, RunOptions
from services.console.runs.views import PREDICTION_LABELS, get_operation, list_items, list_operations
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    begin_own_action,
    form_field,
    form_reason,
    parse_digits,
)
from services.console.web.pages.dead_letters import letters as dead_letter_pages
from shared.contracts.administration import dead_letter_runs as contract
from shared.contracts.lms import approvals
from shared.contracts.operation import AnyOperation
from shared.contracts.rights import Right

PAGE_SIZE: Final = 50
MAX_PLAN_NUMBER: Final = 2**63 - 1

STATES: Final = {
    "collecting": ("blue", "Selecting records"),
    "proposed": ("orange", "Awaiting approval"),
    "planned": ("yellow", "Ready to start"),
    "running": ("blue", "Running"),
    "paused": ("grey", "Paused"),
    "halted": ("red", "Halted automatically"),
    "stopped": ("grey", "Stopped"),
    "done": ("green", "Done"),
}
"""The colour and label of each plan state."""

OUTCOME_LABELS: Final = {
    "waiting": "Not sent yet",
    "sent": "Sent, awaiting outcome",
    "applied": "Applied",
    "unchanged": "Applied with no change",
    "superseded": "Replaced by newer data",
    "parked": "Waiting for another record",
    "ignored": "Ignored by a rule",
    "quiet": "Sent, no failure reported",
    "failed": "Failed again",
    "skipped": "Skipped",
    "discarded": "Discarded",
    "undone": "Reopened",
}
"""Labels for record outcomes, in display order."""

SKIP_REASONS: Final = {
    "CHANGED": "it was changed after the plan was created",
    "HELD": "it is on hold",
    "EXPECTED_TO_FAIL": "it would fail again",
    "NO_QUEUE": "its source queue is unknown",
}

SUCCESS_MESSAGES: Final = {
    "plan": "The plan has been created. Nothing has been replayed or discarded yet.",
    "approve": "The plan has been approved and is ready to start.",
    "reject": "The plan has been rejected. Its records stay open.",
    "start": "The plan has started.",
    "pause": "The plan has been paused. Nothing more will be sent until you resume it.",
    "resume": "The plan has resumed.",
    "stop": "The plan has been stopped and cannot be restarted. Records already sent are not affected.",
    "undo": "The records that this plan discarded have been reopened.",
}

_PACE_FIELDS: Final = {
    "canary": (1, 100, "Enter the number of records to send first, from 1 to 100"),
    "per_second": (1, 10_000, "Enter the number of records per second, from 1 to 10,000"),
    "allowed_percent": (0, 100, "Enter the percentage allowed to fail, from 0 to 100"),
}


async def list_plans(context: PageRequest) -> Response:
    """Show a page of plans and runs, newest first."""
    before = context.query_param("before")
    last = parse_digits(before, max_digits=18) or 0
    async with context.site.reader.trust(context.vpd) as connection:
        rows = await list_operations(connection, context.vpd, before=last, limit=PAGE_SIZE + 1)
    return context.page(
        "dead_letters/runs.html",
        trust=context.trust,
        runs=rows[:PAGE_SIZE],
        states=STATES,
        before=str(rows[PAGE_SIZE - 1].operation) if len(rows) > PAGE_SIZE else "",
        paged=bool(last),
    )


async def prepare(context: PageRequest) -> Response:
    """Show the form for choosing the action and rate for the selected records."""
    picked = tuple(value for name, value in sorted(context.form.items()) if name.startswith("pick-") and value)
    if context.form.get("which") != "all" and not picked:
        return await dead_letter_pages.show_selection_error(
            context, "Select at least 1 record, or create a plan for all matching records"
        )
    return _render_form(context, () if context.form.get("which") == "all" else picked)


async def create_plan(context: PageRequest) -> Response:
    """Create a plan and show it. Nothing is replayed or discarded yet."""
    ids = tuple(letter_id for letter_id in context.form.get("ids", "").split() if letter_id)[:PAGE_SIZE]
    kind: Literal["replay", "discard"] = "discard" if context.form.get("kind") == "discard" else "replay"
    if context.form.get("kind") not in ("replay", "discard"):
        return _render_form(context, ids, ("kind", "Select what to do"))
    pace, problem = _parse_pace(context.form)
    why = form_reason(context)
    if not why:
        problem = problem or ("why", REASON_REQUIRED_MESSAGE)
    if problem:
        return _render_form(context, ids, problem)
    selection = Selection(ids=ids) if ids else Selection(search=dead_letter_pages.search_from_form(context.form))
    try:
        begin_own_action(context, contract.PLAN_RUN.at(context.vpd), kind=kind)
        plan = await _planner(context).plan(context.vpd, kind, selection, context.caller.who, why, pace, at_once=False)
    except DeadLetterError as error:
        return _render_form(context, ids, ("why", error.sentence), status=409)
    return context.done(SUCCESS_MESSAGES["plan"], "dead-letter-runs", str(plan.operation))


async def show(context: PageRequest) -> Response:
    """Show a plan's records with their predicted and actual outcomes."""
    return await _render_plan(context)


def _parse_pace(form: Mapping[str, str]) -> tuple[RunOptions, tuple[str, str] | None]:
    values: dict[str, int | None] = {}
    for name, (minimum, maximum, message) in _PACE_FIELDS.items():
        value = form.get(name, "").strip()
        if value and not (
            value.isascii() and value.isdecimal() and len(value) < 5 and minimum <= int(value) <= maximum
        ):
            return RunOptions(), (name, message)
        values[name] = int(value) if value else None
    return RunOptions(insist=bool(form.get("insist")), **values), None


def _render_form(
    context: PageRequest, ids: tuple[str, ...], problem: tuple[str, str] | None = None, *, status: int = 0
) -> Response:
    criteria = dead_letter_pages.search_from_form(context.form)
    limits = DeadLetterLimits()
    search_fields = {name: str(getattr(criteria, name) or "") for name in dead_letter_pages.SEARCH_FIELDS}
    return context.page(
        "dead_letters/run_new.html",
        status or (422 if problem else 200),
        trust=context.trust,
        ids=ids,
        search=search_fields,
        limits=limits,
        form=context.form,
        problem=problem,
    )


_Decision = Callable[[PageRequest, int, str], Awaitable[contract.RunDetail]]
"""Acts on the plan with a number, for a reason."""


def _answer(verdict: approvals.Verdict) -> _Decision:
    def decide(context: PageRequest, number: int, why: str) -> Awaitable[contract.RunDetail]:
        checksum = form_field(context, "checksum")
        return _planner(context).decide(context.vpd, number, verdict, context.caller.who, why, checksum)

    return decide


def _control(act: Callable[[BulkPlanner, str, int, str, str], Awaitable[contract.RunDetail]]) -> _Decision:
    return lambda context, number, why: act(_planner(context), context.vpd, number, context.caller.who, why)


def _create_decision_page(name: str, operation: AnyOperation, decide: _Decision) -> Page:
    async def act(context: PageRequest) -> Response:
        why = form_reason(context)
        if not why:
            return await _render_plan(context, 422, problem=(f"{name}-why", REASON_REQUIRED_MESSAGE))
        number = _plan_number(context)
        try:
            begin_own_action(context, operation.at(context.vpd, number))
            await decide(context, number, why)
        except DeadLetterError as error:
            return await _render_plan(context, 409, problem=(f"{name}-why", error.sentence))
        return context.done(SUCCESS_MESSAGES[name], "dead-letter-runs", str(number))

    return Page(act, operation.right)


_DECISIONS: Final = {
    name: _create_decision_page(name, operation, decide)
    for name, operation, decide in (
        ("approve", approvals.APPROVE_PLAN, _answer("approve")),
        ("reject", approvals.REJECT_PLAN, _answer("reject")),
        ("start", contract.START_RUN, _control(BulkPlanner.start)),
        ("pause", contract.PAUSE_RUN, _control(BulkPlanner.pause)),
        ("resume", contract.RESUME_RUN, _control(BulkPlanner.resume)),
        ("stop", contract.STOP_RUN, _control(BulkPlanner.stop)),
        ("undo", contract.UNDO_RUN, _control(BulkPlanner.undo)),
    )
}


def _planner(context: PageRequest) -> BulkPlanner:
    return BulkPlanner(context.site.work, RecordValidator(context.site.config), DeadLetterLimits())


def _plan_number(context: PageRequest) -> int:
    text = str(context.request.path_params["number"])
    if not (text.isascii() and text.isdecimal() and len(text) < 20 and 0 < int(text) <= MAX_PLAN_NUMBER):
        raise PageError(404, "This plan was not found at this trust.")
    return int(text)


async def _render_plan(context: PageRequest, status: int = 200, **extra: Any) -> Response:  # noqa: ANN401 - for the template
    number = _plan_number(context)
    state = context.query_param("state")
    after = context.query_param("after")
    cursor = parse_digits(after, max_digits=9) or 0
    async with context.site.reader.trust(context.vpd) as connection:
        try:
            plan = await get_operation(connection, context.vpd, number)
        except DeadLetterError:
            raise PageError(404, "This plan was not found at this trust.") from None
        rows = await list_items(connection, context.vpd, number, state=state, after=cursor, limit=PAGE_SIZE + 1)
    variables = {"problem": None} | extra
    return context.page(
        "dead_letters/run.html",
        status,
        trust=context.trust,
        plan=plan,
        checksum=compute_checksum(number, plan.kind, plan.total),
        progress=_progress(plan),
        offers=_available_actions(context, plan),
        pointless=_would_all_fail(plan),
        mine=is_same_person(plan.who, context.caller.who),
        letters=rows[:PAGE_SIZE],
        after=str(rows[PAGE_SIZE - 1].place) if len(rows) > PAGE_SIZE else "",
        paged=cursor > 0,
        state=state if state in OUTCOME_LABELS else "",
        states=STATES,
        expected=PREDICTION_LABELS,
        became=OUTCOME_LABELS,
        skipped=SKIP_REASONS,
        now=context.site.clock.now(),
        **variables,
    )


def _progress(plan: contract.RunDetail) -> dict[str, int]:
    """Return the number of sent records with a known outcome, and the number that failed."""
    counts = plan.letters
    return {"known": plan.sent - counts.get("sent", 0), "failed": counts.get("failed", 0)}


def _would_all_fail(plan: contract.RunDetail) -> bool:
    """Whether starting the plan would send nothing, because every record would fail again."""
    fails = plan.expected.get("fail_again", 0)
    return plan.state == "planned" and not plan.insist and 0 < fails == plan.total


def _available_actions(context: PageRequest, plan: contract.RunDetail) -> list[str]:
    """Return the actions available to this user in the plan's current state."""
    by_state = {
        "collecting": ["stop"],
        "proposed": ["approve", "reject", "stop"],
        "planned": ["start", "stop"],
        "running": ["pause", "stop"],
        "paused": ["resume", "stop"],
        "halted": ["resume", "stop"],
        "done": ["undo"],
        "stopped": ["undo"],
    }
    excluded = set()
    if _would_all_fail(plan):
        excluded.add("start")
    if is_same_person(plan.who, context.caller.who):
        excluded |= {"approve", "reject"}
    if plan.kind != "discard" or not plan.letters.get("discarded"):
        excluded.add("undo")
    possible = [action for action in by_state[plan.state] if action not in excluded]
    return [action for action in possible if context.may(_DECISIONS[action].right)]


PAGES: Final = {
    ("GET", "/trusts/{vpd}/dead-letter-runs"): Page(list_plans, Right.SEE),
    ("POST", "/trusts/{vpd}/dead-letter-runs"): Page(create_plan, Right.RESOLVE),
    ("POST", "/trusts/{vpd}/dead-letter-runs/new"): Page(prepare, Right.RESOLVE),
    ("GET", "/trusts/{vpd}/dead-letter-runs/{number}"): Page(show, Right.SEE),
    **{("POST", f"/trusts/{{vpd}}/dead-letter-runs/{{number}}/{name}"): page for name, page in _DECISIONS.items()},
}
