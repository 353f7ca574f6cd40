"""Tracks the user name and e-mail address that a person cannot have, because another account holds them.

This applies once an operator has decided that the other account is someone else's. A value counts as taken for a day,
and is then checked again: by looking for its holder, or by sending it if the LMS hides who has it.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final

from services.outbound.accounts.pending import AccountRow
from shared.lms.writer_port import Account, Accounts, AccountSearchCriteria, Candidate

FIELD_BY_REFUSAL: Final = {"username-taken": "username", "email-taken": "email"}

_CHECKED_ON: Final = "checked_on"


async def find_taken_values(
    driver: Accounts, rows: Sequence[tuple[AccountRow, Account]], day: date
) -> dict[str, Mapping[str, str]]:
    """Return the taken values by person ID. Each row comes with the account that it would have if none were taken."""
    if not rows:
        return {}
    holders = await driver.find_candidates(
        [AccountSearchCriteria(account.idnumber, account.username, account.email) for _, account in rows]
    )
    return {
        row.person_id: _list_taken(row, account, candidates, day)
        for (row, account), candidates in zip(rows, holders, strict=True)
    }


def can_replace(row: AccountRow, code: str) -> bool:
    """Whether a refusal is resolved by replacing a value that has not been replaced yet."""
    return row.matched == "own" and code in FIELD_BY_REFUSAL and FIELD_BY_REFUSAL[code] not in row.taken


def _list_taken(row: AccountRow, account: Account, candidates: Sequence[Candidate], day: date) -> dict[str, str]:
    known = row.taken if row.taken.get(_CHECKED_ON) == day.isoformat() else {}
    others = [candidate for candidate in candidates if candidate.idnumber != account.idnumber]
    taken = {}
    for code, field in FIELD_BY_REFUSAL.items():
        value = getattr(account, field)
        is_held = any(getattr(other, field).casefold() == value.casefold() != "" for other in others)
        if is_held or row.refused == code or known.get(field) == value:
            taken[field] = value
    return taken | {_CHECKED_ON: day.isoformat()} if taken else {}
