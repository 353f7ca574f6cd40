"""Asks the plugin in Totara what changed in people's certifications, and hands the answer in as files.

The plugin tells everything once and then changes only. Where it does not know our cursor (the site was restored, or the
plugin installed anew) it tells everything again, which shows who is assigned no more.
"""

import hashlib
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final
from urllib.parse import urlsplit

import httpx2
import structlog
from sqlalchemy import select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival import collected
from services.ingest.arrival.keeping import Archived, keep
from services.ingest.domain import FROM_TOTARA
from services.ingest.lms.batch import as_file
from services.ingest.lms.certification_list import tell_changed
from services.ingest.schema import TOTARA_READS
from services.ingest.store import Arrival
from shared.config import TrustConfig
from shared.config.secret_file import secret
from shared.db.unit import Unit, Work
from shared.lms.files import HISTORY
from shared.lms.products.totara.plugin_client import Plugin, plugin_of
from shared.lms.throttle import Throttled
from shared.network.http_client import create_external_transport
from shared.transport.rounds import Done, Line, Pace, Rounds

JOB: Final = "totara-standings"
FOLDER: Final = "totara"

COLUMNS: Final = (
    "user_idnumber", "certification_idnumber", "status", "completed_at", "expires_on", "window_opens_on", "read",
)  # fmt: skip
"""Of the files we write. ``read`` makes each its own: a state may come back, and must not look like an old file."""

log = structlog.get_logger(__name__)

Row = Mapping[str, Any]


class TotaraReader:
    """Asks the site of every trust whose learning the plugin keeps. ``transport`` stands in for the network."""

    def __init__(
        self,
        work: Work,
        trusts: Sequence[TrustConfig],
        archived: Archived,
        *,
        pace: Pace | None = None,
        transport: httpx2.AsyncBaseTransport | None = None,
    ) -> None:
        self._work = work
        self._archived = archived
        visits = {}
        for trust in trusts:
            if trust.lms.learning_driver == "totara-plugin":
                read = secret(trust.vpd, trust.lms.plugin_secret)
                line = Line(trust.vpd, FOLDER, urlsplit(trust.lms.url).hostname or "")
                visits[line] = partial(self._visit, trust, read, transport)
        self._rounds = Rounds(JOB, visits, pace or Pace(at_work=2), work.metrics)

    @property
    def waiting(self) -> Mapping[str, str]:
        """Code of the last failure of each trust whose site waits."""
        return self._rounds.waiting

    async def run(self) -> int:
        """Ask the sites that are due; return how many files came, at least 1 while one is asked."""
        return await self._rounds.run()

    async def _visit(
        self, trust: TrustConfig, read: Callable[[], str], transport: httpx2.AsyncBaseTransport | None
    ) -> Done:
        way = Throttled(transport or create_external_transport(), trust.lms.calls_per_minute)
        plugin = plugin_of(trust.lms, read, way)
        again = trust.lms.plugin.every_minutes * 60.0
        try:
            async with self._rounds.at_work, collected.turn(self._work.engine, trust.vpd, FOLDER) as free:
                return Done(await self._read(trust.vpd, plugin) if free else 0, again)
        finally:
            await plugin.close()

    async def _read(self, vpd: str, plugin: Plugin) -> int:
        """Take everything that is new; the cursor is kept with the files that it brought, or neither is."""
        async with self._work.reading() as connection:
            cursor = await _cursor(connection, vpd)
        rows: list[Row] = []
        whole, more = not cursor, True
        while more:
            answer = await plugin.ask("standings", {"cursor": cursor, "prefix": f"{vpd}-"})
            if answer["restarted"]:
                whole, rows = True, []
            rows += answer["items"]
            cursor, more = answer["cursor"], answer["more"]
        listed = (await plugin.ask("certifications"))["items"]
        now = [row for row in rows if row["status"] != HISTORY]
        past = [row for row in rows if row["status"] == HISTORY]
        async with self._work.unit() as unit:
            files = await self._keep(unit, vpd, "full-" if whole else "", now, cursor)
            files += await self._keep(unit, vpd, "history-", past, cursor)
            await tell_changed(unit, vpd, listed)
            await _note(unit.connection, vpd, cursor)
        if rows:
            log.info("standings read", vpd=vpd, origin=FOLDER, count=len(rows))
        return files

    async def _keep(self, unit: Unit, vpd: str, kind: str, rows: Sequence[Row], cursor: str) -> int:
        if not rows:
            return 0
        content = as_file(COLUMNS, [_fields(row, cursor) for row in rows])
        sha256 = hashlib.sha256(content).hexdigest()
        name = f"{FROM_TOTARA}{kind}{sha256[:32]}.csv"
        arrival = Arrival(vpd, name, sha256, "lms", len(content), mtime_ns=0)
        await keep(unit, self._archived, arrival, content, self._work.clock.now())
        self._work.metrics.connection_files.labels(JOB, vpd, FOLDER).inc()
        return 1


def _fields(row: Row, cursor: str) -> dict[str, str]:
    return {
        "user_idnumber": row["user"],
        "certification_idnumber": row["certification"],
        "status": row["status"],
        "completed_at": row["completed_at"],
        "expires_on": row["expires_on"],
        "window_opens_on": row["window_opens_on"],
        "read": cursor,
    }


async def _cursor(connection: AsyncConnection, vpd: str) -> str:
    return await connection.scalar(select(TOTARA_READS.c.cursor).where(TOTARA_READS.c.vpd == vpd)) or ""


async def _note(connection: AsyncConnection, vpd: str, cursor: str) -> None:
    row = insert(TOTARA_READS).values(vpd=vpd, cursor=cursor)
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_={"cursor": row.excluded.cursor}))
