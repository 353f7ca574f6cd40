"""Withdraws a completion once a later file has given its reference to another person or course."""

from collections import defaultdict
from collections.abc import Mapping
from typing import Final

from services.competency.training.store import people, queue, references
from shared import events
from shared.db.engine import Connection
from shared.db.facts import FactStore
from shared.facts import Fact, Version
from shared.lms.files.references import ReferencedRow, describe_row, find_corrections
from shared.lms.registry import list_feeds

_FACTS: Final = FactStore(people.SCHEMA)
_PEOPLE_IN_CORRECTION: Final = 2


def may_correct_rows(completed: events.FileCompleted) -> bool:
    """Return whether a file has a sender's references. The bridge's own readers derive theirs, or give none."""
    own_prefixes = tuple(feed.file_prefix for feed in list_feeds() if feed.file_prefix)
    return completed.cause.stream == "lms" and not completed.cause.file.startswith(own_prefixes)


async def withdraw_corrected(connection: Connection, completed: events.FileCompleted) -> None:
    """Store each corrected row as withdrawn before the file's first line, and queue its person.

    It takes the whole file to tell a correction from two rows that share a reference. Where nothing shows
    that the reference names a session, it is a correction: a missing pass gets noticed, and a false one does not.
    """
    vpd, file_no = completed.vpd, completed.cause.file_no
    rows = await references.list_sharing_rows(connection, vpd, file_no)
    earlier = {describe_row(row.data, row.line): row for row in rows if row.file_no < file_no}
    later = {describe_row(row.data, row.line): row for row in rows if row.file_no >= file_no}
    version = Version(completed.cause.file, file_no, 0)
    corrections = find_corrections(earlier, later, completed.records)
    if not corrections:
        return
    session_forms = await references.list_session_forms(connection, vpd, file_no)
    people_by_event = _group_people(earlier | later)
    withdrawals = []
    for old_row, new_row in corrections.items():
        old, new = earlier[old_row], later[new_row]
        is_other_record = old.owner != new.owner and old.human is not None and old.human == new.human
        is_new_mistake = old.human is not None and new.human is None
        if is_other_record or is_new_mistake:
            continue
        # A row that still waits is nobody's pass, so replacing it loses nothing.
        takes_pass = old.human is not None and old.human != new.human
        has_third_person = len(people_by_event[new_row.event]) > _PEOPLE_IN_CORRECTION
        if takes_pass and (has_third_person or references.describe_form(new_row.reference) in session_forms):
            continue
        withdrawals.append(Fact(vpd, "completion", old.key, "", old.owner, version, old.data | {"withdrawn": "yes"}))
    if withdrawals:
        await _FACTS.save(connection, withdrawals)
        await queue.enqueue_people(connection, {(vpd, fact.owner) for fact in withdrawals})


def _group_people(rows: Mapping[ReferencedRow, references.StoredRow]) -> defaultdict[tuple[str, ...], set[str]]:
    """Return the known people whom each event has ever had, because a withdrawal may have been a wrong guess."""
    people_by_event = defaultdict[tuple[str, ...], set[str]](set)
    for row, stored in rows.items():
        if stored.human is not None:
            people_by_event[row.event].add(stored.human)
    return people_by_event
