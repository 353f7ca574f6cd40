"""Derives the meaning of each achievement and LMS completion from all of a person's facts. No I/O.

ESR achievements become LMS certifications if the trust maps the competence, and evidence otherwise. LMS completions
become ESR competences. What the bridge writes on the other side is a copy: it is never new training, and it follows
every correction of its source.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from operator import attrgetter

import msgspec

from services.competency.training.translation import shared_imports
from services.competency.training.translation.acceptance import PersonState
from services.competency.training.translation.achievements import Achievement, PersonContext, parse_achievement
from services.competency.training.translation.basis_policy import apply_basis_rules
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.certification_status import (
    certification_statuses,
    flag_outdated_current_records,
)
from services.competency.training.translation.combined import require_all_subjects
from services.competency.training.translation.copies import mark_left_over
from services.competency.training.translation.copy_statuses import (
    hold_achievement,
    hold_completion,
    is_rejected,
    is_rejected_waiver,
)
from services.competency.training.translation.corrections import apply_corrections, decide_removals
from services.competency.training.translation.decision import (
    IGNORED_OUTCOMES,
    PARKED_OUTCOMES,
    Decision,
    PreviousDecisions,
)
from services.competency.training.translation.disagreements import flag_disagreements
from services.competency.training.translation.lineage import Lineage
from services.competency.training.translation.lms_records import LmsRecord, LmsRecords, read_lms_records
from services.competency.training.translation.misread_elements import (
    drop_repeated_conflicts,
    mark_misread,
    mark_miswritten,
)
from services.competency.training.translation.recall_effects import retire_orphaned_copies, revive_completions
from services.competency.training.translation.renamed_elements import list_elements
from services.competency.training.translation.spelling import respell_certifications
from services.competency.training.translation.to_esr import (
    EsrAchievement,
    EsrAchievements,
    decide_completion,
    deduplicate_for_esr,
    note_withdrawn_copies,
    track_newer_records,
)
from services.competency.training.translation.to_lms import CertificationContext, decide_achievement
from services.competency.training.translation.training_records import Completion, Element, ReportRow
from services.competency.training.translation.uncounted_work import note_uncounted_work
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
    refusals: Mapping[str, str] | None = None,
    confirmed: Mapping[str, str] | None = None,
    *,
    has_own_profile: bool = False,
) -> dict[tuple[str, str], Decision]:
    """Decide what each of one person's facts means.

    ``known`` is the person's state from ``people``. ``before`` holds all earlier decisions, including removed ones. An
    achievement that expired before the business ``day`` is not written to the LMS as a certification. ``refusals``
    identifies, by decision key, the last item sent to ESR if ESR refused its content. ``confirmed`` has the day of
    the training in each that ESR loaded.
    """
    person = known if isinstance(known, PersonState) else PersonState("employee" if known else "")
    all_facts = respell_certifications(facts, catalogue)
    before = revive_completions(before, person.recalls)
    lineage = Lineage(before)
    lms = read_lms_records(all_facts, None if day == date.min else day)
    apply_corrections(lms, lineage)
    copies = {record.completion.key for record in lms.live if lineage.is_copy(record)}
    own = [record for record in lms.live if record.completion.key not in copies]
    imports = shared_imports.read_imports(all_facts, person, catalogue, before)
    shared_days = shared_imports.list_shared_days(imports, before)
    identities = lineage.assign_identities(lms.live)
    lms_expiries = {record.certification_day: record.last_expiry for record in lms.live}
    elements = mark_misread(list_elements(all_facts, catalogue, lineage), all_facts)
    if has_own_profile:
        elements = mark_miswritten(elements, catalogue, lineage)
    context = PersonContext(
        person=person,
        catalogue=catalogue,
        lineage=lineage,
        own_completions=own,
        identities=identities,
        day=day,
        shared_days=shared_days,
        refusals=refusals or {},
        lms_expiries=lms_expiries,
        element_ids={fact.data["competency_element_id"] for fact in elements},
    )
    parsed = [parse_achievement(fact, msgspec.convert(fact.data, Element), context) for fact in elements]
    decided = [item for item in parsed if isinstance(item, Decision)]
    achievements, imported = _combine_records(
        [item for item in parsed if isinstance(item, Achievement)], imports, context
    )
    counting = [item for item in achievements if context.is_plausible_date(item.day) and not item.is_outdated_copy]
    shared = [item for _, item in imported if context.is_plausible_date(item.day)]
    certifications = _describe_certifications([*counting, *shared], lms, context)
    for achievement in achievements:
        decided += hold_achievement(decide_achievement(achievement, context, certifications), achievement)
    for item, achievement in imported:
        copied = shared_imports.decide_for_lms(item, achievement, context, certifications)
        decided += hold_achievement(copied, achievement)
    if lms.live or imported:
        in_esr = _group_by_competence(item for item in counting if _stands_in_esr(item, context))
        completions = list(_decide_completions(lms, copies, context, in_esr, before, confirmed or {}))
        completions += shared_imports.decide_for_esr(imported, context, in_esr, before)
        completions = [hold_completion(item, before, _list_esr_days(item, in_esr, catalogue)) for item in completions]
        completions = deduplicate_for_esr(completions, before, catalogue)
        newest = _find_newest_days(achievements)
        completions = [track_newer_records(decision, before, newest) for decision in completions]
        completions = [note_withdrawn_copies(decision, lineage) for decision in completions]
        completions = [mark_left_over(decision, certifications.statuses, context) for decision in completions]
        completions = drop_repeated_conflicts(completions, achievements)
        completions = note_uncounted_work(completions, lms, catalogue)
        decided += flag_outdated_current_records(completions, lms, certifications.statuses, day)
    decided += decide_removals(lms, context, before)
    decisions = {decision.identity: decision for decision in decided}
    if certifications.statuses and day != date.min and person.state != "leaver":
        for decision in flag_disagreements(decided, [*counting, *shared], lms, certifications.statuses, day):
            decisions[decision.identity] = decision
    for decision in retire_orphaned_copies(decisions, before, person.recalls):
        decisions[decision.identity] = decision
    return decisions


def _combine_records(
    own: Sequence[Achievement], imports: Sequence[shared_imports.Import], context: PersonContext
) -> tuple[list[Achievement], list[tuple[shared_imports.Import, Achievement]]]:
    """Return a record's own and imported achievements. A combined course may take its subjects from either."""
    imported = shared_imports.parse_imports(imports, own, context) if imports else []
    combined = require_all_subjects([*own, *(achieved for _, achieved in imported)], context)
    return combined[: len(own)], list(zip((item for item, _ in imported), combined[len(own) :], strict=True))


