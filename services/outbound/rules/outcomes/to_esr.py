"""Whether ESR has confirmed what a person passed in the LMS."""

from collections.abc import Iterator
from datetime import date
from typing import Final, assert_never

from msgspec.structs import replace

from services.outbound.model.outcomes import CompletionProgress, Miss, PersonFacts, SiteFacts, Verdict
from services.outbound.rules.outcomes.fates import count_passes
from services.outbound.rules.outcomes.to_lms import find_newest_shown
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import ON_ITS_WAY, MissDetail, MissReason, Outcome
from shared.contracts.attention.states import CompletionState as State
from shared.events import NON_STAFF_PREFIX, ConflictCode, Person
from shared.events.fates import TrainingGap

TRANSIT_DAYS: Final = 2
"""A completion has been read from the LMS, and a file delivered to ESR, within this time."""

_OUTCOME: Final = Outcome.LMS_TRAINING_REACHES_ESR


def judge_lms_training(facts: PersonFacts, site: SiteFacts) -> Verdict | None:
    """Judge someone who has a recent completion that is due in ESR, or an older one that has not arrived."""
    misses = []
    days = []
    for completion in facts.completions:
        if completion.is_in_esr:
            days.append(completion.achieved_on)
            continue
        miss = _find_miss(completion, facts, site)
        if miss:
            misses.append(miss)
    parked = [own for own in facts.records.completions if own.is_parked]
    misses += [_build_unsent(facts, site, own.certification, date.fromisoformat(own.completed_on)) for own in parked]
    misses += _find_unread(facts, site)
    gaps = [gap for gap in facts.records.coverage.gaps if gap.is_for_esr and site.is_valid(gap.until)]
    unmapped = [_describe_gap(gap, facts, site) for gap in gaps if not gap.is_doubtful and _is_staff(facts.row.person)]
    unlinked = list(_find_unlinked(facts, site))
    missed = {(miss.subject, miss.due.isoformat()) for miss in (*misses, *unmapped, *unlinked)}
    fates = count_passes(facts, site, missed)
    waiting = [*_find_uncounted(facts, site), *unmapped, *unlinked]
    if misses or waiting:
        # Training that has failed to arrive may make an incident, so what only waits neither hides nor re-dates it.
        by_subject = {miss.subject: miss for miss in (*waiting, *misses)}
        return Verdict(_OUTCOME, max(miss.due for miss in misses or waiting), list(by_subject.values()), fates=fates)
    # An unlinked account's passes are known only in the courses from which some have already gone to ESR.
    is_unlinked = facts.unlinked is not None and facts.unlinked.is_in_use
    if (gaps or is_unlinked) and _is_staff(facts.row.person):
        return Verdict(_OUTCOME, is_verified=False, fates=fates)
    if days:
        return Verdict(_OUTCOME, max(days), fates=fates)
    return Verdict(_OUTCOME, is_judged=False, fates=fates) if fates else None


def _describe_gap(gap: TrainingGap, facts: PersonFacts, site: SiteFacts) -> Miss:
    miss = _build_unsent(facts, site, gap.certification, date.fromisoformat(gap.day))
    return replace(miss, cause=IssueKind.CATALOGUE_CHANGED, is_ordinary=True)


def _find_miss(completion: CompletionProgress, facts: PersonFacts, site: SiteFacts) -> Miss | None:  # noqa: C901, PLR0911 - one case for each state
    miss = _build_unsent(facts, site, completion.certification, completion.achieved_on)
    rejection = replace(miss, reason=MissReason.REJECTED)
    silence = replace(miss, reason=MissReason.UNANSWERED, is_ordinary=True)
    match completion.state:
        case State.REJECTED:
            return replace(rejection, cause=IssueKind.COMPLETIONS)
        case State.UNSENDABLE:
            return replace(miss, cause=IssueKind.COMPLETIONS)
        case State.UNANSWERED:
            return replace(silence, cause=IssueKind.COMPLETIONS)
        case State.OVERDUE:
            return replace(silence, cause=IssueKind.ANSWERS_OVERDUE)
        case State.OUTRANKED:
            return _describe_outranked(miss, facts)
        case State.WORKLIST:
            return replace(
                rejection if completion.was_rejected else miss, cause=IssueKind.ESR_WORKLIST, is_ordinary=True
            )
        case State.HELD:
            return replace(miss, cause=IssueKind.ESR_COMPLETIONS, is_ordinary=True)
        case State.WITHHELD:
            return replace(miss, is_ordinary=True)
        case State.WAITING | State.PLANNED | State.WRITTEN | State.SENT | State.RESENDING:
            return _find_delay(completion, miss, facts, site)
        case State.CONFIRMED | State.HELD_BY_ESR | State.DECLINED | State.ABANDONED | State.EXPIRED:
            return None
        case State.WITHDRAWAL_HELD | State.WITHDRAWING | State.WITHDRAWN:
            return None
        case _:
            assert_never(completion.state)


