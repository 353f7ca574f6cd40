"""For how long another version of a competence meets a requirement. No I/O.

Staff bring versions with longer periods from other employers, or with none. Those count only for the period of what is
required here.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

from services.competency.training.renewal.esr_expiry import ExpiryRules, expiry_from_local_period
from services.competency.training.renewal.periods import Period
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.holdings import NEVER_EXPIRES, Holding
from shared.config.mappings import MappingRow
from shared.errors import ConfigurationError

_ANY_DAY: Final = date(2001, 1, 1)
"""Periods are compared by where they end from this day, which is before any change of a period in ESR."""


@dataclass(frozen=True, slots=True)
class Limit:
    """The longest time for which one competence meets a requirement."""

    competence_id: str
    period: Period
    rules: ExpiryRules

    def shorten(self, achieved_on: date, valid_until: date) -> date:
        """Return the last day on which an achievement counts."""
        try:
            last_day = expiry_from_local_period(achieved_on, self.period, "", self.rules).day
        except ConfigurationError:  # beyond the calendar
            return valid_until
        return min(valid_until, last_day or valid_until)


Limits = tuple[Limit, ...]


def limit_holdings(holdings: Sequence[Holding], limits: Collection[Limit]) -> Sequence[Holding]:
    """Return a person's holdings, each with the expiry that counts under these limits."""
    for limit in limits:
        holdings = [_limit_holding(holding, limit) for holding in holdings]
    return holdings


def rank_strictness(limits: Limits) -> tuple[int, list[date]]:
    """Return a key that is lowest for the strictest limits on the versions of one competence."""
    return -len(limits), [_find_end(limit.period) for limit in limits]


def has_differing_versions(definitions: Mapping[str, Definition]) -> bool:
    """Whether any competence has versions with different periods. If not, nothing needs a limit."""
    families = _group_versions(definitions.values())
    return any(len(set(map(_find_longest_end, versions))) > 1 for versions in families if len(versions) > 1)


class VersionLimits:
    """Finds the limits for each way in which something can be required on a day."""

    def __init__(self, catalogue: Catalogue, day: date) -> None:
        self._catalogue = catalogue
        self._day = day
        self._versions = {
            definition.competence_id: versions
            for versions in _group_versions(catalogue.definitions.values())
            for definition in versions
        }

    def for_subject(self, competence_ids: Iterable[str]) -> Limits:
        """A subject has no period. A version without renewal lasts as long as those that the trust has mapped."""
        limits = []
        for competence_id in sorted(competence_ids):
            definition = self._catalogue.definitions[competence_id]
            if _find_longest_end(definition) == NEVER_EXPIRES and not self._catalogue.rows_for(definition):
                periods = self._list_mapped_periods(self._versions[competence_id])
                limits += self._limit_versions([definition], periods)
        return tuple(limits)

    def for_competence(self, required: Definition | None, competence_ids: Collection[str]) -> Limits:
        """A named version gives the period, unless ESR has ended it, so that nobody can take it any more."""
        if required is None or not required.is_current_on(self._day):
            return self.for_subject(competence_ids)
        others = [
            item for item in self._versions[required.competence_id] if item.competence_id != required.competence_id
        ]
        limits = self._limit_versions(others, [required.period])
        return self._add_other_levels(limits, self._versions[required.competence_id], competence_ids)

    def for_certification(self, certification: str, competence_ids: Collection[str]) -> Limits:
        """Its mappings give the period. Training in the versions that they name has that period already."""
        limits: list[Limit] = []
        versions = []
        for competence_id in competence_ids:
            periods = self._list_mapped_periods(self._versions[competence_id], certification)
            definition = self._catalogue.definitions[competence_id]
            if periods:
                versions.append(definition)
            if all(row.certification != certification for row in self._catalogue.rows_for(definition)):
                limits += self._limit_versions([definition], periods)
        return self._add_other_levels(limits, versions, competence_ids)

    def _add_other_levels(
        self, limits: Iterable[Limit], versions: Iterable[Definition], competence_ids: Collection[str]
    ) -> Limits:
        others = set(competence_ids) - {version.competence_id for version in versions}
        return tuple(sorted((*limits, *self.for_subject(others)), key=lambda limit: limit.competence_id))

    def _limit_versions(self, versions: Iterable[Definition], periods: Iterable[Period | None]) -> list[Limit]:
        """Limit those that outlast all of the periods. None stands for no renewal."""
        period = max(periods, key=_find_end, default=None)
        if period is None:
            return []
        longer = [version for version in versions if _find_longest_end(version) > _find_end(period)]
        return [Limit(version.competence_id, period, self._catalogue.counting) for version in longer]

    def _list_mapped_periods(self, versions: Iterable[Definition], certification: str = "") -> list[Period | None]:
        return [
            self._find_period(row, version)
            for version in versions
            for row in self._catalogue.rows_for(version)
            if row.covers(self._day) and certification in ("", row.certification)
        ]

    def _find_period(self, row: MappingRow, definition: Definition) -> Period | None:
        if row.has_own_period:
            return Period.parse(row.period)
        renewal = self._catalogue.renewal_for(row.certification) if row.expiry == "lms" else None
        return renewal.active if renewal else definition.period


def _limit_holding(holding: Holding, limit: Limit) -> Holding:
    if holding.competence_id != limit.competence_id:
        return holding
    expires_on = limit.shorten(holding.achieved_on, holding.expires_on or NEVER_EXPIRES)
    return Holding(holding.competence_id, holding.achieved_on, expires_on)


def _group_versions(definitions: Iterable[Definition]) -> list[list[Definition]]:
    families = defaultdict(list)
    for definition in definitions:
        families[version_family(definition)].append(definition)
    return list(families.values())


def _find_longest_end(definition: Definition) -> date:
    """Earlier training may keep a period that ESR has since shortened."""
    return max(expiry.day or NEVER_EXPIRES for expiry in definition.list_expiries(_ANY_DAY))


def _find_end(period: Period | None) -> date:
    try:
        return period.after(_ANY_DAY) if period else NEVER_EXPIRES
    except ConfigurationError:  # beyond the calendar
        return NEVER_EXPIRES
