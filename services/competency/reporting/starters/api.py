"""The starters API."""

from datetime import date

from fastapi import APIRouter

from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.compliance.store.individuals import load_individuals
from services.competency.reporting.requirements.post_gaps import find_post_gaps
from services.competency.reporting.requirements.staff import index_by_record
from services.competency.reporting.starters import views
from services.competency.reporting.starters.loading import assess_starts, load_starts
from services.competency.reporting.statistics.notes import describe_source
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.contracts.reporting import starters as contract
from shared.db.engine import Connection, TrustReader
from shared.platform.service.routing import Vpd, handle


def add_starter_routes(router: APIRouter, reader: TrustReader, config: BridgeConfig, clock: Clock) -> None:
    """Add the route."""

    @handle(router, contract.BUILD_REPORT)
    async def build_starters_report(vpd: Vpd, body: contract.ReportRequest) -> contract.StartersReport:
        """Report on a period's starters, given what the other services know. It is a POST, but changes nothing."""
        async with reader.trust(vpd) as connection:
            return await _build_report(connection, vpd, config, body, clock.today())


async def _build_report(
    connection: Connection, vpd: str, config: BridgeConfig, request: contract.ReportRequest, today: date
) -> contract.StartersReport:
    starts, undated = await load_starts(connection, vpd, request.other_starts, request.first, request.last, today)
    person_ids = [key for start in (*starts, *undated) for key in start.person.person_ids]
    requirements = await load_requirements(connection, vpd, config, today, person_ids)
    if request.within:
        tree, roots = requirements.organisations, set(request.within)
        starts = [start for start in starts if tree.is_within(start.person.organisation_ids, roots)]
        undated = [start for start in undated if tree.is_within(start.person.organisation_ids, roots)]
    assessments = await assess_starts(
        connection, vpd, config, requirements, [*starts, *undated[: request.limit]], today
    )
    counted, apart = assessments[: len(starts)], assessments[len(starts) :]
    ordered = views.sort_by_attention(counted, request.accounts) if request.attention_first else counted
    listed = ordered[request.offset : request.offset + request.limit]
    everyone = await load_individuals(connection, vpd, details=request.reveal)
    managers = None
    shown_facts = []
    if request.reveal:
        managers = index_by_record(everyone)
        shown_facts.append("managers")
    return contract.StartersReport(
        today=today,
        first=request.first,
        last=request.last,
        figures=views.compute_figures(counted, request.accounts),
        subjects=views.total_subjects(counted),
        days=views.total_days(counted),
        starters=[views.to_starter(item, request.accounts, managers) for item in listed],
        undated_total=len(undated),
        undated=[views.to_starter(item, request.accounts, managers) for item in apart],
        post_gaps=find_post_gaps(everyone, requirements, shown_facts, [start.traits for start in starts]),
        requirements=describe_source(requirements),
    )
