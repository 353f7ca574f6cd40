"""Reads changes in people's certifications from the ESR Bridge plugin in Totara."""

from collections.abc import Mapping, Sequence

import msgspec

from shared.events import ListedCertification
from shared.lms.contexts import ReaderContext
from shared.lms.files import REMOVED
from shared.lms.products.totara.plugin_client import (
    CORRECTIONS_PROTOCOL_VERSION,
    create_plugin_client,
    fetch_protocol_version,
)
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.reader_port import Changes, ReadStatus


class StatusReader:
    """Reads all statuses on the first poll and only changes afterwards.

    If the plugin does not recognise the cursor, for example after a site restore or a reinstall, it resends everything.
    The full list also reveals who is no longer assigned. A protocol 1 plugin reports no edits, removals or origins.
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
        is_first_read, is_relisted, has_more = not cursor, False, True
        has_corrections = await fetch_protocol_version(self._plugin) >= CORRECTIONS_PROTOCOL_VERSION
        operation = "changes" if has_corrections else "standings"
        while has_more:
            page = await self._plugin.request(operation, {"cursor": cursor, "prefix": f"{self._vpd}-"})
            if page["restarted"]:
                is_relisted, statuses = True, []
            statuses += map(_to_status, page["items"])
            cursor, has_more = page["cursor"], page["more"]
        listed = (await self._plugin.request("certifications"))["items"]
        certifications = msgspec.convert(listed, list[ListedCertification])
        await self._store.save_changes(
            Changes(
                cursor,
                statuses=_drop_superseded(statuses),
                is_full=is_first_read or is_relisted,
                is_relisted=is_relisted,
                certifications=certifications,
            )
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
        replaces=item.get("replaces", ""),
        origin=item.get("origin", ""),
        is_relisted=bool(item.get("relisted")),
    )


def _drop_superseded(statuses: Sequence[ReadStatus]) -> list[ReadStatus]:
    """Drop rows that a later page contradicts, because the store does not keep removals in order with other rows."""
    last_is_removal = {_identify_day(status): status.status == REMOVED for status in statuses}
    return [status for status in statuses if (status.status == REMOVED) == last_is_removal[_identify_day(status)]]


def _identify_day(status: ReadStatus) -> tuple[str, str, str]:
    return status.user, status.certification, status.completed_at[: len("YYYY-MM-DD")]
