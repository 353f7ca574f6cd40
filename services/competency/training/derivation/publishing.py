"""Publishes the differences between a person's stored and new decisions, and notes what has to be stored."""

from collections.abc import Collection, Container, Iterable, Sequence
from dataclasses import dataclass, field
from datetime import date

from services.competency.training.derivation.decision_events import line_outcome, publish_decision, publish_ended_mirror
from services.competency.training.derivation.stored_decisions import StoredDecisions
from services.competency.training.store.people import PersonKey, StoredDecision
from services.competency.training.translation.decision import (
    Decision,
    PreviousDecisions,
)
from services.competency.training.translation.history import TrainingHistory
from services.competency.training.translation.holdings import Holding
from services.competency.training.translation.recall_effects import is_caused_by_recall
from services.competency.training.translation.recall_rulings import RecallRulings
from shared.accounting import Fate
from shared.common.approvals import Approvals
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause


@dataclass(slots=True)
class Changes:
    """What one batch has to store."""

    changed: list[tuple[PersonKey, StoredDecision]] = field(default_factory=list)
    removed: list[tuple[PersonKey, Decision]] = field(default_factory=list)
    approved: list[tuple[PersonKey, Decision]] = field(default_factory=list)
    holdings: dict[PersonKey, Sequence[Holding]] = field(default_factory=dict)
    histories: dict[PersonKey, tuple[TrainingHistory, Cause]] = field(default_factory=dict)
    reviews: dict[PersonKey, date | None] = field(default_factory=dict)
    unmapped: dict[tuple[str, str], Cause] = field(default_factory=dict)


@dataclass(slots=True)
class Publisher:
    """Publishes one person's changed decisions."""

    uow: UnitOfWork
    key: PersonKey
    cause: Cause
    withdraws: bool
    misread_elements: Collection[str]
    recalls: RecallRulings
    approvals: Approvals
    changes: Changes
    awaited: Container[tuple[str, str]] = ()
    """The decisions on training that was waiting for a change of the catalogue to be settled."""

    def publish(self, decision: Decision | None, before: Decision | None, revision: int, cause: Cause) -> None:
        """Publish a new, changed or removed (None) decision."""
        subject = decision or before
        if subject is None:
            return
        is_approved = (
            self.approvals.covers(self.key[1], subject.identity, subject.content, decision is None)
            or is_caused_by_recall(subject, self.recalls)
            or (decision is not None and decision.identity in self.awaited)
        )
        if is_approved:
            self.changes.approved.append((self.key, subject))
        withdraws = self.withdraws or subject.key.partition("|")[0] in self.misread_elements
        publish_decision(self.uow, self.key, decision, before, revision, cause, withdraws, is_approved=is_approved)


def publish_differences(
    publisher: Publisher,
    decided: PreviousDecisions,
    active: PreviousDecisions,
    stored: StoredDecisions,
) -> None:
    """Publish the differences between one person's stored and new decisions, and note them for storing."""
    uow, key, cause, changes = publisher.uow, publisher.key, publisher.cause, publisher.changes
    for identity, decision in decided.items():
        # Most decisions stay as they are. One whose line has just been stored still gives it its outcome.
        if decision != active.get(identity) or uow.has_outcome(key[0], decision.version.file, decision.version.line):
            changes.changed += _apply_decision(publisher, decision, stored.get(identity))
        if decision.why == "unmapped":
            changes.unmapped.setdefault((key[0], decision.competence_name), cause)
    mirrored = {decision.mirror_key for decision in decided.values() if decision.verdict == "mirror"}
    for identity, decision in active.items():
        revision = stored[identity].revision + 1
        if decision.verdict == "mirror" and decision.mirror_key not in mirrored:
            publish_ended_mirror(uow, key, decision, revision, cause)
        if identity not in decided:
            changes.removed.append((key, decision))
            publisher.publish(None, decision, revision, _withdrawal_cause(decision, decided) or cause)
            _supersede_parked_line(uow, key[0], decision)
    review_on = _next_review(decided.values())
    if review_on != _next_review(active.values()):
        changes.reviews[key] = review_on


def _next_review(decisions: Iterable[Decision]) -> date | None:
    days = [decision.provenance.review_on for decision in decisions if decision.provenance.review_on]
    return date.fromisoformat(min(days)) if days else None


def _withdrawal_cause(removed: Decision, decided: PreviousDecisions) -> Cause | None:
    """Return the LMS file that withdrew a completion, if that is why the decision was removed."""
    for decision in decided.values():
        is_same = (decision.certification, decision.provenance.day) == (removed.certification, removed.achieved_on)
        if decision.verdict == "withdrawn" and removed.source == "lms" and is_same:
            return Cause("lms", decision.version.file, decision.version.file_no)
    return None


def _apply_decision(
    publisher: Publisher, decision: Decision, stored: StoredDecision | None
) -> list[tuple[PersonKey, StoredDecision]]:
    """Publish a decision and record its line's outcome. Return it for storing if it is new or changed."""
    uow, key = publisher.uow, publisher.key
    outcome = line_outcome(decision)
    line = (key[0], decision.version.file, decision.version.line)
    before = stored.decision if stored and stored.decision.verdict != "removed" else None
    if before is not None and _repeats_parked_row(decision, before):
        uow.set_outcome(*line, Fate.UNCHANGED)
        return []
    if outcome is not None:
        uow.set_outcome(*line, outcome)
    if before is not None and before.verdict.startswith("parked"):
        if outcome is None and before.version == decision.version:
            uow.set_outcome(*line, Fate.APPLIED)
        elif before.version != decision.version:
            _supersede_parked_line(uow, key[0], before)
    if stored is not None and before == decision:
        return []
    revision = stored.revision if stored else 0
    has_changed = before is None or before.content != decision.content or _has_news_of_copies(decision, before)
    if has_changed or (stored is not None and _has_news_for_hold(decision, stored)):
        revision += 1
        publisher.publish(decision, before, revision, publisher.cause)
    return [(key, StoredDecision(decision, revision))]


def _repeats_parked_row(decision: Decision, before: Decision) -> bool:
    """Whether an export has repeated a row whose person is unknown. Its first line goes on waiting, and so ages."""
    is_parked_row = decision.source == "lms" and decision.verdict == "parked_person"
    return is_parked_row and decision.content == before.content and decision.version.order > before.version.order


def _has_news_for_hold(decision: Decision, stored: StoredDecision) -> bool:
    """Whether its doubt, or the trust's choice, changed before ESR got it. Afterwards, a revision could resend it."""
    if decision.verdict != "to_esr" or (stored.answer and not stored.is_withdrawn_from_esr):
        return False
    new, old = decision.provenance, stored.decision.provenance
    return new.is_doubted != old.is_doubted or new.is_kept_back != old.is_kept_back


def _has_news_of_copies(decision: Decision, before: Decision) -> bool:
    """Whether copies must leave the LMS or last longer, or ESR may now load a completion that it turned down."""
    new, old = decision.provenance, before.provenance
    # A period had cut the copy short of ESR's Date To, and has been corrected.
    was_cut_short = "" < old.valid_until < decision.expires_on
    is_restored = decision.verdict == "certification" and was_cut_short and not new.valid_until
    return is_restored or not set(new.retired) <= set(old.retired) or new.newer_removed > old.newer_removed


def _supersede_parked_line(uow: UnitOfWork, vpd: str, before: Decision) -> None:
    """Mark a parked line as superseded by a newer record or a deletion."""
    if before.verdict.startswith("parked"):
        uow.set_outcome(vpd, before.version.file, before.version.line, Fate.SUPERSEDED)
