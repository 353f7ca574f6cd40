"""All the changes of a hold, and their spreadsheet."""

from collections.abc import Awaitable, Callable, Sequence

from shared.common.clock import LONDON
from shared.contracts.lms.approvals import MAX_CHANGES, HeldChange, HoldDetails
from shared.contracts.personal import is_withheld
from shared.errors import DecisionError
from shared.formats.spreadsheets import Sheet


async def read_whole_hold(read_page: Callable[..., Awaitable[HoldDetails]]) -> HoldDetails:
    """Return a hold with the changes of all its pages. Raises DecisionError if it changes meanwhile."""
    page = first = await read_page(limit=MAX_CHANGES)
    if is_withheld(first, "changes"):
        return first
    changes = list(first.changes)
    while page.next:
        page = await read_page(limit=MAX_CHANGES, after=page.next)
        if page.checksum != first.checksum:
            raise DecisionError("the hold changed while it was being read. Try again")
        changes += page.changes
    return page.model_copy(update={"changes": changes})


def build_sheet(changes: Sequence[HeldChange]) -> Sheet:
    """Return a row for each change."""
    people = ("Person ID", "Employee number", "Name", "Ward", "Last day")
    rows = [
        (
            *(change.person_id, change.employee_number, change.name, change.ward, change.last_day),
            *(change.subject, change.before, change.after, change.state),
            change.since.astimezone(LONDON).date().isoformat() if change.since else "",
        )
        for change in changes
    ]
    return Sheet("Hold", (*people, "Change", "Now", "If approved", "State", "Held on"), rows)
