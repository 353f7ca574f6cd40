"""Queries for each trust's latest rereading, and for the corrections among its files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy import func, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import ACCEPTED_STATUSES, CORRECTION_PREFIX, CORRECTION_STREAM, FEED_STREAM
from services.ingest.schema import FILES, REREADINGS
from shared.accounting import Fate
from shared.db.conditions import NEVER
from shared.esr.faults import FileCode

if TYPE_CHECKING:
    from services.ingest.esr.corrections import WrittenCorrection
    from services.ingest.rereading.model import ArchivedFile
    from services.ingest.source import FileCheckResult
    from services.ingest.store import AnyRow

CLAIM_SECONDS: Final = 120
"""How long a replica may report no progress before another takes over."""


@dataclass(frozen=True, slots=True)
class Claim:
    """One replica's turn to read a trust's files again."""

    vpd: str
    profile: str
    token: str


def build_due_condition(profiles: Mapping[str, str]) -> str:
    """Return the SQL condition that a trust has files to read again. ``profiles`` has each trust's digest."""
    return f"EXISTS ({_select_due(profiles)})" if profiles else NEVER


async def list_due(connection: AsyncConnection, profiles: Mapping[str, str]) -> list[str]:
    """Return the trusts whose files are to be read again. A trust that is seen for the first time is not."""
    if not profiles:
        return []
    await connection.execute(text(_ADOPT.format(profiles=_list_profiles(profiles))))
    return list(await connection.scalars(text(_select_due(profiles))))


async def is_pending(connection: AsyncConnection, vpd: str, profile: str) -> bool:
    """Return whether a trust's latest result is out of date."""
    query = f"SELECT {_IS_OUTDATED} FROM {_list_profiles({vpd: profile})} JOIN ingest.rereadings r USING (vpd)"
    return bool(await connection.scalar(text(query)))


async def request(connection: AsyncConnection, vpd: str, profile: str) -> None:
    """Ask for a trust's files to be read again."""
    await connection.execute(_REQUEST, {"vpd": vpd, "profile": profile})


async def load_state(connection: AsyncConnection, vpd: str) -> AnyRow | None:
    """Return a trust's latest rereading."""
    return (await connection.execute(select(REREADINGS).where(REREADINGS.c.vpd == vpd))).first()


async def take_claim(connection: AsyncConnection, claim: Claim) -> bool:
    """Claim a trust, unless another replica has."""
    return bool((await connection.execute(_CLAIM, asdict(claim))).rowcount)


async def report_progress(connection: AsyncConnection, claim: Claim, stage: str, done: int, total: int) -> bool:
    """Store the progress and extend the claim. Return False if another replica has taken over."""
    progress = {"stage": stage, "done": done, "total": total}
    return bool((await connection.execute(_PROGRESS, asdict(claim) | progress)).rowcount)


async def release_claim(connection: AsyncConnection, claim: Claim) -> None:
    """Give up a claim, with or without a result."""
    is_ours = (REREADINGS.c.vpd == claim.vpd) & (REREADINGS.c.claimed_by == claim.token)
    await connection.execute(update(REREADINGS).where(is_ours).values(claimed_by="", stage="", done=0, total=0))


@dataclass(frozen=True, slots=True)
class RereadingResult:
    """What is kept about a finished rereading."""

    up_to: int
    failed_lines: int
    files: int
    findings: Sequence[str]
    full_file_needed_since: datetime | None
    finished_at: datetime


async def save_result(connection: AsyncConnection, claim: Claim, result: RereadingResult) -> bool:
    """Store a result. Return False if another replica has taken over."""
    is_ours = (REREADINGS.c.vpd == claim.vpd) & (REREADINGS.c.claimed_by == claim.token)
    values = asdict(result) | {"profile": claim.profile, "is_requested": False}
    return bool((await connection.execute(update(REREADINGS).where(is_ours).values(values))).rowcount)


