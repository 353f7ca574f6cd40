"""``esrbridge admin export``: writes one trust's data to a ZIP file."""

import hashlib
import json
import os
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any, Final
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.folder import CONFIG, STATE, archive_of
from esrbridge.folder_database import get_url, open_database
from esrbridge.folder_lock import lock_folder
from esrbridge.moving import trust_files
from esrbridge.moving.export_file import (
    ARCHIVE_PREFIX,
    CHUNK_BYTES,
    CONTENTS,
    FOLDER_PREFIX,
    MANIFEST,
    Member,
    name_table_member,
)
from esrbridge.moving.home import audit
from shared.common.atomic_files import create_private_file
from shared.common.inboxes import display_name
from shared.common.release import RELEASE
from shared.db.engine import make_engine
from shared.db.export_trust import TrustTable, copy_rows, list_trust_tables, read_revisions
from shared.db.releases import require_this_release
from shared.errors import ConfigurationError
from shared.network.transport.local import translate_storage_errors
from shared.platform.erasure import register

Manifest = dict[str, Any]

_PEOPLE: Final = text("SELECT person_id FROM people.people WHERE vpd = :vpd")


async def export_folder(folder: Path, vpd: str, file: Path, why: str, now: datetime, *, raw: bool) -> Manifest:
    """Export a trust from a one-shot folder, with or without its raw files. Raises ConfigurationError."""
    if not (folder / STATE / "postgres").is_dir():
        raise ConfigurationError(f"{folder} has no data. Give the folder that contains {CONFIG} and '{STATE}'")
    with lock_folder(folder):
        async with open_database(folder) as database:
            return await export_trust(
                get_url(database), archive_of(folder) if raw else None, vpd, file, why, now, folder
            )


async def export_trust(
    url: str, archive: Path | None, vpd: str, file: Path, why: str, now: datetime, files: Path | None = None
) -> Manifest:
    """Export a trust from the database at ``url``, as ``write_export`` does."""
    engine = make_engine(url, name="esrbridge-export", statement_seconds=None)
    try:
        async with engine.connect() as connection:
            await require_this_release(connection)
            await require_finished_erasures(connection, vpd)
        return await write_export(engine, vpd, file, why, now, archive, files)
    finally:
        await engine.dispose()


async def write_export(
    engine: AsyncEngine,
    vpd: str,
    file: Path,
    why: str,
    now: datetime,
    archive: Path | None,
    files: Path | None,
    *,
    is_final: bool = False,
) -> Manifest:
    """Write the file and audit it. Raises ConfigurationError if the file exists or the trust has no data.

    ``is_final`` is for a trust that has been handed over, whose unread files go with it.
    """
    with _create_zip(file) as bundle:
        writer = _MemberWriter(bundle)
        async with engine.connect() as connection:
            # One snapshot, although the services go on working. Row security must fail rather than hide rows.
            await connection.execute(text("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY"))
            await connection.execute(text("SET LOCAL row_security = off"))
            tables = await list_trust_tables(connection)
            rows = {table.label: await writer.add_table(connection, table, vpd) for table in tables}
            revisions = await read_revisions(connection)
            person_ids = (await connection.scalars(_PEOPLE, {"vpd": vpd})).all()
            unread = await trust_files.list_unread(connection, vpd, files / vpd) if files and is_final else []
            with translate_storage_errors():
                left_out = await trust_files.find_left_out(connection, vpd, archive and archive / vpd, unread)
        if not any(rows.values()):
            raise ConfigurationError(f"nothing is stored for trust {vpd}. Check the VPD")
        with translate_storage_errors():
            if files:
                unread = [path for path in unread if path not in left_out]
                writer.add_files(FOLDER_PREFIX, files / vpd, trust_files.list_markers(files / vpd) + unread)
            manifest = {
                "vpd": vpd,
                "exported_at": now.isoformat(),
                "version": RELEASE,
                "rows": rows,
                "raw_files": writer.add_archive(archive / vpd, left_out) if archive else None,
                "revisions": revisions,
                "handed_over": is_final,
                "left_out": msgspec.to_builtins(list(left_out.values())),
            }
            writer.finish(manifest)
        async with engine.begin() as connection:
            await audit(connection, vpd, "exported the trust's data", why, person_ids)
    return manifest


async def require_finished_erasures(connection: AsyncConnection, vpd: str) -> None:
    """Raise ConfigurationError if a service still has rows of an erased person."""
    if unfinished := await register.list_unfinished(connection, vpd):
        services = ", ".join(sorted({service for names in unfinished.values() for service in names}))
        raise ConfigurationError(
            f"an erasure has not finished in {services}, so the export would contain that person. Let the services "
            "run, or for a folder run `esrbridge once`, and try again"
        )


def require_new_file(file: Path) -> None:
    """Raise ConfigurationError if an export would overwrite a file."""
    if os.path.lexists(file):
        raise ConfigurationError(f"{file} already exists. Choose another name")


@contextmanager
def _create_zip(file: Path) -> Iterator[ZipFile]:
    """Yield a ZIP file that gets its name only once it is complete."""
    require_new_file(file)
    part = file.with_name(f".{file.name}.part")
    with translate_storage_errors():
        output = create_private_file(part)
    try:
        with output:
            with ZipFile(output, "w", ZIP_DEFLATED) as bundle:
                yield bundle
            output.flush()
            os.fsync(output.fileno())  # an import deletes the rows next
        part.replace(file)
    finally:
        part.unlink(missing_ok=True)


class _MemberWriter:
    """Adds members to an export, and lists them with their checksums."""

    def __init__(self, bundle: ZipFile) -> None:
        self._bundle = bundle
        self._contents: dict[str, Member] = {}

    async def add_table(self, connection: AsyncConnection, table: TrustTable, vpd: str) -> int:
        """Add a trust's rows, and return their number."""
        name, digest = name_table_member(table.label), hashlib.sha256()
        with self._bundle.open(name, "w", force_zip64=True) as member:

            async def write(chunk: bytes) -> None:
                digest.update(chunk)
                with translate_storage_errors():
                    member.write(chunk)

            count = await copy_rows(connection, table, vpd, write)
        self._contents[name] = Member(digest.hexdigest())
        return count

    def add_archive(self, folder: Path, left_out: Collection[Path]) -> int:
        """Add a trust's archive, and return the number of received files."""
        raw = [path for path in trust_files.list_raw_files(folder) if path not in left_out]
        records = [path for path in trust_files.list_archive_records(folder) if path not in left_out]
        self.add_files(ARCHIVE_PREFIX, folder, raw + records)
        return len(raw)

    def add_files(self, prefix: str, folder: Path, paths: list[Path]) -> None:
        """Add files under their paths within ``folder``."""
        for path in paths:
            name = Path(prefix, path.parent.relative_to(folder), display_name(path)).as_posix()
            entry, digest = ZipInfo.from_file(path, name, strict_timestamps=False), hashlib.sha256()
            entry.compress_type = ZIP_DEFLATED
            with path.open("rb") as source, self._bundle.open(entry, "w") as member:
                while chunk := source.read(CHUNK_BYTES):
                    digest.update(chunk)
                    member.write(chunk)
            self._contents[name] = Member(digest.hexdigest(), path.stat().st_mtime_ns)

    def finish(self, manifest: Manifest) -> None:
        """Add the manifest and the list of members."""
        content = json.dumps(manifest, indent=2).encode()
        self._bundle.writestr(MANIFEST, content)
        self._contents[MANIFEST] = Member(hashlib.sha256(content).hexdigest())
        self._bundle.writestr(CONTENTS, msgspec.json.encode(self._contents))
