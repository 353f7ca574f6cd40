"""Publishes the list of certifications in a trust's LMS whenever it changes."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

import msgspec
from sqlalchemy import select
from sqlalchemy.dialects.postgresql import insert

from services.ingest.schema import TOTARA_READS
from shared.db.unit import Unit
from shared.events import Cause, CertificationsListed, ListedCertification

NO_CAUSE: Final = Cause("", "", 0)


async def tell_changed(unit: Unit, vpd: str, items: Iterable[Mapping[str, Any]]) -> None:
    """Publish the list of certifications, given as JSON objects, if it has changed."""
    await publish_if_changed(unit, vpd, [msgspec.convert(dict(item), ListedCertification) for item in items])


async def publish_if_changed(unit: Unit, vpd: str, listed: Sequence[ListedCertification]) -> None:
    """Publish the list of certifications if it differs from the last one published."""
    content = msgspec.to_builtins(list(listed))
    before = await _told(unit, vpd)
    if before is not None and before[1] == content:
        return
    number = (before[0] if before else 0) + 1
    row = insert(TOTARA_READS).values(vpd=vpd, cursor="", listing=number, certifications=content)
    news = {"listing": row.excluded.listing, "certifications": row.excluded.certifications}
    await unit.connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=news))
    _tell(unit, vpd, number, listed)


async def tell_certifications(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Republish the whole list."""
    del after, limit
    told = await _told(unit, vpd)
    if told is not None:
        _tell(unit, vpd, told[0], msgspec.convert(told[1], list[ListedCertification]))
    return ""


async def _told(unit: Unit, vpd: str) -> tuple[int, Any] | None:
    """Return the number and content of the last list published, or None."""
    query = select(TOTARA_READS.c.listing, TOTARA_READS.c.certifications).where(TOTARA_READS.c.vpd == vpd)
    row = (await unit.connection.execute(query)).first()
    return (row.listing, row.certifications) if row is not None and row.listing else None


def _tell(unit: Unit, vpd: str, number: int, listed: Sequence[ListedCertification]) -> None:
    said = CertificationsListed(vpd=vpd, cause=NO_CAUSE, number=number, certifications=tuple(listed))
    unit.emit(said, number)
