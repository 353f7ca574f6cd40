"""Builds one completion file in one transaction, deciding on completions page by page.

Memory grows only with the file's size: completions are read in pages and records are held packed.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, timedelta
from typing import Final

import msgspec

from services.outbound.holds.gate import Admitted, admit_to_esr
from services.outbound.model.completions import CompletionCase, EsrChange, NextStep
from services.outbound.model.esr_interface import describe_interface
from services.outbound.model.esr_records import (
    ASSUMED_METHOD,
    FREE_TEXT_COLUMNS,
    completion_record,
    make_reference,
    person_columns,
)
from services.outbound.rules.holds.dependencies import park_if_held
from services.outbound.rules.to_esr.completions import decide_case, is_awaiting_confirmation
from services.outbound.store import counter_store
from services.outbound.store.counter_store import FILES_READ_COUNTER
from services.outbound.store.to_esr import completion_store, outfile_store
from services.outbound.store.to_esr.outfile_store import NewRecord, OutFile
from services.outbound.to_esr.withheld import publish_if_withheld, publish_superseded
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork
from shared.esr.contract import prove_file
from shared.esr.profile import Kind, Profile
from shared.esr.translation.outgoing import OutgoingLine, spell_record
from shared.esr.translation.vocabulary import COMPLETION, WITHDRAWAL
from shared.esr.writer import write_file
from shared.events import Change, Person
from shared.events.files_read import are_files_read

PAGE_SIZE: Final = 1_000


@dataclass(slots=True)
class _Page:
    """The decided completions of a page, and the records that they add to the file."""

    decided: list[EsrChange] = field(default_factory=list)
    records: list[NewRecord] = field(default_factory=list)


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
        self._trust = trust
        self._vpd = trust.vpd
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
            changes = [self._decide(case, now.date()) for case in cases]
            if not may_resend:  # a confirmation may be in an unread file
                changes = [change for change in changes if not _is_resend_for_silence(change)]
            admitted = admit_to_esr(changes)
            first = draft.written + 1
            page = self._add_records(admitted, draft, now.date())
            # One that is not on hold has arrived since the limits were applied, so it waits for the next file.
            page.decided += filter(None, map(park_if_held, admitted.waiting))
            await completion_store.save_decisions(uow.connection, self._vpd, page.decided, now)
            await outfile_store.add_records(uow.connection, file, first, page.records, now)
            await self._follow_decisions(uow, page.decided, draft)
            after = keys[-1]
        draft.left_over = True

    async def _follow_decisions(self, uow: UnitOfWork, decided: Sequence[EsrChange], draft: FileDraft) -> None:
        for change in decided:
            publish_if_withheld(uow, self._vpd, change.case, change.step)
            publish_superseded(uow, self._vpd, change.case, change.step)
        if not self.esr.tracks_references:
            finished = [change.key for change in decided if _concerns_others(change.case, change.step)]
            draft.left_over |= bool(await completion_store.requeue_others(uow.connection, self._vpd, finished))
        if self._trust.is_planning:
            await self._track_stage(uow, decided)

    async def _track_stage(self, uow: UnitOfWork, decided: Sequence[EsrChange]) -> None:
        """Record what the completions stage has added to ESR, and what its rollback has removed again."""
        added = [change.key for change in decided if change.step.change == "new"]
        await completion_store.record_sent(uow.connection, self._vpd, added)
        at_rest = [change for change in decided if not (change.step.change or change.step.waits_for)]
        removed = [change.key for change in at_rest if change.case.is_rolling_back]
        await completion_store.finish_rollback_of(uow.connection, self._vpd, removed)

    def preview(self, case: CompletionCase, today: date) -> NextStep:
        """Return the step that a file would take for a completion, once its stage is approved."""
        if case.doubt and case.hold_fingerprint != case.fingerprint:
            case = replace(case, hold_state="held", hold_fingerprint=case.fingerprint)
        change = self._decide(case, today)
        parked = park_if_held(change)
        if parked and case.desired.is_active:
            return parked.step
        if not change.step.change:
            return change.step
        record = self._build_record(change, change.step.change, FileDraft())
        line = self._spell(case, record, 1)
        return _mark_unsendable(change.step, line, today) if line.faults else change.step

    def _decide(self, case: CompletionCase, today: date) -> EsrChange:
        step = decide_case(case, self._trust.completions, today, self.esr)
        if case.barred and step.state == "withdrawn":
            step = replace(step, code="O203")
        return EsrChange(case, step)

    def _add_records(self, admitted: Admitted[EsrChange], draft: FileDraft, today: date) -> _Page:
        """Add the records that fit. This is the only way into a file."""
        page = _Page()
        for change in admitted.changes:
            case, step = change.case, change.step
            if not step.change:
                page.decided.append(change)
                continue
            if not self._has_room(case, step, draft):
                continue
            record = self._build_record(change, step.change, draft)
            line = self._spell(case, record, draft.written + 1)
            if line.faults:
                page.decided.append(EsrChange(case, _mark_unsendable(step, line, today)))
                continue
            draft.written += 1
            draft.reference += not step.reference
            draft.per_achievement[case.person_id, step.content.competence_id] += 1
            draft.packed.append(msgspec.msgpack.encode((line.layout, line.columns)))
            page.records.append(record)
            page.decided.append(change)
        return page

    def _has_room(self, case: CompletionCase, next_step: NextStep, draft: FileDraft) -> bool:
        """Return whether the file has room for another record for this person and competence."""
        policy = self._trust.completions
        same = draft.per_achievement[case.person_id, next_step.content.competence_id]
        is_full = draft.written >= policy.rows_per_file or same >= policy.rows_per_achievement
        if not self.esr.tracks_references and (next_step.change != "new" or self.esr.renews_in_place):
            is_full |= bool(same)  # it was decided without knowing of that record, which may overwrite its own
        draft.left_over |= is_full
        return not is_full

    def _build_record(self, change: EsrChange, kind: Change, draft: FileDraft) -> NewRecord:
        case, step = change.case, change.step
        reference = step.reference or make_reference(self._vpd, draft.reference + 1)
        named = {}
        revision = 0
        if case.person:
            named = person_columns(case.person)
            revision = case.person.revision
        return NewRecord(*change.key, reference, kind, step.replaces, step.content, named, revision, step.context)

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
        if unfit:  # the achievement matters more than its course or method
            facts = {fact: value for fact, value in facts.items() if fact not in unfit}
            line = spell_record(self._profile, self._kind, name, facts)
        if record.content.method == ASSUMED_METHOD and not case.may_be_e_learning:
            without_method = spell_record(self._profile, self._kind, name, facts | {"certification_method": ""})
            if not without_method.faults:
                return without_method
        return line


def _is_resend_for_silence(change: EsrChange) -> bool:
    return bool(change.step.change) and is_awaiting_confirmation(change.case.desired, change.case.items)


def _mark_unsendable(step: NextStep, line: OutgoingLine, today: date) -> NextStep:
    return NextStep(
        "unsendable",
        code=line.faults[0].code,
        waits_for="operator",
        look_on=today + timedelta(days=1),  # recheck daily, as profile fixes publish no event
        fault_column=line.faults[0].column or "",
        tasks=step.tasks,
        amendments=step.amendments,
    )


def _concerns_others(case: CompletionCase, step: NextStep) -> bool:
    """Whether ESR's records have changed, which may overwrite or make room for another completion of the competence."""
    is_answered = case.waits_for in ("answer", "operator", "administrator") and step.waits_for != case.waits_for
    return bool(case.items) and (is_answered or step.amendments != case.known.amendments)


def next_window_end(last: datetime | None, now: datetime) -> datetime:
    """Return the end of a file's window in UK local time: now, but always after the previous end.

    In October an hour repeats, and a clock may be put back. The window is then one second long.
    """
    local = now.replace(tzinfo=None, microsecond=0)
    return local if last is None or local > last else last + timedelta(seconds=1)
