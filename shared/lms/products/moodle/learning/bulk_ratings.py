"""Writes ratings in bulk through ESR Bridge's Moodle plugin (``lms-plugins/moodle``)."""

import asyncio
import time
from collections.abc import Callable, Sequence
from typing import Final

from shared.errors import LmsUnavailableError
from shared.json_types import Json
from shared.lms.products.moodle.accounts.update import APPLIED, rejected, unknown
from shared.lms.products.moodle.learning import notes
from shared.lms.products.moodle.learning.notes import Note, Rating
from shared.lms.products.moodle.plugin_client import MoodlePlugin
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.products.moodle.write_calls import NOT_TRIED
from shared.lms.writer_port import Answer

AT_ONCE: Final = 200
"""Ratings of one call: Moodle takes some hundredths of a second for each, and the call has to end in time."""


class ManyRatings:
    """Writes ratings on a site that has the plugin.

    ``commit_delay_seconds`` is how long a call may keep running after its response was lost. Methods raise
    LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """

    def __init__(
        self,
        plugin: MoodlePlugin,
        settings: MoodleSettings,
        settling: float,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._plugin = plugin
        self._settings = settings
        self._settling = settling
        self._clock = clock
        self._open_until = 0.0
        self._turn = asyncio.Lock()

    async def rate(self, wanted: Sequence[Rating], absent: str) -> list[Answer]:
        """Write the ratings that do not exist yet. ``missing_code`` is the error code for an unknown competency."""
        answers: list[Answer] = []
        for first in range(0, len(wanted), AT_ONCE):
            some = wanted[first : first + AT_ONCE]
            async with self._turn:  # no other rating may happen between reading the notes and writing
                open_ = self._clock() < self._open_until
                answers += [unknown(NOT_TRIED)] * len(some) if open_ else await self._some(some, absent)
        return answers

    async def _some(self, wanted: Sequence[Rating], absent: str) -> list[Answer]:
        asked = [{"user": one.idnumber, "competency": one.competency} for one in wanted]
        found = await self._plugin.ask("ratings", asked, framework=self._settings.framework)
        if found is None:
            raise LmsUnavailableError("Moodle's answer to a look at ratings did not arrive")
        held: dict[tuple[int, int], list[Note]] = {}
        answers: list[Answer] = []
        todo: dict[int, Json] = {}
        for place, (one, row) in enumerate(zip(wanted, found, strict=True)):
            grade = self._grade(row)
            code = _refusal(row, absent) or ("" if grade else "scale-unfit")
            answers.append(rejected(code) if code else APPLIED)
            noted = held.setdefault((row["user"], row["competency"]), notes.read(row["notes"]))
            if not code and not notes.is_told(one.note, noted):
                noted.insert(0, one.note)
                pair = {"user": row["user"], "competency": row["competency"]}
                todo[place] = {**pair, "grade": grade, "note": notes.written(one.note)}
        if todo:
            made = await self._plugin.ask("rate", list(todo.values()))
            if made is None:
                self._open_until = self._clock() + self._settling
            outcomes = [unknown()] * len(todo) if made is None else map(_outcome, made)
            for place, outcome in zip(todo, outcomes, strict=True):
                answers[place] = outcome
        return answers

    def _grade(self, row: Json) -> int:
        """Return the grade that is set, else the highest proficient one; 0 when the scale does not have it."""
        scale = row["grades"] or {"values": 0, "proficient": []}
        grade: int = self._settings.grade or max(scale["proficient"], default=0)
        return grade if grade <= scale["values"] else 0


def _refusal(row: Json, absent: str) -> str:
    """Return the code for why the row cannot be rated, or an empty string."""
    if row["user"] <= 0:
        return "idnumber-ambiguous" if row["user"] else "unknown-account"
    if row["suspended"]:
        return "account-suspended"
    return "" if row["competency"] else absent


def _outcome(done: object) -> Answer:
    return APPLIED if done is True else rejected("rating-refused")
