"""Adds to the console's declared issues those that only a running process knows, such as invalid settings."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from functools import partial

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import BridgeConfig, TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.platform.features.declaration import load_service
from shared.platform.features.issues import IssueFinder
from shared.platform.service.component import Context, IssueReader

SettingsErrors = Callable[[], Mapping[str, Sequence[str]]]
"""Returns the errors in the settings, by trust."""


def create_issue_check(get_errors: SettingsErrors, unserved: Callable[[], Sequence[Issue]] = tuple) -> IssueReader:
    """Return the console's issue check, which also covers the settings that all services share.

    Its result always includes ``unserved``, whichever trusts are requested.
    """
    finder = IssueFinder(load_service("console"))

    async def check(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
        errors = get_errors()
        invalid = [
            Issue(trust.vpd, IssueKind.SETTINGS, len(errors[trust.vpd])) for trust in trusts if trust.vpd in errors
        ]
        declared = await finder.find_all(connection, trusts, now)
        return [*declared, *invalid, *unserved()]

    return check


def list_unserved_issues(context: Context) -> list[Issue]:
    """Return issues that do not belong to a served trust.

    These are removed and paused trusts, new trusts with invalid settings, and other settings errors.
    """
    errors = context.faults()
    by_trust = {vpd: texts for vpd, texts in errors.items() if vpd.isdecimal()}
    attributed = {error for texts in by_trust.values() for error in texts}
    unattributed = {error for texts in errors.values() for error in texts} - attributed
    issues = [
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


def build_issue_check(context: Context) -> IssueReader:
    """Return the check of a running console."""
    return create_issue_check(context.faults, partial(list_unserved_issues, context))
