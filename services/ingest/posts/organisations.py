"""Records the organisations of a staff list as it is admitted, so that every reading of it gives the same IDs."""

import asyncio
from contextlib import suppress
from pathlib import Path

from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.posts import store
from services.ingest.posts.staff_lists import StaffListSource
from shared.errors import FileRefusedError
from shared.esr.reports.unit_ids import Members, UnitRegister, list_current_ids, register_units


async def record_organisations(
    connection: AsyncConnection, vpd: str, source: StaffListSource, path: Path, previous: Path | None
) -> None:
    """Add a list to the trust's register. ``previous`` is the last list applied. The caller holds the trust's lock."""
    await source.refresh(connection)
    stored = await store.load_register(connection, vpd)
    with suppress(FileNotFoundError, FileRefusedError):  # the splitter meets the same error, and handles it
        register = await asyncio.to_thread(_add_list, source, stored, path, previous)
        if register != stored:
            await store.save_register(connection, vpd, register)


def _add_list(source: StaffListSource, register: UnitRegister, path: Path, previous: Path | None) -> UnitRegister:
    members = source.read_members(path)
    earlier: Members = {}
    if previous and members.keys() - list_current_ids(register).keys():
        with suppress(FileNotFoundError, FileRefusedError):  # it has expired, or had other headings
            earlier = source.read_members(previous)
    if not register:  # a list that was applied without a register has given its first IDs
        register = register_units(register, earlier, {})
    return register_units(register, members, earlier)
