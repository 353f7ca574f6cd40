"""Withdraws a completion once a later file has given its reference to another person or course."""

from typing import Final

from services.competency.training.store import people, queue, references
from shared import events
from shared.db.engine import Connection
from shared.db.facts import FactStore
from shared.facts import Fact, Version
from shared.lms.files.references import describe_row, find_corrections
from shared.lms.registry import list_feeds

_FACTS: Final = FactStore(people.SCHEMA)


def may_correct_rows(completed: events.FileCompleted) -> bool:
    """Return whether a file has a sender's references. The bridge's own readers derive theirs, or give none."""
    own_prefixes = tuple(feed.file_prefix for feed in list_feeds() if feed.file_prefix)
    return completed.cause.stream == "lms" and not completed.cause.file.startswith(own_prefixes)


async def withdraw_corrected(connection: Connection, completed: events.FileCompleted) -> None:
    """Store each corrected row as withdrawn before the file's first line, and queue its person.

    It takes the whole file to tell a correction from two rows that share a reference.
    """
    vpd, file_no = completed.vpd, completed.cause.file_no
    rows = await references.list_sharing_rows(connection, vpd, file_no)
    earlier = {describe_row(row.data, row.line): row for row in rows if row.file_no < file_no}
    later = {describe_row(row.data, row.line): row for row in rows if row.file_no >= file_no}
    version = Version(completed.cause.file, file_no, 0)
    withdrawals = []
    for old_row, new_row in find_corrections(earlier, later, completed.records).items():
        old, new = earlier[old_row], later[new_row]
        is_other_record = old.owner != new.owner and old.human is not None and old.human == new.human
        is_new_mistake = old.human is not None and new.human is None
        if not (is_other_record or is_new_mistake):
            withdrawals.append(
                Fact(vpd, "completion", old.key, "", old.owner, version, old.data | {"withdrawn": "yes"})
            )
    if withdrawals:
        await _FACTS.save(connection, withdrawals)
        await queue.enqueue_people(connection, {(vpd, fact.owner) for fact in withdrawals})
