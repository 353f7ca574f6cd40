"""Stops file numbers and references from being reused after the database is restored.

A sent file that the database lacks shows that it was restored from a backup, so numbering continues after that file.
The references used meanwhile are unknown, so the maximum possible number is skipped.
"""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import structlog
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import matches
from services.outbound.accounts.matches import Decision
from services.outbound.locks import trust_lock
from services.outbound.towards_esr import outfiles, store
from services.outbound.towards_esr.gather import KIND
from shared.config import TrustConfig
from shared.db.unit import Work
from shared.errors import DecisionError, FileRefusedError
from shared.esr.profile import Profile
from shared.transport.departed import Departed, departed, last_departure, note_departure

REFERENCES: Final = 1_000_000
"""More than a file can hold (``completions.rows_per_file``), so more than any lost file used."""

RULE: Final = "rule"

LOCK: Final = "completions"
"""The lock for writing a trust's files and advancing its counters."""

log = structlog.get_logger(__name__)


class Numbers:
    """Advances every trust's file numbers and references."""

    def __init__(self, work: Work, trusts: Sequence[TrustConfig], profiles: Mapping[str, Profile], files: Path) -> None:
        self._work = work
        self._profiles = {trust.vpd: profiles[trust.vpd] for trust in trusts if KIND in profiles[trust.vpd].kinds}
        self._files = files
        self._unseen = set(self._profiles)

    async def look_once(self) -> None:
        """Compare the folders with the database once after startup, so that a restore is reported at once."""
        for vpd in sorted(self._unseen):
            async with trust_lock(self._work.engine, LOCK, vpd) as free:
                if free:  # otherwise a file is being written, and its writer has already checked
                    async with self._work.engine.begin() as connection:
                        await self.catch_up(connection, vpd)
            self._unseen.discard(vpd)

    async def catch_up(self, connection: AsyncConnection, vpd: str) -> None:
        """Continue after the last file sent, if the database lacks it. The caller must hold the trust's lock.

        Raises StorageUnavailableError.
        """
        # Read the folder first: a file is committed before it appears there, so the database then has any replica's
        # newest.
        left = await asyncio.to_thread(last_departure, self._files / vpd, self._profiles[vpd], KIND)
        if left is None or not await _go_on_after(connection, vpd, left, self._work.clock.now()):
            return
        log.warning("the database is older than the files sent; their numbers are passed over", vpd=vpd, file=left.name)
        why = "the database does not know this file: it was restored from an older backup"
        await self._note(connection, vpd, left, RULE, why)

    async def go_on_after(self, vpd: str, name: str, until: datetime | None, who: str, why: str) -> dict[str, Any]:
        """Continue after the file that an operator says ESR last received. ``until`` is the end of its window.

        Raises DecisionError if the name is not a numbered file, or its number is already used.
        """
        left, kind = self._left(vpd, name, until)
        now = self._work.clock.now()
        async with trust_lock(self._work.engine, LOCK, vpd) as free, self._work.engine.begin() as connection:
            if not free:
                raise DecisionError("a completion file is being written just now; try again in a moment")
            if kind == KIND and not await _go_on_after(connection, vpd, left, now):
                raise DecisionError("the next file has a higher number than that already; numbers never go back")
            await self._note(connection, vpd, left, who, why)
            # ``ingest`` numbers the confirmations, and checks this record before writing the next.
            await asyncio.to_thread(note_departure, self._files / vpd, kind, left)
        return {"last_file": left.name, "next_number": left.number + 1}

    def _left(self, vpd: str, name: str, until: datetime | None) -> tuple[Departed, str]:
        profile = self._profiles.get(vpd)
        with suppress(FileRefusedError):
            if profile and (parts := profile.parse_file_name(name)).vpd == vpd:
                kind = profile.kinds[parts.kind]
                if kind.flow == "lms_to_esr" and kind.mode != "request":
                    return departed(parts, until), kind.code
        raise DecisionError("that is not the name of a completion file or confirmation of this trust")

    async def _note(self, connection: AsyncConnection, vpd: str, left: Departed, who: str, why: str) -> None:
        decision = Decision(left.name, "raise-numbers", who, why, {"file": left.name})
        await matches.decided(connection, vpd, decision, self._work.clock.now())


async def _go_on_after(connection: AsyncConnection, vpd: str, left: Departed, now: datetime) -> bool:
    """Record a file that the database lacks. Return False if it already has this file or a later one."""
    last = await outfiles.last(connection, vpd)
    forgotten = left.number - (last.number if last else 0)
    if forgotten <= 0 or not await outfiles.add_forgotten(connection, vpd, left, now):
        return False
    used = await store.counter(connection, vpd, "reference")
    await store.set_counter(connection, vpd, "reference", used + forgotten * REFERENCES)
    return True
