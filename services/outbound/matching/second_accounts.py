"""Recognises the second account that a person gets by signing in through the directory or by registering."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from services.outbound.matching.matcher import has_bridge_idnumber
from services.outbound.model.accounts import AccountRow
from services.outbound.model.keys import make_unlinked_idnumber
from services.outbound.rules.ownership import is_working_address
from shared.lms.writer_port import Account, Candidate

Identifier = tuple[str, str]
"""The name of an account's field, and a value in lower case."""


@dataclass(frozen=True, slots=True)
class AccountOwner:
    """A person with the account that the bridge created, and the one they should have if no value were taken."""

    row: AccountRow
    written: Account
    desired: Account


class SecondAccountIndex:
    """Collects, from a site's accounts, those that have an identifier of one of ``owners``."""

    def __init__(self, owners: Iterable[AccountOwner]) -> None:
        self._owners: dict[Identifier, list[AccountOwner]] = defaultdict(list)
        for owner in owners:
            for identifier in _list_owner_identifiers(owner):
                self._owners[identifier].append(owner)
        self._listed_keys: set[str] = set()
        self._found: dict[str, dict[str, Candidate]] = defaultdict(dict)

    def add(self, accounts: Iterable[Candidate]) -> None:
        """Take note of some of the site's accounts."""
        for account in accounts:
            if has_bridge_idnumber(account):
                self._listed_keys.add(account.idnumber)
            elif account.username != make_unlinked_idnumber(account):
                for identifier in _list_identifiers(account) | {("idnumber", account.idnumber.lower())}:
                    for owner in self._owners.get(identifier, ()):
                        if not account.suspended or _is_in_the_way(account, owner):
                            self._found[owner.row.person_id][account.lms_id] = account

    def list_accounts(self, owner: AccountOwner) -> list[Candidate]:
        """Return the accounts that may be this person's second."""
        if owner.written.idnumber not in self._listed_keys:
            return []  # what looks like a second account may be the first, with another idnumber
        return sorted(self._found.get(owner.row.person_id, {}).values(), key=lambda account: account.lms_id)


def _list_owner_identifiers(owner: AccountOwner) -> set[Identifier]:
    row = owner.row
    identifiers = _list_identifiers(owner.desired)
    identifiers |= {("username", row.directory_name.lower()), ("idnumber", row.person.employee_number.lower())}
    if is_working_address(row.person.email):
        identifiers.add(("email", row.person.email.lower()))
    if row.has_shared_address:
        identifiers.discard(("email", row.person.email.lower()))
    return {(name, value) for name, value in identifiers if value}


def _list_identifiers(account: Account | Candidate) -> set[Identifier]:
    return {("username", account.username.lower()), ("email", account.email.lower())}


def _is_in_the_way(account: Candidate, owner: AccountOwner) -> bool:
    """Whether the account has a user name or address that the person's account is waiting for."""
    return bool(_list_identifiers(account) & (_list_identifiers(owner.desired) - _list_identifiers(owner.written)))
