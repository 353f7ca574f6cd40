"""Deals with a user name or e-mail address that another account holds.

If the holder is giving it up, it has to move first, to a temporary value if its own new one is taken too. Any
rearrangement takes two rounds. If an operator has said that the holder is someone else, the value counts as taken for a
day, and is then checked again: by looking for its holder, or by sending it if the LMS hides who has it.
"""

from collections.abc import Collection, Iterable, Sequence
from datetime import date
from typing import Final

import msgspec

from services.outbound.model.accounts import AccountRow, list_values, set_values
from services.outbound.model.changes import AccountChange
from services.outbound.model.keys import NO_MAIL_DOMAIN, TEMPORARY_NAME_PREFIX
from shared.config import TrustConfig
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate

UniqueValue = tuple[str, str]
"""The name of a field that is unique in the LMS, and a value in lower case."""

TEMPORARY_VALUE_REFUSED: Final = "temporary-value-refused"
FIELD_BY_REFUSAL: Final = {"username-taken": "username", "email-taken": "email"}
_CHECKED_ON: Final = "checked_on"


def list_claims(steps: Iterable[AccountChange]) -> set[UniqueValue]:
    """Return the values that the steps give to accounts which do not have them yet."""
    claims = set()
    for step in filter(_writes_values, steps):
        claims |= list_unique_values(step.after) - list_unique_values(step.before)
    return claims


def list_releases(steps: Iterable[AccountChange]) -> set[UniqueValue]:
    """Return the values that the steps take away from accounts."""
    releases = set()
    for step in filter(_writes_values, steps):
        releases |= list_unique_values(step.before) - list_unique_values(step.after)
    return releases


def _writes_values(step: AccountChange) -> bool:
    """The other steps seem to change an edited value too, because ``before`` is what was found in the LMS."""
    return step.operation not in ("suspend", "reactivate")


def move_holders_first(
    steps: Sequence[AccountChange],
    holders: Sequence[AccountChange],
    next_holders: Sequence[AccountChange],
    already_refused: Collection[str],
) -> list[AccountChange]:
    """Return the steps to take now. Those left out stay pending.

    ``holders`` are the steps of accounts that release a value which ``steps`` claim, and ``next_holders`` the same for
    ``holders``. ``already_refused`` are people whose step the LMS has rejected: only a temporary value can move them.
    """
    releases = list_releases([*holders, *next_holders])
    moves: dict[str, AccountChange] = {}
    for step in holders:
        if list_claims([step]) & releases:
            moves[step.person_id] = _make_temporary_step(step)
        elif step.person_id not in already_refused:
            moves[step.person_id] = step
    freed = list_releases(moves.values())
    unblocked = [step for step in steps if step.person_id not in moves and not list_claims([step]) & freed]
    return [*moves.values(), *unblocked]


def _make_temporary_step(step: AccountChange) -> AccountChange:
    """Return a step that only replaces the values which the account gives up. It keeps the edits that ``step`` does."""
    name = TEMPORARY_NAME_PREFIX + step.written.idnumber.lower()
    temporary = {"username": name, "email": f"{name}@{NO_MAIL_DOMAIN}"}
    unedited = set_values(step.before, {field: temporary[field] for field, _ in list_releases([step])})
    edits = dict(list_values(step.after).items() - list_values(step.written).items())
    after = set_values(unedited, edits)
    return msgspec.structs.replace(step, after=after, unedited=unedited, purpose="frees-values", emails=())


def list_unique_values(account: Account | Candidate | None) -> set[UniqueValue]:
    """Return an account's user name and e-mail address."""
    return {("username", account.username.lower()), ("email", account.email.lower())} if account else set()


def has_unique_values(trust: TrustConfig) -> bool:
    """Whether the LMS refuses a user name or address that another account has. A reader of plain files may not."""
    return bool(trust.lms.accounts_capabilities & (Capability.NEEDS_URL | Capability.VALIDATES_ACCOUNTS))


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
