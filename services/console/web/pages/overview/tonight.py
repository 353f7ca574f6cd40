"""The home pages: last night's status for all trusts and for one, and the issues that need attention."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.dead_letters import grouping
from services.console.needs import past
from services.console.needs.asking import PAGES as SEEN_TO
from services.console.needs.asking import rank
from services.console.needs.past import Night
from services.console.web.access.rights import Right
from services.console.web.doing import (
    fetch_optional_json,
)
from services.console.web.night import Said, came_on, night, place_of, worst
from services.console.web.site import PageError, Visit
from shared.attention.matters import URGENT, Matter
from shared.config import TrustConfig
from shared.contracts import accounts, confirmations, ingest
from shared.network.service_client import ServiceError

PAGE: Final = 200
"""Files fetched per request, which is weeks of files for most trusts."""
MOST: Final = 1000
"""The limit on files in a nightly summary, excluding those an LMS sends by HTTP request."""
DAYS: Final = timedelta(days=3)
"""Files received longer than this before the newest are omitted, unless they are unfinished."""


@dataclass(frozen=True, slots=True)
class Line:
    """One trust's row on the home page."""

    trust: TrustConfig
    matters: Sequence[Matter]
    nights: Sequence[Night]

    @property
    def state(self) -> str:
        """``act`` for an urgent issue, ``see`` for any other issue, ``good`` for none."""
        return "good" if not self.matters else "act" if self.matters[0].what in URGENT else "see"

    @property
    def page(self) -> str:
        """The page for resolving the most severe issue."""
        return SEEN_TO.get(self.matters[0].what, "tonight") if self.matters else "tonight"


async def home(visit: Visit) -> Response:
    """List the user's trusts, most severe issues first. Redirect if there is only one."""
    trusts = [trust for trust in visit.site.config.trusts if visit.caller.may(trust.vpd, Right.SEE)]
    if len(trusts) == 1:
        return RedirectResponse(f"/trusts/{trusts[0].vpd}/tonight", 303)
    now = visit.site.clock.now()
    needs, nights = await asyncio.gather(visit.site.needs(trusts), _read_nights(visit, trusts))
    lines = [
        Line(trust, [one for one in needs.of(trust.vpd) if not one.passes(now)], nights[trust.vpd]) for trust in trusts
    ]
    lines.sort(key=lambda line: (not line.matters, rank(line.matters[0]) if line.matters else (), -len(line.matters)))
    return visit.page("home.html", lines=lines, unread=needs.unread, now=now, live=visit.asked("updates") != "off")


async def switch(visit: Visit) -> Response:
    """Redirect to another trust's nightly summary."""
    vpd = visit.asked("trust")
    if vpd not in visit.caller.trusts:
        raise PageError(404, "There is no such trust, or you have no role at it.")
    return RedirectResponse(f"/trusts/{vpd}/tonight", 303)


async def tonight(visit: Visit) -> Response:
    """Show a trust's nightly summary. ``updates=off`` disables automatic refresh."""
    said, nights = await asyncio.gather(_said(visit), _read_nights(visit, [visit.trust]))
    parts = night(said)
    return visit.page(
        "tonight.html",
        trust=visit.trust,
        parts=parts,
        state=worst(parts),
        matters=[one for one in said.matters if not one.passes(said.now)],
        acknowledged=said.acknowledged,
        seen_to=SEEN_TO,
        nights=nights[visit.vpd],
        live=visit.asked("updates") != "off",
        now=said.now,
    )


async def _read_nights(visit: Visit, trusts: Sequence[TrustConfig]) -> dict[str, list[Night]]:
    vpds = [trust.vpd for trust in trusts]
    feed_days = await past.fetch_feed_days(visit.site.client, vpds)
    async with visit.site.work.reading() as connection:
        return await past.nights(connection, vpds, feed_days, visit.site.clock.now())


async def _said(visit: Visit) -> Said:
    since = visit.site.clock.today() - timedelta(days=7)
    needs, files, nights, refused, guards, matches, site = await asyncio.gather(
        visit.site.needs([visit.trust]),
        _files(visit),
        fetch_optional_json(visit, confirmations.LIST_NIGHTS.at(visit.vpd), since=since),
        fetch_optional_json(visit, confirmations.LIST_REFUSALS.at(visit.vpd)),
        fetch_optional_json(visit, accounts.LIST_GUARD_DAYS.at(visit.vpd)),
        fetch_optional_json(visit, accounts.LIST_MATCHES.at(visit.vpd)),
        fetch_optional_json(visit, accounts.GET_LMS_STATUS.at(visit.vpd)),
    )
    async with visit.site.reader.trust(visit.vpd) as connection:
        letters, uncounted = await grouping.by_code(connection, visit.vpd)
    return Said(
        now=visit.site.clock.now(),
        matters=needs.of(visit.vpd),
        acknowledged=needs.acknowledged_in(visit.vpd),
        unread=needs.unread,
        files=files,
        nights=nights,
        refused=refused,
        guards=guards,
        matches=matches,
        site=site,
        letters=letters,
        uncounted=uncounted,
        settings=visit.settings_faults,
    )


async def _files(visit: Visit) -> list[dict[str, Any]] | None:
    """Return the most recent files and any unfinished ones; None if ``ingest`` is unavailable."""
    try:
        found = await _newest(visit)
        open_ = await visit.site.client.call(ingest.LIST_FILES.at(visit.vpd), unsettled=True, limit=MOST)
    except ServiceError:
        return None
    kept = {(one["name"], one["sha256"]): one for one in (*(file.to_json() for file in open_), *found)}
    return list(kept.values())


async def _newest(visit: Visit) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    while len(found) < MOST:
        after = place_of(found[-1]) if found else ""
        page = await visit.site.client.call(ingest.LIST_FILES.at(visit.vpd), limit=PAGE, after=after, requests=False)
        more = [file.to_json() for file in page]
        found += more
        if len(more) < PAGE or came_on(more[-1]) < came_on(found[0]) - DAYS:
            break
    return found
