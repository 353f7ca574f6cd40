"""Works out which competences a person holds, from the decisions on their training. No I/O.

* An ESR achievement counts for as long as ``translation.validity`` says. Achievements that the trust does not accept
  (see docs/reference/mapping.md) or that have an unreadable renewal period do not count.
* An LMS completion counts as the competences it is mapped to in the ESR direction, whether or not they are sent to ESR,
  with the mapping's expiry. So does one known only from a certification report, but an expired or assigned row with no
  expiry has lost its dates and is ignored.
* Recalled, held and rejected training does not count. Nor does a completion with a doubted basis, until ESR has it.
* A copy never counts by itself. The LMS's copy of an achievement is ignored. ESR's copy of a completion stands in for
  it only while the LMS still has the completion.
* The same competence achieved on the same day is the same training from two sources: an expiry takes precedence over
  none, and a later expiry over an earlier one.
* Of several records, the one that lasts longest counts. A record that starts later and ends sooner than another is
  omitted. One that ends on the same day, or never, stays, because a requirement may count from its start.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from datetime import date
from typing import Final

import msgspec

from services.competency.training.renewal.periods import parse_optional_day
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.decision import ONLY_FOR_A_COPY
from services.competency.training.translation.domain import Decision
from services.competency.training.translation.recall_rulings import NO_RULINGS, RECALLED, RecallRulings
from shared.events import CopyStatus

NEVER_EXPIRES: Final = date.max
"""The expiry date of training that does not expire."""

_NOT_COUNTED: Final = ("not_accepted", "taken_back", *ONLY_FOR_A_COPY, RECALLED)


class Holding(msgspec.Struct, frozen=True, order=True, gc=False):
    """A competence held from ``achieved_on`` to ``expires_on`` inclusive. None means it never expires."""

    competence_id: str
    achieved_on: date
    expires_on: date | None


def compute_holdings(
    catalogue: Catalogue, decided: Mapping[tuple[str, str], Decision], recalls: RecallRulings = NO_RULINGS
) -> list[Holding]:
    """Return a person's holdings in order, one for each competence and date that can count."""
    expiries: dict[tuple[str, date], set[date | None]] = defaultdict(set)
    for holding in _lms_holdings(decided.values(), catalogue, recalls):
        expiries[holding.competence_id, holding.achieved_on].add(holding.expires_on)
    from_lms = set(expiries)
    for decision in decided.values():
        if decision.source != "esr" or not decision.achieved_on or decision.why in _NOT_COUNTED:
            continue
        key = (decision.competence_id, date.fromisoformat(decision.achieved_on))
        if decision.provenance.is_copy and key in from_lms:
            continue
        if not (decision.valid_until or _never_expires(decision, key[1], catalogue)):
            continue
        achieved = Holding(*key, parse_optional_day(decision.valid_until))
        for holding in _apply_hold(achieved, decision.provenance.copy_status):
            expiries[holding.competence_id, holding.achieved_on].add(holding.expires_on)
    records = (Holding(competence, day, _latest_expiry(dates)) for (competence, day), dates in expiries.items())
    return _drop_redundant(sorted(records, key=lambda holding: (holding.competence_id, holding.achieved_on)))


def latest_expiries(holdings: Iterable[Holding], day: date) -> dict[str, date]:
    """Return the latest expiry of each competence achieved by ``day``, which is ``NEVER_EXPIRES`` if it has none."""
    expiries: dict[str, date] = {}
    for holding in holdings:
        if holding.achieved_on <= day:
            until = holding.expires_on or NEVER_EXPIRES
            if until >= expiries.get(holding.competence_id, until):
                expiries[holding.competence_id] = until
    return expiries


def _apply_hold(holding: Holding, status: CopyStatus | None) -> Iterator[Holding]:
    """Yield what counts of training. While a correction is held or rejected, that is the version that ends sooner."""
    if status is None:
        yield holding
    elif status.earlier_on:
        day = date.fromisoformat(status.earlier_on)
        earlier = Holding(holding.competence_id, day, parse_optional_day(status.earlier_until))
        yield min(holding, earlier, key=lambda version: version.expires_on or NEVER_EXPIRES)


def _never_expires(decision: Decision, day: date, catalogue: Catalogue) -> bool:
    """Whether a record without an expiry really never expires, rather than having an unreadable period."""
    definition = catalogue.find(decision.competence_id, decision.competence_name)
    return definition is None or catalogue.esr_expiry(definition, day).known


def _lms_holdings(decisions: Collection[Decision], catalogue: Catalogue, recalls: RecallRulings) -> Iterator[Holding]:
    completions = {
        (decision.certification, decision.provenance.day, decision.provenance.lms_expiry)
        for decision in decisions
        if decision.provenance.completion
        and not (decision.provenance.is_copy or decision.provenance.is_undated)
        and not decision.provenance.is_uncounted
    }
    # A completion that stands for several competences may have been approved as only one.
    uncounted = {
        (decision.certification, decision.provenance.day, decision.competence_id)
        for decision in decisions
        if decision.provenance.is_uncounted and decision.verdict == "to_esr"
    }
    corrections = {
        (decision.certification, decision.provenance.day, decision.competence_id): decision.provenance.copy_status
        for decision in decisions
        if decision.provenance.copy_status and decision.verdict == "to_esr"
    }
    for certification, completed_on, lms_expiry in completions:
        day = date.fromisoformat(completed_on)
        for row in catalogue.mapping_set.mappings:
            if row.certification != certification or not row.to_esr or not catalogue.carries(row, day):
                continue
            definition = catalogue.definition_for(row)
            if definition is None or (certification, completed_on, definition.competence_id) in uncounted:
                continue
            training = (certification, completed_on, definition.competence_id)
            if recalls.covers_completion(*training):
                continue
            expiry = catalogue.expiry(row, definition, day, parse_optional_day(lms_expiry))
            if expiry.known or lms_expiry:  # without ESR's period, the LMS's is the only validity that anyone can see
                until = expiry.day if expiry.known else date.fromisoformat(lms_expiry)
                yield from _apply_hold(Holding(definition.competence_id, day, until), corrections.get(training))


def _latest_expiry(expiries: Iterable[date | None]) -> date | None:
    return max([expiry for expiry in expiries if expiry is not None], default=None)


def _drop_redundant(ordered: Iterable[Holding]) -> list[Holding]:
    """Drop records that are outlasted by an earlier record of the same competence."""
    kept: list[Holding] = []
    for holding in ordered:
        is_first = not kept or kept[-1].competence_id != holding.competence_id
        if is_first or (holding.expires_on or NEVER_EXPIRES) >= (kept[-1].expires_on or NEVER_EXPIRES):
            kept.append(holding)
    return kept
