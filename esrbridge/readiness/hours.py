"""Estimates the hours that a transfer would save, with the requirements and durations of the starters' report."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.readiness.folder import ReportSettings
from esrbridge.readiness.full_file import VPD, ListedPerson
from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.readiness.planning import find_expiry
from esrbridge.readiness.sheets import HOURS
from services.competency.reporting.compliance.loading import build_requirements
from services.competency.reporting.compliance.store.individuals import load_holdings, load_individuals
from services.competency.reporting.requirements.requirements import list_limits
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.reporting.starters.assessment import Durations
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.holdings import Holding, latest_expiries
from shared.platform.plan_workbook import SpooledSheets

_PEOPLE_PER_PAGE: Final = 1_000


@dataclass(frozen=True, slots=True)
class HoursEstimate:
    """Counts each requirement that ``transfers`` would meet, and that the person's training in the LMS does not."""

    settings: ReportSettings
    catalogue: Catalogue
    lms: LmsCopy
    transfers: Mapping[str, Collection[str]]
    today: date

    async def add_up(
        self, connection: AsyncConnection, people: Mapping[str, ListedPerson], sheets: SpooledSheets
    ) -> float:
        """List those requirements, and return their hours."""
        requirements = await build_requirements(connection, VPD, self.settings.compliance, self.today)
        durations = Durations(requirements)
        person_ids = sorted(self.transfers)
        total_minutes = 0
        for start in range(0, len(person_ids), _PEOPLE_PER_PAGE):
            page = person_ids[start : start + _PEOPLE_PER_PAGE]
            holdings = await load_holdings(connection, VPD, page)
            individuals = await load_individuals(connection, VPD, page, details=False)
            for person in sorted(individuals, key=lambda person: person.person_id):
                in_lms = dict.fromkeys(self._list_valid_in_lms(person.person_id), self.today)
                needs = requirements.for_traits(person.traits)
                own = limit_holdings(holdings.get(person.human, []), list_limits(needs))
                transferred = self._find_transferred(person.person_id, own)
                for requirement in needs:
                    if requirement.valid_until(transferred) and not requirement.valid_until(in_lms):
                        own_minutes = durations.estimate_minutes(requirement, transferred)
                        minutes = own_minutes or self.settings.assumed_minutes
                        source = "Your own" if own_minutes else "Assumed"
                        sheets.add(HOURS, *people[person.person_id], requirement.title, minutes, source)
                        total_minutes += minutes
        return round(total_minutes / 60, 1)

    def _find_transferred(self, person_id: str, holdings: Iterable[Holding]) -> dict[str, date]:
        competences = set(self._list_competences(self.transfers[person_id]))
        expiries = latest_expiries(holdings, self.today)
        return {key: until for key, until in expiries.items() if key in competences and until >= self.today}

    def _list_valid_in_lms(self, person_id: str) -> Iterator[str]:
        valid = set()
        for certification, completion in self.lms.get_training(person_id).items():
            expiry = find_expiry(self.catalogue, certification, completion)
            if not expiry or expiry >= self.today.isoformat():
                valid.add(certification)
        return self._list_competences(valid)

    def _list_competences(self, certifications: Collection[str]) -> Iterator[str]:
        for row in self.catalogue.mapping_set.mappings:
            if row.certification in certifications:
                definition = self.catalogue.definition_for(row)
                if definition:
                    yield definition.competence_id
