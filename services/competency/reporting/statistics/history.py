"""Counts the valid requirements on several days in one pass over the training records."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from functools import cache
from itertools import accumulate
from typing import NamedTuple

from services.competency.reporting.requirements.requirements import Requirement, list_limits
from services.competency.reporting.requirements.versions import limit_holdings
from services.competency.reporting.statistics.scope import Member, find_exclusion
from services.competency.training.translation.holdings import NEVER_EXPIRES, Holding, latest_expiries
from shared.config.compliance import ComplianceSettings


class DayCount(NamedTuple):
    """The requirements on one day."""

    required: int
    valid: int


def count_days(
    members: Iterable[Member],
    holdings: Mapping[str, Sequence[Holding]],
    settings: ComplianceSettings,
    days: Sequence[date],
) -> list[DayCount]:
    """Return the counts for ``days``, which are in order. A person counts from their hire date or the end of grace.

    Evaluating every requirement on every day would take seconds. A requirement changes only when training is added, so
    it is evaluated then, and adds one to the range of days that it is valid for.
    """
    required_changes, valid_changes = [0] * (len(days) + 1), [0] * (len(days) + 1)
    index_competences, find_limits = cache(_index_competences), cache(list_limits)
    for member in members:
        first = _find_first_day(member, settings, days)
        if first == len(days):
            continue
        required_changes[first] += len(member.needs)
        records = limit_holdings(holdings.get(member.individual.human, ()), find_limits(member.needs))
        expiries = latest_expiries(records, days[first])
        # Each requirement is valid up to the day before its end.
        ends = {need: _find_end(need, expiries, days, first) for need in member.needs}
        valid_changes[first] += len(ends)
        affected = index_competences(member.needs)
        for record in sorted((item for item in records if item.achieved_on > days[first]), key=_get_achieved_on):
            start, until = bisect_left(days, record.achieved_on), record.expires_on or NEVER_EXPIRES
            expiries[record.competence_id] = max(until, expiries.get(record.competence_id, until))
            for need in affected.get(record.competence_id, ()):
                if ends[need] < start:  # it had lapsed
                    valid_changes[ends[need]] -= 1
                    valid_changes[start] += 1
                ends[need] = _find_end(need, expiries, days, start)
        for end in ends.values():
            valid_changes[end] -= 1
    return list(map(DayCount, accumulate(required_changes[:-1]), accumulate(valid_changes[:-1])))


def _find_first_day(member: Member, settings: ComplianceSettings, days: Sequence[date]) -> int:
    first = bisect_left(days, member.individual.starts_on or date.min)
    while first < len(days) and find_exclusion(member.individual, settings, days[first]):
        first += 1
    return first


def _find_end(need: Requirement, expiries: Mapping[str, date], days: Sequence[date], start: int) -> int:
    """Return the index of the first day from ``start`` on which a requirement is not valid."""
    until = need.valid_until(expiries)
    return bisect_right(days, until, start) if until else start


def _index_competences(needs: Iterable[Requirement]) -> dict[str, list[Requirement]]:
    affected: dict[str, list[Requirement]] = {}
    for need in needs:
        for competence in need.competence_ids:
            affected.setdefault(competence, []).append(need)
    return affected


def _get_achieved_on(holding: Holding) -> date:
    return holding.achieved_on
