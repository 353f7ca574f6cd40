"""Publishes the catalogue of a trust's LMS whenever it changes."""

from collections.abc import Sequence
from typing import Any, Final

import msgspec
from msgspec.structs import replace
from sqlalchemy import Row, select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import TOTARA_READS
from shared.db.unit_of_work import UnitOfWork
from shared.events import CertificationLink, CertificationsListed, ListedCertification, UnmappableEntry
from shared.events.terms import NO_CAUSE
from shared.lms.status_feed import Catalogue

LIST_COLUMNS: Final = tuple(
    TOTARA_READS.c[name] for name in ("vpd", "listing", "certifications", "unmappable", "links")
)


async def publish_if_changed(
    uow: UnitOfWork,
    vpd: str,
    last: CertificationsListed | None,
    catalogue: Catalogue,
    links: Sequence[CertificationLink] = (),
) -> None:
    """Publish the catalogue if it differs from the last one published."""
    event = CertificationsListed(
        vpd=vpd,
        cause=NO_CAUSE,
        number=last.number + 1 if last else 1,
        certifications=tuple(replace(item, name=_drop_nul(item.name)) for item in catalogue.certifications),
        unmappable=tuple(replace(item, name=_drop_nul(item.name)) for item in catalogue.unmappable),
        links=tuple(links),
    )
    if last and replace(last, number=event.number) == event:
        return
    values = {
        "listing": event.number,
        "certifications": msgspec.to_builtins(event.certifications),
        "unmappable": msgspec.to_builtins(event.unmappable),
        "links": msgspec.to_builtins(event.links),
    }
    row = insert(TOTARA_READS).values(vpd=vpd, cursor="", **values)
    await uow.connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values))
    uow.emit(event, event.number)


async def republish_certifications(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Republish the whole list."""
    del after, limit
    last = await load_last_list(uow.connection, vpd)
    if last is not None:
        uow.emit(last, last.number)
    return ""


async def load_last_list(connection: AsyncConnection, vpd: str) -> CertificationsListed | None:
    """Return the last list published, or None."""
    return to_list((await connection.execute(select(*LIST_COLUMNS).where(TOTARA_READS.c.vpd == vpd))).first())


def to_list(row: Row[*tuple[Any, ...]] | None) -> CertificationsListed | None:
    """Return the list in a row with ``LIST_COLUMNS``, if it has one."""
    if row is None or not row.listing:
        return None
    return CertificationsListed(
        vpd=row.vpd,
        cause=NO_CAUSE,
        number=row.listing,
        certifications=msgspec.convert(row.certifications, tuple[ListedCertification, ...]),
        unmappable=msgspec.convert(row.unmappable, tuple[UnmappableEntry, ...]),
        links=msgspec.convert(row.links, tuple[CertificationLink, ...]),
    )


def _drop_nul(name: str) -> str:
    """MariaDB allows a NUL in a name, and jsonb refuses it."""
    return name.replace("\0", "")
