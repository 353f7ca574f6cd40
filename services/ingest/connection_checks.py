"""Tests a trust's file connections by listing their folders. Nothing is fetched, sent or left behind."""

import asyncio
import os
import tempfile
from functools import partial
from pathlib import Path
from typing import Final

from services.ingest.arrival.used_folders import UsedFolders
from services.ingest.erasure_record import FILE_NAME as RECORD_NAME
from shared.common.config_types.connections import Connection
from shared.common.counts import format_count
from shared.config import TrustConfig
from shared.contracts.administration.connections import ConnectionCheck
from shared.errors import StorageUnavailableError
from shared.formats.parsing.names import is_ignored_name
from shared.network.transport.remote import make_remote
from shared.platform.connection_checks import Probe, report_failure, run_probes

_TEST_BYTES: Final = 1024 * 1024


async def check_connections(files: Path, archive: Path, trust: TrustConfig) -> list[ConnectionCheck]:
    """Test the trust's own folder and archive, and its connections to ESR and to the LMS's files."""
    probes: dict[str, Probe] = {"folder": partial(asyncio.to_thread, _check_local_folders, files, archive, trust)}
    connections = {"esr": trust.esr, "lms.connection": trust.lms.connection, "posts.connection": trust.posts.connection}
    for name, connection in connections.items():
        if connection.remote:
            probes[name] = partial(_list_remote_folders, connection)
    return await run_probes(probes)


async def _list_remote_folders(connection: Connection) -> str:
    counts = []
    async with make_remote(connection).open() as session:
        for folder in filter(None, (connection.collect_from, connection.deliver_to)):
            entries = await session.entries(folder, lambda name: not is_ignored_name(name))
            counts.append(f"{folder} has {format_count(len(entries), 'file')}")
    return f"{connection.transport} {connection.address}: {', '.join(counts)}. Writing was not tested"


def _check_local_folders(files: Path, archive: Path, trust: TrustConfig) -> str | list[ConnectionCheck]:
    folder = files / trust.vpd
    nearest = _find_nearest(folder)
    subfolders = sorted(path for pattern in ("from-*", "to-*") for path in folder.glob(pattern))
    problems = [
        (f"{path} cannot be used", "Make it a folder that the bridge's account can read and write.")
        for path in (nearest, *subfolders)
        if not path.is_dir() or not os.access(path, os.R_OK | os.X_OK | (0 if path.match("from-*") else os.W_OK))
    ]
    if not problems:
        written = [_find_nearest(archive / trust.vpd), nearest, *folder.glob("to-*"), *folder.glob("sent-to-esr")]
        problems = [
            (f"{path} cannot be written: {error}", "Free space there, or correct its owner or mode.")
            for path in dict.fromkeys(written)
            if (error := _try_writing(path))
        ]
    if not problems:
        problems = [
            (f"{path} has supplied files and is gone", "Restore it. If it is no longer used, create it empty.")
            for path in UsedFolders(files, archive, [trust]).list_lost()
        ]
    if unreadable := sorted(path for path in folder.glob("from-*/*") if _is_unreadable(path)):
        detail = f"{format_count(len(unreadable), 'file')} cannot be read, such as {unreadable[0]}"
        problems.append((detail, "Correct the file's owner or mode, and the program that delivers it."))
    for record in (folder / RECORD_NAME, archive / trust.vpd / RECORD_NAME):
        if record.is_dir() or _is_unreadable(record):
            problems.append((f"{record} cannot be read", "Make it a file that the bridge's account can read."))
    if problems:
        return [report_failure("folder", StorageUnavailableError.code, *problem) for problem in problems]
    waiting = [path for path in (folder / "from-esr").glob("*") if not is_ignored_name(path.name)]
    return f"{folder / 'from-esr'} has {format_count(len(waiting), 'file')}"


def _find_nearest(folder: Path) -> Path:
    """The bridge creates what is missing, so the nearest folder that exists decides."""
    return next(path for path in (folder, *folder.absolute().parents) if path.exists())


def _try_writing(folder: Path) -> str:
    """Return why a hidden temporary file cannot be written, or an empty string if it can."""
    try:
        with tempfile.TemporaryFile(dir=folder, prefix=".") as file:
            file.write(bytes(_TEST_BYTES))
            file.flush()
            os.fsync(file.fileno())
    except OSError as error:
        return error.strerror or type(error).__name__
    return ""


def _is_unreadable(path: Path) -> bool:
    try:
        if path.is_file() and not is_ignored_name(path.name):
            with path.open("rb") as file:
                file.read(1)
    except OSError:
        return True
    return False
