"""Resends the records of files that are still incomplete when a folder's run is idle."""

from collections.abc import Sequence

from services.ingest import store
from services.ingest.splitting.splitter import FileSplitter
from shared.db.engine import TrustReader


class OutstandingResender:
    """Resends for as long as that helps. No other process works on the folder, so there is nothing to wait for."""

    def __init__(self, splitter: FileSplitter, reader: TrustReader, vpds: Sequence[str]) -> None:
        self._splitter = splitter
        self._reader = reader
        self._vpds = vpds
        self._last_outstanding: dict[str, int] = {}

    async def recover(self) -> int:
        """Start again on the files that a killed run had begun."""
        await self._splitter.start_over()
        return 0

    async def run(self) -> int:
        """Start again on the incomplete files, unless the last attempt changed nothing. Return 1 if it did."""
        outstanding = {vpd: await self._count_outstanding(vpd) for vpd in self._vpds}
        if not any(outstanding.values()) or outstanding == self._last_outstanding:
            return 0
        self._last_outstanding = outstanding
        await self._splitter.start_over()
        return 1

    async def _count_outstanding(self, vpd: str) -> int:
        """Return the number of a trust's incomplete files plus their records without an outcome."""
        async with self._reader.trust(vpd) as connection:
            files = await store.list_all(connection, vpd)
        outstanding = 0
        for file in files:
            if file["status"] in ("ready", "splitting", "split"):
                accounted = sum(int(number) for group, number in file["accounted"].items() if group != "pending")
                outstanding += 1 + int(file["records"]) - accounted
        return outstanding