def _find_delay(completion: CompletionProgress, miss: Miss, facts: PersonFacts, site: SiteFacts) -> Miss | None:
    days_in_file = (site.day - (completion.written_on or site.day)).days
    if completion.state == State.WRITTEN and days_in_file >= TRANSIT_DAYS:
        return replace(miss, cause=IssueKind.WORK_STOPPED, is_ordinary=True)  # the file's wait is an incident already
    for earlier in facts.earlier_misses:
        # Sending it, for the first time or again, puts nothing right until ESR has answered.
        if _is_same_pass(earlier, miss, facts):
            return replace(earlier, subject=miss.subject, cause=ON_ITS_WAY, is_ordinary=True, detail="")
    if completion.was_rejected:  # and sent again before any check saw that
        return replace(miss, reason=MissReason.REJECTED, cause=ON_ITS_WAY, is_ordinary=True)
    return None


def _is_same_pass(earlier: Miss, miss: Miss, facts: PersonFacts) -> bool:
    """An unmapped course may have become mapped by taking another ID number."""
    is_still_unmapped = any(gap.certification == earlier.subject for gap in facts.records.coverage.gaps)
    may_be_renumbered = earlier.cause == IssueKind.CATALOGUE_CHANGED and not is_still_unmapped
    is_same_course = earlier.subject == miss.subject or may_be_renumbered
    return earlier.outcome is _OUTCOME and earlier.due == miss.due and is_same_course


def _describe_outranked(miss: Miss, facts: PersonFacts) -> Miss:
    """A date that is far ahead is a task already."""
    conflicts = [conflict for conflict in facts.records.conflicts if conflict.code == ConflictCode.IMPOSSIBLE_DATE]
    has_task = any(conflict.certification == miss.subject for conflict in conflicts)
    cause = IssueKind.DIFFERENCES if has_task else ""
    return replace(miss, reason=MissReason.REJECTED, cause=cause, is_ordinary=True, detail=MissDetail.FUTURE_RECORD)


def _find_unread(facts: PersonFacts, site: SiteFacts) -> Iterator[Miss]:
    """Yield the completions that the LMS shows and that never became a fact, as when their record failed."""
    records = facts.records
    own = [record for record in records.observed_training if record.origin == "lms"]
    if not (own and site.has_training) or records.is_handed_over:
        return
    if not _is_staff(facts.row.person):
        return
    known = {(item.certification, item.completed_on) for item in (*records.completions, *records.left_over)}
    known |= {(item.certification, item.completed_on) for item in records.deliveries}
    for record in own:
        if (record.reference, record.completed_on) in known or record.reference not in site.for_esr:
            continue
        has_expired = "" < record.expires_on < site.iso_day
        if has_expired or record is not find_newest_shown(records).get(record.reference):
            continue
        try:
            day = date.fromisoformat(record.completed_on)
        except ValueError:  # a mistyped year may have five digits
            day = date.max
        miss = _build_unsent(facts, site, record.reference, min(day, site.day))
        if day > site.day:
            yield replace(miss, cause=IssueKind.DEAD_LETTERS, is_ordinary=True)
        elif (site.day - day).days >= TRANSIT_DAYS:
            yield miss


def _find_unlinked(facts: PersonFacts, site: SiteFacts) -> Iterator[Miss]:
    """Yield the passes that ESR lacks in the accounts about which a question is open. The feed leaves those out."""
    if facts.unlinked is None or not _is_staff(facts.row.person):
        return
    unsent = {"": site.day} if facts.unlinked.has_unread_training else {}
    for record in facts.unlinked.list_passes():
        is_due = record.reference in site.for_esr and site.is_valid(record.expires_on)
        in_esr = [item.completed_on for item in facts.records.deliveries if item.certification == record.reference]
        if is_due and max(in_esr, default="") < record.completed_on <= site.iso_day:
            unsent[record.reference] = date.fromisoformat(record.completed_on)
    for certification, day in unsent.items():
        miss = _build_unsent(facts, site, certification, day)
        yield replace(miss, cause=IssueKind.MATCHES, is_ordinary=True, detail=MissDetail.UNLINKED)


def _find_uncounted(facts: PersonFacts, site: SiteFacts) -> Iterator[Miss]:
    """Yield the work that may have been a renewal, and that waits for a decision in the LMS."""
    records = facts.records
    person = facts.row.person
    is_withheld = person.state == "leaver" and site.withholds_leavers
    if not records.uncounted or not _is_staff(person) or is_withheld:
        return
    for work in records.uncounted:
        # A renewal since then leaves nothing to decide.
        if any(own.certification == work.certification and own.completed_on >= work.day for own in records.completions):
            continue
        miss = _build_unsent(facts, site, work.certification, date.fromisoformat(work.day))
        yield replace(miss, cause=IssueKind.RENEWAL_UNCOUNTED, is_ordinary=True)


def _is_staff(person: Person) -> bool:
    """Whether ESR has a record to which their training would go."""
    if person.same_as or person.person_id.startswith(NON_STAFF_PREFIX):
        return False
    return person.state in ("employee", "leaver")


def _build_unsent(facts: PersonFacts, site: SiteFacts, certification: str, day: date) -> Miss:
    return Miss(facts.row.person_id, _OUTCOME, MissReason.NOT_SENT, day, site.now, certification)
