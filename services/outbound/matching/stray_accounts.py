"""Recognises a person's accounts that are not listed under their idnumber.

One may have been renamed, and must not be duplicated. Another may be a second account, which the person got by signing
in through the directory or by registering, or to which an administrator has moved their number.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from services.outbound.matching.matcher import has_bridge_idnumber
from services.outbound.model.accounts import AccountRow
from services.outbound.model.keys import make_idnumber, make_unlinked_idnumber
from services.outbound.rules.accounts.ownership import is_working_address
from shared.formats.names import normalise_name, split_name
from shared.lms.writer_port import Account, Candidate

Identifier = tuple[str, str]
"""The name of an account's field, and a value in lower case."""


@dataclass(frozen=True, slots=True)
class SearchResult:
    """The account itself under another idnumber, or else the accounts that an operator should look at."""

    renamed: Candidate | None = None
    lookalikes: tuple[Candidate, ...] = ()


def classify_candidates(account: Account, candidates: Sequence[Candidate]) -> SearchResult:
    """Return what the results of a search say about a lost account."""
    listed_late = [candidate for candidate in candidates if candidate.idnumber == account.idnumber]
    if listed_late:
        return SearchResult(renamed=listed_late[0])  # its idnumber was restored during the read
    similar = tuple(candidate for candidate in candidates if _may_be_same(account, candidate))
    same = [candidate for candidate in similar if _is_same(account, candidate)]
    # An idnumber of the bridge may be another person's, so it is never replaced without an operator.
    if len(same) == 1 and not has_bridge_idnumber(same[0]):
        return SearchResult(renamed=same[0])
    return SearchResult(lookalikes=similar)


def _may_be_same(account: Account, candidate: Candidate) -> bool:
    if has_bridge_idnumber(candidate):
        return _is_same(account, candidate)
    has_same_key = account.lms_id == candidate.lms_id
    return is_similar(account, candidate) or (has_same_key and account.first_name == candidate.first_name)


def _is_same(account: Account, candidate: Candidate) -> bool:
    """Whether the user name or e-mail address agrees, and something else too.

    The LMS's key and the names are not enough: a rebuilt site may have given the key to a namesake.
    """
    has_same_names = _join_names(account) == _join_names(candidate)
    has_same_username = account.username == candidate.username
    if has_bridge_idnumber(candidate):
        return has_same_names and has_same_username
    has_same_email = account.email.casefold() == candidate.email.casefold()
    has_same_key = account.lms_id == candidate.lms_id
    return (has_same_username and (has_same_names or has_same_email or has_same_key)) or (
        has_same_key and has_same_email
    )


def is_similar(seen: Account, candidate: Candidate) -> bool:
    """Whether a candidate could be the same account under another idnumber."""
    names = _join_names(seen) == _join_names(candidate)
    return names or seen.username == candidate.username or seen.email.casefold() == candidate.email.casefold() != ""


def _join_names(account: Account | Candidate) -> str:
    return normalise_name(account.first_name + account.last_name)


@dataclass(frozen=True, slots=True)
class AccountOwner:
    """A person with the account that the bridge created, and the one they should have if no value were taken."""

    row: AccountRow
    written: Account
    desired: Account


def list_numbers(vpd: str, row: AccountRow) -> set[str]:
    """Return the idnumbers that name a person, in lower case."""
    numbers = {make_idnumber(vpd, row.person_id), row.person.employee_number}
    if row.convention:
        numbers.add(row.convention.pattern.build_idnumber(row.person))
    return {number.lower() for number in numbers if number}


class SecondAccountIndex:
    """Indexes the accounts of a site that are nobody's by their identifiers."""

    def __init__(self) -> None:
        self._listed_keys: set[str] = set()
        self.strays: dict[Identifier, list[Candidate]] = defaultdict(list)
        self.trained: list[Candidate] = []
        """The strays that have completed anything."""

    def add(self, accounts: Iterable[Candidate]) -> None:
        """Take note of some of the site's accounts."""
        for account in accounts:
            if has_bridge_idnumber(account):
                self._listed_keys.add(account.idnumber)
            elif account.username != make_unlinked_idnumber(account):
                for identifier in _list_identifiers(account) | {("idnumber", account.lms_idnumber.lower())}:
                    self.strays[identifier].append(account)
                if account.learning_records:
                    self.trained.append(account)

    def add_namesakes(self, lms_ids: Collection[str]) -> None:
        """Let these trained accounts be found by their last names."""
        for account in self.trained:
            if account.lms_id in lms_ids:
                for word in set(split_name(account.last_name)):
                    self.strays["last_name", word].append(account)

    def list_by_last_name(self, vpd: str, row: AccountRow) -> list[Candidate]:
        """Return those that share a word of a person's last names, while the person's own account is there too."""
        if make_idnumber(vpd, row.person_id) not in self._listed_keys:
            return []
        words = split_name(f"{row.person.last_name} {row.person.previous_last_name}")
        found = {item.lms_id: item for word in words for item in self.strays.get(("last_name", word), ())}
        return [item for _, item in sorted(found.items())]

    def list_accounts(self, owner: AccountOwner) -> list[Candidate]:
        """Return the accounts that may be this person's second."""
        if owner.written.idnumber not in self._listed_keys:
            return []  # what looks like a second account may be the first, with another idnumber
        found = {item.lms_id: item for key in _list_owner_identifiers(owner) for item in self.strays.get(key, ())}
        return [item for _, item in sorted(found.items()) if not item.suspended or _is_in_the_way(item, owner)]

    def list_holders(self, vpd: str, row: AccountRow) -> list[Candidate]:
        """Return the open accounts that have one of a person's numbers, while the person's own is there too."""
        if make_idnumber(vpd, row.person_id) not in self._listed_keys:
            return []
        numbers = sorted(list_numbers(vpd, row))
        found = [item for number in numbers for item in self.strays.get(("idnumber", number), ())]
        return [item for item in found if not item.suspended]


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
