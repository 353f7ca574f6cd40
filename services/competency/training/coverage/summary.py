"""Builds a person's coverage: what becomes of the training that their decisions do not simply carry across."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date
from typing import Final

from msgspec.structs import replace

from services.competency.training.coverage.gaps import Findings, explain_unsent, find_gaps
from services.competency.training.coverage.learning import Assignments, describe_as_facts, read_assignments
from services.competency.training.coverage.presumption import Presumption
from services.competency.training.translation.acceptance import PersonState
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.decision import ONLY_FOR_A_COPY, Decision
from services.competency.training.translation.recall_rulings import RECALLED
from services.competency.training.translation.unsettled import PART_RULES, is_entry_key
from shared.events.fates import FateRule, FormerKey, TrainingCoverage, UncopiedAchievement, UnsentPass
from shared.facts import Fact

Decide = Callable[[Sequence[Fact], Catalogue], Mapping[tuple[str, str], Decision]]
"""Decides again for the same person, with other facts and mappings."""

_RULES_BY_WHY: Final = {
    RECALLED: FateRule.RECALLED,
    "not_accepted": FateRule.NOT_ACCEPTED,
    "not_assigned": FateRule.NOT_ASSIGNED,
    "run_out": FateRule.TOO_OLD,
    "window_open": FateRule.TOO_OLD,
    "taken_back": FateRule.REMOVED,
    "ended": FateRule.REMOVED,
    "newer_in_lms": FateRule.NEWER,
    "newer_in_esr": FateRule.NEWER,
    "kept_by_lms": FateRule.NEWER,
}

_RULES_BY_PRESUMED_VERDICT: Final = {"mirror": FateRule.NEWER, "certification": FateRule.NOT_ASSIGNED}
"""For an unmapped achievement that nobody would repeat."""


def build_coverage(
    person: PersonState, facts: Sequence[Fact], decided: Collection[Decision], presumption: Presumption, decide: Decide
) -> TrainingCoverage:
    """Return the coverage of a person whose ``decided`` follow from ``facts``."""
    catalogue = presumption.catalogue
    facts = [*facts, *describe_as_facts(person.unmappable, catalogue)]
    passes = _list_unsent_passes(facts, decided)
    assignments = read_assignments(facts)
    findings = find_gaps(
        person,
        passes,
        decided,
        assignments,
        presumption,
        lambda presumed: decide(facts, presumed).values(),
    )
    by_element = _group_achievements(decided)
    presumed = _group_achievements(findings.presumed)
    achievements = [
        _describe_achievement(element_id, own, presumed.get(element_id, ()), findings, presumption)
        for element_id, own in by_element.items()
    ]
    achievements += _describe_parked(facts, decided, presumption.day)
    deleted = _list_deleted(decided, presumption)
    passed = {certification for certification, _ in passes}
    passed |= {decision.certification for decision in decided if decision.source == "lms"}
    return TrainingCoverage(
        gaps=tuple(sorted(findings.gaps)),
        passes=tuple(sorted(_describe_passes(passes, findings, catalogue))),
        achievements=tuple(sorted(filter(None, achievements))),
        deleted=tuple(sorted(deleted)),
        unnumbered=tuple(sorted(deleted & presumption.unnumbered)),
        parallel=tuple(sorted(_list_parallel(by_element.values(), assignments, catalogue))),
        former_keys=tuple(sorted(_pair_former_keys(passed, catalogue))),
    )


def update_local_passes(person: PersonState, presumption: Presumption) -> TrainingCoverage | None:
    """Return the coverage after a change of the person's unmappable work, or None if that needs their decisions."""
    facts = describe_as_facts(person.unmappable, presumption.catalogue)
    if person.coverage.gaps or not facts or any(fact.key in presumption.entries for fact in facts):
        return None
    keys = [*(fact.key for fact in facts), *(item.certification for item in person.coverage.passes)]
    if not all(map(is_entry_key, keys)):  # a pass under a certification's own key may have a decision
        return None
    unsent = _list_unsent_passes(facts, ())
    passes = _describe_passes(unsent, Findings(), presumption.catalogue)
    former_keys = [pair for pair in person.coverage.former_keys if not is_entry_key(pair.present)]
    former_keys += _pair_former_keys({key for key, _ in unsent}, presumption.catalogue)
    return replace(person.coverage, passes=tuple(sorted(passes)), former_keys=tuple(sorted(former_keys)))


def _pair_former_keys(keys: Iterable[str], catalogue: Catalogue) -> list[FormerKey]:
    return [FormerKey(key, former) for key in keys for former in catalogue.list_former_keys(key)]


def _list_unsent_passes(facts: Iterable[Fact], decided: Iterable[Decision]) -> dict[tuple[str, str], Decision | None]:
    """Return the passes that go to ESR as no competence, by certification and day. Unmappable ones have no decision."""
    passes: dict[tuple[str, str], Decision | None] = {}
    published = set()
    for decision in decided:
        if decision.source != "lms" or not decision.provenance.completion or decision.provenance.is_copy:
            continue
        key = (decision.certification, decision.provenance.day)
        if decision.verdict in ("unmapped", "not_for_esr"):
            passes[key] = decision
        else:
            published.add(key)
    for fact in facts:
        if not fact.owner and "completed_at" in fact.data:
            passes[fact.key, fact.data["completed_at"][:10]] = None
    return {key: decision for key, decision in passes.items() if key not in published}


