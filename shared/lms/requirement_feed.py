"""Reads who must do what from the plugins for Totara and Moodle, which list it in the same form."""

from collections.abc import Awaitable, Callable, Mapping
from datetime import date, datetime
from typing import Any, NamedTuple, Protocol

import msgspec
import structlog
from msgspec.structs import replace

from shared.common.clock import LONDON
from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.events import BlockedAssignment, ListedAssignment, UnmappableWork

log = structlog.get_logger(__name__)


class ListedAccount(msgspec.Struct, frozen=True, gc=False):
    """An account of any trust or none. ``AssignmentsChanged`` describes the fields."""

    id: int
    key: str
    """Its link, or else its ID number."""
    name: str
    is_suspended: bool
    assignments: tuple[ListedAssignment, ...]
    ended_on: dict[int, date]
    deleted_on: date | None
    unmappable: tuple[UnmappableWork, ...] = ()
    sees_training: bool | None = None
    blocked: tuple[BlockedAssignment, ...] = ()
    unlinked_passes: int = 0


class AccountPage(NamedTuple):
    """All accounts in a range of user IDs. The last page's range has no end."""

    accounts: list[ListedAccount]
    after_user_id: int
    last_user_id: int | None


class AssignmentRead(NamedTuple):
    """A read in progress. ``since`` is when the last complete one began."""

    number: int
    read_at: datetime
    last_user_id: int
    since: datetime | None


class AssignmentStore(Protocol):
    """The storage that ``ingest`` provides for one trust's assignments."""

    vpd: str

    async def begin_read(self) -> AssignmentRead | None:
        """Begin or resume today's read. Return None if it is complete."""
        ...

    async def save_page(self, read: AssignmentRead, page: AccountPage) -> None:
        """Save a page and the read's progress atomically."""
        ...


PageRequest = Callable[[Mapping[str, str]], Awaitable[Mapping[str, Any]]]


async def read_assignments(store: AssignmentStore, request: PageRequest, *, resets_early: bool = False) -> None:
    """Do today's read, if it is due. A failure must not hold up training, so it leaves the rest to the next poll.

    ``resets_early`` is whether the LMS calls a course expired from when it is reset for renewal.
    """
    read = await store.begin_read()
    if read is None:
        return
    after_user_id: int | None = read.last_user_id
    while after_user_id is not None:
        try:
            page = await fetch_page(request, after_user_id, read.since)
        except (LmsUnavailableError, LmsMisconfiguredError) as error:
            log.warning("failed to read assignments", vpd=store.vpd, reason=str(error))
            return
        if resets_early:
            day = read.read_at.astimezone(LONDON).date()
            page = page._replace(accounts=[_certify_until_expiry(account, day) for account in page.accounts])
        await store.save_page(read, page)
        after_user_id = page.last_user_id


def _certify_until_expiry(account: ListedAccount, day: date) -> ListedAccount:
    """Training is valid up to its last day, although the course has been reset so that it can be taken again."""
    assignments = []
    for assignment in account.assignments:
        is_still_valid = assignment.status == "expired" and day <= (assignment.expires_on or date.min)
        assignments.append(replace(assignment, status="certified") if is_still_valid else assignment)
    return replace(account, assignments=tuple(assignments))


async def fetch_page(request: PageRequest, after_user_id: int, since: datetime | None) -> AccountPage:
    """Return the accounts after a user ID. Raises LmsUnavailableError if the response is not such a page."""
    response = await request({"cursor": str(after_user_id), "since": str(int(since.timestamp())) if since else ""})
    try:
        accounts = msgspec.json.decode(response["records"], type=list[ListedAccount])
        last_user_id = int(response["cursor"]) if response["more"] else None
    except (msgspec.DecodeError, KeyError, TypeError, ValueError):
        raise LmsUnavailableError("the plugin's list of requirements cannot be read") from None
    if last_user_id is not None and last_user_id <= after_user_id:
        raise LmsUnavailableError("the plugin's list of requirements does not advance")
    return AccountPage(accounts, after_user_id, last_user_id)
