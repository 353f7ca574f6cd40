"""Writes training records as Moodle competency ratings, with the dates in each rating's note.

Rating is not idempotent, so earlier notes are read first. Moodle would also rate deleted and suspended accounts, so
those are rejected here.
"""

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from shared.errors import LmsUnavailableError
from shared.lms.products.moodle.accounts.guard import KeyLocks
from shared.lms.products.moodle.accounts.rows import MoodleUser
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.update import APPLIED, rejected, unknown
from shared.lms.products.moodle.learning import notes
from shared.lms.products.moodle.learning.bulk_ratings import BulkRatingWriter
from shared.lms.products.moodle.learning.lookup import Competency, CompetencyLookup
from shared.lms.products.moodle.learning.notes import Note, Rating
from shared.lms.products.moodle.plugin_client import MoodlePlugin
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.products.moodle.write_calls import NOT_TRIED, REFUSED, WRITE_FAILED
from shared.lms.web_services.client import MoodleClient
from shared.lms.writer_port import Certification, Evidence, OperationResult

GRADE: Final = "core_competency_grade_competency"
SUMMARY: Final = "tool_lp_data_for_user_competency_summary"


class MoodleRatings:
    """Writes ratings on one site.

    ``commit_delay_seconds`` is how long a call may keep running after its response was lost. Methods raise
    LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """

    def __init__(
        self,
        call: MoodleClient,
        search: MoodleSearch,
        settings: MoodleSettings,
        commit_delay_seconds: float,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._call = call
        self._search = search
        self._settings = settings
        self._commit_delay_seconds = commit_delay_seconds
        self._clock = clock
        self._locks = KeyLocks()
        self._pending_until: dict[tuple[int, int], float] = {}
        self._plugin = MoodlePlugin(call, search)
        self._bulk_writer = BulkRatingWriter(self._plugin, settings, commit_delay_seconds, clock)

    async def record(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Record each certification as a rating of the competency with the same idnumber."""
        ratings = [Rating(item.idnumber, item.certification, notes.from_certification(item)) for item in certifications]
        return await self._rate_all(ratings, "unknown-certification")

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Record evidence as ratings of the configured evidence competency, since Moodle has no evidence API."""
        competency = self._settings.evidence_competency
        if not competency:
            return [rejected("no-evidence") for _ in evidence]
        ratings = [Rating(item.idnumber, competency, notes.from_evidence(item)) for item in evidence]
        return await self._rate_all(ratings, "evidence-competency-unknown")

    async def _rate_all(self, ratings: Sequence[Rating], missing_code: str) -> list[OperationResult]:
        """Rate in bulk if the site has our plugin, otherwise one at a time.

        After a lost response the site may be unavailable, so the rest are not tried.
        """
        if not ratings:
            return []
        if await self._plugin.is_available():
            return await self._bulk_writer.rate(ratings, missing_code)
        users = await self._search.by_idnumbers({rating.idnumber for rating in ratings})
        competencies = CompetencyLookup(self._call, self._settings)
        results: list[OperationResult] = []
        for rating in ratings:
            if any(result.status == "unknown" for result in results):
                results.append(unknown(NOT_TRIED))
            else:
                results.append(await self._rate(rating, users, competencies, missing_code))
        return results

    async def _rate(
        self, rating: Rating, users: Mapping[str, list[MoodleUser]], competencies: CompetencyLookup, missing_code: str
    ) -> OperationResult:
        rows = users.get(rating.idnumber, [])
        competency = await competencies.find(rating.competency)
        code = _rejection_code(rows)
        if not code and competency is None:
            code = missing_code
        if not code and competency is not None and not competency.grade:
            code = "scale-unfit"
        if code or competency is None:
            return rejected(code)
        async with self._locks.hold([f"{rows[0].id}/{competency.id}"]):
            return await self._ensure_rating(rows[0].id, competency, rating.note)

    async def _ensure_rating(self, user: int, competency: Competency, note: Note) -> OperationResult:
        pair = (user, competency.id)
        if recorded := await self._check_recorded(pair, note):
            self._pending_until.pop(pair, None)
            return recorded
        if self._clock() < self._pending_until.get(pair, 0.0):
            return unknown()
        result = await self._grade(pair, competency.grade, note)
        if result.code == WRITE_FAILED:
            # The database rejects some concurrent first ratings: ours either exists now or can be retried once.
            result = await self._check_recorded(pair, note) or await self._grade(pair, competency.grade, note)
        return result

    async def _grade(self, pair: tuple[int, int], grade: int, note: Note) -> OperationResult:
        form = [*_pair_params(pair), ("grade", str(grade)), ("note", notes.format_note(note))]
        reply = await self._call.call(GRADE, form)
        match reply.verdict:
            case "lost":
                self._pending_until[pair] = self._clock() + self._commit_delay_seconds
                return unknown()
            case "done" if isinstance(reply.value, dict) and reply.value.get("note") == notes.format_note(note):
                return APPLIED
            case "refused":
                return rejected(REFUSED)
            case "conflict":
                return rejected(WRITE_FAILED)
            case _:
                # Includes Moodle failing to build its response, when the rating may still exist.
                return await self._check_recorded(pair, note) or rejected("rating-refused")

    async def _check_recorded(self, pair: tuple[int, int], note: Note) -> OperationResult | None:
        summary = await self._call.query(SUMMARY, _pair_params(pair))
        return notes.check_recorded(note, notes.parse_notes(_note_texts(summary)))


def _rejection_code(rows: Sequence[MoodleUser]) -> str:
    """Return the code for why the account cannot be rated, or an empty string."""
    if not rows:
        return "unknown-account"
    if len(rows) > 1:
        return "idnumber-ambiguous"
    return "account-suspended" if rows[0].suspended else ""


def _pair_params(pair: tuple[int, int]) -> list[tuple[str, str]]:
    return [("userid", str(pair[0])), ("competencyid", str(pair[1]))]


def _note_texts(summary: Any) -> list[str]:  # noqa: ANN401 - JSON
    """Return the notes in a summary, in Moodle's order (newest first)."""
    try:
        return [item["note"] or "" for item in summary["evidence"]]
    except (KeyError, TypeError) as error:
        raise LmsUnavailableError(f"Moodle sent ratings in an unexpected format ({type(error).__name__})") from None
