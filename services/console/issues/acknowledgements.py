"""Lets operators acknowledge an issue, which hides it from the needs-attention list until it gets worse.

An acknowledgement covers only the items that existed when it was made. Its count falls as the issue shrinks, and it is
removed when the issue is resolved or new items appear.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import ColumnElement, delete, select, update
from sqlalchemy.dialects import postgresql
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import ACKNOWLEDGEMENTS
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.config import TrustConfig
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import ACCEPTABLE_KINDS, Issue, IssueCause, IssueKind, merge_issues
from shared.db.conditions import has_rows
from shared.errors import DecisionError

if TYPE_CHECKING:
    from shared.common.metrics.snapshot import GaugeReading
    from shared.network.service_client import ServiceClient


@dataclass(frozen=True, slots=True)
class Acknowledgement:
    """An operator's acknowledgement of one kind of issue, with one code, in one trust."""

    vpd: str
    what: IssueKind
    code: str
    number: int
    latest: datetime | None
    who: str
    why: str
    at: datetime

    def covers(self, issue: Issue) -> bool:
        """Return whether the issue has had no new items since it was acknowledged."""
        is_newer = issue.latest is not None and self.latest is not None and issue.latest > self.latest
        return issue.number <= self.number and not is_newer

    def as_json(self) -> dict[str, Any]:
        """Return the JSON representation used in APIs and reports."""
        description = Issue(self.vpd, self.what, self.number, self.code).as_json
        return description | {"who": self.who, "why": self.why, "at": self.at.isoformat()}


HAS_ACKNOWLEDGEMENTS: Final = has_rows(ACKNOWLEDGEMENTS.fullname)


async def load_all(connection: AsyncConnection) -> dict[IssueCause, Acknowledgement]:
    """Load all acknowledgements visible to the connection's role."""
    rows = await connection.execute(select(ACKNOWLEDGEMENTS).where(ACKNOWLEDGEMENTS.c.what.in_(list_kinds())))
    stored = [Acknowledgement(**{**row, "what": IssueKind(row["what"])}) for row in rows.mappings()]
    return {(item.vpd, item.what, item.code): item for item in stored}


def split_acknowledged(
    issues: Iterable[Issue], stored: Mapping[IssueCause, Acknowledgement]
) -> tuple[list[Issue], list[Acknowledgement]]:
    """Return the unacknowledged issues and the acknowledgements that cover the rest."""
    unacknowledged, covering = [], []
    for issue in merge_issues(issues):
        acknowledgement = stored.get(issue.cause)
        if acknowledgement and acknowledgement.covers(issue):
            covering.append(acknowledgement)
        else:
            unacknowledged.append(issue)
    return unacknowledged, covering


async def reconcile_acknowledgements(
    connection: AsyncConnection, issues: Iterable[Issue], *, complete: bool
) -> set[IssueCause]:
    """Reduce or remove acknowledgements to match the current issues of all trusts.

    Returns the causes that are still covered. Set ``complete`` if every service has reported, meaning that a missing or
    smaller issue really has been resolved or reduced.
    """
    current = {issue.cause: issue for issue in merge_issues(issues)}
    covered = set()
    for cause, acknowledgement in (await load_all(connection)).items():
        issue = current.get(cause)
        # Also match the timestamp, because an operator may be renewing the acknowledgement concurrently.
        is_same_row = _is_cause(cause) & (ACKNOWLEDGEMENTS.c.at == acknowledgement.at)
        if complete if issue is None else not acknowledgement.covers(issue):
            await connection.execute(delete(ACKNOWLEDGEMENTS).where(is_same_row))
            continue
        covered.add(cause)
        if issue and complete and issue.number < acknowledgement.number:
            await connection.execute(update(ACKNOWLEDGEMENTS).where(is_same_row).values(number=issue.number))
    return covered


