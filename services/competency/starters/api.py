"""The starters API: loads a period's starters with their training, and builds the report."""

from collections.abc import Sequence
from datetime import date
from typing import Final

import msgspec
from fastapi import APIRouter
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency import store
from services.competency.compliance import loading
from services.competency.compliance.holdings import Holding, compute_holdings
from services.competency.domain import Decision, PersonState, decide
from services.competency.starters import views
from services.competency.starters.assessment import Assessment, StarterAssessor
from services.competency.starters.selection import Start, select_starts
from services.competency.versioning import mappings as versions
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.contracts import starters as contract
from shared.db.engine import TrustReader
from shared.db.facts import FactStore
from shared.platform.service.routing import Vpd, handle

_CANDIDATES: Final = text("""
SELECT person_id FROM competency.staff WHERE vpd = :vpd AND (state = 'applicant' OR starts_on BETWEEN :first AND :last)
""")

# One value for each person, because a year's starters have tens of thousands of decisions.
_DECISIONS: Final = text("""
SELECT person_id, '[' || string_agg(CAST(decision AS text), ',') || ']' FROM competency.decisions
WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND verdict <> 'removed' GROUP BY person_id
""")
_DECODER: Final = msgspec.json.Decoder(list[Decision])


def add_starter_routes(router: APIRouter, reader: TrustReader, config: BridgeConfig, clock: Clock) -> None:
    """Add the route."""
    reporter = _Reporter(config, clock)

    @handle(router, contract.BUILD_REPORT)
    async def build_starters_report(vpd: Vpd, body: contract.ReportRequest) -> contract.StartersReport:
        """Report on a period's starters, given what the other services know. It is a POST, but changes nothing."""
        async with reader.trust(vpd) as connection:
            return await reporter.build(connection, vpd, body)


class _Reporter:
    def __init__(self, config: BridgeConfig, clock: Clock) -> None:
        self._clock = clock
        self._config = config

    async def build(
        self, connection: AsyncConnection, vpd: str, request: contract.ReportRequest
    ) -> contract.StartersReport:
        today = self._clock.today()
        requirements = await loading.load_requirements(connection, vpd, self._config, today)
        starts, undated = await _load_starts(connection, vpd, request, today)
        if request.within:
            tree, roots = requirements.organisations, set(request.within)
            starts = [start for start in starts if tree.is_within(start.person.organisation_ids, roots)]
            undated = [start for start in undated if tree.is_within(start.person.organisation_ids, roots)]
        assessor = StarterAssessor(requirements, today)
        assessments = await self._assess(connection, vpd, assessor, [*starts, *undated[: request.limit]])
        counted, apart = assessments[: len(starts)], assessments[len(starts) :]
        ordered = views.sort_by_attention(counted, request.accounts) if request.attention_first else counted
        listed = ordered[request.offset : request.offset + request.limit]
        managers = None
        if request.reveal:
            keys = {item.start.person.manager_person_id for item in (*listed, *apart)}
            people = await loading.load_individuals(connection, vpd, keys)
            managers = {key: person for person in people for key in person.person_ids}
        has_durations = bool(requirements.settings.duration_minutes)
        return contract.StartersReport(
            today=today,
            first=request.first,
            last=request.last,
            figures=views.compute_figures(counted, request.accounts, has_durations=has_durations),
            subjects=views.total_subjects(counted),
            days=views.total_days(counted),
            starters=[views.to_starter(item, request.accounts, managers) for item in listed],
            undated_total=len(undated),
            undated=[views.to_starter(item, request.accounts, managers) for item in apart],
        )

    async def _assess(
        self, connection: AsyncConnection, vpd: str, assessor: StarterAssessor, starts: Sequence[Start]
    ) -> list[Assessment]:
        holdings = await loading.load_holdings(connection, vpd, {start.person.human for start in starts})
        keys = sorted({key for start in starts for key in start.person.person_ids})
        rows = await connection.execute(_DECISIONS, {"vpd": vpd, "people": keys})
        decisions = {key: _DECODER.decode(encoded) for key, encoded in rows.all()}
        parked = [
            start
            for start in starts
            if any(item.verdict == "parked_person" for item in decisions.get(start.person.person_id, ()))
        ]
        for start, (decided, held) in zip(parked, await self._forecast(connection, vpd, parked), strict=True):
            decisions[start.person.person_id] = decided
            holdings.setdefault(start.person.human, []).extend(held)
        return [
            assessor.assess(
                start,
                [decision for key in start.person.person_ids for decision in decisions.get(key, ())],
                holdings.get(start.person.human, ()),
            )
            for start in starts
        ]

    async def _forecast(
        self, connection: AsyncConnection, vpd: str, starts: Sequence[Start]
    ) -> list[tuple[list[Decision], list[Holding]]]:
        """Decide, without storing it, the training that stays parked until a future-dated hire begins."""
        if not starts:
            return []
        catalogue = await store.load_catalogue(
            connection, vpd, await versions.load_active_mappings(connection, vpd, self._config)
        )
        facts = await FactStore(store.SCHEMA).load_live(connection, {(vpd, item.person.person_id) for item in starts})
        forecasts = []
        for start in starts:
            day = start.person.starts_on or self._clock.today()
            own = facts.get((vpd, start.person.person_id), ())
            decided = decide(PersonState("employee", day.isoformat()), own, catalogue, {}, day)
            forecasts.append((list(decided.values()), compute_holdings(catalogue, decided)))
        return forecasts


async def _load_starts(
    connection: AsyncConnection, vpd: str, request: contract.ReportRequest, today: date
) -> tuple[list[Start], list[Start]]:
    keys = set(await connection.scalars(_CANDIDATES, {"vpd": vpd, "first": request.first, "last": request.last}))
    keys.update(key for other in request.other_starts for key in (other.person_id, other.same_as))
    individuals = await loading.load_individuals(connection, vpd, keys)
    return select_starts(individuals, request.other_starts, request.first, request.last, today)
