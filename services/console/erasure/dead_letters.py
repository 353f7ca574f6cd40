"""Finds and deletes dead letters with their edits and notes, and keeps erased people out of new ones."""

from collections.abc import Collection, Sequence
from datetime import date
from typing import Final

import msgspec
from msgspec.structs import replace
from sqlalchemy import delete, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters.owners import find_letters, list_versions
from services.console.schema import EDITS, ITEMS, LETTERS, SCHEMA, STAFF
from shared.accounting import MAX_REVISION, LineFate
from shared.audit.entry import ERASED_TEXT
from shared.audit.schema import AUDIT
from shared.common.person_numbers import PersonId
from shared.contracts.staff.lookup import PersonNumbers
from shared.db.conditions import one_of
from shared.db.ledger import OutcomeLedger
from shared.messaging.message import Message
from shared.platform.bundles.bundle import BUNDLE_SUFFIX, decode_bundle, encode_bundle, unbundle
from shared.platform.erasure import register, rules
from shared.platform.erasure.mentions import Details, select_details
from shared.platform.erasure.screening import ERASED_OUTCOME, apply_result, judge, read_message
from shared.platform.subject_access import DataSubject

ALLOW_ERASING: Final = text("SELECT set_config('esrbridge.erasing', 'on', true)")

_LEDGER: Final = OutcomeLedger(SCHEMA)


def list_details(letters: Sequence[store.AnyRow], subject: DataSubject) -> dict[str, list[Details]]:
    """Return the details in these people's dead letters, which may be the only records that have their names."""
    details: dict[str, list[Details]] = {}
    for message in (message for row in letters for message in list_versions(row)):
        fields = rules.read_fields(message)
        owner = rules.get_owner(subject.vpd, message.type, fields)
        # A mistyped person ID is someone else's, so it is not a detail of theirs.
        person_id = owner if owner in subject.person_ids else subject.person_ids[0]
        details.setdefault(person_id, []).append(select_details(fields) | {"person_id": person_id})
    return details


async def delete_letters(connection: AsyncConnection, vpd: str, letter_ids: Collection[str]) -> None:
    """Delete dead letters with their edits, and blank the notes and reasons about them. Their lines stay failed."""
    columns = (LETTERS.c.id, LETTERS.c.file, LETTERS.c.line)
    rows = (await store.lock_letters(connection, vpd, letter_ids, columns)).values()
    if not rows:
        return
    # The mark stops a resync from rebuilding the dead letter from the archive.
    marks = [((vpd, row.file), LineFate(row.line, ERASED_OUTCOME, MAX_REVISION)) for row in rows if row.line]
    await _LEDGER.adopt(connection, marks)
    await connection.execute(ALLOW_ERASING)
    for table, column in ((EDITS, EDITS.c.letter), (STAFF, STAFF.c.letter), (LETTERS, LETTERS.c.id)):
        await connection.execute(delete(table).where(table.c.vpd == vpd, one_of(column, letter_ids)))
    with_reason = update(AUDIT).where(AUDIT.c.vpd == vpd, one_of(AUDIT.c.subject, letter_ids), AUDIT.c.why != "")
    await connection.execute(with_reason.values(why=ERASED_TEXT))
    awaited = update(ITEMS).where(ITEMS.c.vpd == vpd, one_of(ITEMS.c.letter, letter_ids), ITEMS.c.state == "sent")
    await connection.execute(awaited.values(state=ERASED_OUTCOME.group))


