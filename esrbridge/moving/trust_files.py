"""Chooses the files that move with a trust, and puts them in place in its new home."""

import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Final

import msgspec
from sqlalchemy import text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.moving.erased_files import ErasedMentions
from esrbridge.moving.export_file import ARCHIVE_PREFIX, FOLDER_PREFIX, ExportFile, LeftOut
from esrbridge.moving.home import Disks
from services.ingest.arrival import records
from services.ingest.schema import FILES, UNANSWERED, WITH_PARKED_COMPLETIONS
from shared.common.atomic_files import read_small_file, stream_atomically
from shared.common.inboxes import INBOX_FOLDERS, display_name
from shared.db.conditions import one_of
from shared.errors import ConfigurationError
from shared.network.transport.sent_files import MARKER_FOLDER, OUTBOX, SentFileMarker, record_sent_file

_ARRIVALS: Final = text("""
SELECT size, mtime_ns, COALESCE(NULLIF(found_as, ''), name) AS found_as, rank() OVER (
    PARTITION BY COALESCE(NULLIF(found_as, ''), name) ORDER BY length(name) DESC, name DESC) > 1 AS is_superseded
FROM ingest.files WHERE vpd = :vpd
""")
_ARCHIVED: Final = text(f"""
SELECT sha256, min(name) AS name, bool_or(origin = 'trust') AS is_non_staff_list,
    bool_or(status NOT IN ('complete', 'quarantined', 'refused', 'discarded') OR {UNANSWERED}
        OR {WITH_PARKED_COMPLETIONS}) AS is_needed
FROM ingest.files WHERE vpd = :vpd GROUP BY sha256
""")  # noqa: S608 - made of constants


async def find_left_out(
    connection: AsyncConnection, vpd: str, archive: Path | None, unread: Sequence[Path]
) -> dict[Path, LeftOut]:
    """Return those of a trust's archived and unread files that mention an erased person. Raises OSError."""
    erased = await ErasedMentions.load(connection, vpd)
    rows = {row.sha256: row for row in await connection.execute(_ARCHIVED, {"vpd": vpd})}
    candidates: list[tuple[Path, LeftOut, bool]] = []
    for path in list_raw_files(archive) if archive else ():
        if row := rows.get(path.stem):
            candidates.append((path, LeftOut(row.name, row.sha256, row.is_needed), row.is_non_staff_list))
        else:  # it is waiting to be read again after a restore
            candidates.append((path, LeftOut(path.name, path.stem, is_needed=True), True))
    confirmations = _list_files(archive / "answers") if archive else []
    candidates += [(path, LeftOut(path.name), False) for path in confirmations]
    for path in unread:
        entry = LeftOut(f"{path.parent.name}/{display_name(path)}", is_needed=True)
        candidates.append((path, entry, path.parent.name == INBOX_FOLDERS["trust"]))
    return {path: entry for path, entry, is_list in candidates if erased.may_be_in(path, is_non_staff_list=is_list)}


async def mark_left_out(connection: AsyncConnection, export: ExportFile, archive: Path, now: datetime) -> None:
    """Treat finished files that neither the export nor this archive has as deleted, so that none is looked for."""
    finished = (file.sha256 for file in export.manifest.left_out if file.sha256 and not file.is_needed)
    missing = [sha256 for sha256 in finished if not (archive / f"{sha256}.dat").exists()]
    is_missing = (FILES.c.vpd == export.manifest.vpd) & one_of(FILES.c.sha256, missing) & FILES.c.purged_at.is_(None)
    await connection.execute(update(FILES).where(is_missing, FILES.c.status == "complete").values(purged_at=now))


def list_raw_files(archive: Path) -> list[Path]:
    """Return the received files in a trust's archive."""
    return [path for path in _list_files(archive) if path.suffix == ".dat"]


def list_archive_records(archive: Path) -> list[Path]:
    """Return what recovery needs besides the received files: their arrivals, and the confirmations."""
    return _list_files(archive / records.FOLDER) + _list_files(archive / "answers")


def list_markers(folder: Path) -> list[Path]:
    """Return the records of the last files that were sent to ESR."""
    return [path for path in _list_files(folder / MARKER_FOLDER) if path.suffix == ".json"]


