"""Writes training records as Moodle competency ratings, with the dates in each rating's note.

Rating is not idempotent, so earlier notes are read first. Moodle would also rate deleted and suspended accounts, so
those are rejected here.
"""

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from shared.errors import LmsUnavailableError
from shared.lms.products.moodle.accounts.guard import KeyLocks
from shared.lms.products.moodle.accounts.rows import Row
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.update import APPLIED, rejected, unknown
from shared.lms.products.moodle.learning import notes
from shared.lms.products.moodle.learning.bulk_ratings import ManyRatings
from shared.lms.products.moodle.learning.lookup import Book, Competency
from shared.lms.products.moodle.learning.notes import Note, Rating
from shared.lms.products.moodle.plugin_client import MoodlePlugin
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.products.moodle.write_calls import NOT_TRIED, REFUSED, WRITE_FAILED
from shared.lms.web_services.client import MoodleCall
from shared.lms.writer_port import Answer, Certification, Evidence

GRADE: Final = "core_competency_grade_competency"
SUMMARY: Final = "tool_lp_data_for_user_competency_summary"


class MoodleRatings:
    """Writes ratings on one site.

    ``commit_delay_seconds`` is how long a call may keep running after its response was lost. Methods raise
    LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """

    def __init__(
        self,
        call: MoodleCall,
        search: MoodleSearch,
        settings: MoodleSettings,
        settling: float,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._call = call
        self._search = search
        self._settings = settings
        self._settling = settling
        self._clock = clock
        self._locks = KeyLocks()
        self._open: dict[tuple[int, int], float] = {}
        self._plugin = MoodlePlugin(call, search)
        self._many = ManyRatings(self._plugin, settings, settling, clock)

    async def record(self, certifications: Sequence[Certification]) -> list[Answer]:
        """Rate the competency whose idnumber is the certification's."""
        wanted = [Rating(one.idnumber, one.certification, notes.of_certification(one)) for one in certifications]
        return await self._rate_all(wanted, "unknown-certification")

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[Answer]:
        """Note evidence under the competency that is set for it: Moodle has no call that makes evidence."""
        place = self._settings.evidence_competency
        if not place:
            return [rejected("no-evidence") for _ in evidence]
        wanted = [Rating(one.idnumber, place, notes.of_evidence(one)) for one in evidence]
        return await self._rate_all(wanted, "evidence-competency-unknown")

    async def _rate_all(self, wanted: Sequence[Rating], absent: str) -> list[Answer]:
        """Rate in bulk if the site has our plugin, otherwise one at a time.

        After a lost response the site may be unavailable, so the rest are not tried.
        """
        if not wanted:
            return []
        if await self._plugin.is_there():
            return await self._many.rate(wanted, absent)
        found = await self._search.by_idnumbers({one.idnumber for one in wanted})
        book = Book(self._call, self._settings)
        answers: list[Answer] = []
        for one in wanted:
            if any(answer.status == "unknown" for answer in answers):
                answers.append(unknown(NOT_TRIED))
            else:
                answers.append(await self._rate(one, found, book, absent))
        return answers

    async def _rate(self, one: Rating, found: Mapping[str, list[Row]], book: Book, absent: str) -> Answer:
        rows = found.get(one.idnumber, [])
        competency = await book.find(one.competency)
        code = _refusal(rows)
        if not code and competency is None:
            code = absent
        if not code and competency is not None and not competency.grade:
            code = "scale-unfit"
        if code or competency is None:
            return rejected(code)
        async with self._locks.hold([f"{rows[0].id}/{competency.id}"]):
            return await self._settle(rows[0].id, competency, one.note)

    async def _settle(self, user: int, competency: Competency, note: Note) -> Answer:
        pair = (user, competency.id)
        if await self._is_told(pair, note):
            self._open.pop(pair, None)
            return APPLIED
        if self._clock() < self._open.get(pair, 0.0):
            return unknown()
        answer = await self._grade(pair, competency.grade, note)
        if answer.code == WRITE_FAILED:
            # The database rejects some concurrent first ratings: ours either exists now or can be retried once.
            answer = APPLIED if await self._is_told(pair, note) else await self._grade(pair, competency.grade, note)
        return answer

    async def _grade(self, pair: tuple[int, int], grade: int, note: Note) -> Answer:
        form = [*_pair(pair), ("grade", str(grade)), ("note", notes.written(note))]
        reply = await self._call.call(GRADE, form)
        match reply.verdict:
            case "lost":
                self._open[pair] = self._clock() + self._settling
                return unknown()
            case "done" if isinstance(reply.value, dict) and reply.value.get("note") == notes.written(note):
                return APPLIED
            case "refused":
                return rejected(REFUSED)
            case "conflict":
                return rejected(WRITE_FAILED)
            case _:
                # Includes Moodle failing to build its response, when the rating may still exist.
                return APPLIED if await self._is_told(pair, note) else rejected("rating-refused")

    async def _is_told(self, pair: tuple[int, int], note: Note) -> bool:
        summary = await self._call.ask(SUMMARY, _pair(pair))
        return notes.is_told(note, notes.read(_notes(summary)))


def _refusal(rows: Sequence[Row]) -> str:
    """Return the code for why the account cannot be rated, or an empty string."""
    if not rows:
        return "unknown-account"
    if len(rows) > 1:
        return "idnumber-ambiguous"
    return "account-suspended" if rows[0].suspended else ""


def _pair(pair: tuple[int, int]) -> list[tuple[str, str]]:
    return [("userid", str(pair[0])), ("competencyid", str(pair[1]))]


def _notes(summary: Any) -> list[str]:  # noqa: ANN401 - JSON
    """Return the notes of a summary, newest first as Moodle sends them."""
    try:
        return [one["note"] or "" for one in summary["evidence"]]
    except (KeyError, TypeError) as error:
        raise LmsUnavailableError(f"Moodle sent ratings of another shape ({type(error).__name__})") from None
