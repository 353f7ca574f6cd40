"""Decides whether a question about accounts that share only names with a person is worth asking."""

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
    """Whether a starter is asked about accounts that nobody uses, and that share nothing with them but names.

    That is not worth locking them out for. The old account can still be linked later.
    """
    if match.verdict != "ask" or not is_starter(person, today):
        return False
    return all(_is_dormant(item, today) and _shares_only_names(match.evidence[item.lms_id]) for item in candidates)


def differs_by_new_last_name(earlier: Evidence, now: Evidence) -> bool:
    """Whether a change of last name is all that has come between a person and an account that they were offered."""
    lost = {*earlier.agrees, *earlier.similar}.difference(now.agrees, now.similar)
    is_renamed = "last_name" in now.differs and "first_name" not in now.differs
    return is_renamed and lost <= _FROM_NAMES and set(now.differs) <= {*earlier.differs, "last_name"}


def _is_dormant(account: Candidate, today: date) -> bool:
    if has_bridge_idnumber(account):  # in a merger, everyone looks like a starter
        return False
    last_login = account.last_login or ""
    return account.suspended or "" < last_login < (today - _DORMANT_AFTER).isoformat()


def _shares_only_names(evidence: Evidence) -> bool:
    return _FROM_NAMES.issuperset((*evidence.agrees, *evidence.similar))
