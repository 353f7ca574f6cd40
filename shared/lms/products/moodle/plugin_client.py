"""Client for ESR Bridge's Moodle plugin (``lms-plugins/moodle``), which offers one bulk function."""

import json
from collections.abc import Sequence
from typing import Any, Final

from shared.errors import LmsUnavailableError
from shared.lms.plugin_protocol import build_outdated_error
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.plugin.accounts import to_user_id
from shared.lms.web_services.client import MoodleClient
from shared.lms.writer_port import ListingUnsupportedError

FUNCTION: Final = "local_esrbridge_ask"

MAX_IDNUMBERS_PER_CALL: Final = 10_000
"""ID numbers per request, well below the form size limit."""


class MoodlePlugin:
    """A client for the plugin on one site, where it may or may not be installed.

    Methods can raise LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.
    """

    def __init__(self, call: MoodleClient, search: MoodleSearch) -> None:
        self._call = call
        self._search = search

    async def is_available(self) -> bool:
        """Whether the site has the plugin and the service account may call it."""
        return await self._search.has_function(FUNCTION)

    async def request(self, operation: str, rows: Sequence[Any]) -> list[Any] | None:
        """Return a result for each row, or None if the call's outcome is unknown."""
        payload = json.dumps({"rows": rows})
        reply = await self._call.call(FUNCTION, [("operation", operation), ("input", payload)])
        if reply.verdict == "lost":
            return None
        try:
            results = json.loads(reply.value)["rows"]
        except (TypeError, ValueError, KeyError):
            results = None
        if not isinstance(results, list) or len(results) != len(rows):
            raise build_outdated_error("Moodle")
        return results

    async def find_missing_accounts(self, idnumbers: Sequence[str]) -> list[str]:
        """Return the ID numbers that no account has; empty if the site has no plugin."""
        if not idnumbers or not await self.is_available():
            return []
        missing: list[str] = []
        for first in range(0, len(idnumbers), MAX_IDNUMBERS_PER_CALL):
            batch = idnumbers[first : first + MAX_IDNUMBERS_PER_CALL]
            results = await self.request("accounts", batch)
            if results is None:
                raise LmsUnavailableError("Moodle did not respond to an account lookup")
            missing += [idnumber for idnumber, exists in zip(batch, results, strict=True) if not exists]
        return missing

    async def find_deleted_accounts(self, lms_ids: Sequence[str]) -> set[str]:
        """Return the user IDs whose accounts are marked as deleted. Raises ListingUnsupportedError."""
        if not await self.is_available():
            raise ListingUnsupportedError(
                "To recognise deleted accounts, install the ESR Bridge plugin for Moodle from this release, and add "
                f"the function {FUNCTION} to the bridge's external service."
            )
        deleted: set[str] = set()
        for first in range(0, len(lms_ids), MAX_IDNUMBERS_PER_CALL):
            batch = lms_ids[first : first + MAX_IDNUMBERS_PER_CALL]
            results = await self.request("deleted", [to_user_id(lms_id) for lms_id in batch])
            if results is None:
                raise LmsUnavailableError("Moodle did not respond to an account lookup")
            deleted.update(lms_id for lms_id, is_deleted in zip(batch, results, strict=True) if is_deleted)
        return deleted
