"""Publishes the list of certifications in a trust's LMS whenever it changes."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import msgspec
from sqlalchemy import select
from sqlalchemy.dialects.postgresql import insert

from services.ingest.schema import TOTARA_READS
from shared.db.unit_of_work import UnitOfWork
from shared.events import CertificationsListed, ListedCertification
from shared.events.terms import NO_CAUSE


async def publish_json_if_changed(uow: UnitOfWork, vpd: str, items: Iterable[Mapping[str, Any]]) -> None:
    """Publish the list of certifications, given as JSON objects, if it has changed."""
    await publish_if_changed(uow, vpd, [msgspec.convert(dict(item), ListedCertification) for item in items])


async def publish_if_changed(uow: UnitOfWork, vpd: str, listed: Sequence[ListedCertification]) -> None:
    """Publish the list of certifications if it differs from the last one published."""
    content = msgspec.to_builtins(list(listed))
    previous = await _load_last_list(uow, vpd)
    if previous is not None and previous[1] == content:
        return
    number = (previous[0] if previous else 0) + 1
    row = insert(TOTARA_READS).values(vpd=vpd, cursor="", listing=number, certifications=content)
    updates = {"listing": row.excluded.listing, "certifications": row.excluded.certifications}
    await uow.connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=updates))
    _publish(uow, vpd, number, listed)


async def republish_certifications(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Republish the whole list."""
    del after, limit
    last = await _load_last_list(uow, vpd)
    if last is not None:
        _publish(uow, vpd, last[0], msgspec.convert(last[1], list[ListedCertification]))
    return ""


async def _load_last_list(uow: UnitOfWork, vpd: str) -> tuple[int, Any] | None:
    """Return the number and content of the last list published, or None."""
    query = select(TOTARA_READS.c.listing, TOTARA_READS.c.certifications).where(TOTARA_READS.c.vpd == vpd)
    row = (await uow.connection.execute(query)).first()
    return (row.listing, row.certifications) if row is not None and row.listing else None


def _publish(uow: UnitOfWork, vpd: str, number: int, listed: Sequence[ListedCertification]) -> None:
    event = CertificationsListed(vpd=vpd, cause=NO_CAUSE, number=number, certifications=tuple(listed))
    uow.emit(event, number)
