"""Brings a completion to its desired state in an ESR that cannot replace and withdraw records by our references.

A wrong record is corrected if ESR's correction can express the change. Otherwise it is withdrawn and the right one is
added. What ESR cannot do at all becomes a task for its administrator.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from services.outbound.model.completions import DesiredCompletion, EsrInterface, EsrKnowledge, EsrTask, NextStep
from services.outbound.model.esr_holdings import (
    LoadedRecord,
    SentCompletion,
    find_content_in_feed,
    find_renewed_record,
    list_loaded,
)
from services.outbound.model.esr_records import CompletionContent, ItemContext
from services.outbound.model.esr_state import NEWER_HELD, SAME_HELD, CompletionItem, count_unconfirmed_sends

RECORD_ID_WAIT: Final = timedelta(days=7)
"""How long after a record was sent ESR's feed may take to show its ID."""
_CORRECTIONS: Final = ("replace", "update", "same_day")
"""With these, an expiry in the feed may be one that the bridge has corrected since."""


def _has_new_expiry(shown: CompletionContent, held: CompletionContent, asked: CompletionContent) -> bool:
    """Whether a record has the expiry that a task asked for. A blank one shows as the end of ESR's renewal period."""
    return shown.expires_on == asked.expires_on if asked.expires_on else shown.expires_on != held.expires_on


