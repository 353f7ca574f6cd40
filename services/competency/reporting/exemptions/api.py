"""HTTP API for exemptions."""

from typing import Annotated

from fastapi import APIRouter, Path

from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.exemptions import commands
from services.competency.reporting.statistics.figures import list_subject_titles
from services.competency.reporting.statistics.tables import list_columns
from shared.contracts.base import MAX_BIGINT
from shared.contracts.reporting import exemptions as contract
from shared.contracts.reporting.compliance import Heading
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust


def add_exemption_routes(router: APIRouter, context: Context) -> None:
    """Add the routes."""
    config, clock = context.config, context.clock

    @handle(router, contract.LIST_EXEMPTIONS)
    async def list_exemptions(vpd: Vpd, query: contract.ExemptionQuery) -> list[contract.Exemption]:
        """List exemptions from required training. Set ``reveal`` to include names and reasons."""
        async with context.reader.trust(vpd) as connection:
            return await commands.list_exemptions(connection, vpd, query, clock.today())

    @handle(router, contract.LIST_SUBJECTS)
    async def list_exemption_subjects(vpd: Vpd) -> list[Heading]:
        """List the subjects and levels from which a person can be exempted."""
        async with context.reader.trust(vpd) as connection:
            titles = list_subject_titles(await load_requirements(connection, vpd, config, clock.today()))
        return list_columns(titles, titles)

    @handle(router, contract.ADD_EXEMPTION)
    async def add_exemption(vpd: Vpd, body: contract.ExemptionRequest) -> contract.Exemption:
        """Exempt a person from a subject or level for a time."""
        require_trust(config, vpd)
        async with context.work.engine.begin() as connection:
            return await commands.add_exemption(connection, vpd, config, body, clock)

    @handle(router, contract.END_EXEMPTION)
    async def end_exemption(
        vpd: Vpd, number: Annotated[int, Path(ge=1, le=MAX_BIGINT)], body: contract.ExemptionAction
    ) -> contract.Exemption:
        """Require the training again from today. It still counts for earlier days, unless it was added today."""
        async with context.work.engine.begin() as connection:
            return await commands.end_exemption(connection, vpd, number, body.who, clock.today())
