"""Builds one completion file in one transaction, deciding on completions page by page.

Memory grows only with the file's size: completions are read in pages and records are held packed.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, timedelta
from typing import Any, Final

import msgspec

from services.outbound.model.completions import CompletionCase, NextStep
from services.outbound.model.esr_interface import describe_interface
from services.outbound.model.esr_records import (
    FREE_TEXT_COLUMNS,
    completion_record,
    make_reference,
    person_columns,
)
from services.outbound.rules.completions import decide_case, is_awaiting_confirmation, needs_approval
from services.outbound.store import counter_store
from services.outbound.store.counter_store import FILES_READ_COUNTER
from services.outbound.store.to_esr import completion_store, outfile_store
from services.outbound.store.to_esr.outfile_store import NewRecord, OutFile
from shared import events
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork
from shared.esr.contract import prove_file
from shared.esr.profile import Kind, Profile
from shared.esr.translation.outgoing import OutgoingLine, spell_record
from shared.esr.translation.vocabulary import COMPLETION, WITHDRAWAL
from shared.esr.writer import write_file
from shared.events import Cause, Change, Person
from shared.events.files_read import are_files_read
from shared.events.terms import NO_CAUSE

PAGE_SIZE: Final = 1_000
HELD_CODE: Final = "O105"

WITHHELD_STATES: Final = ("withheld", "held_by_esr", "unsendable")
"""States that are published as withheld when a completion enters them."""


_Decided = tuple[CompletionCase, NextStep, NewRecord | None]


@dataclass(slots=True)
class FileDraft:
    """The records collected for one file. ``left_over`` means a limit deferred some to the next file."""

    written: int = 0
    left_over: bool = False
    reference: int = 0
    packed: list[bytes] = field(default_factory=list)
    per_achievement: Counter[tuple[str, str]] = field(default_factory=Counter)

    def records(self) -> Iterator[tuple[str, Mapping[str, str]]]:
        """Yield the records in the form that the file writer takes."""
        for packed_record in self.packed:
            yield msgspec.msgpack.decode(packed_record, type=tuple[str, dict[str, str]])


class CompletionFileBuilder:
    """Builds one trust's completion files. The caller must hold the trust's lock."""

    def __init__(self, trust: TrustConfig, profile: Profile, kind: Kind) -> None:
        self._trust, self._vpd = trust, trust.vpd
        self._profile, self._kind = profile, kind
        self.esr = describe_interface(profile)

    async def build_next(self, uow: UnitOfWork, now: datetime, day: int) -> FileDraft:
        """Write the next file if there is anything to send. ``day`` (yyyymmdd) is its cut-off, or 0 on demand."""
        last = await outfile_store.latest_file(uow.connection, self._vpd)
        number = last.number + 1 if last else self._trust.completions.first_sequence
        run = next_window_end(last.current_run if last else None, now)
        name = self._profile.file_name(self._vpd, self._kind.code, run, number)
        if last and last.name == name:  # without a number or a time in its name, there is one file a day
            return FileDraft()
        file = OutFile(self._vpd, number, name, run)
        draft = FileDraft(reference=await counter_store.get_counter(uow.connection, self._vpd, "reference"))
        await self._collect(uow, file, draft, now)
        if draft.written:
            content = write_file(
                self._profile,
                self._kind.code,
                vpd=self._vpd,
                date=run,
                seq=number,
                created=run,
                previous_run=last.current_run if last else None,
                current_run=run,
                records=draft.records(),
            )
            prove_file(self._profile, name, content, vpd=self._vpd)
            await outfile_store.add_file(uow.connection, file, content, records=draft.written, day=day)
            await counter_store.set_counter(uow.connection, self._vpd, "reference", draft.reference)
        return draft

    async def _collect(self, uow: UnitOfWork, file: OutFile, draft: FileDraft, now: datetime) -> None:
        read_at = await counter_store.get_counter(uow.connection, self._vpd, FILES_READ_COUNTER)
        may_resend = are_files_read(datetime.fromtimestamp(read_at, UTC) if read_at else None, now)
        after = ("", "")
        while draft.written < self._trust.completions.rows_per_file:
            keys = await completion_store.lock_pending(uow.connection, self._trust, now.date(), after, PAGE_SIZE)
            if not keys:
                return
            cases = await completion_store.load_cases(uow.connection, self._trust, now.date(), keys, self.esr)
            first = draft.written + 1
            decided = self._decide_all(uow, cases, draft, now, may_resend=may_resend)
            await completion_store.save_decisions(
                uow.connection, self._vpd, [(case, step) for case, step, _ in decided]
            )
            records = [record for _, _, record in decided if record is not None]
            await outfile_store.add_records(uow.connection, file, first, records, now)
            if not self.esr.tracks_references:
                finished = [(case.person_id, case.key) for case, step, _ in decided if _concerns_others(case, step)]
                draft.left_over |= bool(await completion_store.requeue_others(uow.connection, self._vpd, finished))
            if self._trust.is_planning:
                await self._track_stage(uow, decided)
            after = keys[-1]
        draft.left_over = True

    async def _track_stage(self, uow: UnitOfWork, decided: Sequence[_Decided]) -> None:
        """Record what the completions stage has added to ESR, and what its rollback has removed again."""
        added = [(case.person_id, case.key) for case, step, _ in decided if step.change == "new"]
        await completion_store.record_sent(uow.connection, self._vpd, added)
        removed = [
            (case.person_id, case.key)
            for case, step, _ in decided
            if case.is_rolling_back and not (step.change or step.waits_for)
        ]
        await completion_store.finish_rollback_of(uow.connection, self._vpd, removed)

    def preview(self, case: CompletionCase, today: date) -> NextStep:
        """Return the step that a file would take for a completion, if it had room and were admitted."""
        next_step = self._decide(case, today)
        if next_step.change:
            _, next_step = self._add_record(case, next_step, next_step.change, FileDraft(), today)
        return next_step

    def _decide(self, case: CompletionCase, today: date) -> NextStep:
        return decide_case(case, self._trust.completions, today, self.esr)

    def _decide_all(
        self, uow: UnitOfWork, cases: Sequence[CompletionCase], draft: FileDraft, now: datetime, *, may_resend: bool
    ) -> list[_Decided]:
        decided: list[_Decided] = []
        for case in cases:
            next_step = self._decide(case, now.date())
            record = None
            if next_step.change and not may_resend and is_awaiting_confirmation(case.desired, case.items):
                continue  # its confirmation may be in an unread file, so it waits for the next file
            if needs_approval(case, next_step):
                if case.code != HELD_CODE:
                    continue  # it arrived after the admission, so it waits for the next file
                next_step = NextStep("waiting", code=HELD_CODE, waits_for="approval", amendments=next_step.amendments)
            if next_step.change:
                if not self._has_room(case, next_step, draft):
                    continue
                record, next_step = self._add_record(case, next_step, next_step.change, draft, now.date())
            if case.barred and next_step.state == "withdrawn":
                next_step = replace(next_step, code="O203")
            _publish_if_withheld(uow, self._vpd, case, next_step)
            _publish_superseded(uow, self._vpd, case, next_step)
            decided.append((case, next_step, record))
        return decided

    def _has_room(self, case: CompletionCase, next_step: NextStep, draft: FileDraft) -> bool:
        """Return whether the file has room for another record for this person and competence."""
        policy, same = self._trust.completions, draft.per_achievement[case.person_id, next_step.content.competence_id]
        is_full = draft.written >= policy.rows_per_file or same >= policy.rows_per_achievement
        if not self.esr.tracks_references and (next_step.change != "new" or self.esr.renews_in_place):
            is_full |= bool(same)  # it was decided without knowing of that record, which may overwrite its own
        draft.left_over |= is_full
        return not is_full

    def _add_record(
        self, case: CompletionCase, next_step: NextStep, change: Change, draft: FileDraft, today: date
    ) -> tuple[NewRecord | None, NextStep]:
        """Build a step's record and reference, or mark the completion unsendable if the record is invalid."""
        reference = next_step.reference or make_reference(self._vpd, draft.reference + 1)
        named, revision = (person_columns(case.person), case.person.revision) if case.person else ({}, 0)
        replaces, content = next_step.replaces, next_step.content
        record = NewRecord(
            case.person_id, case.key, reference, change, replaces, content, named, revision, next_step.context
        )
        line = self._spell(case, record, draft.written + 1)
        if line.faults:
            return None, NextStep(
                "unsendable",
                code=line.faults[0].code,
                waits_for="operator",
                look_on=today + timedelta(days=1),  # recheck daily, as profile fixes publish no event
                fault_column=line.faults[0].column or "",
                tasks=next_step.tasks,
                amendments=next_step.amendments,
            )
        draft.written += 1
        draft.reference += not next_step.reference
        draft.per_achievement[case.person_id, content.competence_id] += 1
        draft.packed.append(msgspec.msgpack.encode((line.layout, line.columns)))
        return record, next_step

    def _spell(self, case: CompletionCase, record: NewRecord, position: int) -> OutgoingLine:
        person = case.person or Person(person_id=case.person_id, state="unknown")
        context = record.context
        if record.replaces and context.previous is None:
            replaced = (item.content for item in case.items if item.reference == record.replaces)
            context = msgspec.structs.replace(context, previous=next(replaced, None))
        facts = completion_record(
            self._vpd, record.reference, person, record.content, record.change, record.replaces, context
        )
        facts["record_position"] = str(position)
        name = WITHDRAWAL if record.change == "withdrawal" else COMPLETION
        line = spell_record(self._profile, self._kind, name, facts)
        unfit = {fault.column for fault in line.faults if fault.column in FREE_TEXT_COLUMNS}
        if unfit and not _awaits_resend(case):  # the achievement matters more than its course or method
            facts = {fact: value for fact, value in facts.items() if fact not in unfit}
            line = spell_record(self._profile, self._kind, name, facts)
        return line


