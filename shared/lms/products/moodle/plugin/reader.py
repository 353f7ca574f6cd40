"""Reads changes in people's course completions from the plugin."""

from collections.abc import Mapping
from functools import partial
from typing import Any, Final

from shared.events import ListedCertification
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.responses import Course, Page, Status
from shared.lms.reader_port import ReaderStore, ReadStatus
from shared.lms.requirement_feed import AssignmentStore, read_assignments
from shared.lms.status_feed import Catalogue, StatusPage, read_status_feed

BASIS_PROTOCOL_VERSION: Final = 5
"""From this version on, the feed has each completion's basis. An older plugin refuses a call that asks for it."""

ENROLMENTS_PROTOCOL_VERSION: Final = 5


class StatusReader:
    """Reads all statuses on the first poll and only changes afterwards."""

    def __init__(
        self,
        plugin: PluginClient,
        vpd: str,
        store: ReaderStore,
        *,
        reads_basis: bool = True,
        assignments: AssignmentStore | None = None,
    ) -> None:
        self._plugin = plugin
        self._vpd = vpd
        self._store = store
        self._assignments = assignments
        self._reads_basis = reads_basis

    async def read(self) -> bool:
        """Save all changes since the stored cursor, the list of courses and, once a day, the enrolments."""
        courses = await self._plugin.request("list_courses", list[Course])
        has_basis = any(course.protocol >= BASIS_PROTOCOL_VERSION for course in courses)

        async def list_catalogue() -> Catalogue:
            ordered = sorted(courses, key=lambda course: course.idnumber)
            return Catalogue([_to_certification(course) for course in ordered])

        await read_status_feed(self._store, partial(self._fetch_page, has_basis=has_basis), list_catalogue)
        if self._assignments and any(course.protocol >= ENROLMENTS_PROTOCOL_VERSION for course in courses):
            await read_assignments(self._assignments, self._list_requirements, resets_early=True)
        return False

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()

    async def _list_requirements(self, params: Mapping[str, str]) -> Mapping[str, Any]:
        return await self._plugin.request("list_requirements", dict[str, Any], **params)

    async def _fetch_page(self, cursor: str, *, has_basis: bool) -> StatusPage:
        params: dict[str, object] = {"prefix": f"{self._vpd}-", "cursor": cursor}
        if has_basis and self._reads_basis:
            params["withbasis"] = True
        page = await self._plugin.request("get_changes", Page[Status], **params)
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
            basis=item.basis if self._reads_basis else "",
            uncounted_on=item.uncounted,
            uncounted_basis=item.uncountedbasis,
        )


def _to_certification(course: Course) -> ListedCertification:
    """Describe a course with a period as a certification that renews from its completion.

    The window is the shortest possible: unlike Totara, the plugin can store training whose renewal is already due.
    """
    if not course.period:
        return ListedCertification(course.idnumber, course.name, renewal="", active_period="", window_period="")
    return ListedCertification(course.idnumber, course.name, "completion", course.period, "1 day")
