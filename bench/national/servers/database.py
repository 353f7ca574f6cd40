"""Administrator access to the database, for setting up, querying and verifying a benchmark."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import asyncpg


@asynccontextmanager
async def open_connection(url: str) -> AsyncIterator[Any]:
    """Yield a connection and close it afterwards."""
    connection = await asyncpg.connect(url)  # type: ignore[no-untyped-call]
    try:
        yield connection
    finally:
        await connection.close()


def execute(url: str, statement: str) -> None:
    """Run one or more statements on a new connection."""

    async def run() -> None:
        async with open_connection(url) as connection:
            await connection.execute(statement)

    asyncio.run(run())


class DatabaseClient:
    """A blocking client that reuses one connection and reconnects if it is lost."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._loop = asyncio.new_event_loop()
        self._connection: Any = None

    def fetch_rows(self, query: str, *arguments: object) -> list[Any]:
        return self._loop.run_until_complete(self._fetch(query, *arguments))

    def fetch_value(self, query: str, *arguments: object) -> Any:  # noqa: ANN401 - whatever the query returns
        """Return the single value of a query."""
        return self.fetch_rows(query, *arguments)[0][0]

    def close(self) -> None:
        if self._connection is not None:
            self._connection.terminate()
        self._loop.close()

    async def _fetch(self, query: str, *arguments: object) -> list[Any]:
        if self._connection is not None:
            try:
                return list(await self._connection.fetch(query, *arguments))
            except (asyncpg.PostgresConnectionError, asyncpg.InterfaceError, OSError):
                self._connection.terminate()  # the server restarted since the last query
        self._connection = await asyncpg.connect(self._url)  # type: ignore[no-untyped-call]
        return list(await self._connection.fetch(query, *arguments))
