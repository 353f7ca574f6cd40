"""Queries for splitting: leases on files, round-robin order and checkpoints."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from sqlalchemy import func, select, text, true, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import get_published_stream
from services.ingest.schema import FILES
from services.ingest.source import FileOffset
from services.ingest.store import is_arrival
from shared.db.conditions import has_rows
from shared.esr.faults import FileCode

BUNDLED_LIMIT_FACTOR: Final = 4
"""Multiplies the in-flight limit for bundled records, which are cheap to process."""

RECENT_ACTIVITY_SECONDS: Final = 60.0
"""How long a trust counts as active after its file had a turn, because a night's files arrive one by one."""


_RESET_VALUES: Final = {"offset": 0, "line": 0, "position": 0, "warnings": 0, "claimed_until": None, "last_turn": None}
"""Column values that restart splitting from the beginning."""


@dataclass(frozen=True, slots=True)
class SplitLease:
    """A lease on a file being split, and where to resume."""

    vpd: str
    name: str
    sha256: str
    origin: str
    stream: str
    number: int
    records: int
    resume_at: FileOffset
    accounted: int
    claimed: datetime
    """Fencing token that distinguishes this lease from later ones. A replica that lost its lease must not write."""
    others_active: bool = False
    """Another trust's file is in progress, or recently was."""
    bundled: bool = False
    """Its records are sent in bundles, because nearly all are already known."""
    has_stalled: bool = False
    """Its records are sent singly, because a message was lost."""


@dataclass(frozen=True, slots=True)
class InFlightLimits:
    """The most records of a file that may be sent but without an outcome when it starts a turn."""

    alone: int
    among_others: int
    """Applies while another trust's file is in progress, or was within ``RECENT_ACTIVITY_SECONDS``."""


HAS_CLAIMABLE: Final = has_rows("ingest.files", "status IN ('ready', 'splitting')")
HAS_STARTED: Final = has_rows("ingest.files", "status IN ('splitting', 'split')")
"""SQL condition: a file may stall, or has to start over."""


async def claim(
    connection: AsyncConnection, vpds: Sequence[str], seconds: float, limits: InFlightLimits
) -> SplitLease | None:
    """Lease the next file in round-robin order. No other replica splits it until the lease expires.

    A file with more records in flight than the limits allow is skipped.
    """
    row = (await connection.execute(_CLAIM, _claim_params(vpds, limits) | {"seconds": seconds})).first()
    if row is None:
        return None
    return SplitLease(
        vpd=row.vpd,
        name=row.name,
        sha256=row.sha256,
        origin=row.origin,
        stream=get_published_stream(row.stream),
        number=row.number,
        records=row.records,
        resume_at=FileOffset(row.offset, row.line, row.position),
        accounted=sum(row.fates.values()),
        others_active=row.others,
        bundled=row.bundled,
        has_stalled=row.has_stalled,
        claimed=row.last_turn,
    )


async def save_checkpoint(
    connection: AsyncConnection,
    lease: SplitLease,
    offset: FileOffset,
    warned: int,
    seconds: float | None,
    *,
    done: bool,
) -> int | None:
    """Store a checkpoint and return how many of the file's records have an outcome.

    The broker has confirmed every record before ``offset``. ``warned`` counts records sent with warnings since the last
    checkpoint. ``seconds`` extends the lease; None releases it.

    Returns None, storing nothing, if the lease has expired and another replica has taken the file.
    """
    row = await connection.execute(
        update(FILES)
        .where(is_arrival(lease.vpd, lease.name, lease.sha256), FILES.c.last_turn == lease.claimed)
        .values(
            offset=offset.offset,
            line=offset.line,
            position=offset.position,
            warnings=FILES.c.warnings + warned,
            claimed_until=func.now() + timedelta(seconds=seconds) if seconds else None,
            status="split" if done else "splitting",
            records=offset.position if done else FILES.c.records,
        )
        .returning(FILES.c.fates)
    )
    fates = row.scalar()
    return None if fates is None else sum(fates.values())


async def release(connection: AsyncConnection, lease: SplitLease) -> None:
    """Release the lease, so that another replica can resume from the last checkpoint at once."""
    condition = is_arrival(lease.vpd, lease.name, lease.sha256) & (FILES.c.last_turn == lease.claimed)
    await connection.execute(update(FILES).where(condition).values(claimed_until=None))


async def revalidate(connection: AsyncConnection, lease: SplitLease) -> None:
    """Revalidate and restart a file that can no longer be read as it was at admission."""
    condition = is_arrival(lease.vpd, lease.name, lease.sha256) & FILES.c.status.in_(("ready", "splitting"))
    await connection.execute(
        update(FILES).where(condition).values(_RESET_VALUES | {"status": "received", "code": "", "reason": ""})
    )


@dataclass(frozen=True, slots=True)
class Contention:
    """Whether another file is ready for a turn, and whether another trust is or was recently active."""

    others_waiting: bool
    others_active: bool


async def check_contention(
    connection: AsyncConnection, lease: SplitLease, vpds: Sequence[str], limits: InFlightLimits
) -> Contention:
    """Return the contention for a file that is being split."""
    row = (
        await connection.execute(_CONTENTION, _claim_params(vpds, limits) | {"of": lease.vpd, "name": lease.name})
    ).one()
    return Contention(row.wait, row.at_work)


