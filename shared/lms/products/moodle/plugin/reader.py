"""Reads changes in people's course completions from the plugin."""

import msgspec

from shared.events import ListedCertification
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.responses import Course, Page, Status
from shared.lms.reader_port import ReaderStore, ReadStatus
from shared.lms.status_feed import StatusPage, read_status_feed


class StatusReader:
    """Reads all statuses on the first poll and only changes afterwards."""

    def __init__(self, plugin: PluginClient, vpd: str, store: ReaderStore) -> None:
        self._plugin = plugin
        self._vpd = vpd
        self._store = store

    async def read(self) -> bool:
        """Save all changes since the stored cursor, and the list of courses."""
        await read_status_feed(self._store, self._fetch_page, self._list_courses)
        return False

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()

    async def _fetch_page(self, cursor: str) -> StatusPage:
        page = await self._plugin.request("get_changes", Page[Status], prefix=f"{self._vpd}-", cursor=cursor)
        statuses = [ReadStatus(*msgspec.structs.astuple(item)) for item in page.items]
        return StatusPage(statuses, page.cursor, page.more, page.restarted)

    async def _list_courses(self) -> list[ListedCertification]:
        courses = await self._plugin.request("list_courses", list[Course])
        return [_to_certification(course) for course in sorted(courses, key=lambda course: course.idnumber)]


def _to_certification(course: Course) -> ListedCertification:
    """Describe a course with a period as a certification that renews from its completion.

    The window is the shortest possible: unlike Totara, the plugin can store training whose renewal is already due.
    """
    if not course.period:
        return ListedCertification(course.idnumber, course.name, renewal="", active_period="", window_period="")
    return ListedCertification(course.idnumber, course.name, "completion", course.period, "1 day")
