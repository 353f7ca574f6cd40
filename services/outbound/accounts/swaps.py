"""Orders changes in which one account takes the user name or e-mail address that another gives up.

An LMS checks each account against the others as they are now, so the holder has to move first. If the holder's own new
value is taken too, as in a swap or a longer cycle, it gets a temporary one. Any rearrangement takes two rounds.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from services.outbound.accounts.pending import AccountRow
from services.outbound.desired_state import NO_MAIL_DOMAIN, TEMPORARY_NAME_PREFIX
from services.outbound.domain import AccountStep
from shared.lms.writer_port import Account

PlannedStep = tuple[AccountRow, AccountStep]

UniqueValue = tuple[str, str]
"""The name of a field that is unique in the LMS, and a value in lower case."""

TEMPORARY_VALUE_REFUSED: Final = "temporary-value-refused"


def list_claims(steps: Iterable[PlannedStep]) -> set[UniqueValue]:
    """Return the values that the steps give to accounts which do not have them yet."""
    return {
        value
        for row, step in steps
        if step.operation in ("ensure_account", "update_account")
        for value in _list_values(step.account) - _list_values(row.seen)
    }


def list_releases(steps: Iterable[PlannedStep]) -> set[UniqueValue]:
    """Return the values that the steps take away from accounts."""
    return {
        value
        for row, step in steps
        if step.operation == "update_account"
        for value in _list_values(row.seen) - _list_values(step.account)
    }


def move_holders_first(
    steps: Sequence[PlannedStep],
    holders: Sequence[PlannedStep],
    next_holders: Sequence[PlannedStep],
    already_refused: Collection[str],
) -> list[PlannedStep]:
    """Return the steps to take now. Those left out stay pending.

    ``holders`` are the steps of accounts that release a value which ``steps`` claim, and ``next_holders`` the same for
    ``holders``. ``already_refused`` are people whose step the LMS has rejected: only a temporary value can move them.
    """
    releases = list_releases([*holders, *next_holders])
    moves: dict[str, PlannedStep] = {}
    for row, step in holders:
        if list_claims([(row, step)]) & releases:
            moves[row.person_id] = (row, _make_temporary_step(row, step))
        elif row.person_id not in already_refused:
            moves[row.person_id] = (row, step)
    freed = list_releases(moves.values())
    unblocked = [item for item in steps if item[0].person_id not in moves and not list_claims([item]) & freed]
    return [*moves.values(), *unblocked]


def _make_temporary_step(row: AccountRow, step: AccountStep) -> AccountStep:
    """Return a step that only replaces the values which the account gives up."""
    name = TEMPORARY_NAME_PREFIX + step.account.idnumber.lower()
    temporary: Mapping[str, str] = {"username": name, "email": f"{name}@{NO_MAIL_DOMAIN}"}
    changes = {field: temporary[field] for field, _ in list_releases([(row, step)])}
    return AccountStep("update_account", replace(row.seen or step.account, **changes), is_temporary=True)  # type: ignore[arg-type]


def _list_values(account: Account | None) -> set[UniqueValue]:
    return {("username", account.username.lower()), ("email", account.email.lower())} if account else set()
