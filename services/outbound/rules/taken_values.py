"""Tracks the user name and e-mail address that a person cannot have, because another account holds them.

This applies once an operator has decided that the other account is someone else's. A value counts as taken for a day,
and is then checked again: by looking for its holder, or by sending it if the LMS hides who has it.
"""

from collections.abc import Sequence
from datetime import date
from typing import Final

from services.outbound.model.accounts import AccountRow
from shared.lms.writer_port import Account, Candidate

FIELD_BY_REFUSAL: Final = {"username-taken": "username", "email-taken": "email"}

_CHECKED_ON: Final = "checked_on"


def can_replace(row: AccountRow, code: str) -> bool:
    """Whether a refusal is resolved by replacing a value that has not been replaced yet."""
    return row.matched == "own" and code in FIELD_BY_REFUSAL and FIELD_BY_REFUSAL[code] not in row.taken


def list_taken(row: AccountRow, account: Account, candidates: Sequence[Candidate], day: date) -> dict[str, str]:
    """Return the values of ``account`` that are taken, given the accounts that a search for them found."""
    known = row.taken if row.taken.get(_CHECKED_ON) == day.isoformat() else {}
    others = [candidate for candidate in candidates if candidate.idnumber != account.idnumber]
    taken = {}
    for code, field in FIELD_BY_REFUSAL.items():
        value = getattr(account, field)
        is_held = any(getattr(other, field).casefold() == value.casefold() != "" for other in others)
        if is_held or row.refused == code or known.get(field) == value:
            taken[field] = value
    return taken | {_CHECKED_ON: day.isoformat()} if taken else {}
