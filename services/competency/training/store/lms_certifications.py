"""Queries for the latest list of certifications reported by a trust's LMS."""

from collections.abc import Mapping, Sequence
from typing import Final

import msgspec
from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import LISTINGS
from shared.db.bulk import to_json
from shared.events import CertificationsListed, ListedCertification

CertificationsById = Mapping[str, ListedCertification]


async def load_certifications(connection: AsyncConnection, vpd: str) -> CertificationsById | None:
    """Return the certifications by ID number, or None if the LMS has not reported them."""
    stored = await connection.scalar(select(LISTINGS.c.certifications).where(LISTINGS.c.vpd == vpd))
    return index_by_idnumber(stored) if stored is not None else None


async def load_completed_idnumbers(connection: AsyncConnection, vpd: str) -> list[str]:
    """Return the ID numbers of certifications that have reported completions."""
    return list(await connection.scalars(_COMPLETED_IDNUMBERS, {"vpd": vpd}))


async def save_listings(connection: AsyncConnection, listings: Sequence[CertificationsListed]) -> dict[str, list[str]]:
    """Store each trust's newest list. Return the ID numbers with a new name or new renewal terms, by trust."""
    changed: dict[str, list[str]] = {}
    newest = {listing.vpd: listing for listing in sorted(listings, key=lambda listing: listing.number)}
    for vpd, listing in sorted(newest.items()):
        before = await load_certifications(connection, vpd) or {}
        content = {"certifications": to_json(listing.certifications), "unmappable": to_json(listing.unmappable)}
        result = await connection.execute(_UPSERT_LISTING, {"vpd": vpd, "number": listing.number} | content)
        if result.rowcount:
            changed[vpd] = [
                new.idnumber
                for new in listing.certifications
                if new.idnumber not in before or _list_terms(before[new.idnumber]) != _list_terms(new)
            ]
    return changed


def index_by_idnumber(stored: object) -> CertificationsById:
    """Decode a stored list of certifications."""
    return {
        certification.idnumber: certification for certification in msgspec.convert(stored, list[ListedCertification])
    }


def _list_terms(certification: ListedCertification) -> tuple[str | bool, ...]:
    """Return what decisions depend on: the name that a mapping must fit, and the terms of renewal."""
    return (
        certification.name,
        certification.renewal,
        certification.active_period,
        certification.window_period,
        certification.minimum_active_period,
        certification.counts_early_renewals,
    )


_COMPLETED_IDNUMBERS: Final = text("""
SELECT DISTINCT data ->> 'certification_idnumber' FROM competency.facts
WHERE vpd = :vpd AND owner <> '' AND entity IN ('completion', 'certification')
AND data ->> 'certification_idnumber' <> ''
""")

_UPSERT_LISTING: Final = text("""
INSERT INTO competency.listings AS held (vpd, number, certifications, unmappable)
VALUES (:vpd, :number, CAST(:certifications AS jsonb), CAST(:unmappable AS jsonb))
ON CONFLICT (vpd) DO UPDATE
SET number = excluded.number, certifications = excluded.certifications, unmappable = excluded.unmappable
WHERE held.number < excluded.number
""")
