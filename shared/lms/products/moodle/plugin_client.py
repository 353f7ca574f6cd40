"""Client for ESR Bridge's Moodle plugin (``lms-plugins/moodle``), which offers one bulk function."""

import json
from collections.abc import Sequence
from typing import Any, Final

from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.web_services.client import MoodleCall

FUNCTION: Final = "local_esrbridge_ask"

MOST: Final = 10_000
"""ID numbers per request, well below the form size limit."""


class MoodlePlugin:
    """The plugin of one site, if it has it.

    Methods raise LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """

    def __init__(self, call: MoodleCall, search: MoodleSearch) -> None:
        self._call = call
        self._search = search

    async def is_there(self) -> bool:
        """Whether the site has the plugin and the service account may call it."""
        return await self._search.offers(FUNCTION)

    async def ask(self, operation: str, rows: Sequence[Any], **given: Any) -> list[Any] | None:  # noqa: ANN401 - JSON
        """Return a result for each row, or None if the call's outcome is unknown."""
        said = json.dumps({**given, "rows": rows})
        reply = await self._call.call(FUNCTION, [("operation", operation), ("input", said)])
        if reply.verdict == "lost":
            return None
        try:
            found = json.loads(reply.value)["rows"]
        except (TypeError, ValueError, KeyError):
            found = None
        if not isinstance(found, list) or len(found) != len(rows):
            raise LmsMisconfiguredError(
                "The ESR Bridge plugin in Moodle does not do what this bridge needs: install the one of this release.",
                "plugin-old",
            )
        return found

    async def absent(self, idnumbers: Sequence[str]) -> list[str]:
        """Return the ID numbers that no account has; empty if the site has no plugin."""
        if not idnumbers or not await self.is_there():
            return []
        missing: list[str] = []
        for first in range(0, len(idnumbers), MOST):
            some = idnumbers[first : first + MOST]
            found = await self.ask("accounts", some)
            if found is None:
                raise LmsUnavailableError("Moodle's answer to a look at accounts did not arrive")
            missing += [one for one, there in zip(some, found, strict=True) if not there]
        return missing