def _decide_completions(
    lms: LmsRecords,
    copies: Collection[str],
    context: PersonContext,
    in_esr: EsrAchievements,
    before: PreviousDecisions,
    confirmed: Mapping[str, str],
) -> Iterator[Decision]:
    """Yield the decisions on the LMS's live completions. ``copies`` has the keys of those that the bridge wrote."""
    for record in lms.live:
        for decision in decide_completion(record, context, in_esr, is_copy=record.completion.key in copies):
            yield apply_basis_rules(decision, context.catalogue.mapping_set.basis, before, confirmed)


def _list_esr_days(completion: Decision, in_esr: EsrAchievements, catalogue: Catalogue) -> list[date]:
    definition = catalogue.definitions.get(completion.competence_id)
    return [item.day for item in in_esr.get(version_family(definition), ())] if definition else []


def _find_newest_days(achievements: Iterable[Achievement]) -> dict[str, str]:
    """Return the ISO day of each competence's newest achievement."""
    oldest_first = sorted(achievements, key=attrgetter("day"))
    return {item.definition.competence_id: item.day.isoformat() for item in oldest_first}


def _stands_in_esr(item: Achievement, context: PersonContext) -> bool:
    """Whether an achievement counts when deciding what ESR already has.

    A recalled achievement keeps no completion from ESR, except one that would be the very same record.
    """
    return not item.is_recalled or context.was_completed_in_lms(item.definition.competence_id, item.day)


def is_shown_in_lms(facts: Iterable[Fact], decision: Decision, same_within_days: int) -> bool:
    """Whether the LMS has ever reported the completion that a decision wrote, or a newer one."""
    lms = read_lms_records(facts)
    retired = {(copy.certification, date.fromisoformat(copy.completed_on)) for copy in decision.provenance.retired}
    days = [
        record.day
        for record in (*lms.live, *lms.withdrawals)
        if record.completion.certification_idnumber == decision.certification
        and record.certification_day not in retired
    ]
    return max(days, default=date.min) >= date.fromisoformat(decision.achieved_on) - timedelta(days=same_within_days)


def _describe_certifications(
    achievements: Sequence[Achievement], lms: LmsRecords, context: PersonContext
) -> CertificationContext:
    newest: dict[str, date] = {}
    newest_valid: dict[str, date] = {}
    for item in achievements:
        for row, validity in item.accepted:
            name = row.certification
            if is_rejected(item, name):
                continue
            newest[name] = max(newest.get(name, item.day), item.day)
            if not context.has_expired(validity):
                newest_valid[name] = max(newest_valid.get(name, item.day), item.day)
    if not (lms.live or lms.rows or lms.withdrawals or lms.removed):
        return CertificationContext({}, newest, newest_valid)
    current_copies = _find_current_copies(achievements, lms.live, context)
    removed_own = [item for item in (*lms.removed, *lms.withdrawals) if not context.lineage.is_removed_copy(item)]
    own = [record for record in context.own_completions if not is_rejected_waiver(record, achievements, context)]
    statuses = certification_statuses(own, current_copies, removed_own, lms.rows)
    return CertificationContext(statuses, newest, newest_valid)


def _find_current_copies(
    achievements: Sequence[Achievement], records: Sequence[LmsRecord], context: PersonContext
) -> list[LmsRecord]:
    """Return the copies whose source still has the same day and has not been ended. The others count for nothing."""
    recalls = context.person.recalls
    current = set()
    for item in achievements:
        if context.has_expired(item.expiry) and item.find_written_expiry():
            continue
        element_id = item.element.competency_element_id
        for copy in item.list_copies():
            is_same = (copy.day, copy.competence_id) == (item.day.isoformat(), item.definition.competence_id)
            if is_same and not recalls.covers_achievement(element_id, copy.competence_id, copy.day, copy.certification):
                current.add((copy.certification, item.day))
    return [record for record in records if record.certification_day in current]


def _group_by_competence(achievements: Iterable[Achievement]) -> EsrAchievements:
    grouped: dict[tuple[str, ...], list[EsrAchievement]] = defaultdict(list)
    for item in achievements:
        grouped[version_family(item.definition)].append(EsrAchievement(item.day, item.expiry.day))
    return grouped
