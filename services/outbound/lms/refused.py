"""What an LMS refused is tried again: some of it every day, and all when the cause seems to be mended.

Its administrators may free an address or make a missing certification, and nobody tells the bridge. So each reason is
put to the test once a day by a few. If the LMS takes one of them, or somebody says that it was put right, the others
follow. The code of the last refusal stays in its place meanwhile, so that what needs somebody never seems to be mended
when it is not.
"""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Final, Literal

from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.lms.site import Site
from services.outbound.schema import REFUSED_LEARNING
from shared import events
from shared.db.unit import Unit
from shared.lms.writer_port import TellsLater

NO_CAUSE: Final = events.Cause("", "", 0)

Part = Literal["accounts", "jobs", "learning"]

SOME: Final = 100
"""Refusals for one reason that are tried again a day. A trust may have thousands that nobody means to mend."""


async def try_some(connection: AsyncConnection, vpd: str, site: Site) -> None:
    """Try some again for each reason.

    Where a refusal is known only after an import, this would seem to be in order until then, every day: such parts wait
    for somebody to say so.
    """
    drivers: dict[Part, object] = {"accounts": site.accounts, "jobs": site.jobs, "learning": site.learning}
    for part, driver in drivers.items():
        if not isinstance(driver, TellsLater):
            await _try(connection, vpd, part, some=SOME)


async def try_all(connection: AsyncConnection, vpd: str) -> None:
    """Try everything again that was refused."""
    for part in _AGAIN:
        await _try(connection, vpd, part)


class Followers:
    """Has all that was refused for a reason tried again as soon as the LMS takes some of it.

    For each reason once a day: what is refused again would else be tried after each that is taken.
    """

    def __init__(self, vpd: str, part: Part, driver: object) -> None:
        self._vpd = vpd
        self._part: Part = part
        self._tells_later = isinstance(driver, TellsLater)
        self._followed: dict[str, date] = {}

    async def follow(self, connection: AsyncConnection, taken: Iterable[str], day: date) -> None:
        """``taken``: the codes with which what is taken now was refused before; empty where it was not."""
        codes = sorted({code for code in taken if code and self._followed.get(code) != day})
        if codes and not self._tells_later:
            self._followed |= dict.fromkeys(codes, day)
            await _try(connection, self._vpd, self._part, codes=codes)


def tell(unit: Unit, vpd: str, subject: str, revision: int, code: str, before: str = "") -> None:
    """Tell of a refusal, unless it was refused ``before`` for the same reason."""
    if code != before:
        event = events.DeliveryFailed(vpd=vpd, cause=NO_CAUSE, subject=subject, code=code)
        unit.emit(event, subject, revision, *([code] if before else []))


async def _try(
    connection: AsyncConnection, vpd: str, part: Part, *, some: int | None = None, codes: list[str] | None = None
) -> None:
    await connection.execute(_AGAIN[part], {"vpd": vpd, "some": some, "codes": codes})
    if part == "jobs":
        await connection.execute(_ITEMS, {"vpd": vpd})


def _again(table: str, key: str, code: str, where: str, change: str) -> TextClause:
    """Return the SQL that has rows tried again. They are locked in the order of keys, as everywhere."""
    return text(f"""
WITH refused AS (
    SELECT {key}, row_number() OVER (PARTITION BY {code} ORDER BY random()) AS place FROM outbound.{table}
    WHERE vpd = :vpd AND {where} AND {code} = ANY(COALESCE(CAST(:codes AS text[]), ARRAY[{code}]))
), chosen AS MATERIALIZED (
    SELECT {key} FROM refused WHERE place <= COALESCE(CAST(:some AS bigint), place)
), held AS MATERIALIZED (
    SELECT {key} FROM outbound.{table} WHERE vpd = :vpd AND {where} AND ({key}) IN (SELECT {key} FROM chosen)
    ORDER BY {key} FOR UPDATE
)
UPDATE outbound.{table} SET {change} WHERE vpd = :vpd AND ({key}) IN (SELECT {key} FROM held)
""")  # noqa: S608 - made of constants


_AGAIN: Final[Mapping[Part, TextClause]] = {
    "accounts": _again("accounts", "person_id", "refused", "refused <> ''", "dirty = true"),
    "jobs": _again("accounts", "person_id", "jobs_refused", "jobs_refused <> ''", "jobs_dirty = true"),
    "learning": _again(
        "deliveries", "person_id, key", "code", f"state = 'refused' AND {REFUSED_LEARNING}", "state = 'wanted'"
    ),
}

_ITEMS: Final = text("UPDATE outbound.hierarchy SET dirty = true WHERE vpd = :vpd AND refused <> ''")
"""All organisations and positions: there are few, and others stand under them."""
