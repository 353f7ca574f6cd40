"""How each trust's LMS stands, for all processes alike: who works there, and how long it is left alone and why.

The database keeps moments by its own clock. Here they are seconds of this process's monotonic one.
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
    """How one site stands."""

    keeper: str = ""
    """The process that worked there last."""
    kept: bool = False
    """Whether others leave the site to it."""
    circuit: Circuit = field(default_factory=Circuit)
    findings: tuple[Finding, ...] = ()
    tried_with: str = ""
    """The seal of the credentials with which the site was tried when it was last left alone."""
    calls_until: float | None = 0.0
    """When the site has got over the calls made so far; None: somebody is at work there, or ended in the middle."""
    news_at: float = 0.0
    looked_on: date | None = None


async def load(connection: AsyncConnection, vpds: Sequence[str]) -> dict[str, Standing]:
    """Return how the sites of these trusts stand. One where nobody has worked yet is as new."""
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
    """Keep a site for so long; return how it stood before, or None when another process keeps it."""
    before = (await load(connection, [vpd]))[vpd]
    taken = await connection.execute(_TAKE, {"vpd": vpd, "keeper": keeper, "seconds": seconds})
    return before if taken.rowcount else None


async def go_on_keeping(connection: AsyncConnection, vpds: Sequence[str], keeper: str, seconds: float) -> None:
    """Keep those of the sites that are still this process's for longer."""
    await connection.execute(_GO_ON, {"vpds": list(vpds), "keeper": keeper, "seconds": seconds})


async def save(connection: AsyncConnection, vpd: str, now: Standing) -> None:
    """Write down how a site stands that this process keeps."""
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
    """Let a site be tried at once. Why it was left alone stays known until it works."""
    await connection.execute(text("UPDATE outbound.sites SET waits_until = NULL WHERE vpd = :vpd"), {"vpd": vpd})


async def begin_anew(connection: AsyncConnection) -> None:
    """Let every site be tried at once: for whoever knows that nobody else is at work."""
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