async def acknowledge(
    connection: AsyncConnection,
    issues: Sequence[Issue],
    what: IssueKind,
    code: str | None,
    who: str,
    why: str,
    now: datetime,
    shown_number: int | None = None,
) -> list[Acknowledgement]:
    """Acknowledge a trust's issues of the given kind.

    If ``code`` is None, match any code. Raises DecisionError if no issue matches, one has grown beyond
    ``shown_number``, or no reason is given.
    """
    matching = [issue for issue in issues if issue.what is what and code in (None, issue.code)]
    if not matching:
        listed = ", ".join(dict.fromkeys(f"{issue.what} {issue.code}".strip() for issue in issues))
        raise DecisionError(f"no matching issue needs attention in this trust. Current issues: {listed or 'none'}")
    if shown_number is not None and any(issue.number > shown_number for issue in matching):
        raise DecisionError("this issue has got worse since you saw it. Check it again before you acknowledge it")
    created = [Acknowledgement(m.vpd, what, m.code, m.number, m.latest, who, why, now) for m in matching]
    for acknowledgement in created:
        await _audit(connection, acknowledgement, "acknowledge", who, why)
        if what in ACCEPTABLE_KINDS:  # see accept_changes
            continue
        row = asdict(acknowledgement)
        upsert = postgresql.insert(ACKNOWLEDGEMENTS).values(row)
        await connection.execute(upsert.on_conflict_do_update(ACKNOWLEDGEMENTS.primary_key, set_=row))
    return created


async def accept_changes(client: ServiceClient, created: Iterable[Acknowledgement]) -> None:
    """End the issues for which acknowledging is a decision. Raises DecisionError.

    Call it in the transaction of ``acknowledge``, so that a failure leaves no audit entry of an acknowledgement.
    """
    from shared.contracts.reporting.requirements import ACCEPT_CHANGES  # noqa: PLC0415 - a quiet night needs no API models
    from shared.network.service_client import ServiceError  # noqa: PLC0415

    for item in created:
        if item.what in ACCEPTABLE_KINDS:
            try:
                await client.call(ACCEPT_CHANGES.at(item.vpd), what=item.what, latest=item.latest or item.at)
            except ServiceError:
                raise DecisionError("the competency service did not respond. Try again in a few minutes") from None


async def withdraw(
    connection: AsyncConnection, vpd: str, what: IssueKind, code: str | None, who: str, why: str
) -> list[Acknowledgement]:
    """Withdraw acknowledgements so that their issues need attention again.

    Raises DecisionError if none match.
    """
    if what in ACCEPTABLE_KINDS:
        raise DecisionError("accepting a change to the requirements cannot be undone. Correct the requirements instead")
    stored = (await load_all(connection)).values()
    matching = [item for item in stored if (item.vpd, item.what) == (vpd, what) and code in (None, item.code)]
    if not matching:
        raise DecisionError("no matching issue has been acknowledged in this trust")
    for acknowledgement in matching:
        await _audit(connection, acknowledgement, "undo acknowledgement", who, why)
        await connection.execute(delete(ACKNOWLEDGEMENTS).where(_is_cause((vpd, what, acknowledgement.code))))
    return matching


async def read_metrics(connection: AsyncConnection, _: Sequence[TrustConfig], __: datetime) -> GaugeReading:
    """Return the gauge that alert rules use to exclude acknowledged issues."""
    from shared.common.metrics.snapshot import ACKNOWLEDGED  # noqa: PLC0415

    stored = (await load_all(connection)).values()
    return {ACKNOWLEDGED: {(item.vpd, item.what.value, item.code): item.number for item in stored}}


def _is_cause(cause: IssueCause) -> ColumnElement[bool]:
    vpd, what, code = cause
    return (ACKNOWLEDGEMENTS.c.vpd == vpd) & (ACKNOWLEDGEMENTS.c.what == what) & (ACKNOWLEDGEMENTS.c.code == code)


async def _audit(connection: AsyncConnection, item: Acknowledgement, action: str, who: str, why: str) -> None:
    if not why.strip():
        raise DecisionError("a reason is required")
    subject = " ".join(filter(None, (item.what, item.code, f"({item.number})")))
    await record(connection, Entry(vpd=item.vpd, who=who, action=action, subject=subject, why=why))
