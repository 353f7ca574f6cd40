"""HTTP API that compares today's figure with the LMS's own."""

import asyncio
from collections.abc import Sequence
from itertools import chain

import msgspec
from fastapi import APIRouter

from services.competency.reporting.compliance.api import to_scope
from services.competency.reporting.compliance.loading import load_requirements
from services.competency.reporting.compliance.store.individuals import load_holdings, load_individuals
from services.competency.reporting.lms_assignments.store import load_accounts, load_read_at
from services.competency.reporting.lms_differences.causes import Difference
from services.competency.reporting.lms_differences.steps import (
    DifferenceTally,
    find_differences,
    make_figure,
)
from services.competency.reporting.lms_differences.store import Completion, load_decided
from services.competency.reporting.lms_differences.workforce import Workforce
from services.competency.reporting.statistics.notes import copy_header
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.training.store.mapping_versions import load_mappings_on
from shared.common.clock import LONDON, Clock, format_day
from shared.config import BridgeConfig
from shared.contracts.reporting import lms_comparison as contract
from shared.db.engine import Connection, TrustReader
from shared.platform.service.routing import Vpd, handle


def add_comparison_route(router: APIRouter, reader: TrustReader, config: BridgeConfig, clock: Clock) -> None:
    """Add the route."""

    @handle(router, contract.COMPARE_WITH_LMS)
    async def compare_with_lms(vpd: Vpd, query: contract.ComparisonQuery) -> contract.LmsComparison:
        """Go from the LMS's own compliance figure to the bridge's, by cause. Set ``reveal`` to include names."""
        async with reader.trust(vpd, snapshot=True) as connection:
            return await _compare(connection, vpd, config, to_scope(query, clock.today()), query)


async def _compare(
    connection: Connection, vpd: str, config: BridgeConfig, scope: ComplianceScope, query: contract.ComparisonQuery
) -> contract.LmsComparison:
    requirements = await load_requirements(connection, vpd, config, scope.day)
    individuals = await load_individuals(connection, vpd, details=query.limit > 0)  # only rows show them
    holdings = await load_holdings(connection, vpd)
    workforce = await asyncio.to_thread(Workforce, individuals, holdings, requirements, scope)
    bridge = make_figure(workforce.total.required, workforce.total.valid)
    read_at = await load_read_at(connection, vpd)
    report = contract.LmsComparison(
        **copy_header(workforce.description), read_at=read_at, lms=None, bridge=bridge, steps=[], total=0, rows=[]
    )
    if read_at is None or requirements.is_lms_unread:
        report.notes.append("The LMS's assignments have not been read, so there is nothing to compare.")
        return report
    report.notes.append(
        "The LMS's figure is the share of its assignments that it calls certified or complete, without suspended "
        "accounts. A course that was reset for renewal counts while its training is valid. "
        f"The LMS was read on {format_day(read_at.astimezone(LONDON).date())}."
    )
    accounts = await load_accounts(connection, vpd, scope.day)
    mappings = await load_mappings_on(connection, vpd, scope.day)
    tally = DifferenceTally(slice(query.offset, query.offset + query.limit), query.cause)
    findings = await asyncio.to_thread(find_differences, workforce, accounts, mappings, scope, tally)
    await _add_uncounted(connection, vpd, findings.uncounted, tally)
    report.lms = findings.lms
    report.steps = tally.list_steps(findings.lms)
    report.total = tally.listed_count
    report.rows = await asyncio.to_thread(tally.list_rows, reveal=query.reveal)
    return report


async def _add_uncounted(
    connection: Connection, vpd: str, uncounted: Sequence[Difference], tally: DifferenceTally
) -> None:
    """Add the uncounted completions, and set apart those on which nothing was decided."""
    completions = [_list_completions(difference) for difference in uncounted]
    decided = await load_decided(connection, vpd, chain.from_iterable(completions))
    for difference, own in zip(uncounted, completions, strict=True):
        if decided.isdisjoint(own):
            tally.add(msgspec.structs.replace(difference, cause="not_received"))
        else:
            tally.add(difference)


def _list_completions(difference: Difference) -> list[Completion]:
    """Return the assignment's completion under each of the person's records, because any may have received it."""
    person = difference.person
    assignment = difference.assignment
    if person is None or assignment is None or assignment.completed_on is None:
        return []
    return [Completion(key, assignment.certification, assignment.completed_on) for key in person.person_ids]
