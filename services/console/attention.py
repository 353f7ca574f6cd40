"""The console's own issues: dead letters, bulk operations that await a decision, and invalid settings."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.comparison.store import BACKLOGS
from services.console.erasure import attention as erasures
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.db.conditions import any_of, has_rows
from shared.platform.progress.store import WorkReader

if TYPE_CHECKING:  # slow to import, and the status of a folder does not need them
    from shared.platform.service.component import Context, IssueReader


MAX_COUNTED: Final = 10_000
"""The count of a trust's dead letters stops here, because a higher number would not change what to do."""


SettingsErrors = Callable[[], Mapping[str, Sequence[str]]]
"""Returns the errors in the settings, by trust."""


def create_issue_check(get_errors: SettingsErrors, unserved: Callable[[], Sequence[Issue]] = tuple) -> IssueReader:
    """Return the console's issue check, which also covers the settings and erasures that all services share.

    Its result always includes ``unserved``, whichever trusts are requested.
    """

    async def check(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
        errors = get_errors()
        invalid = [
            Issue(trust.vpd, IssueKind.SETTINGS, len(errors[trust.vpd])) for trust in trusts if trust.vpd in errors
        ]
        overdue = await erasures.find_issues(connection, trusts, now)
        own = await list_issues(connection, trusts, now)
        own = await WorkReader(["console"], BACKLOGS).add_issues(connection, trusts, now, own)
        return [*own, *overdue, *invalid, *unserved()]

    return check


def list_unserved_issues(context: Context) -> list[Issue]:
    """Return issues that do not belong to a served trust.

    These are removed and paused trusts, new trusts with invalid settings, other settings errors and a stalled upgrade.
    """
    errors = context.faults()
    by_trust = {vpd: texts for vpd, texts in errors.items() if vpd.isdecimal()}
    attributed = {error for texts in by_trust.values() for error in texts}
    unattributed = {error for texts in errors.values() for error in texts} - attributed
    upgrade = context.config.upgrade
    issues = [
        *(Issue("", IssueKind.UPGRADE_UNFINISHED, 1, name) for name in sorted(upgrade.older) if upgrade.is_overdue),
        *list_paused_issues(context.config),
        *(Issue(vpd, IssueKind.TRUST_REMOVED, 1, since=at, latest=at) for vpd, at in context.removals().items()),
        *(Issue(vpd, IssueKind.SETTINGS, len(texts)) for vpd, texts in by_trust.items()),
        Issue("", IssueKind.SETTINGS, len(unattributed)),
    ]
    return [issue for issue in issues if issue.number and context.config.trust(issue.vpd) is None]


def list_paused_issues(config: BridgeConfig) -> list[Issue]:
    """Return an issue for each trust that is in the settings and paused."""
    pauses = {trust.vpd: config.pauses[trust.vpd] for trust in config.paused}
    return [
        Issue(vpd, IssueKind.TRUST_PAUSED, 1, pause.code, pause.since, pause.since) for vpd, pause in pauses.items()
    ]


async def list_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return issues for open dead letters not on hold, pending or halted replays, and failing channels."""
    from services.console.notifications.health import failing_channels  # noqa: PLC0415

    rows = await connection.execute(_ISSUES, {"vpd": [trust.vpd for trust in trusts], "now": now})
    issues = [Issue(row.vpd, IssueKind(row.what), row.number, row.code, row.since, row.latest) for row in rows]
    return [*issues, *await failing_channels(connection, trusts, now)]


CONDITION: Final = any_of(
    has_rows("console.dead_letters", "state = 'open'"),
    has_rows("console.operations", "state IN ('proposed', 'halted')"),
    has_rows("console.failing_recipients"),
)
"""The SQL condition under which ``list_issues`` can find anything."""

_ISSUES: Final = text(f"""
SELECT t.vpd, '{IssueKind.DEAD_LETTERS}' AS what, '' AS code, l.number, l.since, l.latest
FROM unnest(CAST(:vpd AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT count(*) AS number, min(o.first_at) AS since, max(o.first_at) AS latest FROM (
        SELECT d.first_at FROM console.dead_letters d WHERE d.vpd = t.vpd AND d.state = 'open'
            AND (d.hold_until IS NULL OR d.hold_until <= :now) ORDER BY d.first_at LIMIT {MAX_COUNTED}
    ) o
) l WHERE l.number > 0
UNION ALL
SELECT o.vpd, '{IssueKind.REPLAYS}', o.state, count(*), min(o.changed_at), max(o.changed_at)
FROM console.operations o
WHERE o.vpd = ANY(CAST(:vpd AS text[])) AND o.state IN ('proposed', 'halted') GROUP BY o.vpd, o.state
""")  # noqa: S608 - made of constants