def _describe_passes(
    passes: Mapping[tuple[str, str], Decision | None], findings: Findings, catalogue: Catalogue
) -> Iterable[UnsentPass]:
    for (certification, day), decision in passes.items():
        rule = findings.pass_rules.get((certification, day)) or _choose_pass_rule(certification, decision, catalogue)
        if rule is not FateRule.LOCAL or decision is None:  # outbound knows of the others, and they are most
            yield UnsentPass(certification, day, rule.value)


def _choose_pass_rule(certification: str, decision: Decision | None, catalogue: Catalogue) -> FateRule:
    if decision and decision.verdict == "not_for_esr":
        return explain_unsent(decision, catalogue)
    if decision is None and (rule := PART_RULES.get(certification.partition(":")[0])):
        return rule
    if certification in catalogue.mapping_set.not_for_esr:
        return FateRule.DECLARED
    if catalogue.list_rows(certification):
        return FateRule.MAPPING_DATES
    return FateRule.LOCAL if catalogue.mapping_set.mappings else FateRule.UNKNOWN


def _group_achievements(decided: Iterable[Decision]) -> dict[str, list[Decision]]:
    by_element = defaultdict(list)
    for decision in decided:
        if decision.source == "esr" and decision.achieved_on and decision.why not in ONLY_FOR_A_COPY:
            by_element[decision.key.partition("|")[0]].append(decision)
    return by_element


def _describe_achievement(
    element_id: str,
    own: Sequence[Decision],
    presumed: Sequence[Decision],
    findings: Findings,
    presumption: Presumption,
) -> UncopiedAchievement | None:
    """Return None for one that has expired, is outside ESR's subjects, or is published as a certification."""
    catalogue = presumption.catalogue
    kept = [decision for decision in own if not _is_deleted(decision.certification, presumption)]
    first = min(kept or own, key=lambda decision: (decision.verdict != "certification", decision.verdict != "mirror"))
    definition = catalogue.definitions.get(first.competence_id)
    if "" < first.valid_until < presumption.day.isoformat() or definition is None:
        return None
    if definition.skill is None and not catalogue.rows_for(definition):
        return None
    if element_id in findings.repeated:
        rule = FateRule.FOLLOWS_LMS
    elif not kept:
        rule = FateRule.UNKNOWN if first.certification in presumption.deleted else FateRule.NOT_TAUGHT
    elif first.verdict == "certification":
        return None
    elif first.why == "unmapped":
        rule = _choose_unmapped_rule(first, presumed, catalogue)
    elif first.verdict == "mirror" and not first.why:
        rule = FateRule.FOLLOWS_LMS if first.certification else FateRule.FROM_LMS
    else:
        rule = _RULES_BY_WHY.get(first.why, FateRule.UNKNOWN)
    certification = findings.repeated.get(element_id, first.certification) if rule is FateRule.FOLLOWS_LMS else ""
    return UncopiedAchievement(element_id, first.achieved_on, first.valid_until, rule.value, certification)


def _describe_parked(facts: Iterable[Fact], decided: Iterable[Decision], day: date) -> Iterator[UncopiedAchievement]:
    """Yield the achievements that wait for a definition, and have not ended. Their decisions have no dates."""
    parked = [item for item in decided if item.source == "esr" and item.verdict == "parked_competence"]
    if not parked:
        return
    # A renamed competence's achievement keeps its first key, so only the line identifies its fact.
    elements = {fact.version: fact.data for fact in facts if fact.data.keys() >= {"competency_element_id", "date_from"}}
    for decision in parked:
        element = elements[decision.version]
        until = element.get("date_to", "")
        if not until or day.isoformat() <= until:
            yield UncopiedAchievement(decision.key, element["date_from"], until, FateRule.PARKED.value)


def _choose_unmapped_rule(decision: Decision, presumed: Sequence[Decision], catalogue: Catalogue) -> FateRule:
    definition = catalogue.definitions[decision.competence_id]
    for other in presumed:
        if rule := _RULES_BY_WHY.get(other.why) or _RULES_BY_PRESUMED_VERDICT.get(other.verdict):
            return rule
    if catalogue.is_declined(definition):
        return FateRule.DECLARED
    rows = [row for row in catalogue.rows_for(definition) if not catalogue.lacks(row.certification)]
    if any(row.combined and row.to_lms and row.covers(date.fromisoformat(decision.achieved_on)) for row in rows):
        return FateRule.NOT_TAUGHT
    if rows:
        return FateRule.MAPPING_DATES if any(row.to_lms for row in rows) else FateRule.ONE_WAY
    return FateRule.NOT_TAUGHT if catalogue.mapping_set.mappings else FateRule.UNKNOWN


def _list_parallel(
    achievements: Iterable[Sequence[Decision]], assignments: Assignments, catalogue: Catalogue
) -> set[str]:
    parallel: set[str] = set()
    for decisions in achievements:
        names = {item.certification for item in decisions if item.verdict in ("certification", "mirror")} - {""}
        assigned = set(filter(assignments.is_assigned, names))
        if not all(map(catalogue.is_hidden, assigned)):
            parallel |= names - assigned
    return parallel


def _list_deleted(decided: Iterable[Decision], presumption: Presumption) -> set[str]:
    names = set()
    for decision in decided:
        if decision.source == "esr" or decision.provenance.is_mapped:
            names.add(decision.certification)
        names.update(copy.certification for copy in decision.provenance.copies)
    return {name for name in names if _is_deleted(name, presumption)}


def _is_deleted(certification: str, presumption: Presumption) -> bool:
    """A mapped name that the LMS has never listed is a mistake in the mappings, whose people do miss their training."""
    catalogue = presumption.catalogue
    if not certification or not catalogue.lacks(certification):
        return False
    return certification in presumption.deleted or not catalogue.needs_listing(certification, presumption.day)
