"""Pages for bulk replay and discard plans: create, view, approve, start, stop and undo."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Final, Literal

from starlette.responses import Response

from services.console.dead_letters.search import Selection
from services.console.dead_letters.validation import RecordValidator
from services.console.domain import DeadLetterError, compute_checksum, is_same_person
from services.console.limits import DeadLetterLimits
from services.console.runs.planning import BulkPlanner, RunOptions
from services.console.runs.views import PREDICTION_LABELS, get_operation, list_items, list_operations
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import (
    begin_own_action,
    form_field,
    parse_digits,
    require_reason,
    show_refusal_at,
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
        runs=rows[:PAGE_SIZE],
        states=STATES,
        before=str(rows[PAGE_SIZE - 1].operation) if len(rows) > PAGE_SIZE else "",
        paged=bool(last),
    )


async def prepare(context: PageRequest) -> Response:
    """Show the form for choosing the action and rate for the selected records."""
    picked = tuple(value for name, value in sorted(context.form.items()) if name.startswith("pick-") and value)
    if context.form.get("which") != "all" and not picked:
        raise FormError("pick-1", "Select at least 1 record, or create a plan for all matching records")
    return _render_form(context, () if context.form.get("which") == "all" else picked)


async def create_plan(context: PageRequest) -> Response:
    """Create a plan and show it. Nothing is replayed or discarded yet."""
    ids = _read_ids(context)
    kind: Literal["replay", "discard"] = "discard" if context.form.get("kind") == "discard" else "replay"
    if context.form.get("kind") not in ("replay", "discard"):
        raise FormError("kind", "Select what to do")
    pace = _parse_pace(context.form)
    why = require_reason(context)
    selection = Selection(ids=ids) if ids else Selection(search=dead_letter_pages.search_from_form(context.form))
    with show_refusal_at("why"):
        begin_own_action(context, contract.PLAN_RUN.at(context.vpd), kind=kind)
        plan = await _planner(context).plan(context.vpd, kind, selection, context.caller.who, why, pace, at_once=False)
    return context.done(SUCCESS_MESSAGES["plan"], "dead-letter-runs", str(plan.operation))


async def _show_form_again(context: PageRequest) -> Response:
    return _render_form(context, _read_ids(context))


def _read_ids(context: PageRequest) -> tuple[str, ...]:
    return tuple(context.form.get("ids", "").split())[:PAGE_SIZE]


def _parse_pace(form: Mapping[str, str]) -> RunOptions:
    values: dict[str, int | None] = {}
    for name, (minimum, maximum, message) in _PACE_FIELDS.items():
        text = form.get(name, "").strip()
        number = parse_digits(text, max_digits=4)
        if text and (number is None or not minimum <= number <= maximum):
            raise FormError(name, message)
        values[name] = number
    return RunOptions(insist=bool(form.get("insist")), **values)


def _render_form(context: PageRequest, ids: tuple[str, ...]) -> Response:
    criteria = dead_letter_pages.search_from_form(context.form)
    search_fields = {name: str(getattr(criteria, name) or "") for name in dead_letter_pages.SEARCH_FIELDS}
    return context.page("dead_letters/run_new.html", ids=ids, search=search_fields, limits=DeadLetterLimits())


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
        why = require_reason(context, f"{name}-why")
        number = _plan_number(context)
        with show_refusal_at(f"{name}-why"):
            begin_own_action(context, operation.at(context.vpd, number))
            await decide(context, number, why)
        return context.done(SUCCESS_MESSAGES[name], "dead-letter-runs", str(number))

    return Page(act, operation.right, form_page=show)


def _planner(context: PageRequest) -> BulkPlanner:
    return BulkPlanner(context.site.work, RecordValidator(context.site.config), DeadLetterLimits())


def _plan_number(context: PageRequest) -> int:
    text = str(context.request.path_params["number"])
    if not (text.isascii() and text.isdecimal() and len(text) < 20 and 0 < int(text) <= MAX_PLAN_NUMBER):
        raise PageError(404, "This plan was not found at this trust.")
    return int(text)


async def show(context: PageRequest) -> Response:
    """Show a plan's records with their predicted and actual outcomes."""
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
    return context.page(
        "dead_letters/run.html",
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
PAGES: Final = {
    ("GET", "/trusts/{vpd}/dead-letter-runs"): Page(list_plans, Right.SEE),
    ("POST", "/trusts/{vpd}/dead-letter-runs"): Page(create_plan, Right.RESOLVE, form_page=_show_form_again),
    ("POST", "/trusts/{vpd}/dead-letter-runs/new"): Page(
        prepare, Right.RESOLVE, form_page=dead_letter_pages.show_selection
    ),
    ("GET", "/trusts/{vpd}/dead-letter-runs/{number}"): Page(show, Right.SEE),
    **{("POST", f"/trusts/{{vpd}}/dead-letter-runs/{{number}}/{name}"): page for name, page in _DECISIONS.items()},
}
