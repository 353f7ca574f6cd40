"""Keeps each trust's history of erasures in files too, so that a restored database cannot forget them (ADR 0050)."""

import asyncio
import hashlib
import time
from collections.abc import Mapping, Sequence
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Final, NamedTuple

from sqlalchemy import text

from services.ingest.store import lock_trust
from shared.common.atomic_files import write_atomically
from shared.db.conditions import ALWAYS, any_of, has_rows
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import StorageUnavailableError
from shared.network.transport.local import translate_storage_errors
from shared.platform.erasure import history
from shared.platform.erasure.eraser import DeleteRows, ErasurePostponedError
from shared.platform.erasure.history import Entry
from shared.platform.subject_access import DataSubject

JOB: Final = "record-erasures"
FILE_NAME: Final = "erasures.txt"
FILE_PATTERN: Final = "erasures*.txt"
"""Also matches rejected records, and any saved copy that an operator has put beside the record."""
INTERVAL_SECONDS: Final = 600.0
"""Between readings of the files, which notice a database that was replaced under running services."""

_TITLE: Final = "ESR Bridge erasures 1"
_STATES: Final = ("erased", "returned")


class Record(NamedTuple):
    """The readable part of a file. ``origin`` identifies the installation that wrote it."""

    origin: str
    entries: list[Entry]
    is_whole: bool


def render(origin: str, entries: Sequence[Entry]) -> bytes:
    """Return a file's content. The last line's checksum shows a file that was cut short or edited."""
    lines = (f"{e.digest} {e.erased_on} {e.changed_at.isoformat()} {_STATES[e.has_returned]}\n" for e in entries)
    body = f"{_TITLE} {origin}\n{''.join(lines)}"
    return f"{body}end {hashlib.sha256(body.encode()).hexdigest()}\n".encode()


def parse(content: bytes) -> Record:
    """Read a file, skipping damaged lines."""
    title, *lines = content.decode("ascii", "replace").replace("\0", "").splitlines() or [""]
    origin, entries = title.removeprefix(_TITLE).strip(), []
    for line in lines:
        try:
            digest, day, changed_at, state = line.split()
            changed = datetime.fromisoformat(changed_at).astimezone(UTC)
            entries.append(Entry(digest, date.fromisoformat(day), bool(_STATES.index(state)), changed))
        except (ValueError, OverflowError):
            continue
    return Record(origin, entries, render(origin, entries).splitlines() == content.splitlines())


class ErasureRecorder:
    """Merges the database's history with a record in each of ``roots``, of which a disaster may leave only one."""

    def __init__(self, work: UnitOfWorkFactory, vpds: Sequence[str], roots: Sequence[Path]) -> None:
        self._work = work
        self._roots = roots
        self._due_at = dict.fromkeys(vpds, 0.0)
        self.waiting: Mapping[str, str] = {}
        """The error code of each trust whose record cannot be read or written."""

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has something to do."""
        if not (due := self._list_due()):
            return history.HAS_UNRECORDED
        return ALWAYS if any(map(self._has_files, due)) else any_of(history.HAS_ANY, has_rows("settings.erased_people"))

    async def run(self) -> int:
        """Update the records that are due or lack a change."""
        async with self._work.reading() as connection:
            is_changed = {vpd: changed for vpd, changed in await connection.execute(_TRUSTS)}  # noqa: C416 - a result
        due, waiting = self._list_due(), {}
        for vpd in self._due_at:
            try:
                if is_changed.get(vpd) or (vpd in due and (vpd in is_changed or self._has_files(vpd))):
                    await self._update(vpd)
            except StorageUnavailableError as error:
                waiting[vpd] = error.code
        self.waiting = waiting
        return 0

    async def erase_people(self, _: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
        """Do this service's part of an erasure, which does not count as finished until it is in the record."""
        try:
            await self._update(subject.vpd)
        except StorageUnavailableError as error:
            raise ErasurePostponedError(error.sentence) from error
        await delete_rows(subject)

    def _list_due(self) -> list[str]:
        return [vpd for vpd, due_at in self._due_at.items() if due_at <= time.monotonic()]

    def _has_files(self, vpd: str) -> bool:
        try:
            return any(any((root / vpd).glob(FILE_PATTERN)) for root in self._roots)
        except OSError:  # reading them then reports the fault as this trust's
            return True

    async def _update(self, vpd: str) -> None:
        folders = [root / vpd for root in self._roots]
        async with self._work.engine.begin() as connection:
            await lock_trust(connection, vpd)
            origins = list(await connection.scalars(_ORIGINS, {"vpd": vpd}))
            if not origins:  # an empty database, which cannot tell its own record yet
                return
            entries = await history.merge(connection, vpd, *await asyncio.to_thread(_read, folders, origins))
            await asyncio.to_thread(_write, folders, render(origins[0], entries))
        if vpd in self._due_at:
            self._due_at[vpd] = time.monotonic() + INTERVAL_SECONDS


def _read(folders: Sequence[Path], origins: Sequence[str]) -> tuple[list[Entry], list[Entry]]:
    """Return this installation's entries, and the rejected ones. A damaged or foreign record is set aside."""
    recorded: list[Entry] = []
    rejected: list[Entry] = []
    with translate_storage_errors():
        for path in [path for folder in folders for path in folder.glob(FILE_PATTERN)]:
            record = parse(content := path.read_bytes())
            (recorded if record.origin in origins else rejected).extend(record.entries)
            if not (record.is_whole and record.origin in origins):
                now = datetime.now(UTC)
                rejected.append(Entry(history.REJECTED_FILE, now.date(), has_returned=False, changed_at=now))
                if path.name == FILE_NAME:
                    path.replace(path.with_name(f"erasures-rejected-{hashlib.sha256(content).hexdigest()[:8]}.txt"))
    return recorded, [entry for entry in rejected if not entry.has_returned]


def _write(folders: Sequence[Path], content: bytes) -> None:
    with translate_storage_errors():
        for path in (folder / FILE_NAME for folder in folders):
            if not path.exists() or path.read_bytes() != content:
                write_atomically(path, content)


_TRUSTS: Final = text("""
SELECT vpd, bool_or(is_changed) FROM (SELECT vpd, NOT is_recorded AS is_changed FROM settings.erasures
    UNION ALL SELECT vpd, false FROM settings.erased_people) t GROUP BY vpd
""")
_ORIGINS: Final = text("""
SELECT left(encode(sha256(convert_to(sha256 || extract(epoch FROM received_at), 'UTF8')), 'hex'), 16) FROM ingest.files
WHERE vpd = :vpd AND received_at = (SELECT min(received_at) FROM ingest.files WHERE vpd = :vpd) ORDER BY 1
""")
"""The arrival of the trust's first file: every backup has it, and so has a database rebuilt from a complete archive."""
