"""Publishes the catalogue of a trust's LMS whenever it changes."""

from collections.abc import Iterable, Mapping
from typing import Any

import msgspec
from msgspec.structs import replace
from sqlalchemy import select
from sqlalchemy.dialects.postgresql import insert

from services.ingest.schema import TOTARA_READS
from shared.db.unit_of_work import UnitOfWork
from shared.events import CertificationsListed, ListedCertification, UnmappableEntry
from shared.events.terms import NO_CAUSE
from shared.lms.status_feed import Catalogue


async def publish_json_if_changed(uow: UnitOfWork, vpd: str, items: Iterable[Mapping[str, Any]]) -> None:
    """Publish the list of certifications, given as JSON objects, if it has changed."""
    await publish_if_changed(uow, vpd, Catalogue([msgspec.convert(dict(item), ListedCertification) for item in items]))


async def publish_if_changed(uow: UnitOfWork, vpd: str, catalogue: Catalogue) -> None:
    """Publish the catalogue if it differs from the last one published."""
    last = await _load_last_list(uow, vpd)
    event = CertificationsListed(
        vpd=vpd,
        cause=NO_CAUSE,
        number=last.number + 1 if last else 1,
        certifications=tuple(replace(item, name=_drop_nul(item.name)) for item in catalogue.certifications),
        unmappable=tuple(replace(item, name=_drop_nul(item.name)) for item in catalogue.unmappable),
    )
    if last and (last.certifications, last.unmappable) == (event.certifications, event.unmappable):
        return
    values = {
        "listing": event.number,
        "certifications": msgspec.to_builtins(event.certifications),
        "unmappable": msgspec.to_builtins(event.unmappable),
    }
    row = insert(TOTARA_READS).values(vpd=vpd, cursor="", **values)
    await uow.connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values))
    uow.emit(event, event.number)


async def republish_certifications(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Republish the whole list."""
    del after, limit
    last = await _load_last_list(uow, vpd)
    if last is not None:
        uow.emit(last, last.number)
    return ""


async def _load_last_list(uow: UnitOfWork, vpd: str) -> CertificationsListed | None:
    columns = TOTARA_READS.c
    query = select(columns.listing, columns.certifications, columns.unmappable).where(columns.vpd == vpd)
    row = (await uow.connection.execute(query)).first()
    if row is None or not row.listing:
        return None
    return CertificationsListed(
        vpd=vpd,
        cause=NO_CAUSE,
        number=row.listing,
        certifications=msgspec.convert(row.certifications, tuple[ListedCertification, ...]),
        unmappable=msgspec.convert(row.unmappable, tuple[UnmappableEntry, ...]),
    )


def _drop_nul(name: str) -> str:
    """MariaDB allows a NUL in a name, and jsonb refuses it."""
    return name.replace("\0", "")
