"""Queries for versions: drafts, the active version and the audit history."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import Row, Table, Text, cast, func, select, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency import schema
from shared.audit.entry import Entry, Filing, HistoryName
from shared.audit.schema import AUDIT
from shared.audit.trail import in_history, record
from shared.common.clock import find_day_end
from shared.common.credentials import describe_credential
from shared.common.json_types import Json
from shared.db.bulk import build_bulk_insert
from shared.db.conditions import has_rows

if TYPE_CHECKING:
    from shared.contracts.training.versions import MappingAction

VersionRow = Row[Any]

BRIDGE_YAML: Final = 0
"""The version of a trust that has never applied one: what is in ``bridge.yaml``."""

ANSWERS: Final = ("ended", "wrong")
"""What can be said of a mapping that was replaced."""

SCHEDULED_FOR: Final = "scheduled for "
"""With an ISO date, the reason recorded when a scheduled version begins, which may be days after that date."""


@dataclass(frozen=True, slots=True)
class ActiveVersion:
    """A trust's active version, and the day on which the first scheduled one begins."""

    version: int
    next_on: date | None = None


class VersionStore:
    """The two tables that hold one kind of versioned content, and its history in the audit trail."""

    def __init__(self, versions: Table, state: Table, history: HistoryName) -> None:
        self._versions = versions
        self._columns = [column for column in versions.c if column.name != "shown"]  # which may be large
        self._state = state
        self._history = history
        self.has_due = has_rows(state.fullname, "next_on <= :today")
        """The SQL condition that a scheduled version should begin."""
        self._ensure_state = build_bulk_insert(
            state, ("vpd",), expressions={"version": "0"}, sort=True, on_conflict="ignore"
        )

    async def ensure_state(self, connection: AsyncConnection, vpds: Sequence[str]) -> None:
        """Create the trusts' rows, so that they can be locked."""
        await connection.execute(self._ensure_state, {"vpd": vpds})

    async def lock_exclusive(self, connection: AsyncConnection, vpd: str) -> ActiveVersion:
        """Lock a trust's version, waiting for whoever is using it, and return it."""
        await self.ensure_state(connection, [vpd])
        row = (await connection.execute(select(self._state).where(self._state.c.vpd == vpd).with_for_update())).one()
        return ActiveVersion(row.version, row.next_on)

    async def get_active(self, connection: AsyncConnection, vpd: str) -> ActiveVersion:
        """Return a trust's active version without locking."""
        row = (await connection.execute(select(self._state).where(self._state.c.vpd == vpd))).first()
        return ActiveVersion(row.version, row.next_on) if row else ActiveVersion(BRIDGE_YAML)

    async def find_past_version(self, connection: AsyncConnection, vpd: str, day: date) -> int:
        """Return the version in force at the end of ``day``, which is the one that the first later change replaced."""
        versions = self._versions.c
        is_version = (AUDIT.c.vpd == versions.vpd) & (AUDIT.c.key == cast(versions.version, Text))
        later = (
            select(AUDIT.c.verb, AUDIT.c.why, versions.version, versions.before, versions.state, versions.starts_on)
            .join_from(AUDIT, self._versions, is_version)
            .where(in_history(vpd, self._history), AUDIT.c.decided_at >= find_day_end(day))
            .where(AUDIT.c.verb.in_(("apply", "begin", "undo")))
        )
        for row in await connection.execute(later.order_by(AUDIT.c.id)):
            if row.verb == "undo" and row.state == "discarded":  # it was cancelled before it began
                continue
            if row.verb == "apply" and row.starts_on:  # it only became active when it began
                continue
            if row.before is None:  # the copy of bridge.yaml that is made when the first mappings are applied
                return int(row.version)
            began_late = row.verb == "begin" and row.why.removeprefix(SCHEDULED_FOR) <= day.isoformat()
            return int(row.version if row.verb == "undo" or began_late else row.before)
        return await self.find_coming_version(connection, vpd, day)

    async def find_coming_version(self, connection: AsyncConnection, vpd: str, day: date) -> int:
        """Return the last scheduled version that begins by ``day``, or else the active one."""
        active = await self.get_active(connection, vpd)
        if active.next_on is None or day < active.next_on:
            return active.version
        due = [
            row.version for row in await self.list_pending(connection, vpd) if row.starts_on and row.starts_on <= day
        ]
        return due[-1] if due else active.version

    async def set_active(self, connection: AsyncConnection, vpd: str, number: int) -> None:
        """Set the active version, and note which is scheduled next. The caller must have locked the trust's row."""
        scheduled = [row for row in await self.list_pending(connection, vpd) if row.starts_on]
        next_version, next_on = (scheduled[0].version, scheduled[0].starts_on) if scheduled else (None, None)
        values = {"version": number, "next_version": next_version, "next_on": next_on}
        await connection.execute(update(self._state).where(self._state.c.vpd == vpd).values(values))

    async def list_pending(self, connection: AsyncConnection, vpd: str) -> Sequence[VersionRow]:
        """Return the scheduled versions in the order in which they begin, and then the draft."""
        columns = self._versions.c
        query = select(*self._columns).where(columns.vpd == vpd, columns.state.in_(("scheduled", "draft")))
        return (await connection.execute(query.order_by(columns.starts_on, columns.version))).all()

    async def save_bases(self, connection: AsyncConnection, vpd: str, bases: Mapping[str, Json]) -> None:
        """Keep what was shown with each checksum, so that an edit of it can be told from the changes of others."""
        values = [{"vpd": vpd, "kind": self._history, "checksum": key, "content": bases[key]} for key in bases]
        await connection.execute(insert(schema.EDIT_BASES).values(values).on_conflict_do_nothing())

    async def load_base(self, connection: AsyncConnection, vpd: str, checksum: str) -> Json | None:
        """Return what was shown with a checksum, if it was."""
        bases = schema.EDIT_BASES.c
        query = select(bases.content).where(bases.vpd == vpd, bases.kind == self._history, bases.checksum == checksum)
        content: Json | None = await connection.scalar(query)
        return content

    async def list_due_trusts(self, connection: AsyncConnection, day: date) -> list[str]:
        """Return the trusts with a version scheduled on or before ``day``."""
        columns = self._state.c
        return list(await connection.scalars(select(columns.vpd).where(columns.next_on <= day).order_by(columns.vpd)))

    async def get_version(self, connection: AsyncConnection, vpd: str, number: int) -> VersionRow | None:
        """Return the row for a version, or None if it does not exist."""
        columns = self._versions.c
        query = select(*self._columns).where(columns.vpd == vpd, columns.version == number)
        return (await connection.execute(query)).first()

    async def add_version(self, connection: AsyncConnection, vpd: str, **values: object) -> int:
        """Insert a new version and return its number. The caller must hold the lock on the trust's row."""
        table = self._versions
        highest = select(func.coalesce(func.max(table.c.version), 0)).where(table.c.vpd == vpd)
        number: int = (await connection.execute(highest)).scalar_one() + 1
        await connection.execute(insert(table).values({"vpd": vpd, "version": number} | values))
        return number

    async def update_version(self, connection: AsyncConnection, vpd: str, number: int, **values: object) -> None:
        """Update columns of a version."""
        table = self._versions
        await connection.execute(update(table).where(table.c.vpd == vpd, table.c.version == number).values(values))

    async def record_action(
        self, connection: AsyncConnection, vpd: str, action: str, number: int, who: str, why: str, at: datetime
    ) -> None:
        """Record an action on a version in the audit history."""
        filing = Filing(self._history, str(number), action, at)
        name, subject = f"{self._history}: {action}", f"version {number}"
        if action in ANSWERS:
            name, subject = f"{self._history}: answer", f"question {number}: {action}"
        await record(connection, Entry(vpd=vpd, who=who, action=name, subject=subject, why=why, filing=filing))

    async def list_history(self, connection: AsyncConnection, vpd: str, limit: int = 1000) -> list[MappingAction]:
        """Return the audit history, newest first."""
        from shared.contracts.training.versions import MappingAction  # noqa: PLC0415

        query = select(AUDIT).where(in_history(vpd, self._history)).order_by(AUDIT.c.id.desc())
        return [
            MappingAction(
                at=row.decided_at.replace(microsecond=0),
                action=row.verb,
                version=int(row.key),
                who=row.who,
                **describe_credential(row.credential),
                why=row.why,
            )
            for row in await connection.execute(query.limit(limit))
        ]


MAPPINGS: Final = VersionStore(schema.MAPPING_VERSIONS, schema.MAPPING_STATE, "mappings")
REQUIREMENTS: Final = VersionStore(schema.REQUIREMENT_VERSIONS, schema.REQUIREMENT_STATE, "requirements")
