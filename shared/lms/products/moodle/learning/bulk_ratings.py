"""Writes ratings in bulk through ESR Bridge's Moodle plugin (``lms-plugins/moodle``)."""

import asyncio
import time
from collections.abc import Callable, Sequence
from typing import Final

from shared.common.json_types import Json
from shared.errors import LmsUnavailableError
from shared.lms.products.moodle.accounts.update import APPLIED, rejected, unknown
from shared.lms.products.moodle.learning import notes
from shared.lms.products.moodle.learning.notes import Note, Rating
from shared.lms.products.moodle.plugin_client import MoodlePlugin
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.products.moodle.write_calls import NOT_TRIED
from shared.lms.writer_port import OperationResult

MAX_RATINGS_PER_CALL: Final = 200
"""Moodle takes tens of milliseconds per rating, so this limit keeps a call within its timeout."""


class BulkRatingWriter:
    """Writes ratings on a site that has the plugin.

    ``commit_delay_seconds`` is how long a call may keep running after its response was lost. Methods raise
    LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """

    def __init__(
        self,
        plugin: MoodlePlugin,
        settings: MoodleSettings,
        commit_delay_seconds: float,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._plugin = plugin
        self._settings = settings
        self._commit_delay_seconds = commit_delay_seconds
        self._clock = clock
        self._pending_until = 0.0
        self._lock = asyncio.Lock()

    async def rate(self, ratings: Sequence[Rating], missing_code: str) -> list[OperationResult]:
        """Write the ratings that do not exist yet. ``missing_code`` is the error code for an unknown competency."""
        results: list[OperationResult] = []
        for first in range(0, len(ratings), MAX_RATINGS_PER_CALL):
            batch = ratings[first : first + MAX_RATINGS_PER_CALL]
            async with self._lock:  # no other rating may happen between reading the notes and writing
                is_pending = self._clock() < self._pending_until
                results += (
                    [unknown(NOT_TRIED)] * len(batch) if is_pending else await self._rate_batch(batch, missing_code)
                )
        return results

    async def _rate_batch(self, ratings: Sequence[Rating], missing_code: str) -> list[OperationResult]:
        queries = [{"user": rating.idnumber, "competency": rating.competency} for rating in ratings]
        lookups = await self._plugin.request("ratings", queries, framework=self._settings.framework)
        if lookups is None:
            raise LmsUnavailableError("Moodle did not respond to a ratings lookup")
        notes_by_pair: dict[tuple[int, int], list[Note]] = {}
        results: list[OperationResult] = []
        todo: dict[int, Json] = {}
        for index, (rating, row) in enumerate(zip(ratings, lookups, strict=True)):
            grade = self._grade(row)
            code = _rejection_code(row, missing_code) or ("" if grade else "scale-unfit")
            existing_notes = notes_by_pair.setdefault((row["user"], row["competency"]), notes.parse_notes(row["notes"]))
            recorded = notes.check_recorded(rating.note, existing_notes)
            results.append(rejected(code) if code else recorded or APPLIED)
            if not code and recorded is None:
                existing_notes.insert(0, rating.note)
                pair = {"user": row["user"], "competency": row["competency"]}
                todo[index] = {**pair, "grade": grade, "note": notes.format_note(rating.note)}
        if todo:
            responses = await self._plugin.request("rate", list(todo.values()))
            if responses is None:
                self._pending_until = self._clock() + self._commit_delay_seconds
            outcomes = [unknown()] * len(todo) if responses is None else map(_to_result, responses)
            for index, outcome in zip(todo, outcomes, strict=True):
                results[index] = outcome
        return results

    def _grade(self, row: Json) -> int:
        """Return the configured grade, defaulting to the highest proficient one, or 0 if it is not on the scale."""
        scale = row["grades"] or {"values": 0, "proficient": []}
        grade: int = self._settings.grade or max(scale["proficient"], default=0)
        return grade if grade <= scale["values"] else 0


def _rejection_code(row: Json, missing_code: str) -> str:
    """Return the code for why the row cannot be rated, or an empty string."""
    if row["user"] <= 0:
        return "idnumber-ambiguous" if row["user"] else "unknown-account"
    if row["suspended"]:
        return "account-suspended"
    return "" if row["competency"] else missing_code


def _to_result(done: object) -> OperationResult:
    return APPLIED if done is True else rejected("rating-refused")
