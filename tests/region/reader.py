"""Reads the tasks and misses through the routes behind their commands.

A command builds the services' routes each time, which for three trusts would take longer than the night itself.
"""

import asyncio
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from esrbridge.local_client import create_local_client
from esrbridge.tables import Tables, with_tables
from shared.contracts.attention.outcomes import LIST_MISSES
from shared.contracts.attention.tasks import LIST_TASKS


class Reader:
    def __init__(self, folder: Path, clock) -> None:
        self._folder = folder
        self._clock = clock
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        self._engines = []

    def list_tasks(self, vpd: str) -> list[dict]:
        listed = self._call(LIST_TASKS, vpd)
        assert not listed["unread"]
        return listed["tasks"]

    def list_misses(self, vpd: str) -> list[dict]:
        return self._call(LIST_MISSES, vpd)

    def close(self) -> None:
        for engine in self._engines:
            self._runner.run(engine.dispose())
        self._runner.close()

    def _call(self, operation, vpd: str):
        return operation.to_json(self._runner.run(self._client.call(operation.at(vpd))))

    @cached_property
    def _client(self):
        """It outlives the folder's lock, and its engines connect again, because the region keeps PostgreSQL running."""
        return self._runner.run(with_tables(self._folder, self._clock, self._create_client))

    async def _create_client(self, tables: Tables):
        def create_work(service: str):
            work = tables.work(service)
            self._engines.append(work.engine)
            return work

        self._engines.append(tables.database)
        return create_local_client(replace(tables, work=create_work))
