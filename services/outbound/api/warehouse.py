"""The routes that tell the console when a night is over, and where training is, for a trust's tables."""

from fastapi import APIRouter

from services.outbound.api.answers import answer_people
from services.outbound.store.outcomes.reports import load_figures
from services.outbound.store.reports import warehouse_store as store
from shared.contracts.attention.answers import PersonAnswers
from shared.contracts.warehouse import sources as contract
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust


def make_source_router(context: Context) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["outcomes"])
    reader, clock = context.reader, context.clock

    @handle(router, contract.LIST_NIGHT_STATES)
    async def list_night_states() -> dict[str, contract.NightState]:
        """Show how far each trust's night has come. A trust is left out until a file from ESR has been applied."""
        async with context.work.reading() as connection:
            progress = await store.load_progress(connection, clock.today())
            outcomes = await load_figures(connection, context.config.trusts, clock.now())
        states = {}
        for vpd in outcomes.keys() & progress.keys():
            doubts = [figures.text for figures in outcomes[vpd] if not figures.verified]
            if not doubts and not progress[vpd].is_checked:
                doubts = ["The outcomes had not been checked since the latest changes."]
            states[vpd] = contract.NightState(**progress[vpd]._asdict(), doubts=doubts)
        return states

    @handle(router, contract.GET_DELIVERY_STAMPS)
    async def get_delivery_stamps(vpd: Vpd) -> contract.Stamps:
        """Show a stamp for each record, which changes with the place of any of its training."""
        trust = require_trust(context.config, vpd)
        async with reader.trust(vpd) as connection:
            return await store.load_stamps(connection, trust, clock.today())

    @handle(router, contract.LIST_ANSWERS)
    async def list_answers(vpd: Vpd, body: contract.RecordGroups) -> list[PersonAnswers]:
        """Say where some people's training is, in the order of the request."""
        trust = require_trust(context.config, vpd)
        # Row-level security would keep the index of addresses from being used, and read all accounts for each person.
        async with context.work.reading() as connection:
            return await answer_people(connection, trust, body.groups, clock.today())

    return router