async def list_unread(connection: AsyncConnection, vpd: str, folder: Path) -> list[Path]:
    """Return the incoming files that are not archived yet. One that came from a server is never fetched again."""
    known = {(row.size, row.mtime_ns) for row in await connection.execute(_ARRIVALS, {"vpd": vpd})}
    return [path for path in _list_incoming(folder) if _read_signature(path) not in known]


async def list_superseded(connection: AsyncConnection, vpd: str, folder: Path) -> list[Path]:
    """Return the lists that were read here and saved again elsewhere. They would count as put back on purpose."""
    rows = (await connection.execute(_ARRIVALS, {"vpd": vpd})).all()
    older = {(row.found_as, row.size, row.mtime_ns) for row in rows if row.is_superseded}
    older -= {(row.found_as, row.size, row.mtime_ns) for row in rows if not row.is_superseded}
    return [path for path in _list_incoming(folder) if (display_name(path), *_read_signature(path)) in older]


def count_uncollected(folder: Path) -> dict[str, int]:
    """Return the number of files in each outgoing folder. They stay behind, so that none is collected twice."""
    counts = {str(outbox): sum(path.is_file() for path in outbox.rglob("[!.]*")) for outbox in folder.glob("to-*")}
    return {name: count for name, count in sorted(counts.items()) if count}


class StagedFiles:
    """An export's files in a hidden folder of each disk, so that a full disk is noticed before anything changes."""

    def __init__(self, export: ExportFile, disks: Disks) -> None:
        vpd = export.manifest.vpd
        self._export = export
        self._targets = {ARCHIVE_PREFIX: disks.archive / vpd, FOLDER_PREFIX: disks.files / vpd}
        self._stages = {prefix: path.with_name(f".import-{vpd}-{prefix}") for prefix, path in self._targets.items()}
        self.scratch = self._stages[ARCHIVE_PREFIX]
        """A folder that is deleted with the staged files."""

    @contextmanager
    def unpack(self) -> Iterator[None]:
        """Write the files, and delete those that are still staged when the context exits."""
        self._clear()  # what a killed import left
        try:
            for stage in self._stages.values():
                stage.mkdir(0o770, parents=True)
            for name in self._export.files:
                self._unpack_member(name)
            yield
        finally:
            self._clear()

    def publish(self) -> None:
        """Move the files into place. None is overwritten, and the numbers of sent files only rise."""
        folder = self._targets[FOLDER_PREFIX]
        folder.mkdir(0o770, exist_ok=True)
        for name in (*INBOX_FOLDERS.values(), OUTBOX):
            (folder / name).mkdir(exist_ok=True)
        for name in self._export.files:
            prefix, _, relative = name.partition("/")
            staged, target = self._stages[prefix] / relative, self._targets[prefix] / relative
            if target.parent.name == MARKER_FOLDER:
                record_sent_file(folder, target.stem, msgspec.json.decode(read_small_file(staged), type=SentFileMarker))
            elif not target.exists():
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.move(staged, target)

    def _unpack_member(self, name: str) -> None:
        prefix, _, relative = name.partition("/")
        path = self._stages[prefix] / relative
        with self._export.bundle.open(name) as member:
            stream_atomically(path, partial(shutil.copyfileobj, member))
        if mtime_ns := self._export.contents[name].mtime_ns:  # retention and the order of lists go by it
            os.utime(path, ns=(mtime_ns, mtime_ns))

    def _clear(self) -> None:
        for stage in self._stages.values():
            shutil.rmtree(stage, ignore_errors=True)


def require_same_owner(disks: Disks) -> None:
    """Raise ConfigurationError if root would write files that the bridge's account cannot read."""
    for root in (disks.files, disks.archive):
        if os.geteuid() == 0 and root.exists() and root.stat().st_uid != 0:
            raise ConfigurationError(
                f"the bridge could not read files that root writes. Run this as the owner of {root}"
            )


def _list_incoming(folder: Path) -> list[Path]:
    return [path for name in INBOX_FOLDERS.values() for path in _list_files(folder / name)]


def _list_files(folder: Path) -> list[Path]:
    """Unlike a glob, this raises an error for a folder that cannot be read."""
    if not folder.exists():
        return []
    return sorted(path for path in folder.iterdir() if path.is_file() and not path.name.startswith("."))


def _read_signature(path: Path) -> tuple[int, int]:
    stat = path.stat()
    return stat.st_size, stat.st_mtime_ns