def _concerns_others(case: CompletionCase, step: NextStep) -> bool:
    """Whether ESR's records have changed, which may overwrite or make room for another completion of the competence."""
    is_answered = case.waits_for in ("answer", "operator", "administrator") and step.waits_for != case.waits_for
    return bool(case.items) and (is_answered or step.amendments != case.known.amendments)


def _awaits_resend(case: CompletionCase) -> bool:
    """Whether an earlier release refused the completion for its course or method. An upgrade must not send it."""
    return case.state == "unsendable" and case.fault_column in FREE_TEXT_COLUMNS and not case.desired.resend_requested


def next_window_end(last: datetime | None, now: datetime) -> datetime:
    """Return the end of a file's window in UK local time: now, but always after the previous end.

    In October an hour repeats, and a clock may be put back. The window is then one second long.
    """
    local = now.replace(tzinfo=None, microsecond=0)
    return local if last is None or local > last else last + timedelta(seconds=1)


def _publish_superseded(uow: UnitOfWork, vpd: str, case: CompletionCase, next_step: NextStep) -> None:
    """Publish a task when it opens, because ESR's next full file may already show that it was done."""
    listed = [task.reference for task in next_step.tasks if task not in case.known.tasks]
    amended = next_step.amendments.keys() - case.known.amendments.keys()
    for reference in sorted({*listed, *amended, *next_step.overwritten}):
        event = events.RecordSuperseded(vpd=vpd, cause=NO_CAUSE, person_id=case.person_id, reference=reference)
        uow.emit(event, reference)


