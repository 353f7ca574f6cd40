"""A person's account: its stored state, and the result of working on it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from enum import StrEnum
from typing import Any, Final

from services.outbound.model.drift import Drift
from services.outbound.model.idnumbers import IdnumberConvention
from services.outbound.model.keys import is_retired
from shared.events import Person
from shared.lms.writer_port import Account, OperationResult


class MatchState(StrEnum):
    """How far a person has come in getting an account."""

    UNMATCHED = ""
    NEW = "new"
    """No existing account is theirs, so the bridge creates one."""
    OWN = "own"
    """The same, but someone else's account has their user name or address."""
    ASKED = "asked"
    LINKED = "linked"
    HANDED_OVER = "handed-over"
    """Another trust has taken the account over in a merger."""


class Suspension(StrEnum):
    """Who has suspended an account, which decides who may reactivate it."""

    NONE = "none"
    BRIDGE = "bridge"
    BEFORE_LINK = "before-link"
    """It was suspended when it was linked. That becomes the bridge's suspension once the person leaves."""
    ADMINISTRATOR = "administrator"


@dataclass(frozen=True, slots=True)
class AccountRow:
    """A person's latest state, and their account as last accepted by the LMS."""

    person_id: str
    revision: int
    person: Person
    seen: Account | None
    matched: MatchState = MatchState.UNMATCHED
    directory_name: str = ""
    closes_on: date | None = None
    closed_on: date | None = None
    """When the bridge last sent a suspension, or found it already suspended when due."""
    suspended_by: str = ""
    has_notice: bool = False
    """Whether a leaving date is stored as announced."""
    is_held: bool = False
    """Whether it takes no step, because its suspension is on hold."""
    held_updates: Mapping[str, str] = field(default_factory=dict)
    """The fingerprint of each update that is held or rejected, by key."""
    reviewed_until: date | None = None
    """The last day on which a stage's approval or a new link exempts its updates from the limits."""
    has_failed_update: bool = False
    """Whether an import has refused ``seen`` after accepting it, so that it has to be sent again."""
    drift: Sequence[Drift] = ()
    """What others have changed in the account, where the repair is on hold or was undone."""
    edits: Drift | None = None
    is_found_suspended: bool = False
    """With ``edits``, what they have done by now. The LMS is asked only before a write that overwrites it."""
    is_pending: bool = False
    login_messages: Sequence[str] = ()
    """The kinds of message that are still to be sent."""
    refused: str = ""
    """The error code of the most recent rejection."""
    stream: str = ""
    file_no: int = 0
    """With ``stream``, the file that the person's latest event came from."""
    uncleared: Mapping[str, str] = field(default_factory=dict)
    """The values that ESR has cleared but an import cannot, each with its day."""
    taken: Mapping[str, str] = field(default_factory=dict)
    """See ``unique_values``."""
    has_shared_address: bool = False
    """Whether several people have, or have had, the person's e-mail address."""
    is_likely_address_owner: bool = False
    """Whether the names of those who have it now show that it is this person's."""
    has_been_grouped: bool = False
    """Whether the account may have been written from another of the person's records."""
    former_emails: Sequence[str] = ()
    """The addresses that came from such records, or that the person's own record no longer has, in lower case."""
    linked_email: str = ""
    """With any of those, the address that a linked account had before the bridge."""
    is_unused: bool = False
    """Whether the LMS has just reported that nobody has ever signed in."""
    holder: str = ""
    """The key of the account that the person's records share."""
    merged_records: Sequence[Person] = ()
    """Those of these records that are in this trust, as published."""
    manager_account: str = ""
    """The ``holder`` of the person's manager."""
    is_only_open_account: bool = False
    """Whether it is due to close in favour of an account that someone has suspended or removed in the LMS."""
    is_refreshed: bool = False
    """Whether ``seen`` has values from the LMS that are not stored yet."""
    has_edited_address: bool = False
    """Whether one of those values is an address that needs an invitation."""
    convention: IdnumberConvention | None = None
    """The trust's, which is the same in all of its rows."""

    @property
    def is_linked(self) -> bool:
        """Whether the account existed before the bridge."""
        return self.matched in (MatchState.LINKED, MatchState.ASKED)

    @property
    def suspension(self) -> Suspension:
        """Who has suspended the account."""
        if self.seen is None or not self.seen.suspended:
            return Suspension.NONE
        if self.suspended_by:
            return Suspension.ADMINISTRATOR
        is_untouched = self.matched == MatchState.LINKED and self.closed_on is None and not is_retired(self.seen)
        return Suspension.BEFORE_LINK if is_untouched else Suspension.BRIDGE

    def has_been_used(self, last_login: str | None) -> bool:
        """Whether a login shows that the person has a password. One from before its revocation does not."""
        return (last_login or "") > (self.seen.revoked_on if self.seen else "")

    def is_leaver(self, day: date) -> bool:
        """Whether the account should be closed on a day."""
        return self.closes_on is not None and self.closes_on <= day


@dataclass(slots=True)
class AccountResult:
    """The result of processing one account. A value of None leaves its column unchanged.

    ``account``: its new state. ``done``: no further step follows. ``refused``: the LMS's code. ``not_before``: set if
    the outcome is unknown. ``look_on``: the business day to check again. ``released``: whether its suspension
    has been admitted. ``warnings``: space-separated codes of substituted values.
    """

    person_id: str
    revision: int
    account: Account | None = None
    refused: str = ""
    done: bool = True
    closed_on: date | None = None
    matched: MatchState | None = None
    not_before: datetime | None = None
    look_on: date | None = None
    directory_name: str | None = None
    released: bool | None = None
    suspended_by: str | None = None
    warnings: str | None = None
    taken: Mapping[str, str] | None = None
    lms_suspends: bool | None = None
    has_failed_update: bool | None = None
    login_messages: Sequence[str] = ()


NOT_FOUND_CODES: Final = frozenset({"unknown-account"})
"""Refusal codes meaning that no account has the idnumber. During an unlink, the last attempt was interrupted."""
_VALUE_NAMES: Final = ("username", "first_name", "middle_names", "last_name", "email", "auth")


def list_values(account: Account | None) -> dict[str, str]:
    """Return an account's own values and its profile fields, by name."""
    if account is None:
        return {}
    return {item.name: item.value for item in account.fields} | {name: getattr(account, name) for name in _VALUE_NAMES}


def set_values(account: Account, values: Mapping[str, Any]) -> Account:
    """Return the account with some of the values that ``list_values`` names. An empty one is cleared."""
    fields = tuple(replace(item, value=values.get(item.name, item.value)) for item in account.fields)
    cleared = [name for name in account.cleared if name not in values]
    cleared += [name for name in account.optional_values if values.get(name) == ""]
    return replace(
        account,
        fields=fields,
        cleared=tuple(cleared),
        **{name: values[name] for name in _VALUE_NAMES if name in values},
    )


CANNOT_KEEP_IDNUMBER: Final = OperationResult("rejected", "cannot-keep-idnumber")
"""The account must keep its idnumber, and the site cannot store a link beside it."""
