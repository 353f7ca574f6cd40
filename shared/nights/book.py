"""The run history of a service's scheduled steps. It can be read without building the service."""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Any

from sqlalchemy import MetaData
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.clock import Clock
from shared.nights.schedule import Step
from shared.nights.store import AnyRow, NightStore, StepKey
from shared.nights.views import entry


class NightBook:
    """Reports which of a service's steps were due, ran or are late. ``steps`` are its trusts' current steps."""

    def __init__(self, service: str, metadata: MetaData, steps: Mapping[StepKey, Step], clock: Clock) -> None:
        """Take the tables from ``metadata``, the service's own."""
        schema = metadata.schema
        self.store = NightStore(metadata.tables[f"{schema}.nights"], metadata.tables[f"{schema}.night_runs"])
        self._service = service
        self._steps = steps
        self._clock = clock

    async def overview(self, connection: AsyncConnection, vpd: str, day: date) -> dict[str, Any]:
        """Return a trust's steps of one day, and those of any day that are late."""
        rows = await self.store.of_day(connection, vpd, day)
        asked = await self.store.asked(connection, vpd, day)
        steps = [self._entry(row, [one for one in asked if one.step == row.step]) for row in rows]
        return {"day": day.isoformat(), "steps": steps, "late": await self.late(connection, vpd)}

    async def late(self, connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
        """Return a trust's steps of any day that are late or have failed, oldest first."""
        told = [self._entry(row, ()) for row in await self.store.open(connection, vpd, self._clock.now())]
        return [one for one in told if one["late"] or one["state"] == "failed"]

    def _entry(self, row: AnyRow, asked: Iterable[AnyRow]) -> dict[str, Any]:
        step = self._steps.get((row.vpd, row.step))
        return {"service": self._service, **entry(row, step, self._clock.now(), asked)}
