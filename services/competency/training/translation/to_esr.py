"""Translates LMS completions into ESR competences: one per mapping, sent once. No I/O.

Records that came from ESR, or that ESR already holds, are not sent. Only the LMS or a recall takes one back. A
completion whose date it corrects keeps its decision keys, so that ESR receives a correction. So does one
that ESR refused, when it follows its mapping to another version of the competence.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from operator import attrgetter
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from services.competency.training.renewal.periods import format_optional_day, parse_optional_day
from services.competency.training.translation.achievements import PersonContext
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.copy_statuses import stop_counting
from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.lineage import Lineage
from services.competency.training.translation.lms_records import LmsRecord
from services.competency.training.translation.provenance import NO_PROVENANCE, Provenance
from services.competency.training.translation.recall_rulings import RECALLED
from services.competency.training.translation.validity import (
    EARLY_RENEWAL_DAYS,
    describe_mistyped_expiry,
    find_expiry_warnings,
)
from shared.config.mappings import MappingRow
from shared.events import NON_STAFF_PREFIX, ConflictCode, CopyStatus


class EsrAchievement(msgspec.Struct, frozen=True, gc=False):
    """An ESR achievement's date and last valid day. None means it never expires or the expiry is unknown."""

    day: date
    until: date | None = None

    def covers(self, day: date) -> bool:
        """Return whether the achievement is valid on ``day``."""
        return self.day <= day and (self.until is None or day <= self.until)


EsrAchievements = Mapping[tuple[str, ...], Sequence[EsrAchievement]]
"""A person's ESR achievements by ``version_family``."""


class Reason(NamedTuple):
    """Why a completion is not sent: a decision's ``why`` and ``reason``."""

    code: str
    sentence: str


_Target = tuple[MappingRow | None, Definition | None]
"""A mapping and its competence. Without a mapping, the completion was sent under one that has since ended."""


def decide_completion(
    record: LmsRecord, context: PersonContext, in_esr: EsrAchievements, *, is_copy: bool
) -> list[Decision]:
    """Derive the decisions for an LMS completion."""
    completion, catalogue = record.completion, context.catalogue
    identity, name = context.identities[completion.key], completion.certification_idnumber
    if not context.person.state:
        return [Decision("lms", identity, "parked_person", record.fact.version)]
    is_mapped = catalogue.is_mapped(name, record.day)
    provenance = Provenance(
        is_copy=is_copy,
        identity=identity,
        completion=completion.key,
        day=record.day.isoformat(),
        lms_expiry=format_optional_day(record.last_expiry),
        is_undated=record.is_undated,
        completion_basis="" if is_copy else context.lineage.find_basis(record),
        is_mapped=is_mapped,
        conflict=None if is_copy else _describe_impossible_edit(record),
    )
    base = Decision("lms", identity, "not_staff", record.fact.version, certification=name, provenance=provenance)
    if record.fact.owner.startswith(NON_STAFF_PREFIX):  # ESR has no record of them, whatever their current state
        return [base]
    if not is_copy and context.is_recalled(record):
        # As it is not mapped, reconciliation does not write it back to an LMS that has lost it.
        provenance = replace(provenance, is_mapped=False, conflict=None)
        return [replace(base, verdict="not_for_esr", why=RECALLED, reason="it was recalled", provenance=provenance)]
    previous = context.lineage.by_identity.get(identity, {})
    targets = _find_targets(record, identity, previous, in_esr, context)
    if not targets and is_mapped:
        return [replace(base, verdict="not_for_esr")]
    if not targets:
        conflict = provenance.conflict or _describe_other_spellings(name, catalogue)
        return [replace(base, verdict="unmapped", provenance=replace(provenance, conflict=conflict))]
    return [
        _decide_competence(replace(base, key=key), record, target, previous.get(key), in_esr, context)
        for key, target in targets.items()
    ]


def _describe_other_spellings(name: str, catalogue: Catalogue) -> tuple[str, str] | None:
    names = catalogue.find_other_spellings(name)
    if not names:
        return None
    message = (
        f"The completion of {name} is not sent to ESR, because the mappings have only {' and '.join(names)}. Add a "
        f"mapping for {name} with the direction to-esr, or correct the mapping."
    )
    return ConflictCode.OTHER_CAPITALS, message


