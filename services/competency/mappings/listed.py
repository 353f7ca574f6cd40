"""Queries for the latest list of certifications reported by a trust's LMS."""

from collections.abc import Mapping, Sequence
from typing import Final

import msgspec
from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import LISTINGS
from shared.events import CertificationsListed, ListedCertification

Listed = Mapping[str, ListedCertification]


async def listed(connection: AsyncConnection, vpd: str) -> Listed | None:
    """Return the certifications by ID number, or None if the LMS has not reported them."""
    said = await connection.scalar(select(LISTINGS.c.certifications).where(LISTINGS.c.vpd == vpd))
    return _by_number(said) if said is not None else None


async def seen(connection: AsyncConnection, vpd: str) -> list[str]:
    """Return the ID numbers of certifications that people were reported to have completed."""
    return list(await connection.scalars(_SEEN, {"vpd": vpd}))


async def note(connection: AsyncConnection, said: Sequence[CertificationsListed]) -> dict[str, list[str]]:
    """Store each trust's newest list. Return the ID numbers with new or changed renewal terms, by trust."""
    changed: dict[str, list[str]] = {}
    newest = {one.vpd: one for one in sorted(said, key=lambda one: one.number)}
    for vpd, one in sorted(newest.items()):
        before = await listed(connection, vpd) or {}
        content = msgspec.json.encode(one.certifications).decode()
        kept = await connection.execute(_KEEP, {"vpd": vpd, "number": one.number, "certifications": content})
        if kept.rowcount:
            changed[vpd] = [
                new.idnumber for new in one.certifications if _terms(before.get(new.idnumber)) != _terms(new)
            ]
    return changed


def _by_number(said: object) -> Listed:
    return {one.idnumber: one for one in msgspec.convert(said, list[ListedCertification])}


def _terms(one: ListedCertification | None) -> tuple[str, ...] | None:
    """Return the terms that determine renewal dates, or None if the LMS reports none."""
    if one is None or not one.renewal:
        return None
    return (one.renewal, one.active_period, one.window_period, one.minimum_active_period)


_SEEN: Final = text("""
SELECT DISTINCT data ->> 'certification_idnumber' FROM competency.facts
WHERE vpd = :vpd AND owner <> '' AND entity IN ('completion', 'certification')
AND data ->> 'certification_idnumber' <> ''
""")

_KEEP: Final = text("""
INSERT INTO competency.listings AS held (vpd, number, certifications)
VALUES (:vpd, :number, CAST(:certifications AS jsonb))
ON CONFLICT (vpd) DO UPDATE SET number = excluded.number, certifications = excluded.certifications
WHERE held.number < excluded.number
""")
