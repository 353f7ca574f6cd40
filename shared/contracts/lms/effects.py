"""What a change of the rules would do to the LMS and to ESR. Every preview has this form and these words."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Annotated, Final, Literal, NamedTuple, Self, get_args

from pydantic import Field

from shared.common.counts import format_count
from shared.contracts.base import TRUST, RequestModel, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.personal import PERSONAL
from shared.formats.cstf import format_competence_name

Destination = Literal["to-lms", "evidence", "to-esr", "accounts"]
"""The LMS's certifications, its evidence, ESR's records, and the LMS's accounts."""

Result = Literal["gain", "lose", "corrected", "held", "by_hand", "unsent"]
"""``by_hand``: someone must change the record there. ``unsent``: the person has no account, or ESR takes none."""

RESULTS: Final[tuple[Result, ...]] = get_args(Result)


class Effect(NamedTuple):
    """One thing that would happen to one person."""

    direction: Destination
    result: Result
    person_id: str
    competence: str = ""
    certification: str = ""
    competence_id: str = ""


class UnpublishedEvents(RequestModel):
    """The events that a change would publish, each as its type and its JSON."""

    events: list[tuple[str, str]] = Field(fail_fast=True)


class FoundEffects(ResponseModel):
    """What those events would do."""

    effects: list[Effect]


MAX_EVENTS_BYTES: Final = 64 * 1024 * 1024
"""The events of everyone whose records are linked come in one request."""

TRY_EVENTS: Final = Operation(
    "outbound", "POST", f"{TRUST}/effects", UnpublishedEvents, FoundEffects, max_body_bytes=MAX_EVENTS_BYTES
)


class AffectedPeople(ResponseModel):
    """A count of affected people, with examples."""

    people: int
    person_ids: Annotated[list[str], PERSONAL] = Field(default_factory=list)


_Affected = Annotated[AffectedPeople, Field(default_factory=lambda: AffectedPeople(people=0))]


class PreviewTotals(ResponseModel):
    """The number of people with each result in one direction."""

    gain: int
    lose: int
    corrected: int = 0
    held: int = 0
    by_hand: int = 0
    unsent: int = 0


class PreviewChange(ResponseModel):
    """The people with each result for one competence and certification, or for accounts."""

    direction: Destination
    competence_id: str
    competence: str
    certification: str
    gain: AffectedPeople
    lose: AffectedPeople
    corrected: _Affected
    held: _Affected
    by_hand: _Affected
    unsent: _Affected

    def describe(self, *, with_people: bool = False) -> Iterator[str]:
        """Yield a sentence for each result."""
        subject = ", ".join(filter(None, (format_competence_name(self.competence), self.certification)))
        for result in RESULTS:
            affected: AffectedPeople = getattr(self, result)
            if affected.people:
                sentence = _describe_result(self.direction, result, affected.people)
                if with_people and affected.person_ids:
                    sentence += f" They include {', '.join(affected.person_ids)}."
                yield f"{subject}: {sentence}" if subject else sentence


class Effects(ResponseModel):
    """What the LMS and ESR would receive. ``people`` counts each person once, and is keyed by direction."""

    people: dict[Destination, PreviewTotals]
    changes: list[PreviewChange]
    notes: list[str] = Field(default_factory=list, description="What else to know before approving. They name nobody.")

    @classmethod
    def count(cls, effects: Iterable[Effect], limit: int) -> Self:
        """Add up some effects, with up to ``limit`` person IDs for each result."""
        by_subject: dict[tuple[str, str, str, str], dict[Result, set[str]]] = defaultdict(lambda: defaultdict(set))
        by_direction: dict[Destination, dict[Result, set[str]]] = {
            name: defaultdict(set) for name in get_args(Destination)
        }
        for effect in effects:
            subject = (effect.direction, effect.competence_id, effect.competence, effect.certification)
            by_subject[subject][effect.result].add(effect.person_id)
            by_direction[effect.direction][effect.result].add(effect.person_id)
        changes = []
        for (direction, competence_id, competence, certification), people in sorted(by_subject.items()):
            results = {
                result: AffectedPeople(people=len(people[result]), person_ids=sorted(people[result])[:limit])
                for result in RESULTS
            }
            names = {"competence_id": competence_id, "competence": competence, "certification": certification}
            changes.append(PreviewChange.model_validate({"direction": direction, **names, **results}))
        totals = {
            direction: PreviewTotals.model_validate({result: len(people[result]) for result in RESULTS})
            for direction, people in by_direction.items()
        }
        return cls(people=totals, changes=changes)

    def summarise(self) -> list[str]:
        """Return a sentence for each total."""
        sentences = [
            _describe_result(direction, result, getattr(totals, result))
            for direction, totals in self.people.items()
            for result in RESULTS
            if getattr(totals, result)
        ]
        return sentences or [NO_EFFECT]

    def describe(self) -> list[str]:
        """Return a sentence for each result of each change, and then the notes."""
        sentences = [sentence for change in self.changes for sentence in change.describe()]
        return [*(sentences or [NO_EFFECT]), *self.notes]


NO_EFFECT: Final = "Nothing changes in the LMS or in ESR today."
PLAN_NOTE: Final = "The trust is in plan mode, so these changes join its plan, and are made when that is approved."

_SENTENCES: Final[dict[tuple[str, Result], str]] = {
    ("to-lms", "gain"): "The LMS gets a certification for {people}.",
    ("to-lms", "lose"): "A certification is taken out of the LMS for {people}.",
    ("to-lms", "corrected"): "A certification is corrected in the LMS for {people}.",
    ("to-lms", "held"): "A change of a certification stays held or rejected for {people}.",
    ("to-lms", "by_hand"): "A certification must be taken out of the LMS by hand for {people}.",
    ("to-lms", "unsent"): "No certification is written for {people} without an account.",
    ("evidence", "gain"): "The LMS gets evidence, which certifies nobody, for {people}.",
    ("evidence", "lose"): "Evidence is taken out of the LMS for {people}.",
    ("evidence", "corrected"): "Evidence is corrected in the LMS for {people}.",
    ("evidence", "held"): "A change of evidence stays held or rejected for {people}.",
    ("evidence", "by_hand"): "Evidence must be taken out of the LMS by hand for {people}.",
    ("evidence", "unsent"): "No evidence is written for {people} without an account.",
    ("to-esr", "gain"): "ESR is sent a new record for {people}.",
    ("to-esr", "lose"): "A record is withdrawn from ESR for {people}.",
    ("to-esr", "corrected"): "ESR is sent a correction of a record for {people}.",
    ("to-esr", "held"): "A record for ESR needs an approval of its own, or was rejected, for {people}.",
    ("to-esr", "by_hand"): "ESR's administrator must change a record, from the worklist, for {people}.",
    ("to-esr", "unsent"): "A record is not sent to ESR for {people}, such as leavers or those with newer training.",
    ("accounts", "gain"): "An account is created, linked or opened again for {people}.",
    ("accounts", "lose"): "The account is suspended for {people}.",
    ("accounts", "held"): "The suspension of the account stays held or rejected for {people}.",
}


def _describe_result(direction: str, result: Result, people: int) -> str:
    return _SENTENCES[direction, result].format(people=format_count(people, "person", "people"))