def _describe_impossible_edit(record: LmsRecord) -> tuple[str, str] | None:
    if record.impossible_day is None:
        return None
    message = (
        f"The completion on {record.day} was changed in the LMS to {record.impossible_day}, which cannot be right. "
        "ESR and compliance keep the earlier date until it is corrected in the LMS."
    )
    return ConflictCode.IMPOSSIBLE_DATE, message


def _find_targets(
    record: LmsRecord, identity: str, previous: Mapping[str, Decision], in_esr: EsrAchievements, context: PersonContext
) -> dict[str, _Target]:
    """Return the competences to send a completion as, by decision key. A changed mapping withdraws nothing."""
    catalogue = context.catalogue
    mapped = catalogue.competences_for(record.completion.certification_idnumber, record.day)
    targets: dict[str, _Target] = {
        f"{identity}|{row.competence_reference}": (row, found)
        for row, found in mapped
        if found is None or not context.is_recalled(record, found.competence_id)
    }
    for key, sent in previous.items():
        if sent.verdict != "to_esr" or context.is_recalled(record, sent.competence_id):
            continue
        row, mapped_definition = targets.pop(key, (None, None))
        definition = catalogue.find(sent.competence_id, sent.competence_name) or mapped_definition
        is_free = may_change_version(sent, record.day, mapped_definition or definition, in_esr, context)
        if is_free and mapped_definition:  # a mapping by name, which another version now has
            definition = mapped_definition
        was_redated = sent.achieved_on != record.day.isoformat()
        for other_key, (other_row, other) in list(targets.items()):
            is_sent = other_key in previous and previous[other_key].verdict == "to_esr"
            if other and definition and not is_sent and version_family(other) == version_family(definition):
                del targets[other_key]  # the same training under another name or version
                has_moved_here = other is definition and bool(sent.provenance.earlier_competences)
                if is_free or has_moved_here or (was_redated and not definition.covers(record.day)):
                    row, definition = other_row, other
        targets[key] = (row, definition)
    return targets


def may_change_version(
    sent: Decision, day: date, definition: Definition | None, in_esr: EsrAchievements, context: PersonContext
) -> bool:
    """Whether ESR refused a completion and still needs it. Someone may have entered it there by hand since.

    The competence's dates prove nothing: ESR keeps what it loaded before the competence was ended.
    """
    if definition is None or not context.is_refused(sent):
        return False
    return not find_reason_not_to_send(day, in_esr.get(version_family(definition), ()), context.catalogue)


def track_versions(outgoing: Decision, sent: Decision, context: PersonContext) -> Decision:
    """Note the other versions of its competence that a completion was sent as, and the refusal that moved it."""
    earlier = {*sent.provenance.earlier_competences, sent.competence_id} - {outgoing.competence_id}
    has_moved = sent.competence_id != outgoing.competence_id
    refusal = context.refusals.get(sent.key, "") if has_moved else sent.provenance.refusal
    provenance = replace(outgoing.provenance, earlier_competences=tuple(sorted(earlier)), refusal=refusal)
    return replace(outgoing, provenance=provenance)


def _decide_competence(
    base: Decision,
    record: LmsRecord,
    target: _Target,
    previous: Decision | None,
    in_esr: EsrAchievements,
    context: PersonContext,
) -> Decision:
    row, definition = target
    completion, catalogue = record.completion, context.catalogue
    sent = previous if previous is not None and previous.was_sent else None
    if sent is not None:
        base = replace(base, provenance=_track_days(replace(base.provenance, is_mapped=True), sent))
    if definition is None:
        return replace(base, verdict="parked_competence", need=_name_missing_competence(row, previous))
    outgoing = replace(
        base,
        verdict="to_esr",
        competence_id=definition.competence_id,
        competence_name=definition.competence_name,
        achieved_on=base.provenance.day,
        completed_at=completion.local_time.isoformat(),
        method=completion.method,
        course=completion.course_idnumber,
    )
    if row is None and sent is not None and sent.achieved_on == outgoing.achieved_on:
        outgoing = replace(outgoing, expires_on=sent.expires_on, reason=sent.reason)
    else:
        rule = row or MappingRow(competence_id=definition.competence_id, certification=base.certification)
        outgoing = _add_expiry(outgoing, record, rule, definition, catalogue)
    achievements = in_esr.get(version_family(definition), ())
    if sent is not None:  # ESR's record may be the one that we sent
        return check_esr_copy(track_versions(outgoing, sent, context), sent, achievements, context.day)
    return _decide_unsent(outgoing, record.day, achievements, context)


