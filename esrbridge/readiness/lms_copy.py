"""A copy of an LMS in memory. The plan runs against it, because a plan stores its links in the site."""

from collections.abc import AsyncIterator, Iterator, Sequence
from dataclasses import dataclass, field, replace
from sys import intern
from typing import NamedTuple

from esrbridge.readiness.full_names import KnownNames, Name
from services.outbound.matching.matcher import has_bridge_idnumber
from shared.events import ListedCertification
from shared.identity import parse_number
from shared.lms.linking_port import AccountLink, IdnumberChange
from shared.lms.writer_port import Candidate, Finding, OperationResult


class Completion(NamedTuple):
    """The ISO days of a completion. ``expires_on`` is empty if the LMS gives none."""

    completed_on: str
    expires_on: str


@dataclass(slots=True)
class LmsCopy:
    """What an LMS holds. As a driver, it has only the operations that a plan uses, so it can write nothing."""

    accounts: dict[str, Candidate] = field(default_factory=dict)
    certifications: dict[str, ListedCertification] = field(default_factory=dict)
    training: dict[str, dict[str, Completion]] = field(default_factory=dict)
    """The newest completions, by LMS ID and certification."""
    unread: set[str] = field(default_factory=set)
    """The LMS IDs of the accounts whose training is not known."""
    undated: dict[str, set[str]] = field(default_factory=dict)
    """By LMS ID, the certifications that are held since a day that the export does not give."""
    links: dict[str, str] = field(default_factory=dict)
    """LMS IDs by person ID."""
    notes: list[str] = field(default_factory=list)
    unknown_facts: frozenset[str] = frozenset()
    """What an export does not say about any account, such as ``suspended``."""
    full_names: dict[str, str] = field(default_factory=dict)
    """By LMS ID, the names that an export does not divide."""

    def add_account(self, account: Candidate) -> None:
        """Add an account without any bridge's key, which would keep it from being matched."""
        account = replace(account, idnumber=account.lms_idnumber, own_idnumber=None)
        if has_bridge_idnumber(account):
            account = replace(account, idnumber=parse_number(account.idnumber))  # a short assignment number
        self.accounts[account.lms_id] = account

    def list_names(self) -> Iterator[Name]:
        """Yield the names whose parts are known."""
        for lms_id, account in self.accounts.items():
            if lms_id not in self.full_names:
                yield Name(account.first_name, account.last_name)

    def divide_names(self, known: KnownNames) -> None:
        """Give the accounts with only a full name their likeliest first and last names."""
        for lms_id, full_name in self.full_names.items():
            name = known.divide(full_name)
            self.accounts[lms_id] = replace(self.accounts[lms_id], first_name=name.first, last_name=name.last)

    def get_full_name(self, lms_id: str) -> str:
        """Return an account's name as the LMS gave it."""
        account = self.accounts[lms_id]
        return self.full_names.get(lms_id) or f"{account.first_name} {account.last_name}".strip()

    def add_completion(self, lms_id: str, certification: str, completed_on: str, expires_on: str) -> None:
        """Add a completion, unless the account has a newer one."""
        held = self.training.setdefault(lms_id, {})
        completion = Completion(intern(completed_on), intern(expires_on))
        held[intern(certification)] = max(completion, held.get(certification, completion))

    def get_training(self, person_id: str) -> dict[str, Completion]:
        """Return the completions in a person's account, by certification."""
        return self.training.get(self.links.get(person_id, ""), {})

    def is_undated(self, person_id: str, certification: str) -> bool:
        """Return whether a person is certified, but the export does not say since when."""
        is_held = certification in self.undated.get(self.links.get(person_id, ""), ())
        return is_held and certification not in self.get_training(person_id)

    async def check(self) -> list[Finding]:
        """Find nothing wrong."""
        return []

    async def close(self) -> None:
        """Do nothing, as there is no connection."""

    async def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield all accounts."""
        yield list(self.accounts.values())

    async def can_link(self) -> bool:
        """Say that links are stored, as by a plugin."""
        return True

    async def link_accounts(self, links: Sequence[AccountLink]) -> list[OperationResult]:
        """Store links in the copy."""
        for link in links:
            account = self.accounts[link.lms_id]
            self.accounts[link.lms_id] = replace(account, idnumber=link.key, own_idnumber=account.lms_idnumber)
            self.links[link.key.partition("-")[2]] = link.lms_id
        return [OperationResult("applied")] * len(links)

    async def unlink_accounts(self, links: Sequence[AccountLink], *, retracts_training: bool) -> list[OperationResult]:
        """Remove links from the copy."""
        for link in links:
            self.add_account(self.accounts[link.lms_id])
            self.links.pop(link.key.partition("-")[2], None)
        return [OperationResult("applied")] * len(links)

    async def set_idnumbers(self, changes: Sequence[IdnumberChange]) -> list[OperationResult]:
        """Refuse, as no stage is ever approved."""
        return [OperationResult("rejected")] * len(changes)
