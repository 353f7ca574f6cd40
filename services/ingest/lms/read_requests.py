"""Reads an LMS's assignments again before the next day, because links have changed or someone has chosen them."""

from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import Final

from sqlalchemy import func, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import LMS_ASSIGNMENT_READS as READS
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWorkFactory

LINKS_DELAY: Final = timedelta(seconds=10)
"""Accounts are linked batch by batch. The whole site is read once no batch has followed for this long."""

_IS_DUE: Final = "is_requested AND (not_before <= now()) IS NOT FALSE"
HAS_REQUESTS: Final = has_rows(READS.fullname, _IS_DUE)


async def request_read(connection: AsyncConnection, vpd: str, delay: timedelta | None = None) -> None:
    """Store a request. A trust that was never read needs none, because each poll tries its first read."""
    not_before = func.now() + delay if delay else None
    await connection.execute(update(READS).where(READS.c.vpd == vpd).values(is_requested=True, not_before=not_before))


class ReadRequestWatcher:
    """Makes a trust's feeds due once for each request, so that an LMS that cannot answer is not polled in a loop."""

    def __init__(self, work: UnitOfWorkFactory, feed_resets: Sequence[Callable[[str], None]]) -> None:
        self._work = work
        self._feed_resets = feed_resets
        self._last_numbers: dict[str, int] = {}

    async def run(self) -> int:
        """Return the number of new requests."""
        async with self._work.reading() as connection:
            rows = await connection.execute(select(READS.c.vpd, READS.c.number).where(text(_IS_DUE)))
        requests = [row for row in rows if self._last_numbers.get(row.vpd) != row.number]
        for request in requests:
            self._last_numbers[request.vpd] = request.number
            for make_due in self._feed_resets:
                make_due(request.vpd)
        return len(requests)
