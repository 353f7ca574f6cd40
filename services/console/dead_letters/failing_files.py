"""Asks ``ingest`` for the size of each file that has many open dead letters. The incident depends on their share."""

from collections.abc import Callable, Sequence
from contextlib import suppress

from sqlalchemy import text
from sqlalchemy.dialects.postgresql import insert

from services.console.issue_store import UNMEASURED_FILES
from services.console.schema import FAILING_FILES
from shared.accounting import Fate
from shared.contracts.feeds.ingest import GET_FILE
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient, ServiceError


async def measure_files(work: UnitOfWorkFactory, vpds: Sequence[str], get_client: Callable[[], ServiceClient]) -> int:
    """Store the sizes that are missing, of the files that are complete. Return how many."""
    async with work.reading() as connection:
        files = (await connection.execute(text(UNMEASURED_FILES), {"vpds": vpds, "now": work.clock.now()})).all()
    sizes = []
    for vpd, name in files:
        with suppress(ServiceError):  # the next round asks again
            for file in await get_client().call(GET_FILE.at(vpd, name)):
                if file.status == "complete":
                    failed = file.accounted[Fate.DEAD_LETTERED.group]
                    sizes.append({"vpd": vpd, "file": name, "records": file.records, "failed": failed})
    if sizes:
        async with work.engine.begin() as connection:
            await connection.execute(insert(FAILING_FILES).on_conflict_do_nothing(), sizes)
    return len(sizes)
