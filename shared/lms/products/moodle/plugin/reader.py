"""Reads changes in people's course completions from the plugin."""

from collections.abc import Mapping
from typing import Any

from msgspec.structs import replace

from shared.events import ListedCertification, UnmappableEntry
from shared.lms.catalogue_links import to_entries
from shared.lms.mapping_port import MappingList
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.responses import Course, FeedPage, Outcome, Status
from shared.lms.reader_port import ReaderStore, ReadStatus
from shared.lms.requirement_feed import AssignmentStore, read_assignments
from shared.lms.status_feed import Catalogue, StatusPage, read_status_feed


class StatusReader:
    """Reads all statuses on the first poll and only changes afterwards."""

    def __init__(
        self,
        plugin: PluginClient,
        vpd: str,
        store: ReaderStore,
        *,
        assignments: AssignmentStore | None = None,
    ) -> None:
        self._plugin = plugin
        self._vpd = vpd
        self._store = store
        self._assignments = assignments
        self._mappings_digest = ""

    async def read(self) -> bool:
        """Save all changes since the stored cursor, the list of courses and, once a day, the enrolments."""
        courses = await self._plugin.list_courses()
        if not courses:
            await self._plugin.fetch_site()  # nothing has shown the plugin's protocol yet
        entries = to_entries(map(_to_certification, courses))
        if not await read_status_feed(self._store, self._fetch_page, self._list_catalogue, entries):
            return True
        if self._assignments:
            await read_assignments(self._assignments, self._list_requirements, resets_early=True)
        return False

    async def show_mappings(self, mappings: MappingList) -> None:
        """Replace the trust's list in the plugin, if the last read found another."""
        if mappings.must_replace(self._mappings_digest):
            await self._plugin.request("set_mappings", Outcome, prefix=f"{self._vpd}-", content=mappings.encode())

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()

    async def _list_catalogue(self) -> Catalogue:
        courses = await self._plugin.list_courses(withunmappable=True)
        ordered = sorted(courses, key=lambda course: (course.idnumber, course.id))
        return Catalogue(
            [_to_certification(course) for course in ordered if course.mappable],
            [_to_unmappable(course) for course in ordered if not course.mappable],
        )

    async def _list_requirements(self, params: Mapping[str, str]) -> Mapping[str, Any]:
        return await self._plugin.request("list_requirements", dict[str, Any], **params)

    async def _fetch_page(self, cursor: str) -> StatusPage:
        page = await self._plugin.request(
            "get_changes", FeedPage, prefix=f"{self._vpd}-", cursor=cursor, withbasis=True
        )
        self._mappings_digest = page.mappingsdigest
        statuses = [self._to_status(item) for item in page.items]
        return StatusPage(statuses, page.cursor, page.more, page.restarted)

    def _to_status(self, item: Status) -> ReadStatus:
        return ReadStatus(
            user=item.user,
            certification=item.course,
            status=item.status,
            completed_at=item.completed,
            expires_on=item.expires,
            window_opens_on=item.resets,
            replaces=item.replaces,
            origin=item.origin,
            is_relisted=item.relisted,
            basis=item.basis,
            uncounted_on=item.uncounted,
            uncounted_basis=item.uncountedbasis,
        )


def _to_certification(course: Course) -> ListedCertification:
    """Describe a course with a period as a certification that renews from its completion.

    The window is the shortest possible: unlike Totara, the plugin can store training whose renewal is already due.
    """
    listed = ListedCertification(
        course.idnumber,
        course.name,
        renewal="",
        active_period=course.period,
        window_period="",
        id=course.id,
        created=course.created,
        is_hidden=not course.visible,
        content=course.activities,
        parts=course.parts,
    )
    return replace(listed, renewal="completion", window_period="1 day") if course.period else listed


def _to_unmappable(course: Course) -> UnmappableEntry:
    return UnmappableEntry("course", course.id, course.name, course.idnumber, not course.visible, course.activities)