class LimitedEsrPlan:
    """What ESR holds of one completion, and what the bridge and ESR's administrator have to do about it."""

    def __init__(
        self,
        desired: DesiredCompletion,
        items: Sequence[CompletionItem],
        esr: EsrInterface,
        known: EsrKnowledge,
        day: date,
    ) -> None:
        self._desired = desired
        self._items = items
        self._esr = esr
        self._known = known
        self._day = day
        self._others = [record for other in known.others for record in list_loaded(other, known.feed)]
        self._own = list_loaded(SentCompletion(items, known.amendments), known.feed)
        self.amendments = dict(known.amendments)
        noticed = self._find_amendments()
        if noticed:
            self.amendments |= noticed
            self._own = list_loaded(SentCompletion(items, self.amendments), known.feed)
        held = self._list_held(self._own)
        self._right = next((record for record in reversed(held) if self._is_desired(record.content)), None)
        self._wrong = [record for record in held if record is not self._right]
        self._refusal = self._find_refusal()
        self._is_missing = desired.is_active and self._right is None
        self._to_correct = next(filter(self._can_correct, reversed(self._wrong)), None)

    def list_tasks(self) -> tuple[EsrTask, ...]:
        """Return a task for each wrong record that no file can put right."""
        stuck = (record for record in self._wrong if record is not self._to_correct and not self._can_withdraw(record))
        return tuple(map(self._build_task, stuck))

    def list_overwritten(self) -> tuple[str, ...]:
        """Return the references whose records ESR has since renewed in place."""
        return tuple(record.item.reference for record in self._own if record.is_held and self._is_overwritten(record))

    def choose_step(self) -> NextStep:
        """Return the step towards the desired state, whether or not it has been tried before."""
        if self._right and (item := self._right.item).state != "confirmed":
            return NextStep.repeat(item)
        record = self._to_correct
        if record:
            step = NextStep("waiting", "correction", content=self._desired.content, replaces=record.item.reference)
            return self._address(step, record, needs_id=self._esr.abilities.correction_needs_record_id)
        record = next(filter(self._can_withdraw, self._wrong), None)
        if record:
            step = NextStep("waiting", "withdrawal", content=record.content, reference=record.item.reference)
            return self._address(step, record, needs_id=self._esr.abilities.withdrawal_needs_record_id)
        if self._right:
            return NextStep("confirmed", code=self._right.item.code)
        if self._is_missing and not self._refusal and not any(map(self._is_in_the_way, self._wrong)):
            return self._add()
        return self._stop()

    def _stop(self) -> NextStep:
        """Return the state of a completion that is not in ESR as it stands, and about which nothing can be sent."""
        tasks = self.list_tasks()
        if tasks:
            return NextStep("worklist", code=tasks[0].code, waits_for="administrator")
        return NextStep(self._refusal.state, code=self._refusal.code) if self._refusal else NextStep("withdrawn")

    @property
    def _loaded(self) -> list[LoadedRecord]:
        return [*self._own, *self._others]

    def _list_held(self, records: Sequence[LoadedRecord]) -> list[LoadedRecord]:
        return [record for record in records if record.is_held and not self._is_overwritten(record)]

    def _is_overwritten(self, record: LoadedRecord) -> bool:
        return any(record.is_overwritten_by(other, renews_in_place=self._esr.renews_in_place) for other in self._loaded)

    def _is_desired(self, content: CompletionContent) -> bool:
        wanted = self._desired.content
        has_expiry = content.expires_on == wanted.expires_on or not self._esr.takes_expiry
        return self._desired.is_active and content.training == wanted.training and has_expiry

    def _find_amendments(self) -> dict[str, CompletionContent | None]:
        """Return the feed's news of wrong records. A change to a right one is a conflict, and is not undone."""
        noticed: dict[str, CompletionContent | None] = {}
        listed = {task.reference: task.amendment for task in self._known.tasks}
        for record in self._list_held(self._own):
            reference = record.item.reference
            if self._is_desired(record.content) and reference not in listed:
                continue
            shown = find_content_in_feed(record, self._known.feed, self._loaded)
            if shown is None:
                noticed[reference] = None
            elif shown.training not in (record.content.training, record.item.content.training):
                noticed[reference] = shown if shown.training == self._desired.content.training else None
            elif (asked := listed.get(reference)) and _has_new_expiry(shown, record.content, asked):
                noticed[reference] = asked
            elif self._is_desired(shown) and self._esr.abilities.correction not in _CORRECTIONS:
                noticed[reference] = shown
        return noticed

    def _find_refusal(self) -> CompletionItem | None:
        """Return the item that ESR turned down for an equal or newer record, unless a record has left ESR since."""
        last = next((item for item in reversed(self._items) if item.is_load), None)
        if last is None or last.code not in (SAME_HELD, NEWER_HELD) or not self._is_desired(last.content):
            return None
        return last if last.context.removals >= self._count_removals() else None

    def _count_removals(self) -> int:
        amendments = len(self.amendments) + sum(len(other.amendments) for other in self._known.others)
        return self._desired.newer_removed + amendments + sum(not record.is_held for record in self._loaded)

    def _can_correct(self, record: LoadedRecord) -> bool:
        abilities, wanted = self._esr.abilities, self._desired.content
        if not self._is_missing or self._refusal:
            return False
        is_expressible = {
            "replace": True,
            "update": record.content.competence_id == wanted.competence_id,
            "same_day": record.content.training == wanted.training,
        }.get(abilities.correction, False)
        return is_expressible and not (abilities.correction_needs_record_id and self._is_id_overdue(record))

    def _can_withdraw(self, record: LoadedRecord) -> bool:
        abilities = self._esr.abilities
        if not abilities.can_withdraw or find_renewed_record(record, self._loaded):
            return False
        return not (abilities.withdrawal_needs_record_id and self._is_id_overdue(record))

    def _get_esr_id(self, record: LoadedRecord) -> str:
        if self._esr.feed_has_record_ids:
            return record.record_id
        return record.item.esr_record_id or record.item.context.record_id

    def _find_id_deadline(self, record: LoadedRecord) -> date | None:
        """Return the end of the wait for a record's ID, and for those of later ones that may have overwritten it."""
        later = [other for other in self._list_held(self._others) if other.item.order > record.item.order]
        sent_on = [other.item.written_on for other in (record, *later) if not self._get_esr_id(other)]
        return max(sent_on) + RECORD_ID_WAIT if sent_on else None

    def _is_id_overdue(self, record: LoadedRecord) -> bool:
        return (self._find_id_deadline(record) or date.max) <= self._day

    def _is_in_the_way(self, record: LoadedRecord) -> bool:
        """Whether adding the right record beside this one would give ESR the same training twice."""
        return self._is_missing and record.content.training == self._desired.content.training

    def _build_task(self, record: LoadedRecord) -> EsrTask:
        code = "O302" if self._esr.abilities.can_withdraw else "O301"
        task = EsrTask(record.item.reference, self._get_esr_id(record), record.content, code)
        if self._is_in_the_way(record):
            return replace(task, wanted=self._desired.content)
        renewed = find_renewed_record(record, self._loaded)
        if renewed:
            return replace(task, wanted=renewed, code="O303")
        return task

    def _address(self, step: NextStep, record: LoadedRecord, *, needs_id: bool) -> NextStep:
        """Return a step that names an existing record, or the wait until it can safely do so."""
        if self._has_renewal_on_its_way() or (needs_id and self._find_id_deadline(record)):
            return self._wait()
        previous = record.content if step.change == "correction" else None
        return replace(step, context=self._build_context(self._get_esr_id(record), previous))

    def _add(self) -> NextStep:
        content = self._desired.content
        if self._esr.renews_in_place or any(record.is_held and self._is_overwritten(record) for record in self._loaded):
            if any(day >= content.achieved_on for day in self._map_ids_by_day(self._others)):
                was_loaded = any(self._is_desired(record.content) for record in self._own)
                return NextStep("confirmed") if was_loaded else NextStep("held_by_esr", code="O108")
            if self._has_renewal_on_its_way() or self._awaits_held_record_id():
                return self._wait()
        return NextStep("waiting", "new", content=content, context=self._build_context())

    def _awaits_held_record_id(self) -> bool:
        unnamed = [record for record in self._list_held(self._loaded) if not record.record_id]
        return self._esr.takes_held_record_id and not all(map(self._is_id_overdue, unnamed))

    def _has_renewal_on_its_way(self) -> bool:
        """Whether an unanswered item of another completion may have changed the record that this one is about."""
        return any(
            other.items[-1].is_load or self._esr.renews_in_place
            for other in self._known.others
            if count_unconfirmed_sends(other.items) and not other.abandoned
        )

    def _wait(self) -> NextStep:
        return NextStep("waiting", code="O107", waits_for="day", look_on=self._day + timedelta(days=1))

    def _map_ids_by_day(self, records: Sequence[LoadedRecord]) -> dict[str, str]:
        """Return the IDs of the competence's records among these and from other sources. The feed lags on our own."""
        own = {record.item.content.training for record in self._loaded}
        ids = {shown.training: shown.record_id for shown in self._known.feed.current if shown.training not in own}
        ids |= {record.content.training: record.record_id for record in self._list_held(records)}
        wanted = self._desired.content.competence_id
        return {day: record_id for (competence_id, day), record_id in ids.items() if competence_id == wanted}

    def _build_context(self, record_id: str = "", previous: CompletionContent | None = None) -> ItemContext:
        feed = self._known.feed
        ids = self._map_ids_by_day(self._loaded) if self._esr.takes_held_record_id else {}
        return ItemContext(
            record_id=record_id,
            previous=previous,
            held_record_id=ids[max(ids)] if ids else "",
            feed_revision=feed.revision,
            shown=tuple(shown for shown in feed.current if shown.competence_id == self._desired.content.competence_id),
            deleted_unseen=feed.deleted_unseen,
            removals=self._count_removals(),
        )
