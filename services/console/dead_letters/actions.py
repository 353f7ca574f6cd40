"""Operators' actions on dead letters, shared by the API, the web pages and the command line.

Each action locks its dead letters, so if two people click at once the second gets an error saying it is already done.
Bulk actions run in chunks of one transaction each; repeating one after a crash completes it.
"""

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

import msgspec

from services.console import store
from services.console.codes import code_advice
from services.console.dead_letters.history import DeadLetterAction, record_actions
from services.console.dead_letters.search import Selection, build_query
from services.console.dead_letters.validation import RecordFinding, RecordValidator, list_new_findings
from services.console.domain import (
    DeadLetter,
    DeadLetterError,
    check_discard,
    check_edit,
    check_replay,
    check_undo,
)
from services.console.schema import LETTERS
from services.console.search_hashes import compute_search_hashes
from shared import records
from shared.audit.hashes import get_or_create_staff_key
from shared.audit.scope import note_hashes
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.specification.layout import FEED_STREAM
from shared.esr.translation.failed_lines import LineEdit
from shared.messaging.message import Message
from shared.platform.erasure.rules import read_fields

CHUNK_SIZE: Final = 500
"""Dead letters that are changed in one transaction."""


class DeadLetterCommands:
    """Performs actions in one operator's name. ``schemas`` validates the trusts' records."""

    def __init__(self, work: UnitOfWorkFactory, who: str, schemas: RecordValidator | None = None) -> None:
        self._work = work
        self._who = who
        self._schemas = schemas or RecordValidator()

    async def replay(self, vpd: str, letter: str, why: str) -> None:
        """Republish a dead letter's record to its original queue. Raises DeadLetterError.

        The message keeps its id and version, so it can never overwrite anything newer. The dead letter becomes
        ``replayed``, and ``resolved`` when its line has a final outcome.
        """
        async with self._work.unit() as uow:
            await self._send(uow, await self._lock_letter(uow, vpd, letter), why)

    async def edit_and_replay(
        self, vpd: str, letter: str, changes: Mapping[str, str], why: str, expected: int | None = None
    ) -> list[str]:
        """Edit and replay, if the edited record is valid; return the changed columns. Raises DeadLetterError."""
        async with self._work.unit() as uow:
            row = await self._lock_letter(uow, vpd, letter)
            changed = await self._edit(uow, row, changes, why, expected)
            row = await self._lock_letter(uow, vpd, letter)
            findings = self._schemas.check(store.decode_current(row))
            if findings:
                raise DeadLetterError(f"the record was not sent: {_format_findings(findings)}")
            await self._send(uow, row, why)
        return changed

    async def edit(
        self, vpd: str, letter: str, changes: Mapping[str, str], why: str, expected: int | None = None
    ) -> list[str]:
        """Change columns of a record; an empty value removes the column. The original and each edit are kept.

        Returns the names of the changed columns. Raises DeadLetterError if the body is not a record, the edit adds a
        validation error, or the number of edits is no longer ``expected``.
        """
        async with self._work.unit() as uow:
            row = await self._lock_letter(uow, vpd, letter)
            return await self._edit(uow, row, changes, why, expected)

    async def discard(self, vpd: str, letter: str, why: str) -> None:
        """Close a dead letter without replaying it.

        Raises DeadLetterError if it cannot be discarded or no reason is given.
        """
        if not why.strip():
            raise DeadLetterError("a reason is required to discard a dead letter")
        async with self._work.unit() as uow:
            row = await self._lock_letter(uow, vpd, letter)
            check_discard(_to_domain(row))
            await store.update_letters(uow.connection, vpd, [row.id], {"state": "discarded", "closed_at": self._now})
            await self._record_action(uow, row, "discard", why, {"state": row.state}, {"state": "discarded"})

    async def undo(self, vpd: str, letter: str, why: str) -> None:
        """Reopen a discarded dead letter. Raises DeadLetterError."""
        async with self._work.unit() as uow:
            row = await self._lock_letter(uow, vpd, letter)
            check_undo(_to_domain(row))
            await store.update_letters(uow.connection, vpd, [row.id], {"state": "open", "closed_at": None})
            await self._record_action(uow, row, "undo", why, {"state": row.state}, {"state": "open"})

    async def assign(self, vpd: str, selection: Selection, assignee: str, why: str) -> int:
        """Assign dead letters to a person, or unassign them if ``assignee`` is empty; return the count."""
        return await self._update_selected(vpd, selection, "assign", why, {"assignee": assignee})

    async def hold(self, vpd: str, selection: Selection, until: datetime | None, why: str) -> int:
        """Prevent replays until a given time, or end the hold with None; return how many dead letters."""
        if until and until <= self._now:
            raise DeadLetterError("a hold must end in the future. To remove one, give no date")
        return await self._update_selected(vpd, selection, "hold", why, {"hold_until": until})

    async def link(self, vpd: str, selection: Selection, ticket: str, why: str) -> int:
        """Link dead letters to a ticket, or unlink them if ``ticket`` is empty, and return their count."""
        return await self._update_selected(vpd, selection, "link", why, {"ticket": ticket})

    async def note(self, vpd: str, selection: Selection, why: str) -> int:
        """Add a note to dead letters; return how many."""
        return await self._update_selected(vpd, selection, "note", why, {})

    @property
    def _now(self) -> datetime:
        return self._work.clock.now()

    async def _send(self, uow: UnitOfWork, row: store.AnyRow, why: str) -> None:
        check_replay(_to_domain(row), self._now)
        uow.messages.append(build_replay_message(row, self._schemas))
        await store.update_letters(uow.connection, row.vpd, [row.id], replayed_values(self._now))
        before, after = (
            {"state": state, "replay": n} for state, n in (("open", row.replay), ("replayed", row.replay + 1))
        )
        await self._record_action(uow, row, "replay", why, before, after)

    async def _edit(
        self, uow: UnitOfWork, row: store.AnyRow, changes: Mapping[str, str], why: str, expected: int | None
    ) -> list[str]:
        check_edit(_to_domain(row))
        if expected is not None and expected != row.edits:
            raise DeadLetterError(f"dead letter {row.id} has been edited since you viewed it. Check it again")
        message = store.decode_current(row)
        try:
            fields = msgspec.json.decode(message.body, type=dict[str, str])
        except msgspec.DecodeError as error:
            raise DeadLetterError(f"dead letter {row.id} is not a record and cannot be edited by column") from error
        edited = {
            name: value for name, value in (fields | self._schemas.normalise_dates(message, changes)).items() if value
        }
        changed = sorted(name for name in changes if fields.get(name, "") != edited.get(name, ""))
        if not changed:
            return []
        after = msgspec.structs.replace(message, body=records.encode(edited))
        findings = list_new_findings(self._schemas.check(message), self._schemas.check(after))
        if findings:
            raise DeadLetterError(f"the edit was not saved: {_format_findings(findings)}")
        key = await get_or_create_staff_key(uow.connection, row.vpd)
        hashes = compute_search_hashes(key, after, self._schemas.get_key_columns(after))
        edit_columns = {"at": self._now, "who": self._who, "why": why, "columns": changed}
        await store.save_edit(uow.connection, row, after.body, hashes, **edit_columns)
        entry = DeadLetterAction(
            self._who, "edit", why, 0, tuple(changed), {"edits": row.edits}, {"edits": row.edits + 1}
        )
        await record_actions(uow.connection, row.vpd, self._now, [(row.id, entry)])
        return changed

    async def _update_selected(
        self, vpd: str, selection: Selection, action: str, why: str, values: Mapping[str, Any]
    ) -> int:
        """Update the selected dead letters in chunks, in id order."""
        done, last = 0, ""
        while True:
            async with self._work.unit() as uow:
                letters = await list_next_ids(uow, vpd, selection, self._now, last, CHUNK_SIZE)
                if not letters:
                    break
                rows = await store.lock_letters(uow.connection, vpd, letters)
                if values and rows:
                    await store.update_letters(uow.connection, vpd, list(rows), values)
                after = {name: _to_json(value) for name, value in values.items()}
                entries = [
                    (
                        letter_id,
                        DeadLetterAction(
                            self._who,
                            action,
                            why,
                            before={name: _to_json(getattr(row, name)) for name in values},
                            after=after,
                        ),
                    )
                    for letter_id, row in rows.items()
                ]
                await record_actions(uow.connection, vpd, self._now, entries)
            done, last = done + len(rows), letters[-1]
        if not done:
            raise DeadLetterError(f"dead letter not found in trust {vpd}")
        return done

    async def _record_action(
        self,
        uow: UnitOfWork,
        row: store.AnyRow,
        action: str,
        why: str,
        before: Mapping[str, Any],
        after: Mapping[str, Any],
    ) -> None:
        entry = DeadLetterAction(self._who, action, why, before=before, after=after)
        await record_actions(uow.connection, row.vpd, self._now, [(row.id, entry)])

    async def _lock_letter(self, uow: UnitOfWork, vpd: str, letter: str) -> store.AnyRow:
        row = await store.find_letter(uow.connection, vpd, letter, lock=True)
        if row is None:
            raise DeadLetterError(f"dead letter {letter} not found in trust {vpd}")
        note_hashes(row.staff)
        return row


