"""Reads the change feed that the plugins for Totara and Moodle both offer.

A plugin that does not recognise the cursor, for example after a restore or a reinstall, resends everything. The full
list also reveals who is no longer assigned.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import NamedTuple

from shared.events import CertificationLink, ListedCertification, UnmappableEntry
from shared.lms.catalogue_links import have_idnumbers_moved, to_entries
from shared.lms.files import REMOVED
from shared.lms.reader_port import Changes, ReaderStore, ReadStatus


class StatusPage(NamedTuple):
    """A page of changes, with the cursor that follows it."""

    statuses: Sequence[ReadStatus]
    cursor: str
    has_more: bool
    is_restarted: bool


class Catalogue(NamedTuple):
    """Everything that the LMS teaches, under its present ID numbers."""

    certifications: Sequence[ListedCertification]
    unmappable: Sequence[UnmappableEntry] = ()


async def read_status_feed(
    store: ReaderStore,
    fetch_page: Callable[[str], Awaitable[StatusPage]],
    list_catalogue: Callable[[], Awaitable[Catalogue]],
    entries: Sequence[CertificationLink] = (),
) -> bool:
    """Save all changes since the stored cursor, and the catalogue. ``entries`` are those from just before the read.

    Return False if nothing was saved, because an ID number changed meanwhile and the rows may name either holder.
    """
    cursor = await store.load_cursor()
    statuses: list[ReadStatus] = []
    is_first_read, is_relisted, has_more = not cursor, False, True
    while has_more:
        page = await fetch_page(cursor)
        if page.is_restarted:
            is_relisted, statuses = True, []
        statuses += page.statuses
        cursor, has_more = page.cursor, page.has_more
    catalogue = await list_catalogue()
    if have_idnumbers_moved(entries, to_entries(catalogue.certifications)):
        return False
    await store.save_changes(
        Changes(
            cursor,
            statuses=_drop_superseded(statuses),
            is_full=is_first_read or is_relisted,
            is_relisted=is_relisted,
            certifications=catalogue.certifications,
            unmappable=catalogue.unmappable,
        )
    )
    return True


def _drop_superseded(statuses: Sequence[ReadStatus]) -> list[ReadStatus]:
    """Drop rows that a later page contradicts, because the store does not keep removals in order with other rows."""
    last_is_removal: dict[tuple[str, str, str], bool] = {}
    for status in statuses:
        day = _identify_day(status)
        if status.status == REMOVED or day in last_is_removal:  # few days have one, and a first read is large
            last_is_removal[day] = status.status == REMOVED
    return [item for item in statuses if (item.status == REMOVED) == last_is_removal.get(_identify_day(item), False)]


def _identify_day(status: ReadStatus) -> tuple[str, str, str]:
    return status.user, status.certification, status.completed_at[: len("YYYY-MM-DD")]