async def remove_mentions(connection: AsyncConnection, subject: DataSubject) -> None:
    """Remove these people from other people's dead letters: as their manager, or as part of a bundle."""
    may_mention = LETTERS.c.type.in_(("assignment.upsert", "post.upsert")) | LETTERS.c.type.endswith(BUNDLE_SUFFIX)
    query = select(LETTERS).where(LETTERS.c.vpd == subject.vpd, may_mention).order_by(LETTERS.c.id)
    await connection.execute(ALLOW_ERASING)
    for row in (await connection.execute(query)).all():
        before = list(list_versions(row))
        after = [_without_mentions(message, subject.person_ids) for message in before]
        if after == before:
            continue
        values = {"message": msgspec.msgpack.encode(after[0]), "edited": row.edited and after[-1].body}
        await connection.execute(update(LETTERS).filter_by(vpd=row.vpd, id=row.id, edits=row.edits).values(values))
        for edit in await store.list_edits(connection, row.vpd, row.id):
            body = _without_mentions(replace(before[0], body=edit.body), subject.person_ids).body
            stored_edit = update(EDITS).filter_by(vpd=row.vpd, letter=row.id, number=edit.number)
            await connection.execute(stored_edit.values(body=body))


def _without_mentions(message: Message, erased: Collection[str]) -> Message:
    if parts := _unbundle(message):
        # An erased person's record keeps its place and person ID, so that a replay still gives its line an outcome.
        bodies = [_screen(part, erased) or _reduce_to_owner(part) for part in parts]
        bundle = replace(decode_bundle(message.body), fields=[msgspec.Raw(body) for body in bodies])
        return replace(message, body=encode_bundle(bundle))
    return replace(message, body=_screen(message, erased) or message.body)


def _screen(message: Message, erased: Collection[str]) -> bytes | None:
    fields = rules.read_fields(message)
    screened = apply_result(message, fields, rules.screen(message.vpd, message.type, fields, erased))
    return screened.body if screened else None


def _reduce_to_owner(message: Message) -> bytes:
    return msgspec.json.encode({"person_id": rules.read_fields(message)["person_id"]})


def _unbundle(message: Message) -> list[Message]:
    if not message.type.endswith(BUNDLE_SUFFIX):
        return []
    try:
        bundle = decode_bundle(message.body)
        return list(unbundle(message, bundle, range(len(bundle.line))))
    except (msgspec.DecodeError, IndexError):
        return []


async def find_erased_letters(connection: AsyncConnection, subject: DataSubject, today: date) -> list[str]:
    """Return the IDs of erased people's dead letters, except those that ask whether someone else has their ID now."""
    people = PersonNumbers(person_ids=[PersonId(person_id) for person_id in subject.person_ids])
    rows = await find_letters(connection, subject.vpd, [people], with_contested=True)
    items = {row.id: read_message(store.decode_original(row)) for row in rows}
    mentioned = [
        (vpd, key) for vpd, kind, fields, _ in items.values() for key in rules.list_mentioned(vpd, kind, fields)
    ]
    tombstones = await register.find(connection, mentioned)
    return [key for key, item in items.items() if judge(item, tombstones, today) != "contested"]


async def screen_letters(connection: AsyncConnection, letters: Sequence[Message], today: date) -> list[Message]:
    """Return the dead letters to store: not those that were deleted before, and without erased people."""
    lines = [((letter.vpd, letter.file), letter.line) for letter in letters]
    outcomes = await _LEDGER.get_outcomes(connection, [line for line in lines if line[1]])
    letters = [letter for letter, line in zip(letters, lines, strict=True) if outcomes.get(line) is not ERASED_OUTCOME]
    if not await register.has_erasures(connection, {letter.vpd for letter in letters}):
        return letters
    mentioned = [
        (part.vpd, person_id)
        for letter in letters
        for part in _unbundle(letter) or [letter]
        for person_id in rules.list_mentioned(part.vpd, part.type, rules.read_fields(part))
    ]
    erased: dict[str, set[str]] = {letter.vpd: set() for letter in letters}
    tombstones = await register.find(connection, mentioned)
    for vpd, person_id in tombstones:
        erased[vpd].add(person_id)
    return [
        _without_mentions(letter, erased[letter.vpd])
        for letter in letters
        if _screen(letter, erased[letter.vpd]) is not None
        or judge(read_message(letter), tombstones, today) == "contested"
    ]
