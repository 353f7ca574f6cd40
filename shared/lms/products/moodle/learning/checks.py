"""Preflight checks for ratings on a Moodle site: the framework, its scale and the permission to rate."""

from typing import Final

from shared.errors import LmsMisconfiguredError
from shared.lms.finding import Finding
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.learning import lookup as moodle_book
from shared.lms.products.moodle.learning.lookup import CompetencyLookup
from shared.lms.products.moodle.learning.ratings import GRADE, SUMMARY
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.web_services import errors
from shared.lms.web_services.client import MoodleClient, Reply

FUNCTIONS: Final = (*moodle_book.FUNCTIONS, GRADE, SUMMARY)

_RIGHTS: Final = "moodle/competency:competencyview, :usercompetencyview and :competencygrade"
_NO_RIGHT: Final = Finding(
    "rating-right-missing", f"The service account is missing one of {_RIGHTS}. Allow it in the account's role."
)
_NO_FRAMEWORK: Final = Finding(
    "framework-unknown", "There is no competency framework with the ID set in lms.moodle.framework."
)
_EMPTY: Final = Finding(
    "framework-empty", "The competency framework set in lms.moodle.framework has no competencies yet."
)
_UNSUITABLE_SCALE: Final = Finding(
    "scale-unfit", "The scale has no proficient value, or does not have the value set in lms.moodle.grade."
)
_NO_EVIDENCE_COMPETENCY: Final = Finding(
    "evidence-competency-unknown",
    "No competency in the framework has the ID number set in lms.moodle.evidence_competency.",
)


async def check_framework(call: MoodleClient, search: MoodleSearch, settings: MoodleSettings) -> list[Finding]:
    """Return the problems to fix before rating. Raises LmsUnavailableError and LmsBusyError."""
    reply = await call.exchange("core_competency_read_competency_framework", [("id", str(settings.framework))])
    problems = _framework_findings(reply)
    if problems:
        return problems
    try:
        return await _check_competencies(call, search, settings)
    except LmsMisconfiguredError as error:
        return [Finding("look-up-refused", error.sentence)]


def _framework_findings(reply: Reply) -> list[Finding]:
    if reply.verdict == "done":
        return []
    if reply.finding is None:
        return [_NO_FRAMEWORK]
    overrides = {
        errors.FINDINGS_BY_CODE["invalidrecord"]: _NO_FRAMEWORK,
        errors.FINDINGS_BY_CODE["nopermissions"]: _NO_RIGHT,
    }
    return [overrides.get(reply.finding, reply.finding)]


async def _check_competencies(call: MoodleClient, search: MoodleSearch, settings: MoodleSettings) -> list[Finding]:
    competencies = CompetencyLookup(call, settings)
    sample = await competencies.find_any()
    if sample is None:
        return [_EMPTY]
    problems = [] if sample.grade else [_UNSUITABLE_SCALE]
    if settings.evidence_competency:
        evidence_competency = await competencies.find(settings.evidence_competency)
        if evidence_competency is None:
            problems.append(_NO_EVIDENCE_COMPETENCY)
        elif not evidence_competency.grade and sample.grade:
            problems.append(_UNSUITABLE_SCALE)
    return problems + await _check_rating_permission(call, search, sample.id)


async def _check_rating_permission(call: MoodleClient, search: MoodleSearch, competency: int) -> list[Finding]:
    """Read a rating summary of the canary account, which reports whether we may rate."""
    known = await search.by_field("idnumber", [search.known_user])
    if not known:
        return []  # reported by the account checks
    pairs = [("userid", str(known[0].id)), ("competencyid", str(competency))]
    reply = await call.exchange(SUMMARY, pairs)
    can_rate = reply.verdict == "done" and isinstance(reply.value, dict) and bool(reply.value.get("cangrade"))
    return [] if can_rate else [_NO_RIGHT]
