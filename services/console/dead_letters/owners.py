"""Finds a person's dead letters, and the people whom dead letters name."""

from collections.abc import Collection, Iterator, Sequence

from sqlalchemy import ColumnElement, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.schema import LETTERS, STAFF
from services.console.search_hashes import hash_person, list_record_numbers
from shared.audit.hashes import get_staff_key
from shared.codes import LmsCode
from shared.common.person_numbers import Number, NumberKind, hash_number
from shared.contracts.staff.lookup import HeldNumber, PersonNumbers
from shared.db.conditions import one_of
from shared.messaging.message import Message
from shared.platform.erasure import rules


async def find_letters(
    connection: AsyncConnection, vpd: str, people: Sequence[PersonNumbers], *, with_contested: bool = False
) -> list[store.AnyRow]:
    """Return these people's dead letters, in order of file and line.

    A contested one has a person's ID or reference, but someone else's details.
    """
    key = await get_staff_key(connection, vpd)
    hashes = [(person, hash_person(key, vpd, person)) for person in people]
    rows = await _list_indexed(connection, vpd, {value for _, own in hashes for value in own})
    return [
        row
        for row in rows
        if (with_contested or row.code != LmsCode.L202)
        and any(_is_about(key, message, person, own) for message in list_versions(row) for person, own in hashes)
    ]


def is_certainly_about(row: store.AnyRow, person: PersonNumbers) -> bool:
    """Whether one of a person's dead letters may be handed to them. With another person ID, its details must agree."""
    own_ids = {person_id.lower() for person_id in person.person_ids}
    for message in list_versions(row):
        stated = {number.value.lower() for number in _list_ids(message)}
        if not stated or stated & own_ids or any(_compare_details(rules.read_fields(message), person)):
            return True
    return False


async def find_owners(connection: AsyncConnection, vpd: str, numbers: Sequence[Number]) -> list[HeldNumber]:
    """Return whom the dead letters with these numbers are about. Someone without a person ID goes by the number."""
    key = await get_staff_key(connection, vpd)
    by_hash = {hash_number(key, vpd, number): number for number in numbers}
    owners = []
    for row in await _list_indexed(connection, vpd, by_hash):
        for number in (by_hash[value] for value in row.staff if value in by_hash):
            is_id = number.kind is NumberKind.PERSON_ID
            stated = _list_ids(store.decode_current(row))
            same = [item for item in stated if not is_id or item.value.lower() == number.value.lower()]
            owners.append(HeldNumber(kind=number.kind, person_id=(same or [number])[0].owner_id))
    return owners


def has_any_hash(vpd: str, hashes: Collection[str]) -> ColumnElement[bool]:
    """Match the dead letters that contain a number with one of these hashes."""
    return LETTERS.c.id.in_(select(STAFF.c.letter).where(STAFF.c.vpd == vpd, one_of(STAFF.c.hash, hashes)))


def list_versions(row: store.AnyRow) -> Iterator[Message]:
    """Yield a dead letter's record as it arrived and, if it has been edited, as it is now."""
    yield store.decode_original(row)
    if row.edited is not None:
        yield store.decode_current(row)


async def _list_indexed(connection: AsyncConnection, vpd: str, hashes: Collection[str]) -> Sequence[store.AnyRow]:
    query = select(LETTERS).where(LETTERS.c.vpd == vpd, has_any_hash(vpd, hashes))
    return (await connection.execute(query.order_by(LETTERS.c.file_no, LETTERS.c.line, LETTERS.c.id))).all()


def _list_ids(message: Message) -> list[Number]:
    numbers = list_record_numbers(message, rules.read_fields(message))
    return [number for number in numbers if number.kind is NumberKind.PERSON_ID]


def _is_about(key: bytes, message: Message, person: PersonNumbers, hashes: Collection[str]) -> bool:
    """Whether a record is this person's own. The hashes also find a bundle, which has other people's records too."""
    fields = rules.read_fields(message)
    numbers = list_record_numbers(message, fields)
    kinds = {number.kind for number in numbers if hash_number(key, message.vpd, number) in hashes}
    if NumberKind.PERSON_ID in kinds:
        return True
    # Either its person ID or its other number is wrong, and only its details can tell which.
    return bool(kinds) and not (_list_ids(message) and _describes_another(fields, person))


def _describes_another(fields: rules.Fields, person: PersonNumbers) -> bool:
    verdicts = _compare_details(fields, person)
    return bool(verdicts) and not any(verdicts)


def _compare_details(fields: rules.Fields, person: PersonNumbers) -> list[bool]:
    """Return whether a record's details agree with each of the person's records that they can be compared with."""
    pairs = [(known, rules.describe_identity(person_id, fields)) for person_id, known in person.identities.items()]
    return [rules.is_same_identity(known, given) for known, given in pairs if known and given]
