"""Reads changes in people's certifications from the ESR Bridge plugin in Totara."""

from collections.abc import Mapping

import msgspec

from shared.events import ListedCertification
from shared.lms.contexts import ReaderContext
from shared.lms.products.totara.plugin_client import create_plugin_client
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.reader_port import Changes, ReadStatus


class StatusReader:
    """Reads all statuses on the first poll and only changes afterwards.

    If the plugin does not recognise the cursor, for example after a site restore or a reinstall, it resends everything.
    The full list also reveals who is no longer assigned.
    """

    def __init__(self, context: ReaderContext[TotaraSiteSettings]) -> None:
        self._vpd = context.vpd
        self._store = context.store
        secret = context.open_secret(context.settings.plugin_secret)
        self._plugin = create_plugin_client(context.settings, secret, context.transport)

    async def read(self) -> bool:
        """Save all changes since the stored cursor, and the list of certifications."""
        cursor = await self._store.load_cursor()
        statuses: list[ReadStatus] = []
        is_full, has_more = not cursor, True
        while has_more:
            page = await self._plugin.request("standings", {"cursor": cursor, "prefix": f"{self._vpd}-"})
            if page["restarted"]:
                is_full, statuses = True, []
            statuses += map(_to_status, page["items"])
            cursor, has_more = page["cursor"], page["more"]
        listed = (await self._plugin.request("certifications"))["items"]
        certifications = msgspec.convert(listed, list[ListedCertification])
        await self._store.save_changes(
            Changes(cursor, statuses=statuses, is_full=is_full, certifications=certifications)
        )
        return False

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()


def _to_status(item: Mapping[str, str]) -> ReadStatus:
    return ReadStatus(
        user=item["user"],
        certification=item["certification"],
        status=item["status"],
        completed_at=item["completed_at"],
        expires_on=item["expires_on"],
        window_opens_on=item["window_opens_on"],
    )
