"""The home pages: last night's status for all trusts and for one, and the issues that need attention."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.dead_letters import grouping
from services.console.issues import history
from services.console.issues.collection import (
    AttentionReport,
    fetch_outcomes,
    fetch_repairs,
    list_lasting,
    rank_issue,
    select_incidents,
)
from services.console.issues.history import Night
from services.console.night_figures import SENT_PERIOD
from services.console.tasks.collection import collect_tasks
from services.console.tasks.rules import count_tasks, select_listed
from services.console.web.access.rights import OpenAccess
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.navigation import find_start_page, list_entries
from services.console.web.page_helpers import fetch_optional
from services.console.web.pages.overview.all_trusts import TrustFigures, read_figures
from services.console.web.pages.overview.night_summary import (
    NightData,
    file_cursor,
    received_date,
    sort_by_state,
    summarise_night,
    worst_state,
)
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.attention.outcomes import OutcomeFigures
from shared.contracts.attention.task_wording import describe_totals
from shared.contracts.completions import confirmations
from shared.contracts.feeds import ingest
from shared.contracts.lms import accounts
from shared.contracts.rights import Right
from shared.network.service_client import ServiceError

PAGE_SIZE: Final = 200
"""Files fetched per request, which is weeks of files for most trusts."""
MAX_FILES: Final = 1000
"""The limit on files in a nightly summary, excluding those an LMS sends by HTTP request."""
RECENT_PERIOD: Final = timedelta(days=3)
"""Files received longer than this before the newest are omitted, unless they are unfinished."""


@dataclass(frozen=True, slots=True)
class TrustRow:
    """One trust's row on the home page."""

    trust: TrustConfig
    issues: Sequence[Issue]
    nights: Sequence[Night]
    figures: TrustFigures

    @property
    def state(self) -> str:
        """``act`` for an incident, or else ``good`` if verified."""
        if self.issues:
            return "act"
        return "good" if _are_verified(self.figures.outcomes) else "unknown"

    @property
    def page(self) -> str:
        """The page for resolving the most severe issue."""
        if not self.issues:
            return "tonight"
        return self.issues[0].what.page or "tonight"


async def home(context: PageRequest) -> Response:
    """List the user's trusts, most severe issues first. Redirect if there is only one."""
    candidates = [(trust, find_start_page(context, trust)) for trust in context.site.config.trusts]
    start_pages = [(trust, page) for trust, page in candidates if page]
    if len(start_pages) == 1:
        return RedirectResponse(start_pages[0][1], 303)
    trusts = [trust for trust, _ in start_pages if context.caller.may(trust.vpd, Right.SEE)]
    others = [(trust, page) for trust, page in start_pages if trust not in trusts]
    if not trusts:
        return context.page("overview/choose_trust.html", others=others)
    now = context.site.clock.now()
    needs, nights = await asyncio.gather(context.site.fetch_issues(trusts), _read_nights(context, trusts))
    figures = await read_figures(context.site, trusts, needs)
    lines = []
    for trust in trusts:
        lasting = list_lasting(needs.of(trust.vpd), now)
        lines.append(TrustRow(trust, select_incidents(lasting), nights[trust.vpd], figures[trust.vpd]))
    lines.sort(key=_rank_trust)
    return context.page(
        "overview/home.html",
        lines=lines,
        others=others,
        unread=needs.unread,
        now=now,
    )


async def switch(context: PageRequest) -> Response:
    """Redirect to another trust's start page."""
    trust = context.site.config.trust(context.query_param("trust"))
    page = find_start_page(context, trust) if trust else ""
    if not page:
        raise PageError(404, "This trust does not exist, or you do not have a role there.")
    return RedirectResponse(page, 303)


async def show_menu(context: PageRequest) -> Response:
    """List the other pages that the user may open."""
    main = context.menu
    entries = [entry for entry in list_entries(context, context.trust) if entry not in main]
    return context.page("overview/menu.html", entries=entries)


