"""What needs attention in a folder, read from the tables of all services as the console would read it."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Final

from services.competency import attention as competency
from services.confirmations.ledger import attention as confirmations
from services.console import attention as console
from services.console.needs import acknowledgements, past
from services.console.needs.acknowledgements import Acknowledgement
from services.ingest import attention as ingest
from services.outbound import attention as outbound
from services.people import attention as people
from shared.attention.matters import Matter
from shared.config import TrustConfig
from shared.db.engine import Reader
from shared.service.component import Attention

if TYPE_CHECKING:
    from esrbridge.embedded import Bridge

_CHECKS: Final[Mapping[str, Attention]] = {
    "ingest": ingest.matters,
    "people": people.matters,
    "competency": competency.matters,
    "outbound": outbound.matters,
    "confirmations": confirmations.matters,
    "console": console.matters,
}


async def needs(
    readers: Mapping[str, Reader], trust: TrustConfig, now: datetime
) -> tuple[list[Matter], list[Acknowledgement]]:
    """Return a trust's issues that need attention, and the acknowledgements that cover the others."""
    matters = await _list_issues(readers, trust, now)
    async with readers["console"].trust(trust.vpd) as connection:
        return acknowledgements.split_acknowledged(matters, await acknowledgements.load_all(connection))


async def record_issues(bridge: Bridge) -> None:
    """Do at the end of a run what a running console does every minute: follow acknowledgements, record the night."""
    now = bridge.clock.now()
    matters = [matter for trust in bridge.config.trusts for matter in await _list_issues(bridge.readers, trust, now)]
    async with bridge.components["console"].work.engine.begin() as connection:
        covered = await acknowledgements.follow_issues(connection, matters, complete=True)
        await past.note(connection, [matter for matter in matters if matter.cause not in covered], now)


async def _list_issues(readers: Mapping[str, Reader], trust: TrustConfig, now: datetime) -> list[Matter]:
    matters: list[Matter] = []
    for service, check in _CHECKS.items():
        async with readers[service].trust(trust.vpd) as connection:
            matters += await check(connection, [trust], now)
    return [matter for matter in matters if matter.number and matter.vpd == trust.vpd]
