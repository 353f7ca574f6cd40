"""Finds the passes that ESR lacks, and the training that a person would repeat, because of what is not mapped."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import date, timedelta

from services.competency.training.coverage.learning import Assignments
from services.competency.training.coverage.presumption import Presumption
from services.competency.training.renewal.periods import format_optional_day, parse_optional_day
from services.competency.training.translation.acceptance import PersonState
from services.competency.training.translation.catalogue import Catalogue, version_family
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.recall_rulings import RECALLED
from services.competency.training.translation.unsettled import COMPETENCE_PREFIX, UnsettledEntry
from shared.events.fates import FateRule, TrainingGap

Passes = Mapping[tuple[str, str], Decision | None]
"""The passes that do not go to ESR, by certification and day."""


@dataclass(slots=True)
class Findings:
    """What the presumed mappings show for one person."""

    gaps: set[TrainingGap] = field(default_factory=set)
    pass_rules: dict[tuple[str, str], FateRule] = field(default_factory=dict)
    """What has become of each pass in an unsettled entry."""
    repeated: dict[str, str] = field(default_factory=dict)
    """The certification that each achievement would give, and that the person is or will be asked to take. By ID."""
    presumed: Collection[Decision] = ()


def find_gaps(
    person: PersonState,
    passes: Passes,
    decided: Collection[Decision],
    assignments: Assignments,
    presumption: Presumption,
    decide: Callable[[Catalogue], Collection[Decision]],
) -> Findings:
    """Compare a person's decisions with those under the presumed mappings, if any of those concerns them."""
    findings = Findings()
    keys = _sort_passes(person, passes, presumption, findings)
    to_do: set[str] = set()
    may_learn = person.state != "leaver" or person.links.is_duplicate  # a returner's old record keeps the account
    if may_learn:
        to_do = _list_entries_to_do(assignments, presumption)
        keys |= to_do | _list_versions(decided, presumption)
    catalogue = presumption.catalogue
    if catalogue.unconfirmed:
        _find_unconfirmed(findings, passes, decided, presumption)
    if keys:
        catalogue = presumption.presume(keys)
        findings.presumed = decide(catalogue)
        _find_lost_passes(findings, person, catalogue, presumption)
        _find_repeats(findings, decided, to_do, assignments, presumption)
    if may_learn:
        to_do = {key for key in to_do if not presumption.entries[key].is_doubtful}
        to_do |= {name for name in assignments.statuses if assignments.is_to_do(name)} - presumption.entries.keys()
        known = findings.presumed or decided
        findings.gaps.update(_find_unreturned(person, known, to_do, assignments, catalogue, presumption))
    return findings


def _find_unconfirmed(
    findings: Findings, passes: Passes, decided: Collection[Decision], presumption: Presumption
) -> None:
    """Training that waits for a mapping to be confirmed is not verified, because nobody knows where it belongs."""
    catalogue = presumption.catalogue
    for row in catalogue.unconfirmed:
        definition = catalogue.definition_for(row)
        if definition is None:
            continue
        for (name, day), decision in passes.items():
            is_mapped = name == row.certification and row.to_esr
            if decision and not decision.why and is_mapped and row.covers(date.fromisoformat(day)):
                lms_expiry = parse_optional_day(decision.provenance.lms_expiry)
                expiry = catalogue.expiry(row, definition, date.fromisoformat(day), lms_expiry)
                findings.gaps.add(TrainingGap(True, name, day, format_optional_day(expiry.day), is_doubtful=True))
    for decision in decided:
        if decision.why == "unconfirmed":
            for name in catalogue.list_unconfirmed(decision.competence_id, date.fromisoformat(decision.achieved_on)):
                findings.gaps.add(
                    TrainingGap(False, name, decision.achieved_on, decision.valid_until, is_doubtful=True)
                )


