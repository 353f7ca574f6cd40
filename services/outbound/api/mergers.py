"""HTTP API for mergers of trusts."""

from typing import Final

from fastapi import APIRouter

from services.outbound.decisions.merger_table import import_table
from services.outbound.model.mergers import find_partners
from services.outbound.store import handover_store
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.contracts import mergers as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.routing import Vpd, handle


def make_merger_router(work: UnitOfWorkFactory, reader: TrustReader, config: BridgeConfig) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["mergers"])

    @handle(router, contract.GET_MERGER)
    async def get_merger(vpd: Vpd) -> Json:
        """Show the trust's merger partners, count the accounts handed over, and list the leavers that still wait."""
        partners = find_partners(config, vpd)
        async with reader.trust(vpd) as connection:
            progress = await handover_store.describe_progress(connection, vpd, contract.MAX_LISTED)
        return {
            "old_trusts": list(partners.old_trusts),
            "new_trusts": list(partners.new_trusts),
            "problems": _list_problems(config, vpd),
        } | progress

    @handle(router, contract.IMPORT_NUMBERS, refusal_code=False)
    async def import_numbers(vpd: Vpd, body: contract.NumberTable) -> Json:
        """Link the new trust's people to their old accounts. Returns 409, and stores nothing, if any row is wrong."""
        if not (old_trusts := find_partners(config, vpd).old_trusts):
            raise DecisionError("; ".join(_list_problems(config, vpd)) or _NOT_THE_NEW_TRUST.format(vpd=vpd))
        return await import_table(work, vpd, old_trusts, body, {trust.vpd: trust.accounts for trust in config.trusts})

    return router


def _list_problems(config: BridgeConfig, vpd: str) -> list[str]:
    """Explain each of the trust's merger agreements that has no effect."""
    trust, partners = config.trust(vpd), find_partners(config, vpd)
    return [
        f"trusts {vpd} and {half.trust} must have the same 'lms.url', because accounts are handed over within one site"
        if half.trust in config.list_partners(vpd, "merger", half.role)
        else f"trust {half.trust} has not agreed to the merger. Add the other half to its 'agreements'"
        for half in (trust.agreements if trust else ())
        if half.purpose == "merger" and half.trust not in (*partners.old_trusts, *partners.new_trusts)
    ]


_NOT_THE_NEW_TRUST: Final = (
    "trust {vpd} is not the new trust of a merger. Name the new trust, and give both trusts an agreement with "
    "'purpose: merger'"
)
