"""Recognises a question that is not worth locking a starter out for. The old account can still be linked later."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Final

from services.outbound.matching.matcher import has_bridge_idnumber
from services.outbound.model.matches import Match
from services.outbound.rules.holds.surges import is_starter
from shared.events import Person
from shared.identity import FIRST_NAMES, LAST_NAMES, Evidence
from shared.lms.writer_port import Candidate

DORMANT_NAMESAKE: Final = "dormant-namesake"
_DORMANT_AFTER: Final = timedelta(days=183)
_FROM_NAMES: Final = FIRST_NAMES | LAST_NAMES | {"email_local_part", "home_email_local_part"}


def has_only_dormant_namesakes(person: Person, match: Match, candidates: Sequence[Candidate], today: date) -> bool:
    """Whether a starter is asked about accounts that nobody uses, and that share nothing with them but names."""
    if match.verdict != "ask" or not is_starter(person, today):
        return False
    return all(_is_dormant(item, today) and _shares_only_names(match.evidence[item.lms_id]) for item in candidates)


def _is_dormant(account: Candidate, today: date) -> bool:
    if has_bridge_idnumber(account):  # in a merger, everyone looks like a starter
        return False
    last_login = account.last_login or ""
    return account.suspended or "" < last_login < (today - _DORMANT_AFTER).isoformat()


def _shares_only_names(evidence: Evidence) -> bool:
    return _FROM_NAMES.issuperset((*evidence.agrees, *evidence.similar))
