"""Finds what operators must decide or correct, one cause at a time."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Final, TypeAlias

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind

if TYPE_CHECKING:
    from shared.contracts.attention.tasks import TaskCause

CauseReader: TypeAlias = "Callable[[AsyncConnection, TrustConfig, datetime], Awaitable[list[TaskCause]]]"

MAX_ITEMS: Final = 200
"""How many of its records a task lists."""

ALL_PEOPLE: Final = "array_agg(DISTINCT person_id) AS person_ids, count(*) AS number"
"""SQL: the columns of a cause that has a group of rows."""


def select_items(*, person_id: str = "person_id", **fields: str) -> str:
    """Return the SQL for the ``items`` of a group of rows, given an expression for each field of ``TaskItem``."""
    fields = {"person_id": person_id} | fields
    pairs = ", ".join(f"'{name}', {expression}" for name, expression in fields.items())
    item = f"jsonb_strip_nulls(jsonb_build_object({pairs}))"
    return f"to_jsonb((array_agg({item} ORDER BY {item}->>'person_id', {item}))[1:{MAX_ITEMS}]) AS items"


@dataclass(frozen=True, slots=True)
class TaskQuery:
    """Finds a kind's tasks. The status and the alerts count the same rows, so they cannot disagree with the list."""

    kind: IssueKind | None
    """None if the query names each row's kind, in the column ``what``."""
    sql: str
    """Selects ``vpd`` and fields of ``TaskCause``, with a row for each task. It may use :vpds, :now and :day."""
    explain: Callable[[str], Mapping[str, str]] | None = None
    """Returns the ``meaning`` or ``advice`` of a code, where it says more than the kind's."""
    parameters: Callable[[Sequence[TrustConfig], datetime], Mapping[str, object]] | None = None
    """Returns the values of any further parameters."""

    @property
    def counting_sql(self) -> str:
        """The SQL of its issues. ``defaults`` has the columns that it may lack, and unused ones are not computed."""
        return f"""
SELECT vpd, what, code, CAST(sum(number) AS bigint) AS number, min(since) AS since, max(since) AS latest FROM (
    SELECT task.* FROM (SELECT '' AS what, '' AS code, 1 AS number, CAST(NULL AS timestamptz) AS since) defaults,
    LATERAL (SELECT vpd, what, code, number, since FROM ({self.sql}) found) task) tasks
GROUP BY vpd, what, code"""  # noqa: S608 - constants

    async def __call__(self, connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
        """Return a cause for each row."""
        from shared.contracts.attention.tasks import TaskCause  # noqa: PLC0415 - a quiet night needs no API models

        parameters: dict[str, object] = {"vpds": [trust.vpd], "now": now, "day": now.date()}
        if self.parameters:
            parameters |= self.parameters([trust], now)
        sql = f"SELECT * FROM ({self.sql}) found WHERE vpd = ANY(CAST(:vpds AS text[]))"  # noqa: S608 - constants
        rows = await connection.execute(text(sql), parameters)
        causes = []
        for row in rows.mappings():
            explanation = self.explain(row["code"]) if self.explain else {}
            causes.append(TaskCause.model_validate({"what": self.kind, **row, **explanation}))
        return causes


async def find_causes(
    readers: Iterable[CauseReader], connection: AsyncConnection, trust: TrustConfig, now: datetime
) -> list[TaskCause]:
    """Return what all these readers find in a trust."""
    causes: list[TaskCause] = []
    for read in readers:
        causes += await read(connection, trust, now)
    return causes