def _publish_if_withheld(uow: UnitOfWork, vpd: str, case: CompletionCase, next_step: NextStep) -> None:
    """Publish that a completion is withheld, once for each reason."""
    if next_step.state not in WITHHELD_STATES or (next_step.state, next_step.code) == (case.state, case.code):
        return
    revision = case.person.revision if case.person else 0
    cause = parse_cause(case.event_data)
    publish_withheld(uow, vpd, case.person_id, case.key, case.revision, next_step.code, cause, revision)
    if next_step.state == "unsendable":
        failed = events.DeliveryFailed(vpd=vpd, cause=cause, subject=case.key, code=next_step.code)
        uow.emit(failed, case.key, case.revision)


def publish_withheld(
    uow: UnitOfWork,
    vpd: str,
    person_id: str,
    key: str,
    revision: int,
    code: str,
    cause: Cause,
    person_revision: int = 0,
) -> None:
    """Publish that a completion is withheld, and why. ``cause`` is the completion's own cause."""
    event = events.CompletionWithheld(vpd=vpd, cause=cause, person_id=person_id, key=key, revision=revision, code=code)
    uow.emit(event, person_id, key, revision, code, person_revision)


def parse_cause(event_data: Mapping[str, Any]) -> Cause:
    """Return the cause of a stored event."""
    return Cause(**cause) if (cause := event_data.get("cause")) else NO_CAUSE
