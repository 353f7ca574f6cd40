"""The go-live task list, with the pages for its first and last tasks: testing the connections, and going live."""

import asyncio
from typing import Final

from starlette.responses import Response

from services.console import audit_trail
from services.console.audit_trail import AuditFilter
from services.console.web.connection_checks import check_all_connections
from services.console.web.context import FormError, Page, PageRequest
from services.console.web.page_helpers import fetch, fetch_optional, send_form
from services.console.web.pages.go_live.progress import describe_work, refresh_if_outdated
from services.console.web.pages.go_live.tasks import Progress, list_tasks, list_unwritten
from services.console.web.pages.privacy import retention
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.config.requirements import requirements_from_json
from shared.contracts.administration import connections
from shared.contracts.attention.issues import IssueKind
from shared.contracts.lms import plan
from shared.contracts.reporting import requirements
from shared.contracts.rights import Right
from shared.contracts.staff import people
from shared.contracts.training import mappings

SUCCESS_MESSAGES: Final = {
    "live": "The trust is live.",
    "return": "The trust is in plan mode again. Its stages stay approved until you roll them back.",
}
_TESTED: Final = "tested connections"
_UNAPPLIED_FILES: Final = (IssueKind.FILE_HELD, IssueKind.FILE_QUARANTINED)


async def show_tasks(context: PageRequest) -> Response:
    """Show the tasks, or that the trust is live."""
    current, counts, mapped, required, report = await asyncio.gather(
        fetch(context, plan.GET_PLAN_STATUS.at(context.vpd)),
        fetch(context, people.COUNT_PEOPLE.at(context.vpd)),
        fetch(context, mappings.GET_MAPPINGS.at(context.vpd)),
        fetch(context, requirements.GET_REQUIREMENTS.at(context.vpd)),
        context.site.fetch_issues([context.trust]),
    )
    async with context.site.reader.trust(context.vpd) as connection:
        tests = await audit_trail.list_entries(connection, context.vpd, AuditFilter(action=_TESTED), limit=1)
    current = await refresh_if_outdated(context, current)
    mapping_check = await fetch_optional(context, mappings.CHECK_DRAFT.at(context.vpd))
    progress = Progress(
        current,
        have_connections_passed=tests.entries[0].about == "passed" if tests.entries else None,
        people=sum(counts.values()),
        unapplied_files=sum(issue.number for issue in report.of(context.vpd) if issue.what in _UNAPPLIED_FILES),
        mappings=len(mapped.in_force.get("mappings", ())),
        mapping_errors=mapping_check.errors if mapping_check else 0,
        has_mapping_draft=mapped.draft is not None,
        are_requirements_assumed=requirements_from_json(required.in_force).is_assumed,
        has_requirements_draft=required.draft is not None,
    )
    return context.page(
        "go_live/tasks.html",
        current=current,
        work=describe_work(current) if progress.people else "Waiting for ESR's first full file.",
        groups=list_tasks(progress),
    )


async def show_connections(context: PageRequest) -> Response:
    """Offer the test. It is not run by opening the page, because failed logins can lock an account."""
    return context.page("go_live/connections.html", checks=None)


async def test_connections(context: PageRequest) -> Response:
    """Test the connections. The audit trail keeps the result for the task list."""
    checks = await check_all_connections(context.site.config, context.site.client, context.vpd)
    result = "failed" if any(check.status == "failed" for check in checks) else "passed"
    async with context.site.work.engine.begin() as connection:
        await record(connection, Entry(vpd=context.vpd, who=context.caller.who, action=_TESTED, subject=result))
    return context.page("go_live/connections.html", checks=checks)


async def show_pending(context: PageRequest) -> Response:
    """Show what is still pending, and ask for the approval to go live."""
    current, report = await asyncio.gather(
        fetch(context, plan.GET_PLAN_STATUS.at(context.vpd)), context.site.fetch_issues([context.trust])
    )
    return context.page(
        "go_live/confirm.html",
        current=current,
        unwritten=list_unwritten(current),
        issues=report.of(context.vpd),
        unread=report.unread,
    )


async def go_live(context: PageRequest) -> Response:
    """End plan mode, once someone has said how long leavers are kept."""
    answer = retention.read_answer(context)
    if answer is None and not context.trust.retention.has_leavers_answer:
        raise FormError(*retention.NO_ANSWER)
    fields = dict(answer) if answer else {}
    await send_form(context, plan.GO_LIVE, "why", **fields)
    return context.done(SUCCESS_MESSAGES["live"], "go-live")


async def return_to_plan(context: PageRequest) -> Response:
    """Take the go-live back."""
    await send_form(context, plan.RETURN_TO_PLAN, "why")
    return context.done(SUCCESS_MESSAGES["return"], "go-live")


_PATH: Final = "/trusts/{vpd}/go-live"
PAGES: Final = {
    ("GET", _PATH): Page(show_tasks, Right.SEE),
    ("GET", f"{_PATH}/connections"): Page(show_connections, connections.CHECK_ALL_CONNECTIONS.right),
    ("POST", f"{_PATH}/connections"): Page(test_connections, connections.CHECK_ALL_CONNECTIONS.right),
    ("GET", f"{_PATH}/confirm"): Page(show_pending, Right.SEE),
    ("POST", f"{_PATH}/confirm"): Page(go_live, plan.GO_LIVE.right, form_page=show_pending),
    ("POST", f"{_PATH}/return"): Page(return_to_plan, plan.RETURN_TO_PLAN.right, form_page=show_tasks),
}