async def tonight(context: PageRequest) -> Response:
    """Show a trust's nightly summary. ``updates=off`` disables automatic refresh."""
    needs, nights = await asyncio.gather(
        context.site.fetch_issues([context.trust]), _read_nights(context, [context.trust])
    )
    outcomes, data, report = await asyncio.gather(
        fetch_outcomes(context.site.client, context.vpd),
        _fetch_night_data(context, needs),
        collect_tasks(context.site.client, context.site.work, context.trust, needs),
    )
    data = replace(data, issues=select_listed(data.issues, report.tasks))
    parts = summarise_night(data)
    return context.page(
        "overview/tonight.html",
        outcomes=outcomes,
        is_verified=_are_verified(outcomes),
        tasks=describe_totals(count_tasks(report.tasks, context.site.clock.today()).to_json()),
        parts=sort_by_state(parts),
        problems=[part for part in parts if part.state == "act" and not data.of(part.key)],
        state=worst_state(parts),
        issues=select_incidents(list_lasting(data.issues, data.now)),
        acknowledged=data.acknowledged,
        nights=nights[context.vpd],
        now=data.now,
    )


def _are_verified(outcomes: Sequence[OutcomeFigures]) -> bool:
    return bool(outcomes) and all(figures.verified for figures in outcomes)


async def _read_nights(context: PageRequest, trusts: Sequence[TrustConfig]) -> dict[str, list[Night]]:
    vpds = [trust.vpd for trust in trusts]
    feed_days = await history.fetch_feed_days(context.site.client, vpds)
    async with context.site.work.reading() as connection:
        nights = await history.list_nights(connection, vpds, feed_days, context.site.clock.now())
    for trust in trusts:
        for night in nights[trust.vpd]:
            night.issues = _select_night_issues(night)
    return nights


def _select_night_issues(night: Night) -> list[Issue]:
    incidents = select_incidents(night.issues)
    if incidents or night.applied:
        return incidents
    # A late file is only a task, but without it the night would look like one on which no file was due.
    return [issue for issue in night.issues if issue.what is IssueKind.FILE_LATE]


async def _fetch_night_data(context: PageRequest, needs: AttentionReport) -> NightData:
    since = context.site.clock.today() - SENT_PERIOD
    files, nights, refused, site = await asyncio.gather(
        _fetch_files(context),
        fetch_optional(context, confirmations.LIST_NIGHTS.at(context.vpd), since=since),
        fetch_optional(context, confirmations.LIST_REFUSALS.at(context.vpd)),
        fetch_optional(context, accounts.GET_LMS_STATUS.at(context.vpd)),
    )
    async with context.site.reader.trust(context.vpd) as connection:
        letters, uncounted = await grouping.count_open_by_code(connection, context.vpd)
    return NightData(
        now=context.site.clock.now(),
        issues=needs.of(context.vpd),
        acknowledged=needs.acknowledged_in(context.vpd),
        unread=needs.unread,
        files=files,
        nights=nights,
        refused=refused,
        site=site,
        repairs=await fetch_repairs(context.site.client, context.vpd),
        letters=letters,
        uncounted=uncounted,
        settings=context.settings_faults,
    )


async def _fetch_files(context: PageRequest) -> list[ingest.FileSummary] | None:
    """Return the most recent files and any unfinished ones; None if ``ingest`` is unavailable."""
    try:
        files = await _fetch_recent_files(context)
        unfinished = await context.site.client.call(ingest.LIST_FILES.at(context.vpd), unsettled=True, limit=MAX_FILES)
    except ServiceError:
        return None
    unique = {(file.name, file.sha256): file for file in (*unfinished, *files)}
    return list(unique.values())


async def _fetch_recent_files(context: PageRequest) -> list[ingest.FileSummary]:
    files: list[ingest.FileSummary] = []
    while len(files) < MAX_FILES:
        after = file_cursor(files[-1]) if files else ""
        page = await context.site.client.call(
            ingest.LIST_FILES.at(context.vpd), limit=PAGE_SIZE, after=after, requests=False
        )
        files += page
        if len(page) < PAGE_SIZE or received_date(page[-1]) < received_date(files[0]) - RECENT_PERIOD:
            break
    return files


PAGES: Final = {
    ("GET", "/trusts/{vpd}/menu"): Page(show_menu, Right.SEE),
    ("GET", "/"): Page(home, OpenAccess.SIGNED_IN),
    ("GET", "/switch"): Page(switch, OpenAccess.SIGNED_IN),
    ("GET", "/trusts/{vpd}/tonight"): Page(tonight, Right.SEE),
}


def _rank_trust(line: TrustRow) -> tuple[object, ...]:
    """Order trusts by their worst issue and then by how many they have. The rest go by their overdue tasks."""
    if not line.issues:
        return (1, -line.figures.tasks.overdue if line.figures.tasks else 0)
    return (0, rank_issue(line.issues[0]), -len(line.issues))