async def list_next_ids(
    uow: UnitOfWork, vpd: str, selection: Selection, now: datetime, after: str, limit: int
) -> list[str]:
    """Return the next page of IDs in a selection, in ID order, starting after ``after``."""
    ids = sorted({letter_id for letter_id in selection.ids if letter_id > after})[:limit]
    if selection.search is None:
        return ids
    statement = build_query(vpd, selection.search, now).with_only_columns(LETTERS.c.id)
    if selection.ids:
        statement = statement.where(store.match_ids(vpd, ids))
    rows = await uow.connection.scalars(statement.where(LETTERS.c.id > after).order_by(LETTERS.c.id).limit(limit))
    return list(rows)


def build_replay_message(row: store.AnyRow, schemas: RecordValidator) -> Message:
    """Return a dead letter's message, routed only to the queue where it failed. Raises DeadLetterError."""
    if not row.queue:
        raise DeadLetterError(f"dead letter {row.id} has no source queue, so it cannot be replayed. Discard it instead")
    current = store.decode_current(row)
    message = schemas.translate(current)
    if row.edited is not None and message.stream == FEED_STREAM:
        first, edited = read_fields(store.decode_original(row)), read_fields(current)
        columns = {name: edited.get(name, "") for name in first | edited if first.get(name) != edited.get(name)}
        marked = LineEdit(row.file_no, row.line, columns).mark(read_fields(message))
        message = msgspec.structs.replace(message, body=records.encode(marked))
    fresh = msgspec.structs.replace(message, code="", reason="", queue="", replay=row.replay + 1)
    return fresh.to("", row.queue)


def replayed_values(now: datetime) -> dict[str, Any]:
    """Return the column updates for dead letters that are replayed."""
    return {
        "state": "replayed",
        "replay": LETTERS.c.replay + 1,
        "sent_at": now,
        "sent_edits": LETTERS.c.edits,
        "outcome": "",
        "hold_until": None,
    }


def _to_domain(row: store.AnyRow) -> DeadLetter:
    return DeadLetter(row.id, row.state, row.replay, row.hold_until)


def _to_json(value: Any) -> Any:  # noqa: ANN401 - a column's value, as JSON
    return value.isoformat() if isinstance(value, datetime) else value


def _format_findings(findings: tuple[RecordFinding, ...]) -> str:
    """Describe the validation errors, with advice for the first."""
    details = "; ".join(f"{finding.code}: {finding.text}" for finding in findings[:5])
    return ". ".join(filter(None, (details, code_advice(findings[0].code))))
