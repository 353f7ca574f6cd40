"""Decides whether an outcome's figures still say what is true, and up to which day they are known if not."""

from collections.abc import Iterator
from datetime import date, datetime, timedelta
from typing import Final, NamedTuple

from services.outbound.model.outcomes import CheckState, Sources
from shared.common.clock import LONDON
from shared.contracts.attention.issues import GRACE_PERIOD
from shared.contracts.attention.outcomes import Outcome

MAX_AGE: Final = timedelta(hours=30)
"""Allows for a night's check that ends later than the one before."""


class Doubt(NamedTuple):
    """Why an outcome is not verified."""

    reason: str
    known_until: date | None


def find_doubt(outcome: Outcome, check: CheckState, now: datetime) -> Doubt | None:
    """Return the first reason to doubt an outcome, with the earliest day of any."""
    judged_on = _get_day(check.judged_at)
    doubts = [Doubt(reason, judged_on) for reason in _list_check_faults(check, now)]
    doubts += list_source_doubts(outcome, check.sources, now)
    if check.applied_file_no < check.sources.feed_file_no:
        doubts.append(Doubt("a file from ESR is still being applied", judged_on))
    if not doubts:
        return None
    return Doubt(doubts[0].reason, min(judged_on, *(doubt.known_until or judged_on for doubt in doubts)))


def list_source_doubts(outcome: Outcome, sources: Sources, now: datetime) -> Iterator[Doubt]:
    """Yield what an outcome lacks from ESR and from the LMS's feed, however lately it was judged."""
    if sources.esr_delay:
        yield Doubt(_describe_delay(sources.esr_delay, "ESR"), sources.esr_up_to)
    if sources.reported_at and now - sources.reported_at > MAX_AGE:
        yield Doubt("the bridge has not looked for files lately", sources.esr_up_to)
    if outcome is not Outcome.LMS_TRAINING_REACHES_ESR:
        return
    if sources.lms_delay:
        yield Doubt(_describe_delay(sources.lms_delay, "the LMS"), sources.lms_up_to)
    yesterday = _get_day(now) - timedelta(days=1)
    if sources.is_lms_polled and sources.lms_up_to and sources.lms_up_to < yesterday:
        yield Doubt("the LMS's completions have not been read lately", sources.lms_up_to)


def _list_check_faults(check: CheckState, now: datetime) -> Iterator[str]:
    if check.has_failed:
        yield "the latest check of the LMS failed"
    if now - check.judged_at > MAX_AGE:
        yield "the LMS has not been checked lately"
    # While the LMS answers, news is judged within minutes.
    has_waited = check.pending_since is not None and now - check.pending_since >= GRACE_PERIOD
    has_work = check.pending_since is not None or check.has_news
    if has_waited or (has_work and check.is_lms_failing):
        yield "changes are waiting for the LMS"


def _describe_delay(delay: str, sender: str) -> str:
    if delay == "failed":
        return f"many records from {sender} have failed"
    return f"a file from {sender} is late" if delay == "late" else f"a file from {sender} has not been applied"


def _get_day(moment: datetime) -> date:
    return moment.astimezone(LONDON).date()
