"""Looks up the competencies in a Moodle site's framework, and the grade to give for each."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from shared.errors import LmsUnavailableError
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.web_services.client import MoodleClient

_FRAMEWORK: Final = "core_competency_read_competency_framework"
_LIST: Final = "core_competency_list_competencies"
_VALUES: Final = "core_competency_get_scale_values"

FUNCTIONS: Final = (_FRAMEWORK, _LIST, _VALUES)


@dataclass(frozen=True, slots=True)
class Competency:
    """A competency. ``grade`` is the scale position to give, or 0 if there is none."""

    id: int
    grade: int


class CompetencyLookup:
    """Looks up and caches competencies in the trust's framework.

    Create a new instance for each batch, because scales and competencies can change. Methods can raise
    LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.
    """

    def __init__(self, call: MoodleClient, settings: MoodleSettings) -> None:
        self._call = call
        self._settings = settings
        self._framework: Mapping[str, Any] | None = None
        self._values: dict[int, set[int]] = {}
        self._cache: dict[str, Competency | None] = {}

    async def find(self, idnumber: str) -> Competency | None:
        """Return the competency whose idnumber matches exactly, or None."""
        if idnumber not in self._cache:
            rows = await self._list("idnumber", idnumber) if idnumber else []
            self._cache[idnumber] = await self._parse_competency(rows[0]) if len(rows) == 1 else None
        return self._cache[idnumber]

    async def find_any(self) -> Competency | None:
        """Return any competency in the framework, or None if it is empty."""
        rows = await self._list("", "")
        return await self._parse_competency(rows[0]) if rows else None

    async def _list(self, column: str, value: str) -> list[Mapping[str, Any]]:
        filters = [("competencyframeworkid", str(self._settings.framework))]
        filters += [(column, value)] if column else []
        pairs = [("limit", "2")]
        for number, (name, filter_value) in enumerate(filters):
            pairs += [(f"filters[{number}][column]", name), (f"filters[{number}][value]", filter_value)]
        rows = await self._call.query(_LIST, pairs)
        if not isinstance(rows, list) or not all(isinstance(row, dict) for row in rows):
            raise LmsUnavailableError("the competency lookup response is not from Moodle")
        return rows

    async def _parse_competency(self, row: Mapping[str, Any]) -> Competency:
        """Parse a competency, falling back to the framework's scale if it has none."""
        if not row.get("scaleid"):
            if self._framework is None:
                self._framework = await self._call.query(_FRAMEWORK, [("id", str(self._settings.framework))])
            scale_owner: object = self._framework
        else:
            scale_owner = row
        try:
            return Competency(int(row["id"]), await self._grade(scale_owner))
        except (KeyError, TypeError, ValueError) as error:
            raise LmsUnavailableError(
                f"Moodle sent a competency in an unexpected format ({type(error).__name__})"
            ) from None

    async def _grade(self, scale_owner: Any) -> int:  # noqa: ANN401 - JSON; the caller handles missing keys
        """Return the configured grade, defaulting to the highest proficient one, or 0 if it is not on the scale."""
        scale = int(scale_owner["scaleid"])
        if scale not in self._values:
            values = await self._call.query(_VALUES, [("scaleid", str(scale))])
            self._values[scale] = {int(item["id"]) for item in values}
        config = json.loads(scale_owner["scaleconfiguration"])
        proficient = [int(item["id"]) for item in config if int(item.get("proficient") or 0)]
        grade = self._settings.grade or max(proficient, default=0)
        return grade if grade in self._values[scale] else 0
