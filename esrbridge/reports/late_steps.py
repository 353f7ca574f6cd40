"""Lists a folder's scheduled steps that are late or have failed."""

from collections.abc import Mapping
from typing import Any, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency import schema as competency
from services.confirmations import schema as confirmations
from services.console import schema as console
from services.ingest import schema as ingest
from services.outbound.store import schema as outbound
from services.people import schema as people
from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.platform.scheduler.store import SchedulerStore, has_due_runs

_METADATA: Final = {
    str(schema.METADATA.schema): schema.METADATA
    for schema in (ingest, people, competency, outbound, confirmations, console)
}

HAS_DUE_RUNS: Final = {service: has_due_runs(metadata) for service, metadata in _METADATA.items()}


async def list_late_steps(
    connection: AsyncConnection, trust: TrustConfig, clock: Clock, holds: Mapping[str, bool]
) -> list[dict[str, Any]]:
    """Return a trust's late and failed steps. ``holds`` answers the conditions in ``HAS_DUE_RUNS``."""
    late: list[dict[str, Any]] = []
    for service, metadata in _METADATA.items():
        if holds[HAS_DUE_RUNS[service]]:
            from esrbridge.schedules import STEPS  # noqa: PLC0415 - imports the code of every step
            from shared.platform.scheduler.history import RunHistory  # noqa: PLC0415 - imports the API models

            steps = {(trust.vpd, step.name): step for when in STEPS[service] if (step := when(trust))}
            history = RunHistory(service, SchedulerStore(metadata), steps, clock)
            late += [step.to_json() for step in await history.list_late(connection, trust.vpd)]
    return late
