"""Recognises the training that an old trust wrote to an account, although the new ESR gives it other element IDs.

An LMS finds a certification by its day, so it never gets one twice. It finds evidence by the element ID.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.learning import copies, store
from services.outbound.learning.pending import DeliveryRow
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import TrainingCopy

_VPD_PREFIX: Final = re.compile(r"^\s*[0-9]{3,4}\b[\s|]*")
"""Starts the name of a local competence. The merger changes it, and may change the competence's ID."""


class InheritedCopy(msgspec.Struct, frozen=True):
    """A certification or, if ``certification`` is empty, an item of evidence that the old trust wrote."""

    competence_id: str
    competence_name: str
    certification: str
    completed_on: str

    def is_copy_of(self, content: Mapping[str, Any]) -> bool:
        """Whether an achievement in the new ESR is the same training."""
        return self.completed_on == content.get("achieved_on") and (
            self.competence_id == content.get("competence_id") != ""
            or _normalise(self.competence_name) == _normalise(content.get("competence_name", "")) != ""
        )


async def load_inherited(
    connection: AsyncConnection, vpd: str, people: Collection[str]
) -> defaultdict[str, list[InheritedCopy]]:
    """Return the copies that came with these people's accounts."""
    rows = await connection.execute(_INHERITED, {"vpd": vpd, "people": sorted(people)})
    return defaultdict(list, {row.person_id: msgspec.convert(row.training, list[InheritedCopy]) for row in rows})


async def add_inherited_certifications(
    connection: AsyncConnection, vpd: str, people: Collection[str], kept: defaultdict[str, set[TrainingCopy]]
) -> None:
    """Add to ``kept`` the certifications that were in the accounts before the handover, which a reversal must leave."""
    for person_id, inherited in (await load_inherited(connection, vpd, people)).items():
        kept[person_id] |= {TrainingCopy(old.certification, old.completed_on) for old in inherited if old.certification}


async def skip_inherited(work: UnitOfWorkFactory, vpd: str, rows: Sequence[DeliveryRow]) -> list[DeliveryRow]:
    """Mark as superseded the rows whose evidence would repeat an inherited copy, and return the others."""
    if not rows:
        return []
    async with work.reading() as connection:
        inherited = await load_inherited(connection, vpd, {row.person_id for row in rows})
    changes: dict[store.DeliveryKey, store.Change] = {
        (vpd, row.person_id, row.key): partial(copies.record_duplicate, revision=row.delivery.revision)
        for row in rows
        if any(copy.is_copy_of(row.content) for copy in inherited[row.person_id])
    }
    if changes:
        async with work.engine.begin() as connection:
            await store.change_deliveries(connection, changes)
    return [row for row in rows if (vpd, row.person_id, row.key) not in changes]


async def requeue_skipped(connection: AsyncConnection, vpd: str, people: Collection[str]) -> None:
    """Make the skipped training pending again, because the next account of these people will not have it."""
    inherited = await load_inherited(connection, vpd, people)
    changes: dict[store.DeliveryKey, store.Change] = {
        (vpd, row.person_id, row.key): partial(replace, state="wanted", ended="")
        for row in await connection.execute(_SUPERSEDED, {"vpd": vpd, "people": sorted(people)})
        if any(copy.is_copy_of(row.content) for copy in inherited[row.person_id])
    }
    await store.change_deliveries(connection, changes)


def _normalise(name: str) -> str:
    return " ".join(_VPD_PREFIX.sub("", name).casefold().split())


_THESE_PEOPLE: Final = "vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"

_INHERITED: Final = text(
    "SELECT person_id, inherited->'training' AS training FROM outbound.accounts "  # noqa: S608 - made of constants
    f"WHERE {_THESE_PEOPLE} AND inherited IS NOT NULL"
)

_SUPERSEDED: Final = text(
    f"SELECT person_id, key, content FROM outbound.deliveries WHERE {_THESE_PEOPLE} AND state = 'superseded'"  # noqa: S608
)
