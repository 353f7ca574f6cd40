"""HTTP API that compares today's figure with the LMS's own."""

import asyncio
from collections.abc import Sequence
from typing import Final

import msgspec
from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency import store
from services.competency.compliance import loading
from services.competency.compliance.api import to_scope
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.compliance.reporting.tables import FigureTables
from services.competency.lms_assignments.store import load_assignments, load_read_at
from services.competency.lms_comparison.causes import Difference
from services.competency.lms_comparison.steps import find_differences, list_steps, make_figure, to_row
from services.competency.versioning.mappings import load_mappings_on
from shared.common.clock import LONDON, Clock, format_day
from shared.config import BridgeConfig
from shared.contracts import lms_comparison as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle

_ORDER: Final = {cause: index for index, cause in enumerate(contract.CAUSES)}


def add_comparison_route(router: APIRouter, reader: TrustReader, config: BridgeConfig, clock: Clock) -> None:
    """Add the route."""

    @handle(router, contract.COMPARE_WITH_LMS)
    async def compare_with_lms(vpd: Vpd, query: contract.ComparisonQuery) -> contract.LmsComparison:
        """Go from the LMS's own compliance figure to the bridge's, by cause. Set ``reveal`` to include names."""
        async with reader.trust(vpd, snapshot=True) as connection:
            return await _compare(connection, vpd, config, to_scope(query, clock.today()), query)


async def _compare(
    connection: AsyncConnection, vpd: str, config: BridgeConfig, scope: ComplianceScope, query: contract.ComparisonQuery
) -> contract.LmsComparison:
    requirements = await loading.load_requirements(connection, vpd, config, scope.day)
    individuals = await loading.load_individuals(connection, vpd)
    started = [person for person in individuals if person.has_started(scope.day)]
    tables = FigureTables(await loading.count_people(connection, vpd, started, requirements, scope), scope, "current")
    bridge = make_figure(tables.total.required, tables.total.valid)
    read_at = await load_read_at(connection, vpd)
    report = contract.LmsComparison(
        **vars(tables.description), read_at=read_at, lms=None, bridge=bridge, steps=[], total=0, rows=[]
    )
    if read_at is None:
        report.notes.append("The LMS's assignments have not been read, so there is nothing to compare.")
        return report
    report.notes.append(
        "The LMS's figure is the share of its assignments that it calls certified or complete, without suspended "
        f"accounts. It was read on {format_day(read_at.astimezone(LONDON).date())}."
    )
    assignments = await load_assignments(connection, vpd, scope.day)
    holdings = await loading.load_holdings(connection, vpd)
    mappings = await load_mappings_on(connection, vpd, scope.day)
    lms, differences = await asyncio.to_thread(
        find_differences, individuals, assignments, holdings, requirements, mappings, scope
    )
    differences = await _mark_unreceived(connection, vpd, differences)
    listed = [difference for difference in differences if query.cause in (None, difference.cause)]
    listed.sort(key=lambda difference: _ORDER[difference.cause])
    page = listed[query.offset : query.offset + query.limit]
    report.lms = lms
    report.steps = list_steps(lms, differences)
    report.total = len(listed)
    report.rows = await asyncio.to_thread(lambda: [to_row(difference, reveal=query.reveal) for difference in page])
    return report


async def _mark_unreceived(
    connection: AsyncConnection, vpd: str, differences: Sequence[Difference]
) -> list[Difference]:
    """Set apart the uncounted completions on which nothing was decided. Loading everyone's decisions would be slow."""
    people = {item.person for item in differences if item.cause == "not_counted" and item.person}
    humans = {(vpd, key): person.human for person in people for key in person.person_ids}
    received = {
        (humans[key], entry.decision.certification, entry.decision.provenance.day or entry.decision.achieved_on)
        for key, entries in (await store.load_decisions(connection, list(humans))).items()
        for entry in entries.values()
    }

    def refine(difference: Difference) -> Difference:
        person, assignment = difference.person, difference.assignment
        if difference.cause != "not_counted" or person is None or assignment is None:
            return difference
        if (person.human, assignment.certification, str(assignment.completed_on)) in received:
            return difference
        return msgspec.structs.replace(difference, cause="not_received")

    return list(map(refine, differences))