def _track_days(provenance: Provenance, published: Decision) -> Provenance:
    """Note the other days that a completion has been published with, and whether ESR got them."""
    earlier = published.provenance
    sent_days, unsent_days = set(earlier.earlier_days), set(earlier.unsent_days)
    status = earlier.copy_status
    if status and status.unsent_revision and status.achieved_on == published.achieved_on:
        unsent_days.add(published.achieved_on)
    else:
        sent_days.add(published.achieved_on)
    return replace(
        provenance,
        earlier_days=tuple(sorted(sent_days - {provenance.day})),
        unsent_days=tuple(sorted(unsent_days - sent_days - {provenance.day})),
    )


def _name_missing_competence(row: MappingRow | None, previous: Decision | None) -> str:
    if row:
        return row.competence_reference
    if previous:
        return previous.competence_id
    return ""


def _add_expiry(
    outgoing: Decision, record: LmsRecord, row: MappingRow, definition: Definition, catalogue: Catalogue
) -> Decision:
    """Return the decision with its mapping's expiry, and any doubts about that."""
    provenance = outgoing.provenance
    expiry = catalogue.expiry(row, definition, record.day, record.completion.expires_on)
    warnings: tuple[str, ...] = ()
    if not provenance.is_copy:
        warnings = find_expiry_warnings(record.day, expiry, definition, row, catalogue, from_lms=True)
    if warnings and not provenance.conflict:
        mistyped = describe_mistyped_expiry(record.day, expiry, definition, row, catalogue)
        if mistyped:
            provenance = replace(provenance, conflict=(ConflictCode.IMPOSSIBLE_DATE, mistyped))
    expires_on = format_optional_day(expiry.day)
    return replace(outgoing, expires_on=expires_on, reason=expiry.reason, warnings=warnings, provenance=provenance)


def _decide_unsent(outgoing: Decision, day: date, in_esr: Sequence[EsrAchievement], context: PersonContext) -> Decision:
    """Decide whether a completion that has never been sent goes to ESR."""
    if outgoing.provenance.is_copy:
        return replace(
            outgoing, verdict="held_by_esr", why="brought", reason="the bridge copied it from ESR to the LMS"
        )
    if not context.person.links.is_current_for(day):
        return replace(outgoing, verdict="not_for_esr", why="other_record", reason="another record is the current one")
    reason = find_reason_not_to_send(day, in_esr, context.catalogue)
    if reason:
        return replace(outgoing, verdict="held_by_esr", why=reason.code, reason=reason.sentence)
    return outgoing


def check_esr_copy(outgoing: Decision, sent: Decision, in_esr: Sequence[EsrAchievement], today: date) -> Decision:
    """Note that ESR shows the record that was sent, or that someone has since deleted or changed it there."""
    day = date.fromisoformat(outgoing.achieved_on)
    expires = parse_optional_day(outgoing.expires_on)
    is_shown = any(
        item.day == day and not (item.until and expires and (expires - item.until).days > EARLY_RENEWAL_DAYS)
        for item in in_esr
    )
    is_same = replace(sent, competence_name=outgoing.competence_name).content == outgoing.content
    was_shown = sent.provenance.seen_in_esr and is_same
    is_outdated = any(item.day > day for item in in_esr) or (expires is not None and expires < today)
    conflict = None
    if was_shown and not is_shown and not is_outdated:
        conflict = (ConflictCode.CHANGED_IN_ESR, _describe_change_in_esr(day, in_esr))
    provenance = replace(
        outgoing.provenance, seen_in_esr=is_shown or was_shown, conflict=outgoing.provenance.conflict or conflict
    )
    return replace(outgoing, provenance=provenance)


