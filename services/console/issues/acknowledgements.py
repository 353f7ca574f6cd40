"""Lets operators acknowledge an incident, which silences it until it gets worse. A task is set aside instead.

An acknowledgement covers only the items that existed when it was made. Its count falls as the issue shrinks, and it is
removed when the issue is resolved or new items appear.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import Any, Final

from sqlalchemy import ColumnElement, delete, select, update
from sqlalchemy.dialects import postgresql
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import ACKNOWLEDGEMENTS
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import Issue, IssueCause, IssueKind, merge_issues
from shared.db.conditions import has_rows
from shared.errors import DecisionError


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
    *,
    has_tasks: bool = True,
) -> list[Acknowledgement]:
    """Acknowledge a trust's issues of the given kind.

    If ``code`` is None, match any code. A trust that is not served has no list of tasks. Raises DecisionError if no
    issue matches, one has grown beyond ``shown_number``, or no reason is given.
    """
    matching = [issue for issue in issues if issue.what is what and code in (None, issue.code)]
    tasks = [issue for issue in matching if has_tasks and issue.category is Category.TASK]
    matching = [issue for issue in matching if issue not in tasks]
    if tasks and not matching:
        raise DecisionError(f"this is a task, and no incident. Run 'esrbridge tasks set-aside' with {what} as its key")
    if not matching:
        listed = ", ".join(dict.fromkeys(f"{issue.what} {issue.code}".strip() for issue in issues))
        raise DecisionError(f"no matching issue needs attention in this trust. Current issues: {listed or 'none'}")
    if shown_number is not None and any(issue.number > shown_number for issue in matching):
        raise DecisionError("this issue has got worse since you saw it. Check it again before you acknowledge it")
    created = [Acknowledgement(m.vpd, what, m.code, m.number, m.latest, who, why, now) for m in matching]
    for acknowledgement in created:
        await _audit(connection, acknowledgement, "acknowledge", who, why)
        row = asdict(acknowledgement)
        upsert = postgresql.insert(ACKNOWLEDGEMENTS).values(row)
        await connection.execute(upsert.on_conflict_do_update(ACKNOWLEDGEMENTS.primary_key, set_=row))
    return created


async def withdraw(
    connection: AsyncConnection, vpd: str, what: IssueKind, code: str | None, who: str, why: str
) -> list[Acknowledgement]:
    """Withdraw acknowledgements so that their issues need attention again.

    Raises DecisionError if none match.
    """
    stored = (await load_all(connection)).values()
    matching = [item for item in stored if (item.vpd, item.what) == (vpd, what) and code in (None, item.code)]
    if not matching:
        raise DecisionError("no matching issue has been acknowledged in this trust")
    for acknowledgement in matching:
        await _audit(connection, acknowledgement, "undo acknowledgement", who, why)
        await connection.execute(delete(ACKNOWLEDGEMENTS).where(_is_cause((vpd, what, acknowledgement.code))))
    return matching


def _is_cause(cause: IssueCause) -> ColumnElement[bool]:
    vpd, what, code = cause
    return (ACKNOWLEDGEMENTS.c.vpd == vpd) & (ACKNOWLEDGEMENTS.c.what == what) & (ACKNOWLEDGEMENTS.c.code == code)


async def _audit(connection: AsyncConnection, item: Acknowledgement, action: str, who: str, why: str) -> None:
    if not why.strip():
        raise DecisionError("a reason is required")
    subject = " ".join(filter(None, (item.what, item.code, f"({item.number})")))
    await record(connection, Entry(vpd=item.vpd, who=who, action=action, subject=subject, why=why))
