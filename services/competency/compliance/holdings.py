"""Works out which competences a person holds, from ESR and LMS facts. No I/O here.

* An ESR achievement counts from the date achieved to its *Date To*. Without one, the renewal period of the competence's
  definition applies; without that, it never expires. Achievements that the trust does not accept (see docs/mapping.md)
  or that have an unreadable renewal period do not count.
* An LMS completion counts as the competences it is mapped to in the ESR direction, whether or not they are sent to ESR,
  with the mapping's expiry. So does one known only from a certification report, but an expired or assigned row with no
  expiry has lost its dates and is ignored. A completion that the LMS has withdrawn does not count, and neither does
  ESR's copy of it.
* The same competence achieved on the same day is the same training from two sources: an expiry takes precedence over
  none, and a later expiry over an earlier one.
* Of several records, the one that lasts longest counts. A record that neither starts earlier nor lasts longer than
  another never counts on any day, and is omitted.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from datetime import date

import msgspec

from services.competency.domain import Completion, Decision, ReportRow
from services.competency.translation.catalogue import Catalogue
from shared.facts import Fact


class Holding(msgspec.Struct, frozen=True, order=True, gc=False):
    """A competence held from ``achieved_on`` to ``expires_on`` inclusive. None means it never expires."""

    competence_id: str
    achieved_on: date
    expires_on: date | None


def compute_holdings(
    facts: Iterable[Fact], catalogue: Catalogue, decided: Mapping[tuple[str, str], Decision]
) -> list[Holding]:
    """Return a person's holdings in order, one for each competence and date that can count.

    ``facts`` are the person's live facts and ``decided`` is the result of ``decide`` for them.
    """
    expiries: dict[tuple[str, date], set[date | None]] = defaultdict(set)
    for holding in (*_esr_holdings(decided.values(), catalogue), *_lms_holdings(facts, catalogue)):
        expiries[holding.competence_id, holding.achieved_on].add(holding.expires_on)
    records = (Holding(competence, day, _latest_expiry(dates)) for (competence, day), dates in expiries.items())
    return _drop_redundant(sorted(records, key=lambda holding: (holding.competence_id, holding.achieved_on)))


def _esr_holdings(decisions: Iterable[Decision], catalogue: Catalogue) -> Iterator[Holding]:
    for decision in decisions:
        if decision.source == "esr" and decision.achieved_on and decision.why not in ("not_accepted", "taken_back"):
            day = date.fromisoformat(decision.achieved_on)
            if decision.expires_on:
                yield Holding(decision.competence_id, day, date.fromisoformat(decision.expires_on))
            elif _never_expires(decision, day, catalogue):
                yield Holding(decision.competence_id, day, None)


def _never_expires(decision: Decision, day: date, catalogue: Catalogue) -> bool:
    """Whether a record without an expiry really never expires, rather than having an unreadable period."""
    definition = catalogue.find(decision.competence_id, decision.competence_name)
    return definition is None or catalogue.esr_expiry(definition, day).known


def _lms_holdings(facts: Iterable[Fact], catalogue: Catalogue) -> Iterator[Holding]:
    completions = [candidate for candidate in map(_parse_completion, facts) if candidate is not None]
    withdrawn_keys = {candidate.key for candidate in completions if candidate.withdrawn}
    for completion in completions:
        if completion.key in withdrawn_keys or not completion.has_day:
            continue
        certification, day = completion.certification_idnumber, completion.day
        for row in catalogue.mapping_set.mappings:
            definition = catalogue.definition_for(row)
            if definition and row.certification == certification and row.to_esr and row.covers(day):
                expiry = catalogue.expiry(row, definition, day, completion.expires_on)
                if expiry.known:
                    yield Holding(definition.competence_id, day, expiry.day)


def _parse_completion(fact: Fact) -> Completion | None:
    if fact.entity == "completion":
        return msgspec.convert(fact.data, Completion)
    if fact.entity != "certification":
        return None
    row = msgspec.convert(fact.data, ReportRow)
    dates_missing = row.status in ("assigned", "expired") and row.expires_on is None
    return None if dates_missing else row.completion


def _latest_expiry(expiries: Iterable[date | None]) -> date | None:
    return max([expiry for expiry in expiries if expiry is not None], default=None)


def _drop_redundant(ordered: Iterable[Holding]) -> list[Holding]:
    """Drop records that are outlasted by an earlier record of the same competence."""
    kept: list[Holding] = []
    for holding in ordered:
        last = kept[-1] if kept and kept[-1].competence_id == holding.competence_id else None
        if last is None or _outlasts(holding, last):
            kept.append(holding)
    return kept


def _outlasts(holding: Holding, other: Holding) -> bool:
    if other.expires_on is None:
        return False
    return holding.expires_on is None or holding.expires_on > other.expires_on
