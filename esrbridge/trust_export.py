"""``esrbridge export``: writes one trust's data to a ZIP file."""

import asyncio
import getpass
import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any
from uuid import uuid4
from zipfile import ZIP_DEFLATED, ZipFile

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.folder import CONFIG, STATE, archive_of
from esrbridge.folder_lock import lock_folder
from esrbridge.local.postgres import postgres
from services.console.audit_store import insert_entry
from shared.common.atomic_files import create_private_file
from shared.common.upgrade import RELEASE
from shared.db.engine import make_engine
from shared.db.export_trust import list_trust_tables, stream_rows
from shared.errors import ConfigurationError
from shared.messaging.audit import AuditEntry
from shared.network.transport.local import translate_storage_errors

Manifest = dict[str, Any]


async def export_folder(folder: Path, vpd: str, file: Path, why: str, now: datetime, *, raw: bool) -> Manifest:
    """Export a trust from a one-shot folder, with or without its raw files. Raises ConfigurationError."""
    if not (folder / STATE / "postgres").is_dir():
        raise ConfigurationError(f"{folder} has no data. Give the folder that contains {CONFIG} and '{STATE}'")
    with lock_folder(folder), postgres(folder / STATE / "postgres", prefer_wheel=True) as server:
        return await export_trust(server.url, archive_of(folder) if raw else None, vpd, file, why, now)


async def export_trust(url: str, archive: Path | None, vpd: str, file: Path, why: str, now: datetime) -> Manifest:
    """Write the file and audit it. Raises ConfigurationError if the file exists or the trust has no data."""
    engine = make_engine(url, name="esrbridge-export", statement_seconds=None)
    try:
        with _create_zip(file) as bundle:
            async with engine.connect() as connection:
                # One snapshot, although the services go on working. Row security must fail rather than hide rows.
                await connection.execute(text("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY"))
                await connection.execute(text("SET LOCAL row_security = off"))
                rows = await _write_tables(connection, vpd, bundle)
            if not any(rows.values()):
                raise ConfigurationError(f"nothing is stored for trust {vpd}. Check the VPD")
            manifest = {
                "vpd": vpd,
                "exported_at": now.isoformat(),
                "version": RELEASE,
                "rows": rows,
                "raw_files": await asyncio.to_thread(_write_raw_files, archive / vpd, bundle) if archive else None,
            }
            bundle.writestr("manifest.json", json.dumps(manifest, indent=2))
            async with engine.begin() as connection:
                await insert_entry(connection, _build_audit_entry(vpd, why, now), service="")
    finally:
        await engine.dispose()
    return manifest


@contextmanager
def _create_zip(file: Path) -> Iterator[ZipFile]:
    """Yield a ZIP file that gets its name only once it is complete."""
    if os.path.lexists(file):
        raise ConfigurationError(f"{file} already exists. Choose another name")
    part = file.with_name(f".{file.name}.part")
    with translate_storage_errors():
        output = create_private_file(part)
    try:
        with output, ZipFile(output, "w", ZIP_DEFLATED, strict_timestamps=False) as bundle:
            yield bundle
        part.replace(file)
    finally:
        part.unlink(missing_ok=True)


async def _write_tables(connection: AsyncConnection, vpd: str, bundle: ZipFile) -> dict[str, int]:
    counts = {}
    for table in await list_trust_tables(connection):
        name = table.name.replace('"', "")
        counts[name] = 0
        with bundle.open(f"tables/{name}.jsonl", "w", force_zip64=True) as member:
            async for rows in stream_rows(connection, table, vpd):
                with translate_storage_errors():
                    member.write("".join(f"{row}\n" for row in rows).encode())
                counts[name] += len(rows)
    return counts


def _write_raw_files(folder: Path, bundle: ZipFile) -> int:
    with translate_storage_errors():
        # Unlike a glob, this raises an error for a folder that cannot be read.
        paths = sorted(path for path in folder.iterdir() if path.suffix == ".dat") if folder.exists() else []
        for path in paths:
            bundle.write(path, f"raw/{path.name}")
    return len(paths)


def _build_audit_entry(vpd: str, why: str, now: datetime) -> AuditEntry:
    return AuditEntry(
        id=uuid4().hex,
        vpd=vpd,
        at=now,
        service="console",
        request_id="",
        who=getpass.getuser(),
        credential="",
        action="exported the trust's data",
        outcome="done",
        why=why,
        subject="",
    )
