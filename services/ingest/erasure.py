"""Keeps erased people's records off the broker, and says how long raw files may still contain them."""

from collections.abc import Iterable, Sequence
from datetime import timedelta
from pathlib import Path

from msgspec.structs import replace
from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import FEED_STREAM
from services.ingest.schema import FILES
from services.ingest.source import SourceLine
from shared.common.inboxes import INBOX_FOLDERS
from shared.config.bridge import BridgeConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.erasure import register
from shared.platform.erasure.findings import Findings
from shared.platform.erasure.screening import ERASED_OUTCOME, Incoming, screen_all
from shared.platform.subject_access import DataSubject


async def screen_lines(
    work: UnitOfWorkFactory, vpd: str, file_no: int, lines: Sequence[SourceLine]
) -> list[SourceLine]:
    """Mark erased people's lines as ignored.

    Someone who has come back is let in here, before their records are published, so that every service accepts them.
    """
    items = [Incoming(vpd, line.type, line.fields, file_no) for line in lines]
    async with work.engine.begin() as connection:
        results = await screen_all(connection, items, work.clock.today())
    return [
        replace(line, ignored=line.ignored or ERASED_OUTCOME) if fields is None else replace(line, fields=dict(fields))
        for line, (fields, _) in zip(lines, results, strict=True)
    ]


async def find_erased_users(work: UnitOfWorkFactory, vpd: str, idnumbers: Iterable[str]) -> set[str]:
    """Return those of these LMS idnumbers that belong to erased people."""
    keys = [(vpd, key.removeprefix(f"{vpd}-")) for key in idnumbers if key.startswith(f"{vpd}-") and "\0" not in key]
    async with work.reading() as connection:
        return {f"{vpd}-{person_id}" for _, person_id in await register.find(connection, keys)}


async def inspect(config: BridgeConfig, files: Path, connection: AsyncConnection, subject: DataSubject) -> Findings:
    """Describe the raw files that remain. They are not searched, so any of them may contain the person."""
    is_held = (FILES.c.status == "held") & (FILES.c.stream == FEED_STREAM)
    query = select(func.count(), func.max(FILES.c.received_at), func.count().filter(is_held))
    count, newest, held = (
        await connection.execute(query.where(FILES.c.vpd == subject.vpd, FILES.c.purged_at.is_(None)))
    ).one()
    trust = config.last_said_of(subject.vpd)
    if trust is None:
        return Findings()
    remains = []
    if count:
        last_day = (newest + timedelta(days=trust.archive_days + 1)).date()
        remains.append(
            f"Raw files are not changed. The archive has {count}, and the newest is due to be deleted on {last_day} "
            f"(archive_days: {trust.archive_days}). A later file that lists the person is archived for as long."
        )
    inboxes = [files / trust.vpd / name for name in INBOX_FOLDERS.values()]
    if kept := [inbox.name for inbox in inboxes if inbox.is_dir() and not trust.retention.purges(inbox)]:
        remains.append(
            f"Files that others put into {', '.join(kept)}, until you delete them or set "
            "retention.purge_delivered_files."
        )
    reason = "a file from ESR is on hold, and may correct their record"
    return Findings(waits=dict.fromkeys(subject.person_ids if held else (), reason), remains=remains)
