"""Collects the issues of all services into one list, for pages and notifications."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.needs.acknowledgements import Acknowledgement, load_all, split_acknowledged
from services.console.peers import SERVICES
from services.console.schema import MATTERS
from shared.attention.matters import URGENT, Matter, What
from shared.config import TrustConfig
from shared.contracts import common
from shared.network.service_client import ServiceClient, ServiceError
from shared.service.component import Attention

PAGES: Final[Mapping[What, str]] = {
    What.FILE_LATE: "files",
    What.FEED_SILENT: "files",
    What.FILE_HELD: "files",
    What.FILE_QUARANTINED: "files",
    What.FILE_STUCK: "files",
    What.FILE_LOST: "files",
    What.LMS_WAITS: "lms",
    What.ACCOUNTS_MISSING: "lms",
    What.SUSPENSIONS: "guards",
    What.MATCHES: "matches",
    What.COMPLETIONS: "completions/cases",
    What.ANSWERS_OVERDUE: "completions",
    What.ANSWERS_ODD: "completions/unmatched",
    What.DEAD_LETTERS: "dead-letters",
    What.REPLAYS: "dead-letter-runs",
    What.DUPLICATES: "duplicates",
    What.SETTINGS: "settings",
    What.NOTIFICATIONS_FAILING: "settings",
    What.FULL_FILE_NEEDED: "full-file",
    What.COMPLETIONS_PARKED: "files",
    What.MISSING_IN_ESR: "completions",
    What.JOBS_REFUSED: "lms",
    What.ACCOUNTS_REFUSED: "lms",
    What.LEARNING_REFUSED: "lms",
    What.MISSING_IN_LMS: "lms",
    What.NOTHING_MAPPED: "mappings",
    What.MAPPING_DRAFT: "mappings",
}
"""The trust's page for each kind of issue. Other kinds are shown on its first page."""

_CAUSE: Final = (MATTERS.c.vpd, MATTERS.c.what, MATTERS.c.code)
_SINCE: Final = select(*_CAUSE, func.min(MATTERS.c.found_at).label("since")).group_by(*_CAUSE)
"""When each issue that was present at the last check was first seen."""


@dataclass(frozen=True, slots=True)
class Needs:
    """The issues that need attention now."""

    matters: Sequence[Matter] = ()
    unread: Sequence[str] = ()
    """Services that did not respond, so their issues are unknown."""
    acknowledged: Sequence[Acknowledgement] = ()
    """These cover further issues, which are not among ``matters``."""

    def acknowledged_in(self, vpd: str) -> list[Acknowledgement]:
        """Return the acknowledgements of one trust."""
        return [item for item in self.acknowledged if item.vpd == vpd]

    def of(self, vpd: str) -> list[Matter]:
        """Return one trust's issues, the most urgent first."""
        return sorted((one for one in self.matters if one.vpd == vpd), key=rank)


def rank(one: Matter) -> tuple[int, int]:
    """Return an issue's sort key, which puts urgent kinds first."""
    kinds = list(What)
    return (URGENT.index(one.what) if one.what in URGENT else len(URGENT), kinds.index(one.what))


async def ask(
    client: ServiceClient,
    own: Attention,
    connection: AsyncConnection,
    trusts: Sequence[TrustConfig],
    now: datetime,
) -> Needs:
    """Collect these trusts' issues from every service, and the console's own from ``own``."""
    vpd = trusts[0].vpd if len(trusts) == 1 else ""
    said = await ask_services(client, vpd) if trusts else {}
    served = {trust.vpd for trust in trusts}
    matters = [one for found in said.values() for one in found or () if one.vpd in served]
    mine = [one for one in await own(connection, trusts, now) if one.number]
    known = {(row.vpd, row.what, row.code): row.since for row in await connection.execute(_SINCE)}
    standing = [
        one if one.since else replace(one, since=known.get((one.vpd, one.what.value, one.code)))
        for one in (*matters, *mine)
    ]
    open_, acknowledged = split_acknowledged(standing, await load_all(connection))
    return Needs(open_, [service for service, found in said.items() if found is None], acknowledged)


async def ask_services(client: ServiceClient, vpd: str = "") -> dict[str, list[Matter] | None]:
    """Return each service's issues for one trust or all; None for a service that does not respond."""
    found = await asyncio.gather(*(_ask(client, service, vpd) for service in SERVICES))
    return dict(zip(SERVICES, found, strict=True))


async def _ask(client: ServiceClient, service: str, vpd: str) -> list[Matter] | None:
    operation = common.LIST_ISSUES.at(vpd) if vpd else common.LIST_ALL_ISSUES
    try:
        return [
            Matter(issue.vpd, What(issue.what), issue.number, issue.code, issue.since, issue.latest)
            for issue in await client.call(operation.on(service))
        ]
    except (ServiceError, ValueError):  # or, during an upgrade, a kind that this release does not know
        return None