async def list_applied(connection: AsyncConnection, vpd: str, stream: str) -> list[ArchivedFile]:
    """Return the accepted files of a stream, oldest first."""
    from services.ingest.rereading.model import ArchivedFile  # noqa: PLC0415 - a quiet night does not need it

    query = select(FILES).where(FILES.c.vpd == vpd, FILES.c.stream == stream, FILES.c.status.in_(ACCEPTED_STATUSES))
    return [
        ArchivedFile(
            name=row.name,
            sha256=row.sha256,
            number=row.number,
            records=row.records,
            failed_records=row.fates.get(str(Fate.DEAD_LETTERED.value), 0),
            is_purged=row.purged_at is not None,
            rests_on=row.seq if stream == CORRECTION_STREAM else 0,
        )
        for row in await connection.execute(query.order_by(FILES.c.number))
    ]


async def find_position(connection: AsyncConnection, vpd: str) -> int:
    """Return the number of the newest file or correction that has been accepted, or 0."""
    return int(await connection.scalar(text(f"SELECT {_POSITION.format(vpd=':vpd')}"), {"vpd": vpd}) or 0)


async def save_checks(connection: AsyncConnection, vpd: str, checks: Mapping[str, FileCheckResult]) -> None:
    """Give applied files, by name, the times and warnings that the present profile reads. The others lose theirs."""
    is_applied = (FILES.c.vpd == vpd) & (FILES.c.stream == FEED_STREAM) & (FILES.c.status == "complete")
    await connection.execute(update(FILES).where(is_applied, FILES.c.faults != []).values(faults=[]))
    for name, checked in checks.items():
        values = {
            "previous_run": checked.previous_run,
            "current_run": checked.current_run,
            "faults": [asdict(warning) for warning in checked.warnings],
        }
        await connection.execute(update(FILES).where(is_applied, FILES.c.name == name).values(values))


async def find_held(connection: AsyncConnection, vpd: str) -> AnyRow | None:
    """Return the correction that waits for a decision."""
    query = select(FILES).where(FILES.c.vpd == vpd, FILES.c.stream == CORRECTION_STREAM, FILES.c.status == "held")
    return (await connection.execute(query)).first()


async def withdraw_held(connection: AsyncConnection, held: AnyRow, now: datetime) -> bool:
    """Close a correction that is out of date. Return whether no other file needs its content."""
    reason = "the files have been read again since, and any difference that remains is in a later correction"
    same_content = (FILES.c.vpd == held.vpd) & (FILES.c.sha256 == held.sha256)
    closing = update(FILES).where(same_content, FILES.c.name == held.name)
    await connection.execute(closing.values(status="discarded", reason=reason, purged_at=now))
    return not await connection.scalar(select(func.count()).where(same_content, FILES.c.purged_at.is_(None)))


async def hold_correction(
    connection: AsyncConnection,
    vpd: str,
    written: WrittenCorrection,
    rests_on: int,
    reason: str,
    result: RereadingResult,
) -> str:
    """Add a correction to the trust's files, on hold. Return its name. ``reason`` is shown to operators."""
    earlier = select(func.count()).where(FILES.c.vpd == vpd, FILES.c.stream == CORRECTION_STREAM)
    name = f"{CORRECTION_PREFIX}{(await connection.scalar(earlier) or 0) + 1}"
    await connection.execute(
        insert(FILES).values(
            vpd=vpd,
            name=name,
            sha256=written.sha256,
            origin="esr",
            size=written.size,
            mtime_ns=0,
            received_at=result.finished_at,
            status="held",
            code=FileCode.F024,
            reason=reason,
            faults=[{"code": FileCode.F024, "line": 0, "column": None, "text": text} for text in result.findings],
            stream=CORRECTION_STREAM,
            kind=CORRECTION_STREAM,
            mode="changes",
            number=result.up_to,
            seq=rests_on,
            records=written.records,
            answered=True,
        )
    )
    return name


def _list_profiles(profiles: Mapping[str, str]) -> str:
    rows = ", ".join(f"('{vpd}', '{digest}')" for vpd, digest in sorted(profiles.items()))
    return f"(VALUES {rows}) AS t(vpd, profile)"