async def start_over(connection: AsyncConnection, vpd: str = "", name: str = "") -> None:
    """Restart splitting of unaccounted files (all, a trust's, or one), because their records may be lost.

    A replica splitting one of them loses its lease. A file restarted by name is no longer bundled, since the lost
    message may have been a bundle and could be lost again.
    """
    unbundle = {"bundled": False, "has_stalled": True} if name else {}
    await connection.execute(
        update(FILES)
        .where(FILES.c.status.in_(("splitting", "split")))
        .where(FILES.c.vpd == vpd if vpd else true(), FILES.c.name == name if name else true())
        .values(_RESET_VALUES | {"status": "ready"} | unbundle)
    )


async def find_stalled(connection: AsyncConnection, seconds: float) -> list[tuple[str, str]]:
    """Return the trust and name of unaccounted files whose last turn was over ``seconds`` ago.

    This includes a partly sent file that gets no more turns because its in-flight records have no outcomes.
    """
    cutoff = func.now() - timedelta(seconds=seconds)
    unleased = FILES.c.claimed_until.is_(None) | (FILES.c.claimed_until < func.now())
    half_sent = (FILES.c.status == "splitting") & unleased & (FILES.c.code != FileCode.F019) & text(_HAS_IN_FLIGHT)
    query = select(FILES.c.vpd, FILES.c.name).where((FILES.c.status == "split") | half_sent, FILES.c.last_turn < cutoff)
    return [(row.vpd, row.name) for row in await connection.execute(query)]


def _claim_params(vpds: Sequence[str], limits: InFlightLimits) -> dict[str, object]:
    limit_params = {"alone": limits.alone, "among_others": limits.among_others}
    return {"vpd": list(vpds), "recently": RECENT_ACTIVITY_SECONDS} | limit_params


_HAS_IN_FLIGHT: Final = (
    "position > (SELECT coalesce(sum(CAST(value AS bigint)), 0) FROM jsonb_each_text(ingest.files.fates))"
)

_IN_TRUSTS: Final = "vpd = ANY(CAST(:vpd AS text[]))"

_OTHERS_ACTIVE: Final = (
    f"(EXISTS (SELECT FROM ingest.files o WHERE o.vpd <> {{vpd}} AND o.{_IN_TRUSTS} AND o.status IN ('ready', "
    "'splitting')) "
    f"OR EXISTS (SELECT FROM ingest.files o WHERE o.vpd <> {{vpd}} AND o.{_IN_TRUSTS} "
    "AND o.last_turn > now() - make_interval(secs => :recently)))"
)

_AWAITS_RELOADED_LMS_FILES: Final = f"""(f.origin = 'esr' AND EXISTS (
    SELECT FROM settings.pauses p JOIN ingest.files l ON l.vpd = p.vpd AND l.received_at <= p.replaced_at
    WHERE p.vpd = f.vpd AND l.origin = 'lms' AND l.code <> '{FileCode.F019}'
        AND l.status IN ('received', 'checked', 'ready', 'splitting', 'split')))"""
"""A restored trust reloads the LMS's files first, because it has forgotten which completions it sent.

ESR's copy of one would otherwise count as ESR's own training, and return to an LMS that has since removed it.
"""
_CLAIMABLE: Final = (
    f"ingest.files f CROSS JOIN LATERAL (SELECT {_OTHERS_ACTIVE.format(vpd='f.vpd')} AS others) besides "
    f"WHERE f.status IN ('ready', 'splitting') AND f.{_IN_TRUSTS} AND f.code <> '{FileCode.F019}' "
    f"AND (f.claimed_until IS NULL OR f.claimed_until < now()) AND NOT {_AWAITS_RELOADED_LMS_FILES} "
    "AND f.position - (SELECT coalesce(sum(CAST(value AS bigint)), 0) FROM jsonb_each_text(f.fates)) "
    "<= CASE WHEN others THEN CAST(:among_others AS bigint) ELSE CAST(:alone AS bigint) END "
    f"* CASE WHEN f.bundled THEN {BUNDLED_LIMIT_FACTOR} ELSE 1 END"
)

# Materialized because, inside a join, the planner may rerun the subquery for each row and lock another file each time.
_CLAIM: Final = text(
    f"WITH n AS MATERIALIZED (SELECT vpd, name, sha256, others FROM {_CLAIMABLE} "
    "ORDER BY last_turn NULLS FIRST, vpd, name LIMIT 1 FOR UPDATE OF f SKIP LOCKED) "
    "UPDATE ingest.files f SET status = 'splitting', claimed_until = now() + make_interval(secs => :seconds), "
    "last_turn = clock_timestamp() FROM n "
    "WHERE (f.vpd, f.name, f.sha256) = (n.vpd, n.name, n.sha256) RETURNING f.*, n.others"
)

_CONTENTION: Final = text(
    f"SELECT EXISTS (SELECT FROM {_CLAIMABLE} AND (f.vpd, f.name) <> (:of, :name)) AS wait, "
    f"{_OTHERS_ACTIVE.format(vpd=':of')} AS at_work"
)
