"""Moodle write calls: accounts are created one at a time and updated in batches.

A create call is all or nothing and does not identify the invalid account. An update call returns warnings per account,
but one value of the wrong type fails the whole call, so the batch is bisected to isolate it.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from shared.errors import LmsUnavailableError
from shared.lms.products.moodle.form import Key, UserEntry, batch_entries, fits_in_form, users_form
from shared.lms.web_services import errors as moodle_errors
from shared.lms.web_services.client import MoodleClient, Verdict

_CREATE: Final = "core_user_create_users"
_UPDATE: Final = "core_user_update_users"

LOST: Final = "outcome-unknown"
"""No response was received, and the call may still commit."""
NOT_TRIED: Final = "not-tried"
"""Not sent, because an earlier response was lost."""
REFUSED: Final = "refused-by-moodle"
"""Moodle rejected it without a reason, although it passed our validation."""
UNSURE: Final = "unsure"
"""The call failed and may or may not have changed the account, so it must be read back."""
WRITE_FAILED: Final = "write-failed"
"""Moodle's database rejected the values."""

Code = str
"""An error code. Empty if the response reported no error."""


class MoodleWriter:
    """Writes accounts to one Moodle site.

    Methods can raise LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.
    """

    def __init__(self, call: MoodleClient) -> None:
        self._call = call

    def fits(self, entry: UserEntry) -> bool:
        """Return whether a single account fits within the form size limits."""
        return fits_in_form(entry, self._call.variables)

    async def create(self, entry: UserEntry) -> Verdict:
        """Create one account."""
        return (await self._call.call(_CREATE, users_form([entry]))).verdict

    async def update(self, entries: Mapping[Key, UserEntry]) -> dict[Key, Code]:
        """Update accounts that each fit a form. Return a code for each, empty if Moodle gave no warning."""
        codes: dict[Key, Code] = {}
        for batch in batch_entries(list(entries.items()), self._call.variables):
            if LOST in codes.values():
                codes |= {key: NOT_TRIED for key, _ in batch}
            else:
                codes |= await self._update_batch(batch)
        return codes

    async def _update_batch(self, batch: Sequence[tuple[Key, UserEntry]]) -> dict[Key, Code]:
        reply = await self._call.call(_UPDATE, users_form([entry for _, entry in batch]))
        match reply.verdict:
            case "done":
                return {key: "" for key, _ in batch} | _parse_warnings(reply.value)
            case "lost":
                return {key: LOST for key, _ in batch}
            case "refused" if len(batch) > 1:
                return await self._update_in_halves(batch)
            case "refused":
                return {key: REFUSED for key, _ in batch}
            case _:
                return {key: UNSURE for key, _ in batch}

    async def _update_in_halves(self, batch: Sequence[tuple[Key, UserEntry]]) -> dict[Key, Code]:
        half = len(batch) // 2
        codes = await self._update_batch(batch[:half])
        if LOST in codes.values():
            return codes | {key: NOT_TRIED for key, _ in batch[half:]}
        return codes | await self._update_batch(batch[half:])


def _parse_warnings(value: object) -> dict[Key, Code]:
    """Map Moodle's warnings to the bridge's error codes, keyed by account ID."""
    try:
        warnings = value["warnings"]  # type: ignore[index]
        return {int(warning["itemid"]): _map_warning_code(warning["warningcode"]) for warning in warnings}
    except (KeyError, TypeError, ValueError) as error:
        raise LmsUnavailableError(f"the response is not from Moodle ({type(error).__name__})") from None


def _map_warning_code(code: str) -> Code:
    return WRITE_FAILED if code == moodle_errors.CONFLICT else moodle_errors.WARNINGS.get(code, REFUSED)
