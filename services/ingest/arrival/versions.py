"""Lists and exports that are saved again under their own name: each is the next version, with a name of its own here.

Everything that follows from a file is told by its name, so the second ``staff.csv`` becomes ``staff (2).csv``. ESR's
files have numbers instead: there another file under a known name is a mistake.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import PurePath
from typing import Final

from sqlalchemy import or_, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.lms.file_names import OWN_PREFIXES
from services.ingest.schema import FILES
from services.ingest.store import AnyRow, Arrival
from shared.esr.faults import FileCode

KEPT: Final = frozenset({"lms", "trust"})
"""Origins of files that people and programs keep under one name."""

_FAILED: Final = frozenset({"quarantined", "refused", "discarded"})
"""Statuses of files of which nothing was applied: the next may have their name."""


async def named(connection: AsyncConnection, arrival: Arrival) -> Arrival:
    """Return an arrival under the name it is to have: its own, that of a version that is known, or the next one's."""
    if arrival.origin not in KEPT or arrival.name.startswith(OWN_PREFIXES):
        return arrival
    versions = await _versions(connection, arrival)
    known = [one for one in versions if one.sha256 == arrival.sha256]
    if lost := next((one for one in known if one.code == FileCode.F019), None):
        return _as(arrival, lost.name)
    if all(one.status in _FAILED and one.name == arrival.name for one in versions):
        return arrival
    if known and known[0].name == versions[0].name and known[0].code != FileCode.F014:  # as earlier releases refused
        return _as(arrival, known[0].name)
    return _as(arrival, await _free(connection, arrival, len({one.name for one in versions}) + 1))


def _as(arrival: Arrival, name: str) -> Arrival:
    return arrival if name == arrival.name else replace(arrival, name=name, found_as=arrival.name)


async def _versions(connection: AsyncConnection, arrival: Arrival) -> Sequence[AnyRow]:
    """Return what came under a name, the newest version first; what failed comes after what was let in."""
    mine = or_(FILES.c.name == arrival.name, FILES.c.found_as == arrival.name)
    query = select(FILES.c.name, FILES.c.sha256, FILES.c.status, FILES.c.code)
    rows = (await connection.execute(query.where(FILES.c.vpd == arrival.vpd, mine))).all()
    return sorted(rows, key=lambda row: (len(row.name), row.name, row.status not in _FAILED), reverse=True)


async def _free(connection: AsyncConnection, arrival: Arrival, number: int) -> str:
    """Return the next name that no file has: a browser numbers its downloads in the same way."""
    path = PurePath(arrival.name)
    while True:
        name = f"{path.stem} ({number}){path.suffix}"
        query = select(FILES.c.name).where(FILES.c.vpd == arrival.vpd, FILES.c.name == name).limit(1)
        if await connection.scalar(query) is None:
            return name
        number += 1
