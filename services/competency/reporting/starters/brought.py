"""Works out what training a starter brings, whether it counts, and whether it was repeated. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from datetime import date
from typing import Final

import msgspec

from services.competency.reporting.requirements.versions import Limit
from services.competency.training.translation.catalogue import Definition, version_family
from services.competency.training.translation.decision import ONLY_FOR_A_COPY, Decision
from services.competency.training.translation.holdings import NEVER_EXPIRES, Holding
from services.competency.training.translation.recall_rulings import RECALLED
from shared.contracts.reporting.starters import INDUCTION_DAYS, RENEWAL_DAYS, TrainingResult

_BEST_FIRST: Final[tuple[TrainingResult, ...]] = ("accepted", "not_accepted", "undated", "expired")
_NOT_TRAINING: Final = ("removed", "withdrawn", "requirement", "parked_person", "parked_competence")

Family = tuple[str, ...]
"""What all versions of a competence share."""


class Brought(msgspec.Struct, gc=False):
    """An achievement from before the first day. ``accepted`` means that it is also valid on that day."""

    competence_id: str
    name: str
    achieved_on: date
    valid_until: date
    result: TrainingResult
    repeated_on: date | None = None


class TransferReader:
    """Reads starters' training with a trust's competence definitions."""

    def __init__(self, definitions: Mapping[str, Definition], today: date) -> None:
        self._families = {key: version_family(definition) for key, definition in definitions.items()}
        self._today = today

    def list_brought(
        self, decisions: Collection[Decision], holdings: Sequence[Holding], day: date, limits: Collection[Limit]
    ) -> list[Brought]:
        """Return the best record of each competence that ESR has from before ``day``.

        What an applicant completes in this trust's LMS is not brought, although ESR has a copy.
        """
        first_day = day.isoformat()
        best: dict[Family, Brought] = {}
        own = []
        for decision in decisions:
            if not decision.achieved_on or decision.verdict in _NOT_TRAINING:
                continue
            if decision.why in ("taken_back", *ONLY_FOR_A_COPY, RECALLED) or decision.provenance.hold:
                continue
            is_local = decision.source == "lms" or decision.verdict == "mirror" or decision.provenance.is_copy
            if decision.achieved_on >= first_day or (is_local and not decision.provenance.shared_from):
                own.append((decision.competence_id, date.fromisoformat(decision.achieved_on)))
            elif decision.source == "esr":
                item, family = _judge(decision, holdings, day, limits), self.find_family(decision.competence_id)
                if family not in best or _rank(item) > _rank(best[family]):
                    best[family] = item
        # Completions that the LMS never sends to ESR are only among the holdings.
        own += [(holding.competence_id, holding.achieved_on) for holding in holdings if holding.achieved_on >= day]
        for competence_id, done_on in own:
            earlier = best.get(self.find_family(competence_id))
            if earlier is not None and self._is_repeat(earlier, done_on, day):
                earlier.repeated_on = min(done_on, earlier.repeated_on or done_on)
        return list(best.values())

    def find_family(self, competence_id: str) -> Family:
        """Return what all versions of a competence share. For the CSTF, the first part is the subject."""
        return self._families.get(competence_id) or (competence_id,)

    def _is_repeat(self, earlier: Brought, done_on: date, day: date) -> bool:
        return (
            earlier.result == "accepted"
            and earlier.achieved_on < done_on <= self._today
            and abs((done_on - day).days) <= INDUCTION_DAYS
            and (earlier.valid_until - done_on).days > RENEWAL_DAYS
        )


def _judge(decision: Decision, holdings: Sequence[Holding], day: date, limits: Collection[Limit]) -> Brought:
    achieved_on, until = date.fromisoformat(decision.achieved_on), decision.valid_until
    valid_until = date.fromisoformat(until) if until else NEVER_EXPIRES
    for limit in limits:
        if limit.competence_id == decision.competence_id:
            valid_until = limit.shorten(achieved_on, valid_until)
    result: TrainingResult = "accepted"
    if valid_until < day:
        result = "expired"
    elif decision.why == "not_accepted":
        result = "not_accepted"
    elif not until and not any(
        held.competence_id == decision.competence_id and held.expires_on is None for held in holdings
    ):
        result = "undated"
    return Brought(decision.competence_id, decision.competence_name, achieved_on, valid_until, result)


def _rank(item: Brought) -> tuple[int, date, date]:
    return (-_BEST_FIRST.index(item.result), item.valid_until, item.achieved_on)
