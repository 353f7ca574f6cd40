"""The learning team's home page: the outcomes, and that team's tasks."""

import asyncio
from typing import Final

from starlette.responses import Response

from services.console.issues.collection import fetch_outcomes, list_lasting
from services.console.tasks.collection import collect_tasks
from services.console.tasks.rules import count_tasks, select_tasks
from services.console.web.context import Page, PageRequest
from services.console.web.pages.tasks.rows import build_rows
from shared.contracts.attention.declaration import Owner
from shared.contracts.rights import Right

MAX_TASKS: Final = 10


async def show_home(context: PageRequest) -> Response:
    """Show the outcomes, any incidents, and the learning team's first tasks."""
    site = context.site
    issues, outcomes = await asyncio.gather(
        site.fetch_issues([context.trust]), fetch_outcomes(site.client, context.vpd)
    )
    report = await collect_tasks(site.client, site.work, context.trust, issues)
    own_tasks = select_tasks(report.tasks, Owner.LEARNING)
    lasting = list_lasting(issues.of(context.vpd), site.clock.now())
    return context.page(
        "overview/learning_home.html",
        outcomes=outcomes,
        incidents=[issue for issue in lasting if issue.is_incident],
        rows=await build_rows(context, own_tasks[:MAX_TASKS]),
        own=count_tasks(own_tasks, site.clock.today()),
        totals=count_tasks(report.tasks, site.clock.today()),
        other_teams=[owner for owner in Owner if owner is not Owner.LEARNING],
        unread=report.unread,
    )


PAGES: Final = {("GET", "/trusts/{vpd}/home"): Page(show_home, Right.SEE)}
