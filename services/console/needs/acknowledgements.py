"""Acknowledgements: an operator accepts an issue as it is, and it needs no attention until it gets worse.

An acknowledgement covers the things that were there when it was given. It shrinks with the issue, and ends when the
issue ends or gains something new.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from typing import Any

from sqlalchemy import ColumnElement, delete, insert, select, update
from sqlalchemy.dialects import postgresql
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import ACKNOWLEDGEMENTS, DEEDS
from shared.attention.matters import Cause, Matter, What, merge_matters
from shared.config import TrustConfig
from shared.errors import DecisionError
from shared.metrics.snapshot import ACKNOWLEDGED, Reading


@dataclass(frozen=True, slots=True)
class Acknowledgement:
    """An operator's acknowledgement of one kind of issue, with one code, in one trust."""

    vpd: str
    what: What
    code: str
    number: int
    latest: datetime | None
    who: str
    why: str
    at: datetime

    def covers(self, matter: Matter) -> bool:
        """Whether the issue has gained nothing since."""
        is_newer = matter.latest is not None and self.latest is not None and matter.latest > self.latest
        return matter.number <= self.number and not is_newer

    def as_json(self) -> dict[str, Any]:
        """Return it as APIs and reports show it."""
        issue = Matter(self.vpd, self.what, self.number, self.code).told
        return issue | {"who": self.who, "why": self.why, "at": self.at.isoformat()}


async def load_all(connection: AsyncConnection) -> dict[Cause, Acknowledgement]:
    """Return the acknowledgements that the connection's role may see."""
    rows = await connection.execute(select(ACKNOWLEDGEMENTS).where(ACKNOWLEDGEMENTS.c.what.in_(list(What))))
    stored = [Acknowledgement(**{**row, "what": What(row["what"])}) for row in rows.mappings()]
    return {(item.vpd, item.what, item.code): item for item in stored}


def split_acknowledged(
    matters: Iterable[Matter], stored: Mapping[Cause, Acknowledgement]
) -> tuple[list[Matter], list[Acknowledgement]]:
    """Return the issues that need attention, and the acknowledgements that cover the others."""
    open_, covering = [], []
    for matter in merge_matters(matters):
        acknowledgement = stored.get(matter.cause)
        if acknowledgement and acknowledgement.covers(matter):
            covering.append(acknowledgement)
        else:
            open_.append(matter)
    return open_, covering


async def follow_issues(connection: AsyncConnection, matters: Iterable[Matter], *, complete: bool) -> set[Cause]:
    """Shrink and end acknowledgements by the issues of all trusts; return the causes that stay covered.

    ``complete``: every service has reported, so an issue that is missing or smaller really is.
    """
    current = {matter.cause: matter for matter in merge_matters(matters)}
    covered = set()
    for cause, acknowledgement in (await load_all(connection)).items():
        matter = current.get(cause)
        # By its time too: an operator may be renewing it just now.
        same = _is_cause(cause) & (ACKNOWLEDGEMENTS.c.at == acknowledgement.at)
        if complete if matter is None else not acknowledgement.covers(matter):
            await connection.execute(delete(ACKNOWLEDGEMENTS).where(same))
            continue
        covered.add(cause)
        if matter and complete and matter.number < acknowledgement.number:
            await connection.execute(update(ACKNOWLEDGEMENTS).where(same).values(number=matter.number))
    return covered


async def acknowledge(
    connection: AsyncConnection,
    matters: Sequence[Matter],
    what: What,
    code: str | None,
    who: str,
    why: str,
    now: datetime,
) -> list[Acknowledgement]:
    """Acknowledge the issues of a kind among one trust's ``matters``; ``code`` None: whatever their code.

    Raises DecisionError if there is none, or no reason is given.
    """
    chosen = [matter for matter in matters if matter.what is what and code in (None, matter.code)]
    if not chosen:
        listed = ", ".join(dict.fromkeys(f"{matter.what} {matter.code}".strip() for matter in matters))
        raise DecisionError(f"no such issue needs attention in this trust; those that do: {listed or 'none'}")
    given = [Acknowledgement(m.vpd, what, m.code, m.number, m.latest, who, why, now) for m in chosen]
    for acknowledgement in given:
        await _audit(connection, acknowledgement, "acknowledge", who, why)
        row = asdict(acknowledgement)
        upsert = postgresql.insert(ACKNOWLEDGEMENTS).values(row)
        await connection.execute(upsert.on_conflict_do_update(ACKNOWLEDGEMENTS.primary_key, set_=row))
    return given


async def withdraw(
    connection: AsyncConnection, vpd: str, what: What, code: str | None, who: str, why: str
) -> list[Acknowledgement]:
    """End acknowledgements, so that their issues need attention again. Raises DecisionError if there is none."""
    stored = (await load_all(connection)).values()
    chosen = [item for item in stored if (item.vpd, item.what) == (vpd, what) and code in (None, item.code)]
    if not chosen:
        raise DecisionError("no such issue is acknowledged in this trust")
    for acknowledgement in chosen:
        await _audit(connection, acknowledgement, "undo acknowledgement", who, why)
        await connection.execute(delete(ACKNOWLEDGEMENTS).where(_is_cause((vpd, what, acknowledgement.code))))
    return chosen


async def read_metrics(connection: AsyncConnection, _: Sequence[TrustConfig], __: datetime) -> Reading:
    """Return the gauge by which alert rules leave acknowledged issues out."""
    stored = (await load_all(connection)).values()
    return {ACKNOWLEDGED: {(item.vpd, item.what.value, item.code): item.number for item in stored}}


def _is_cause(cause: Cause) -> ColumnElement[bool]:
    vpd, what, code = cause
    return (ACKNOWLEDGEMENTS.c.vpd == vpd) & (ACKNOWLEDGEMENTS.c.what == what) & (ACKNOWLEDGEMENTS.c.code == code)


async def _audit(connection: AsyncConnection, item: Acknowledgement, action: str, who: str, why: str) -> None:
    if not why.strip():
        raise DecisionError("a reason is needed")
    subject = " ".join(filter(None, (item.what, item.code, f"({item.number})")))
    entry = {"vpd": item.vpd, "at": datetime.now(UTC), "who": who, "deed": action, "subject": subject, "why": why}
    await connection.execute(insert(DEEDS).values(entry | {"column": ""}))