def _describe_change_in_esr(day: date, in_esr: Sequence[EsrAchievement]) -> str:
    shown = "no such training"
    if in_esr:
        newest = max(in_esr, key=attrgetter("day"))
        shown = f"only {newest.day}, valid until {newest.until or 'further notice'}"
    return (
        f"The completion on {day} was sent to ESR, but ESR now shows {shown}. The LMS still has it, so it counts "
        "for compliance. Correct or remove it in the LMS, or enter it in ESR again."
    )


def find_reason_not_to_send(day: date, in_esr: Sequence[EsrAchievement], catalogue: Catalogue) -> Reason | None:
    """Return the reason for not sending a completion to ESR, or None if it should be sent."""
    dates = catalogue.mapping_set.dates
    tolerance = timedelta(days=dates.same_within_days)
    for achievement in in_esr:
        if abs(achievement.day - day) <= tolerance:
            return Reason("same", f"ESR already has it, achieved on {achievement.day}")
    if dates.when_they_differ == "lms" or not in_esr:
        return None
    newest = max(in_esr, key=attrgetter("day"))
    if newest.day > day:
        return Reason("newer_in_esr", f"ESR has a newer achievement on {newest.day}")
    if dates.when_they_differ == "esr" and newest.covers(day):
        until = newest.until or "it is ended in ESR"
        return Reason("kept_by_esr", f"ESR's achievement on {newest.day} is valid until {until}")
    return None


def note_withdrawn_copies(decision: Decision, lineage: Lineage) -> Decision:
    """Note the earlier copies of a completion's day, so that none is taken for its own if it is withdrawn too."""
    count = lineage.count_withdrawn_copies(decision.competence_id, decision.achieved_on)
    if decision.verdict != "to_esr" or not count:
        return decision
    return replace(decision, provenance=replace(decision.provenance, withdrawn_copies=count))


def track_newer_records(decision: Decision, before: PreviousDecisions, newest_in_esr: Mapping[str, str]) -> Decision:
    """Note when a newer record leaves ESR, so that a completion which ESR turned down for it is sent again.

    ``newest_in_esr`` has each competence's newest ISO day, counting copies that are about to be corrected.
    """
    if decision.verdict != "to_esr":
        return decision
    earlier = before[decision.identity].provenance if decision.identity in before else NO_PROVENANCE
    is_absent = not decision.provenance.seen_in_esr
    is_outranked = is_absent and newest_in_esr.get(decision.competence_id, "") > decision.achieved_on
    removed = earlier.newer_removed + (is_absent and earlier.is_outranked and not is_outranked)
    return replace(decision, provenance=replace(decision.provenance, is_outranked=is_outranked, newer_removed=removed))


def deduplicate_for_esr(
    decisions: Sequence[Decision], before: PreviousDecisions, catalogue: Catalogue
) -> list[Decision]:
    """Send a completion to ESR only once when several certifications map to the same competence.

    One module may count towards two such certifications. A completion sent earlier takes precedence. One that may
    be a waiver never stands in for training. One that is held or rejected has the others share its fate.
    """

    def is_new(decision: Decision) -> bool:
        previous = before.get(decision.identity)
        return previous is None or previous.verdict != "to_esr"

    def order(decision: Decision) -> tuple[bool, bool, str]:
        return (is_new(decision), decision.provenance.is_uncounted, decision.key)

    tolerance = timedelta(days=catalogue.mapping_set.dates.same_within_days)
    sent_days: dict[tuple[str, ...], dict[date, CopyStatus | None]] = defaultdict(dict)
    results: list[Decision] = []
    for decision in sorted(decisions, key=order):
        if decision.verdict != "to_esr":
            results.append(decision)
            continue
        day = date.fromisoformat(decision.achieved_on)
        family = version_family(catalogue.definitions[decision.competence_id])
        same = [other for other in sent_days[family] if abs(other - day) <= tolerance]
        if same and is_new(decision):
            reason = f"another completion already sends {same[0]} to ESR"
            repeat = replace(decision, verdict="held_by_esr", why="told", reason=reason)
            status = sent_days[family][same[0]]
            results.append(stop_counting(repeat, status) if status else repeat)
            continue
        provenance = decision.provenance
        if not provenance.is_uncounted:
            sent_days[family][day] = None
        elif provenance.hold and not provenance.is_doubted:
            sent_days[family].setdefault(day, provenance.copy_status)
        results.append(decision)
    return results