def _sort_passes(person: PersonState, passes: Passes, presumption: Presumption, findings: Findings) -> set[str]:
    """Give the old passes in unsettled entries their rule, and return the entries that have others."""
    keys = set()
    for (key, day), decision in passes.items():
        entry = presumption.entries.get(key)
        if entry is None or (decision and decision.verdict != "unmapped"):
            continue
        if _has_expired(entry, day, decision.provenance.lms_expiry if decision else "", presumption):
            findings.pass_rules[key, day] = FateRule.EXPIRED
        elif person.state == "leaver" and not entry.change and day < entry.since:
            findings.pass_rules[key, day] = FateRule.LEFT
        else:
            findings.pass_rules[key, day] = FateRule.UNKNOWN
            keys.add(key)
    return keys


def _has_expired(entry: UnsettledEntry, day: str, lms_expiry: str, presumption: Presumption) -> bool:
    if lms_expiry:
        return lms_expiry < presumption.day.isoformat()
    catalogue = presumption.catalogue
    definitions = filter(None, map(catalogue.definitions.get, entry.competence_ids))
    expiries = [catalogue.esr_expiry(definition, date.fromisoformat(day)).day for definition in definitions]
    return all(expiry and expiry < presumption.day for expiry in expiries)


def _list_entries_to_do(assignments: Assignments, presumption: Presumption) -> set[str]:
    keys = set()
    for key in assignments.statuses.keys() & presumption.entries.keys():
        entry = presumption.entries[key]
        # People stay enrolled for years in old versions, and take the one that is mapped.
        is_left_over = not entry.change and any(map(assignments.is_assigned, entry.predecessors))
        is_only_a_name = entry.is_doubtful and not entry.has_taken_over
        if assignments.is_to_do(key) and not (entry.is_hidden or entry.is_deleted or is_only_a_name or is_left_over):
            keys.add(key)
    return keys


def _list_versions(decided: Iterable[Decision], presumption: Presumption) -> set[str]:
    today = presumption.day.isoformat()
    return {
        COMPETENCE_PREFIX + decision.competence_id
        for decision in decided
        if decision.why == "unmapped" and today <= (decision.valid_until or today)
        if decision.competence_id in presumption.versions
    }


def explain_unsent(decision: Decision, catalogue: Catalogue) -> FateRule:
    """Return why a pass in a certification that has mappings is not sent."""
    if decision.verdict == "unmapped":
        return FateRule.MAPPING_DATES
    if decision.why == "other_record":
        return FateRule.OTHER_RECORD
    would_be_sent = catalogue.competences_for(decision.certification, date.fromisoformat(decision.provenance.day))
    return FateRule.RECALLED if decision.why == RECALLED or would_be_sent else FateRule.ONE_WAY


def _goes_to_esr(decision: Decision, person: PersonState) -> bool:
    """A pass on a returner's old record goes there by way of the current one."""
    return decision.verdict == "to_esr" or (decision.why == "other_record" and person.links.is_duplicate)


def _find_lost_passes(findings: Findings, person: PersonState, catalogue: Catalogue, presumption: Presumption) -> None:
    definitions = catalogue.definitions
    newest_sent: dict[tuple[str, ...], str] = {}
    for decision in findings.presumed:
        is_unsettled = (decision.certification, decision.achieved_on) in findings.pass_rules
        is_sent = _goes_to_esr(decision, person) and not is_unsettled
        # An old record's passes are decided without the current record's training, which may be newer.
        is_on_current_record = person.links.is_duplicate and decision.source == "esr" and decision.achieved_on
        if (is_sent or is_on_current_record) and decision.competence_id in definitions:
            subject = version_family(definitions[decision.competence_id])
            newest_sent[subject] = max(newest_sent.get(subject, ""), decision.achieved_on)
    for decision in findings.presumed:
        key = (decision.certification, decision.provenance.day)
        if decision.source != "lms" or findings.pass_rules.get(key) not in (FateRule.UNKNOWN, FateRule.IN_ESR):
            continue
        if decision.verdict == "held_by_esr":
            findings.pass_rules[key] = FateRule.NEWER if decision.why == "told" else FateRule.IN_ESR
        elif not _goes_to_esr(decision, person):
            findings.pass_rules[key] = explain_unsent(decision, catalogue)
        elif decision.provenance.is_kept_back:
            findings.pass_rules[key] = FateRule.KEPT_BACK
        elif decision.achieved_on <= newest_sent.get(version_family(definitions[decision.competence_id]), ""):
            findings.pass_rules[key] = FateRule.NEWER
        else:
            entry = presumption.entries[decision.certification]
            findings.pass_rules[key] = FateRule.MISS
            findings.gaps.add(TrainingGap(True, *key, decision.expires_on, entry.key, entry.is_doubtful))


