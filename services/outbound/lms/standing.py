"""The shared state of each trust's LMS connection: its lease holder, and any backoff with the reason.

The database stores timestamps by its own clock. Here they are seconds on this process's monotonic clock.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from time import monotonic
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.lms.circuit import Circuit
from shared.lms.writer_port import Finding


@dataclass(slots=True)
class Standing:
    """The state of one LMS connection."""

    keeper: str = ""
    """The process that last held the lease."""
    kept: bool = False
    """Whether the lease is still valid."""
    circuit: Circuit = field(default_factory=Circuit)
    findings: tuple[Finding, ...] = ()
    tried_with: str = ""
    """Hash of the credentials in use when the last backoff began."""
    calls_until: float | None = 0.0
    """When the calls made so far stop counting towards the rate limit. None during a pass or after a crash."""
    news_at: float = 0.0
    looked_on: date | None = None


async def load(connection: AsyncConnection, vpds: Sequence[str]) -> dict[str, Standing]:
    """Return these trusts' connection states, with defaults for any never synced."""
    rows = (await connection.execute(_LOAD, {"vpds": list(vpds)})).all()
    now = monotonic()
    standings = {vpd: Standing() for vpd in vpds}
    for vpd, kept_by, kept, code, failures, findings, tried_with, waits, calls, news, looked_on in rows:
        standings[vpd] = Standing(
            kept_by,
            kept,
            Circuit(None if waits is None else now + waits, failures, code),
            tuple(msgspec.convert(findings, list[Finding])) if findings else (),
            tried_with,
            None if calls is None else now + calls,
            now + news,
            looked_on,
        )
    return standings


async def take(connection: AsyncConnection, vpd: str, keeper: str, seconds: float) -> Standing | None:
    """Lease an LMS for ``seconds``. Return its previous state, or None if another process holds the lease."""
    before = (await load(connection, [vpd]))[vpd]
    taken = await connection.execute(_TAKE, {"vpd": vpd, "keeper": keeper, "seconds": seconds})
    return before if taken.rowcount else None


async def go_on_keeping(connection: AsyncConnection, vpds: Sequence[str], keeper: str, seconds: float) -> None:
    """Extend those of the leases that this process still holds."""
    await connection.execute(_GO_ON, {"vpds": list(vpds), "keeper": keeper, "seconds": seconds})


async def save(connection: AsyncConnection, vpd: str, now: Standing) -> None:
    """Store the state of an LMS whose lease this process holds."""
    moment, until, calls = monotonic(), now.circuit.until, now.calls_until
    said: Mapping[str, object] = {
        "vpd": vpd,
        "keeper": now.keeper,
        "waits": None if until is None else until - moment,
        "code": now.circuit.code,
        "failures": now.circuit.failures,
        "findings": msgspec.json.encode(now.findings).decode(),
        "tried_with": now.tried_with,
        "calls": None if calls is None else calls - moment,
        "news": now.news_at - moment,
        "looked_on": now.looked_on,
    }
    await connection.execute(_SAVE, said)


async def end_pause(connection: AsyncConnection, vpd: str) -> None:
    """Allow an LMS to be tried at once. The error code is retained until it succeeds."""
    await connection.execute(text("UPDATE outbound.sites SET waits_until = NULL WHERE vpd = :vpd"), {"vpd": vpd})


async def begin_anew(connection: AsyncConnection) -> None:
    """Clear all leases and backoffs. Use only when no other process is running."""
    await connection.execute(_ANEW)


_LOAD: Final = text("""
SELECT vpd, kept_by, COALESCE(kept_until > clock_timestamp(), false) AS kept, code, failures, findings, tried_with,
    CAST(extract(epoch FROM waits_until - clock_timestamp()) AS float8) AS waits,
    CAST(extract(epoch FROM calls_until - clock_timestamp()) AS float8) AS calls,
    CAST(COALESCE(extract(epoch FROM news_at - clock_timestamp()), 0) AS float8) AS news, looked_on
FROM outbound.sites WHERE vpd = ANY(CAST(:vpds AS text[]))
""")

_TAKE: Final = text("""
INSERT INTO outbound.sites AS held (vpd, kept_by, kept_until)
VALUES (:vpd, :keeper, clock_timestamp() + make_interval(secs => CAST(:seconds AS float8)))
ON CONFLICT (vpd) DO UPDATE SET kept_by = excluded.kept_by, kept_until = excluded.kept_until, calls_until = NULL
WHERE held.kept_by = excluded.kept_by OR held.kept_until IS NULL OR held.kept_until <= clock_timestamp()
""")

_GO_ON: Final = text("""
UPDATE outbound.sites SET kept_until = clock_timestamp() + make_interval(secs => CAST(:seconds AS float8))
WHERE vpd = ANY(CAST(:vpds AS text[])) AND kept_by = :keeper
""")

_SAVE: Final = text("""
UPDATE outbound.sites SET waits_until = clock_timestamp() + make_interval(secs => CAST(:waits AS float8)),
    code = :code, failures = :failures, findings = CAST(:findings AS jsonb), tried_with = :tried_with,
    calls_until = clock_timestamp() + make_interval(secs => CAST(:calls AS float8)),
    news_at = clock_timestamp() + make_interval(secs => CAST(:news AS float8)), looked_on = :looked_on
WHERE vpd = :vpd AND kept_by = :keeper
""")

_ANEW: Final = text(
    "UPDATE outbound.sites SET kept_by = '', kept_until = NULL, waits_until = NULL, code = '', failures = 0, "
    "findings = '[]'"
)
