"""Keeps the numbering of files and references ahead of what ESR has received."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Final

import structlog
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store import counter_store, decision_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.locks import WRITE_LOCK, trust_lock
from services.outbound.store.to_esr import outfile_store
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError, FileRefusedError, StorageUnavailableError
from shared.esr.profile import Profile
from shared.network.transport.sent_files import SentFileMarker, build_sent_marker, find_last_sent_file, record_sent_file

if TYPE_CHECKING:
    from shared.contracts.completions.outbound import FileNumbering

REFERENCES_SKIPPED_PER_FILE: Final = 1_000_000
"""More than a file can hold (``completions.rows_per_file``), so more than any lost file used."""

log = structlog.get_logger(__name__)


class SequenceGuard:
    """Stops file numbers and references from being reused after the database is restored.

    A sent file that the database lacks shows that it was restored from a backup, so numbering continues after that
    file. The references used meanwhile are unknown, so the maximum possible number is skipped.
    """

    def __init__(
        self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], profiles: Mapping[str, Profile], files: Path
    ) -> None:
        self._work = work
        kinds = {trust.vpd: profiles[trust.vpd].completion_kind for trust in trusts}
        self._kinds = {vpd: kind for vpd, kind in kinds.items() if kind}
        self._profiles = {vpd: profiles[vpd] for vpd in self._kinds}
        self._files = files
        self.unchecked = set(self._profiles)
        """The trusts that ``check_at_startup`` has not checked yet."""

    async def check_at_startup(self) -> None:
        """Compare the folders with the database once after startup, so that a restore is reported at once."""
        for vpd in sorted(self.unchecked):
            with suppress(StorageUnavailableError):  # the trust's next file reports it, and others go on
                await self.check_trust(vpd)
            self.unchecked.discard(vpd)

    async def check_trust(self, vpd: str) -> None:
        """Compare a trust's folder with the database. Raises StorageUnavailableError."""
        if await self._find_last_sent(vpd) is None:
            return
        async with trust_lock(self._work.engine, WRITE_LOCK, vpd) as acquired:
            if acquired:  # otherwise a file is being written, and its writer has already checked
                async with self._work.engine.begin() as connection:
                    await self.catch_up(connection, vpd)

    async def _find_last_sent(self, vpd: str) -> SentFileMarker | None:
        return await asyncio.to_thread(
            find_last_sent_file, self._files / vpd, self._profiles[vpd], self._kinds[vpd].code
        )

    async def catch_up(self, connection: AsyncConnection, vpd: str) -> None:
        """Continue after the last file sent, if the database lacks it. The caller must hold the trust's lock.

        Raises StorageUnavailableError.
        """
        # Read the folder first: a file is committed before it appears there, so the database then has any replica's
        # newest.
        sent_file = await self._find_last_sent(vpd)
        if sent_file is None or not await _advance_past(connection, vpd, sent_file, self._work.clock.now()):
            return
        log.warning("database is behind the files sent, skipping used numbers", vpd=vpd, file=sent_file.name)
        why = "this file is not in the database, which was restored from an older backup"
        await self._audit(connection, vpd, sent_file, "rule", why)

    async def continue_after(self, vpd: str, name: str, until: datetime | None, who: str, why: str) -> FileNumbering:
        """Continue after the file that an operator says ESR last received. ``until`` is the end of its window.

        Raises DecisionError if the name is not a numbered file, or its number is already used.
        """
        from shared.contracts.completions.outbound import FileNumbering  # noqa: PLC0415

        sent_file, kind = self._parse_sent_file(vpd, name, until)
        now = self._work.clock.now()
        async with trust_lock(self._work.engine, WRITE_LOCK, vpd) as acquired, self._work.engine.begin() as connection:
            if not acquired:
                raise DecisionError("a completion file is being written. Try again in a moment")
            if kind == self._kinds[vpd].code and not await _advance_past(connection, vpd, sent_file, now):
                raise DecisionError("the next file already has a higher number. File numbers cannot decrease")
            await self._audit(connection, vpd, sent_file, who, why)
            # ``ingest`` numbers the confirmations, and checks this record before writing the next.
            await asyncio.to_thread(record_sent_file, self._files / vpd, kind, sent_file)
        return FileNumbering(last_file=sent_file.name, next_number=sent_file.number + 1)

    def _parse_sent_file(self, vpd: str, name: str, until: datetime | None) -> tuple[SentFileMarker, str]:
        profile = self._profiles.get(vpd)
        with suppress(FileRefusedError):
            if profile and (parts := profile.parse_file_name(name)).vpd in (vpd, ""):
                kind = profile.kinds[parts.kind]
                if kind.role in ("completions", "receipts"):
                    return build_sent_marker(parts, until), kind.code
        raise DecisionError("that is not a valid completion or confirmation file name for this trust")

    async def _audit(
        self, connection: AsyncConnection, vpd: str, sent_file: SentFileMarker, who: str, why: str
    ) -> None:
        decision = AuditedDecision(
            sent_file.name,
            "raise-numbers",
            who,
            why,
            {"file": sent_file.name},
            action="completions: number",
            about=sent_file.name,
        )
        await decision_store.record_decision(connection, vpd, decision, self._work.clock.now())


async def _advance_past(connection: AsyncConnection, vpd: str, sent_file: SentFileMarker, now: datetime) -> bool:
    """Record a file that the database lacks. Return False if it already has this file or a later one."""
    last = await outfile_store.latest_file(connection, vpd)
    missing_files = sent_file.number - (last.number if last else 0)
    if missing_files <= 0 or not await outfile_store.add_recovered(connection, vpd, sent_file, now):
        return False
    used = await counter_store.get_counter(connection, vpd, "reference")
    await counter_store.set_counter(connection, vpd, "reference", used + missing_files * REFERENCES_SKIPPED_PER_FILE)
    return True