def _find_repeats(
    findings: Findings,
    decided: Collection[Decision],
    to_do: Collection[str],
    assignments: Assignments,
    presumption: Presumption,
) -> None:
    for decision in findings.presumed:
        if decision.verdict != "certification":
            continue
        name = decision.certification
        is_version = name not in presumption.entries and decision.competence_id in presumption.versions
        if not (name in to_do or is_version) or assignments.is_spared(name):
            continue
        entry = COMPETENCE_PREFIX + decision.competence_id if is_version else name
        is_doubtful = not is_version and presumption.entries[name].is_doubtful
        last_day = _find_last_certified_day(name, decided, assignments)
        if last_day < (parse_optional_day(decision.valid_until) or date.max):
            first_day = max(decision.achieved_on, (last_day + timedelta(days=1)).isoformat())
            findings.gaps.add(TrainingGap(False, name, first_day, decision.valid_until, entry, is_doubtful))
        if not is_doubtful:
            findings.repeated[decision.key.partition("|")[0]] = name


def _find_last_certified_day(certification: str, decided: Iterable[Decision], assignments: Assignments) -> date:
    """Return the day until which the LMS will not ask for a course, because the person has other training for it."""
    if assignments.statuses.get(certification, "certified") != "certified":
        return date.min
    counting = [
        decision
        for decision in decided
        if decision.certification == certification and decision.verdict in ("certification", "mirror", "to_esr")
    ]
    return max((parse_optional_day(decision.valid_until) or date.max for decision in counting), default=date.min)


def _find_unreturned(
    person: PersonState,
    decided: Collection[Decision],
    to_do: Collection[str],
    assignments: Assignments,
    catalogue: Catalogue,
    presumption: Presumption,
) -> Iterator[TrainingGap]:
    """A pass counts for another course of its subject by way of ESR's record. Until that comes, it does not."""
    if not to_do:
        return
    today = presumption.day.isoformat()
    newest: dict[str, str] = {}
    for decision in decided:
        day = decision.achieved_on or decision.provenance.day
        newest[decision.certification] = max(newest.get(decision.certification, ""), day)
    for decision in decided:
        is_sent = _goes_to_esr(decision, person) and decision.certification not in presumption.entries
        if not is_sent or decision.provenance.is_uncounted or "" < decision.expires_on < today:
            continue
        definition = catalogue.definitions[decision.competence_id]
        # Someone who keeps their own course may have a place in a parallel one only because the bridge recorded there.
        keeps_course = assignments.is_assigned(decision.certification) and not catalogue.is_hidden(
            decision.certification
        )
        for row in catalogue.certifications_for(definition, date.fromisoformat(decision.achieved_on)):
            name = row.certification
            is_asked_to = name in to_do and (name in presumption.entries or not keeps_course)
            is_lacking = is_asked_to and newest.get(name, "") < decision.achieved_on
            if is_lacking and not (row.is_winding_down or row.combined or catalogue.is_hidden(name)):
                entry = name if name in presumption.entries else ""
                yield TrainingGap(False, name, decision.achieved_on, decision.expires_on, entry)
