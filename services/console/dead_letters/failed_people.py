"""Publishes whose records have failed, so that the outcomes count those people as not verified."""

import hashlib
from collections import defaultdict
from collections.abc import Sequence
from typing import Final

import msgspec
from sqlalchemy import delete, func, select
from sqlalchemy.dialects.postgresql import insert

from services.console.dead_letters.views import decode_fields
from services.console.schema import LETTERS, LISTED_FAILURES
from services.console.store import AnyRow, decode_current
from shared import events
from shared.common.number_references import hide_number
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events.terms import NO_CAUSE

MAX_LETTERS: Final = 20_000
"""With more, a whole file is failing, which leaves no outcome verified."""

_SUBJECTS: Final = {
    "person.upsert": "employment",
    "person.detail": "employment",
    "assignment.upsert": "employment",
    "non_staff.upsert": "employment",
    "non_staff.delete": "employment",
    "competency_element.upsert": "esr_training",
    "completion.upsert": "lms_training",
    "certification.upsert": "lms_training",
}


async def publish_failed_people(work: UnitOfWorkFactory, vpds: Sequence[str]) -> int:
    """Publish the lists that have changed or are from an earlier day, and return their number."""
    with_letters = select(LETTERS.c.vpd).where(
        one_of(LETTERS.c.vpd, vpds), one_of(LETTERS.c.state, ("open", "replayed"))
    )
    with_list = select(LISTED_FAILURES.c.vpd).where(one_of(LISTED_FAILURES.c.vpd, vpds))
    async with work.reading() as connection:
        concerned = sorted(await connection.scalars(with_letters.union(with_list)))
    published = 0
    for vpd in concerned:
        async with work.unit() as uow:
            published += await _publish_trust(uow, vpd, work.clock.today().isoformat())
    return published


async def _publish_trust(uow: UnitOfWork, vpd: str, day: str) -> bool:
    query = select(LETTERS).where(
        LETTERS.c.vpd == vpd, one_of(LETTERS.c.state, ("open", "replayed")), one_of(LETTERS.c.type, _SUBJECTS)
    )
    people = defaultdict(set)
    for row in await uow.connection.execute(query.limit(MAX_LETTERS)):
        if person := _identify_person(row):
            people[_SUBJECTS[row.type]].add(person)
    lists = {subject: tuple(sorted(people[subject])) for subject in sorted(people)}
    digest = hashlib.sha256(msgspec.json.encode((day, lists))).hexdigest()
    listed_at = func.clock_timestamp()
    if lists:
        upsert = insert(LISTED_FAILURES).values(vpd=vpd, digest=digest)
        changed = upsert.on_conflict_do_update(
            index_elements=["vpd"], set_={"digest": digest}, where=LISTED_FAILURES.c.digest != digest
        )
        moment = await uow.connection.scalar(changed.returning(listed_at))
    else:
        moment = await uow.connection.scalar(delete(LISTED_FAILURES).filter_by(vpd=vpd).returning(listed_at))
    if moment:
        uow.emit(events.FailedRecordsListed(vpd=vpd, cause=NO_CAUSE, listed_at=moment, **lists), moment.isoformat())
    return bool(moment)


def _identify_person(row: AnyRow) -> str:
    """Return whom a letter is about. A person's line without a readable ID still stands for somebody."""
    fields = decode_fields(decode_current(row))
    if row.type.startswith("non_staff."):
        person = events.NON_STAFF_PREFIX + fields.get("reference", "")
    elif _SUBJECTS[row.type] == "lms_training":
        account = hide_number(fields.get("user_idnumber", ""))
        person = account.removeprefix(f"{row.vpd}-") if account.startswith(f"{row.vpd}-") else ""
    else:
        person = fields.get("person_id", "").strip()
    if person and person.isprintable():
        return person
    return str(row.id) if row.type == "person.upsert" else ""
