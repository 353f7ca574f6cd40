"""Records ESR's training for a month, and later counts the month from it and from the LMS's."""

import asyncio
import dataclasses
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Final

import msgspec
from msgspec.structs import replace

from services.competency.reporting.compliance.loading import RecordedInputs, build_requirements, count_people
from services.competency.reporting.month_closing.holds import hold_training, reverse_training
from services.competency.reporting.month_closing.store.inputs import add_other_records, iter_people, save_training
from services.competency.reporting.month_closing.store.open_months import OpenMonth, Snapshot
from services.competency.reporting.month_closing.terms import MonthTerms
from services.competency.reporting.month_closing.training import RecordedAchievement, join_training, record_achievements
from services.competency.reporting.requirements.organisations import Organisation, OrganisationTree
from services.competency.reporting.requirements.requirements import EsrRequirement, Requirements, list_limits
from services.competency.reporting.requirements.staff import Individual, combine_records, to_staff
from services.competency.reporting.starters.assessment import StarterAssessor
from services.competency.reporting.starters.selection import select_starts
from services.competency.reporting.starters.store import load_decisions
from services.competency.reporting.starters.views import count_groups
from services.competency.reporting.statistics.expiries import ExpiryTable, list_columns
from services.competency.reporting.statistics.figures import Figures, StarterGroup
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.reporting.warehouse.months import pack_month
from services.competency.reporting.warehouse.store import MonthRows
from services.competency.training.store import people as store
from services.competency.training.store.definitions import (
    load_catalogue,
)
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.holdings import Holding, compute_holdings
from services.competency.training.translation.recall_rulings import NO_RULINGS
from shared.contracts.reporting.starters import OtherStart
from shared.db.engine import Connection
from shared.events import Person
from shared.events.month_ends import HeldItem, MonthPerson

_POSTS: Final = msgspec.json.Decoder(MonthPerson)
_TRAINING: Final = msgspec.json.Decoder(list[RecordedAchievement])


@dataclass(slots=True)
class _MonthPeople:
    """A month's people. Training is by person ID, and only starters need their decisions."""

    catalogue: Catalogue
    records: list[Individual] = field(default_factory=list)
    working: dict[str, Person] = field(default_factory=dict)
    ended_starts: list[OtherStart] = field(default_factory=list)
    estimated: int = 0
    holdings: dict[str, list[Holding]] = field(default_factory=dict)
    decisions: dict[str, list[Decision]] = field(default_factory=dict)


async def record_training(connection: Connection, month: OpenMonth, only: Collection[str] = ()) -> None:
    """Store each listed person's achievements in ESR, so that later files cannot change them."""
    await add_other_records(connection, month)
    async for rows in iter_people(connection, month):
        chosen = [row.person_id for row in rows if not only or row.person_id in only]
        decisions = await load_decisions(connection, month.vpd, chosen)
        training = {person_id: list(record_achievements(own, month.day)) for person_id, own in decisions.items()}
        await save_training(connection, month, training)


@dataclass(frozen=True, slots=True)
class MonthCount:
    """All that a month is counted from."""

    connection: Connection
    month: OpenMonth
    requirements: Requirements
    people: _MonthPeople

    async def compute_figures(self, holdings: dict[str, list[Holding]] | None = None) -> Figures:
        """Return the figures, with the starters. ``holdings`` stand in for the people's own."""
        month, requirements = self.month, self.requirements
        people = self.people if holdings is None else dataclasses.replace(self.people, holdings=holdings)
        staff, expiries = await self._build_expiries(people)
        scope = ComplianceScope(month.day)
        figures = await count_people(self.connection, month.vpd, staff, requirements, scope, expiries)
        starters = _count_starters(month, people, staff, requirements)
        return replace(figures, estimated_people=people.estimated, starters=starters)

    async def pack_rows(self) -> MonthRows:
        """Return the warehouse's rows, which add up to the figures."""
        staff, expiries = await self._build_expiries(self.people)
        return await pack_month(self.people.working.values(), staff, self.requirements, expiries, self.month.day)

    async def _build_expiries(self, people: _MonthPeople) -> tuple[list[Individual], ExpiryTable]:
        staff = combine_records(people.records)
        limits = list_limits(self.requirements.variants)
        columns = await asyncio.to_thread(list_columns, people.holdings, limits, self.month.day)
        return staff, await asyncio.to_thread(ExpiryTable, staff, columns)


async def load_count(connection: Connection, month: OpenMonth, snapshot: Snapshot, terms: MonthTerms) -> MonthCount:
    """Load what was recorded for a month, with the LMS's training as it is now."""
    inputs = RecordedInputs(
        OrganisationTree(Organisation(unit.key, unit.name, unit.parent) for unit in snapshot.organisations),
        msgspec.convert(snapshot.esr_requirements, list[EsrRequirement]),
        terms.mappings,
    )
    requirements = await build_requirements(connection, month.vpd, terms.settings, month.day, recorded=inputs)
    people = await _load_people(connection, month, terms, snapshot.holds.waiting if snapshot.holds else ())
    if snapshot.holds:
        people.holdings = reverse_training(snapshot.holds.kept, people.holdings, people.catalogue)
    return MonthCount(connection, month, requirements, people)


async def _load_people(
    connection: Connection, month: OpenMonth, terms: MonthTerms, waiting: Sequence[HeldItem]
) -> _MonthPeople:
    catalogue = await load_catalogue(connection, month.vpd, terms.mappings, terms.settings.base_framework)
    first_day = month.day.replace(day=1).isoformat()
    people = _MonthPeople(catalogue)
    by_person = defaultdict(list)
    for item in waiting:
        by_person[item.person_id].append(item)
    async for rows in iter_people(connection, month):
        current = await load_decisions(connection, month.vpd, [row.person_id for row in rows])
        states = await store.load_people(connection, [(month.vpd, row.person_id) for row in rows])
        for row in rows:
            person = _POSTS.decode(row.posts)
            decided = join_training(_TRAINING.decode(row.training), current.get(row.person_id, ()))
            decided = hold_training(decided, by_person[row.person_id])
            state = states.get((month.vpd, row.person_id))
            people.holdings[row.person_id] = compute_holdings(
                catalogue, decided, state.recalls if state else NO_RULINGS
            )
            if person.starts or not person.working or not "" < person.working.hire_date < first_day:
                people.decisions[row.person_id] = list(decided.values())
            if person.working:
                people.working[row.person_id] = person.working
                details = msgspec.structs.asdict(to_staff(person.working))
                people.records.append(Individual(**details, person_ids=(row.person_id,)))
            people.ended_starts += [OtherStart.model_validate(start, from_attributes=True) for start in person.starts]
            people.estimated += person.is_estimated
    return people


def _count_starters(
    month: OpenMonth, people: _MonthPeople, staff: Sequence[Individual], requirements: Requirements
) -> list[StarterGroup]:
    starts, _ = select_starts(staff, people.ended_starts, month.day.replace(day=1), month.day, month.day)
    assessor = StarterAssessor(requirements, month.day)
    assessments = []
    for start in starts:
        decisions = [item for key in start.person.person_ids for item in people.decisions.get(key, ())]
        holdings = [item for key in start.person.person_ids for item in people.holdings.get(key, ())]
        assessments.append(assessor.assess(start, decisions, holdings))
    return count_groups(assessments)