def _select_due(profiles: Mapping[str, str]) -> str:
    return (
        f"SELECT vpd FROM {_list_profiles(profiles)} LEFT JOIN ingest.rereadings r USING (vpd) "
        f"WHERE r.profile IS NULL OR r.profile <> t.profile AND {_IS_UNEDITED} "
        f"OR {_IS_OUTDATED} AND {_IS_UNCLAIMED} AND NOT {_IS_APPLYING}"
    )


_OF_FEED: Final = f"f.stream IN ('{FEED_STREAM}', '{CORRECTION_STREAM}')"
_IS_ACCEPTED: Final = "f.status IN ('ready', 'splitting', 'split', 'complete')"
_POSITION: Final = f"(SELECT max(number) FROM ingest.files f WHERE f.vpd = {{vpd}} AND {_OF_FEED} AND {_IS_ACCEPTED})"
_FAILED_LINES: Final = f"""(SELECT COALESCE(sum(CAST(f.fates ->> '{Fate.DEAD_LETTERED.value}' AS bigint)), 0)
    FROM ingest.files f WHERE (f.vpd, f.stream) = (r.vpd, '{FEED_STREAM}') AND {_IS_ACCEPTED})"""

_IS_UNEDITED: Final = "split_part(r.profile, ' ', 1) = split_part(t.profile, ' ', 1)"
"""An upgrade may change the rest of a digest, which is then only stored."""

_IS_OUTDATED: Final = f"""(NOT {_IS_UNEDITED} OR r.is_requested
    OR EXISTS (SELECT FROM ingest.files h WHERE (h.vpd, h.stream, h.status) = (r.vpd, '{CORRECTION_STREAM}', 'held'))
        AND (r.up_to < {_POSITION.format(vpd="r.vpd")} OR r.failed_lines <> {_FAILED_LINES})
    OR r.full_file_needed_since IS NOT NULL AND EXISTS (SELECT FROM ingest.files f
        WHERE (f.vpd, f.stream, f.mode) = (r.vpd, '{FEED_STREAM}', 'full') AND f.number > r.up_to
            AND {_IS_ACCEPTED}))"""
"""A held correction would overwrite what a later file or a replay has brought, so it is worked out again after each."""

_IS_UNCLAIMED: Final = "(r.claimed_by = '' OR r.claimed_until < now())"
_IS_APPLYING: Final = (
    f"EXISTS (SELECT FROM ingest.files f WHERE f.vpd = r.vpd AND {_OF_FEED} "
    "AND f.status IN ('ready', 'splitting', 'split'))"
)

_ADOPT: Final = f"""
INSERT INTO ingest.rereadings (vpd, profile)
SELECT t.* FROM {{profiles}} LEFT JOIN ingest.rereadings r USING (vpd)
WHERE r.profile IS NULL OR r.profile <> t.profile AND {_IS_UNEDITED}
ON CONFLICT (vpd) DO UPDATE SET profile = excluded.profile
"""
_REQUEST: Final = text(
    "INSERT INTO ingest.rereadings (vpd, profile, is_requested) VALUES (:vpd, :profile, true) "
    "ON CONFLICT (vpd) DO UPDATE SET is_requested = true"
)
_EXTEND: Final = f"claimed_until = now() + interval '{CLAIM_SECONDS} seconds'"
_CLAIM: Final = text(
    f"UPDATE ingest.rereadings r SET claimed_by = :token, {_EXTEND} WHERE vpd = :vpd AND {_IS_UNCLAIMED} "
    f"AND NOT {_IS_APPLYING}"
)
_PROGRESS: Final = text(
    f"UPDATE ingest.rereadings SET stage = :stage, done = :done, total = :total, {_EXTEND} "
    "WHERE vpd = :vpd AND claimed_by = :token"
)

HAS_CLAIMS: Final = "EXISTS (SELECT FROM ingest.rereadings WHERE claimed_by <> '')"


async def release_all_claims(connection: AsyncConnection) -> None:
    """Give up the claims of a folder's run that was killed."""
    await connection.execute(update(REREADINGS).values(claimed_by="", stage="", done=0, total=0))
