"""Gives each re-saved list or export a unique versioned name.

Everything derived from a file is identified by its name, so the second ``staff.csv`` becomes ``staff (2).csv``. ESR's
files are numbered, so for them a different file with a known name is an error.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import PurePath
from typing import Final

from sqlalchemy import or_, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.file_names import OWN_PREFIXES
from services.ingest.schema import FILES
from services.ingest.store import AnyRow, Arrival
from shared.esr.faults import FileCode

VERSIONED_ORIGINS: Final = frozenset({"lms", "trust", "posts"})
"""Origins whose files are often saved again under the same name."""

_FAILED: Final = frozenset({"quarantined", "refused", "discarded"})
"""Statuses of files that were never applied, so that their name may be reused."""


async def assign_name(connection: AsyncConnection, arrival: Arrival) -> Arrival:
    """Return the arrival under its own name, the name of a known version, or the next version's name."""
    if arrival.origin not in VERSIONED_ORIGINS or arrival.name.startswith(OWN_PREFIXES):
        return arrival
    versions = await _load_versions(connection, arrival)
    known = [version for version in versions if version.sha256 == arrival.sha256]
    if lost := next((version for version in known if version.code == FileCode.F019), None):
        return _with_name(arrival, lost.name)
    if all(version.status in _FAILED and version.name == arrival.name for version in versions):
        return arrival
    # A file that was refused for having this name is not yet a version of it.
    if known and known[0].name == versions[0].name and known[0].code != FileCode.F014:
        return _with_name(arrival, known[0].name)
    return await name_next_version(connection, arrival, len({version.name for version in versions}) + 1)


def _with_name(arrival: Arrival, name: str) -> Arrival:
    return arrival if name == arrival.name else replace(arrival, name=name, found_as=arrival.name)


async def _load_versions(connection: AsyncConnection, arrival: Arrival) -> Sequence[AnyRow]:
    """Return the versions of a name, newest first, with failed files after admitted ones."""
    condition = or_(FILES.c.name == arrival.name, FILES.c.found_as == arrival.name)
    query = select(FILES.c.name, FILES.c.sha256, FILES.c.status, FILES.c.code)
    rows = (await connection.execute(query.where(FILES.c.vpd == arrival.vpd, condition))).all()
    return sorted(rows, key=lambda row: (len(row.name), row.name, row.status not in _FAILED), reverse=True)


async def name_next_version(connection: AsyncConnection, arrival: Arrival, number: int = 2) -> Arrival:
    """Return the arrival under the next unused name, numbered as a browser numbers downloads."""
    path = PurePath(arrival.name)
    while True:
        name = f"{path.stem} ({number}){path.suffix}"
        query = select(FILES.c.name).where(FILES.c.vpd == arrival.vpd, FILES.c.name == name).limit(1)
        if await connection.scalar(query) is None:
            return _with_name(arrival, name)
        number += 1
