"""Derives the meaning of each achievement and LMS completion from all of a person's facts. No I/O.

ESR achievements become LMS certifications if the trust maps the competence, and evidence otherwise. LMS completions
become ESR competences. Nothing is echoed: ESR's records are not sent back to ESR, and ESR's copies of our completions
are not written to the LMS again. A later fact that mirrors a published decision does not withdraw it.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date, timedelta

import msgspec

from services.competency.meaning.catalogue import Catalogue, Definition
from services.competency.meaning.decision import IGNORED, PARKED, Before, Decision, Known
from services.competency.meaning.learning import Completion, Element, ReportRow
from services.competency.meaning.standing import standings
from services.competency.meaning.towards_esr import (
    NOTHING_BROUGHT,
    Brought,
    InEsr,
    decide_completion,
    tell_once,
)
from services.competency.meaning.towards_lms import Achievement, Surroundings, achievement, decide_achievement
from shared.facts import Fact

__all__ = [
    "IGNORED", "PARKED", "Catalogue", "Completion", "Decision", "Definition", "Element", "Known", "ReportRow", "decide",
    "shown",
]  # fmt: skip


def decide(
    known: Known | bool,
    facts: Iterable[Fact],
    catalogue: Catalogue,
    before: Before,
    day: date = date.min,
    brought: Brought = NOTHING_BROUGHT,
) -> dict[tuple[str, str], Decision]:
    """Decide what each of one person's facts means.

    ``known`` is the person's state from ``people``. ``before`` holds earlier decisions by identity. An achievement that
    expired before the business ``day`` is not written to the LMS as a certification. ``brought`` lists everything the
    bridge has ever written there.
    """
    person = known if isinstance(known, Known) else Known("employee" if known else "")
    said = list(facts)
    learnt = _of_lms(said)
    stands = standings(
        (one for _, one in learnt.completions),
        ((fact.version, row) for fact, row in learnt.rows),
        (one for _, one in learnt.taken_back),
    )
    decided, held = _of_elements(said, Surroundings(person, catalogue, stands, day), before)
    told = [
        decision
        for fact, completion in learnt.completions
        for decision in decide_completion(person, fact, completion, catalogue, held, before, brought)
    ]
    told = tell_once(told, before, catalogue.said.dates.same_within_days)
    return {one.identity: one for one in (*decided, *told, *map(_withdrawn, learnt.taken_back))}


def shown(facts: Iterable[Fact], decision: Decision, same_within_days: int) -> bool:
    """Whether the LMS has ever reported the completion that a decision wrote, or a newer one."""
    learnt = _of_lms(facts)
    days = [
        completion.day
        for _, completion in (*learnt.completions, *learnt.taken_back)
        if completion.certification_idnumber == decision.certification
    ]
    return max(days, default=date.min) >= date.fromisoformat(decision.achieved_on) - timedelta(days=same_within_days)


@dataclass(frozen=True, slots=True)
class _Learnt:
    """One person's LMS records, each paired with its fact."""

    completions: list[tuple[Fact, Completion]] = field(default_factory=list)
    taken_back: list[tuple[Fact, Completion]] = field(default_factory=list)
    rows: list[tuple[Fact, ReportRow]] = field(default_factory=list)


def _of_lms(facts: Iterable[Fact]) -> _Learnt:
    """Parse the LMS facts. A report row counts as a completion unless a completion file already has it."""
    learnt = _Learnt()
    for fact in facts:
        if fact.entity == "completion":
            completion = msgspec.convert(fact.data, Completion)
            (learnt.taken_back if completion.withdrawn else learnt.completions).append((fact, completion))
        elif fact.entity == "certification":
            learnt.rows.append((fact, msgspec.convert(fact.data, ReportRow)))
    known = {completion.key for _, completion in (*learnt.completions, *learnt.taken_back)}
    learnt.completions.extend(_of_reports(learnt.rows, known))
    return learnt


def _withdrawn(said: tuple[Fact, Completion]) -> Decision:
    fact, completion = said
    certification = completion.certification_idnumber
    return Decision("lms", completion.key, "withdrawn", fact.version, certification=certification)


def _of_reports(rows: Iterable[tuple[Fact, ReportRow]], told: set[str]) -> list[tuple[Fact, Completion]]:
    """Return the completions found only in reports. The same completion may also arrive in a file."""
    found: dict[str, tuple[Fact, Completion]] = {}
    for fact, row in sorted(rows, key=lambda one: one[0].version.order):
        completion = row.completion
        if completion is not None and completion.has_day and completion.key not in told:
            found[completion.key] = (fact, completion)
    return list(found.values())


def _of_elements(
    facts: Iterable[Fact], around: Surroundings, before: Before
) -> tuple[list[Decision], Mapping[str, list[InEsr]]]:
    """Return the decisions on ESR's elements, and ESR's records of each competence."""
    decided: list[Decision] = []
    achieved: list[Achievement] = []
    held: dict[str, list[InEsr]] = defaultdict(list)
    newest: dict[str, date] = {}
    for fact in facts:
        if fact.entity != "competency_element":
            continue
        read = achievement(fact, msgspec.convert(fact.data, Element), around)
        if isinstance(read, Decision):
            decided.append(read)
            continue
        achieved.append(read)
        if not around.has_come(read.day):
            continue
        held[read.definition.competence_id].append(InEsr(read.day, read.expiry.day))
        for one in read.accepted:
            newest[one] = max(newest.get(one, read.day), read.day)
    said = _by_element(before)
    for one_of in achieved:
        element = one_of.element.competency_element_id
        decided += decide_achievement(one_of, around, newest, said.get(element, {}))
    return decided, held


def _by_element(before: Before) -> dict[str, dict[str, Decision]]:
    """Group earlier achievement decisions by competency element and key (one key per certification)."""
    found: dict[str, dict[str, Decision]] = defaultdict(dict)
    for (source, key), said in before.items():
        if source == "esr":
            found[key.partition("|")[0]][key] = said
    return found
