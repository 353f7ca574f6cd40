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

from services.competency.translation.catalogue import Catalogue, Definition
from services.competency.translation.certification_status import certification_statuses
from services.competency.translation.decision import (
    IGNORED_OUTCOMES,
    PARKED_OUTCOMES,
    Decision,
    PersonState,
    PreviousDecisions,
)
from services.competency.translation.to_esr import (
    NOTHING_WRITTEN,
    EsrAchievement,
    WrittenByBridge,
    decide_completion,
    deduplicate_for_esr,
)
from services.competency.translation.to_lms import Achievement, PersonContext, decide_achievement, parse_achievement
from services.competency.translation.training_records import Completion, Element, ReportRow
from shared.facts import Fact

__all__ = [
    "IGNORED_OUTCOMES",
    "PARKED_OUTCOMES",
    "Catalogue",
    "Completion",
    "Decision",
    "Definition",
    "Element",
    "PersonState",
    "ReportRow",
    "decide",
    "is_shown_in_lms",
]


def decide(
    known: PersonState | bool,
    facts: Iterable[Fact],
    catalogue: Catalogue,
    before: PreviousDecisions,
    day: date = date.min,
    brought: WrittenByBridge = NOTHING_WRITTEN,
) -> dict[tuple[str, str], Decision]:
    """Decide what each of one person's facts means.

    ``known`` is the person's state from ``people``. ``before`` holds earlier decisions by identity. An achievement that
    expired before the business ``day`` is not written to the LMS as a certification. ``brought`` lists everything the
    bridge has ever written there.
    """
    person = known if isinstance(known, PersonState) else PersonState("employee" if known else "")
    all_facts = list(facts)
    lms_facts = _parse_lms_facts(all_facts)
    statuses = certification_statuses(
        (completion for _, completion in lms_facts.completions),
        ((fact.version, row) for fact, row in lms_facts.rows),
        (completion for _, completion in lms_facts.withdrawn),
    )
    decided, in_esr = _decide_elements(all_facts, PersonContext(person, catalogue, statuses, day), before)
    completion_decisions = [
        decision
        for fact, completion in lms_facts.completions
        for decision in decide_completion(person, fact, completion, catalogue, in_esr, before, brought)
    ]
    completion_decisions = deduplicate_for_esr(
        completion_decisions, before, catalogue.mapping_set.dates.same_within_days
    )
    return {
        decision.identity: decision
        for decision in (*decided, *completion_decisions, *map(_withdrawn_decision, lms_facts.withdrawn))
    }


def is_shown_in_lms(facts: Iterable[Fact], decision: Decision, same_within_days: int) -> bool:
    """Whether the LMS has ever reported the completion that a decision wrote, or a newer one."""
    lms_facts = _parse_lms_facts(facts)
    days = [
        completion.day
        for _, completion in (*lms_facts.completions, *lms_facts.withdrawn)
        if completion.certification_idnumber == decision.certification
    ]
    return max(days, default=date.min) >= date.fromisoformat(decision.achieved_on) - timedelta(days=same_within_days)


@dataclass(frozen=True, slots=True)
class _LmsFacts:
    """One person's LMS records, each paired with its fact."""

    completions: list[tuple[Fact, Completion]] = field(default_factory=list)
    withdrawn: list[tuple[Fact, Completion]] = field(default_factory=list)
    rows: list[tuple[Fact, ReportRow]] = field(default_factory=list)


def _parse_lms_facts(facts: Iterable[Fact]) -> _LmsFacts:
    """Parse the LMS facts. A report row counts as a completion unless a completion file already has it."""
    lms_facts = _LmsFacts()
    for fact in facts:
        if fact.entity == "completion":
            completion = msgspec.convert(fact.data, Completion)
            (lms_facts.withdrawn if completion.withdrawn else lms_facts.completions).append((fact, completion))
        elif fact.entity == "certification":
            lms_facts.rows.append((fact, msgspec.convert(fact.data, ReportRow)))
    known = {completion.key for _, completion in (*lms_facts.completions, *lms_facts.withdrawn)}
    lms_facts.completions.extend(_report_only_completions(lms_facts.rows, known))
    return lms_facts


def _withdrawn_decision(entry: tuple[Fact, Completion]) -> Decision:
    fact, completion = entry
    certification = completion.certification_idnumber
    return Decision("lms", completion.key, "withdrawn", fact.version, certification=certification)


def _report_only_completions(
    rows: Iterable[tuple[Fact, ReportRow]], known_keys: set[str]
) -> list[tuple[Fact, Completion]]:
    """Return the completions found only in reports. The same completion may also arrive in a file."""
    completions: dict[str, tuple[Fact, Completion]] = {}
    for fact, row in sorted(rows, key=lambda pair: pair[0].version.order):
        completion = row.completion
        if completion is not None and completion.has_day and completion.key not in known_keys:
            completions[completion.key] = (fact, completion)
    return list(completions.values())


def _decide_elements(
    facts: Iterable[Fact], context: PersonContext, before: PreviousDecisions
) -> tuple[list[Decision], Mapping[str, list[EsrAchievement]]]:
    """Return the decisions on ESR's elements, and ESR's records of each competence."""
    decided: list[Decision] = []
    achieved: list[Achievement] = []
    in_esr: dict[str, list[EsrAchievement]] = defaultdict(list)
    newest: dict[str, date] = {}
    for fact in facts:
        if fact.entity != "competency_element":
            continue
        parsed = parse_achievement(fact, msgspec.convert(fact.data, Element), context)
        if isinstance(parsed, Decision):
            decided.append(parsed)
            continue
        achieved.append(parsed)
        if not context.is_plausible_date(parsed.day):
            continue
        in_esr[parsed.definition.competence_id].append(EsrAchievement(parsed.day, parsed.expiry.day))
        for certification in parsed.accepted:
            newest[certification] = max(newest.get(certification, parsed.day), parsed.day)
    previous = _group_by_element(before)
    for item in achieved:
        element = item.element.competency_element_id
        decided += decide_achievement(item, context, newest, previous.get(element, {}))
    return decided, in_esr


def _group_by_element(before: PreviousDecisions) -> dict[str, dict[str, Decision]]:
    """Group earlier achievement decisions by competency element and key (one key per certification)."""
    grouped: dict[str, dict[str, Decision]] = defaultdict(dict)
    for (source, key), decision in before.items():
        if source == "esr":
            grouped[key.partition("|")[0]][key] = decision
    return grouped
