"""Events published by ``outbound``: changes made in the LMS and items sent to ESR."""

from typing import Literal

import msgspec

from shared.events.terms import Event


class AccountProvisioned(Event, frozen=True, kw_only=True):
    """The LMS has an account for the person. ``account_type`` is ``TEMP`` or ``PERM``."""

    person_id: str
    revision: int
    account_type: str


class AccountPromoted(AccountProvisioned, frozen=True, kw_only=True):
    """A temporary account became permanent."""


class AccountSuspended(Event, frozen=True, kw_only=True):
    """The LMS account was suspended. No data was deleted."""

    person_id: str
    revision: int


class AccountReactivated(AccountSuspended, frozen=True, kw_only=True):
    """A suspended account was reactivated."""


class PersonMatchNeeded(Event, frozen=True, kw_only=True):
    """A person's LMS account could not be matched with certainty. Their sync waits for an operator's decision."""

    person_id: str
    revision: int
    reason: str
    """A stable code: see docs/reference/matching.md."""
    candidates: int


class PersonLinked(Event, frozen=True, kw_only=True):
    """An existing LMS account was linked to a person. ``decided_by`` names the rule or operator."""

    person_id: str
    revision: int
    decided_by: str


class MergeRequested(Event, frozen=True, kw_only=True):
    """An operator has said that the account of another of the trust's records is this person's too."""

    person_id: str
    other_person_id: str
    who: str


class LinksChanged(Event, frozen=True, kw_only=True):
    """The LMS has stored or removed links, or created accounts for a go-live, so it is read again."""


class SuspensionsHeld(Event, frozen=True, kw_only=True):
    """A sync pass would suspend more accounts than the trust's limit allows; an operator must release them."""

    suspensions: int
    accounts: int


class CertificationDelivered(Event, frozen=True, kw_only=True):
    """The LMS accepted an achievement, as a certification or as evidence."""

    person_id: str
    key: str
    revision: int
    as_: Literal["certification", "evidence"] = msgspec.field(name="as")


class DeliveryFailed(Event, frozen=True, kw_only=True):
    """The LMS rejected an operation.

    ``code`` is the driver's error code. ``subject`` is a person ID or an achievement key.
    """

    subject: str
    code: str


Change = Literal["new", "correction", "resend", "withdrawal"]
"""The action that an item requests from ESR: load, replace an earlier item, reprocess or withdraw."""


class CompletionSent(Event, frozen=True, kw_only=True):
    """An item was delivered to ESR's collection point. ``sent_file`` and ``position`` identify it permanently.

    ESR echoes ``reference``. A resend or withdrawal reuses the original item's reference; any other item has its own,
    permanently unique within the trust.
    """

    reference: str
    person_id: str
    key: str
    competence_id: str
    achieved_on: str
    sent_file: str
    position: int
    resend: bool = False
    """True if ``change`` is ``resend``."""
    change: Change = "new"
    replaces: str = ""
    """For a correction, the reference of the item that it replaces."""
    expires_on: str = ""
    sent_at: str = ""
    """ISO timestamp at which the file was delivered."""
    file_number: int = 0
    """The file's place among the trust's completion files, whose names need not sort. 0 if it has no number."""
    employee_number: str = ""
    """This field and the competence's name are as sent, for an ESR whose answers repeat them instead of the IDs."""
    competence_name: str = ""


class RecordSuperseded(Event, frozen=True, kw_only=True):
    """ESR need not show a record as it was sent: it went on the worklist, or a renewal has overwritten it."""

    person_id: str
    reference: str


class WithdrawalRejected(Event, frozen=True, kw_only=True):
    """An operator rejected a completion's withdrawal from ESR, so the completion counts again."""

    person_id: str
    key: str
    revision: int
    """That of the ``CertificationWithdrawn`` that was rejected."""
    held_on: str = ""
    """The ISO day since which it had been on hold."""


class CompletionWithheld(Event, frozen=True, kw_only=True):
    """A completion is withheld for the reason in ``code``. It may still be sent if the cause is resolved."""

    person_id: str
    key: str
    revision: int
    code: str


Hold = Literal["", "held", "rejected"]
"""Whether training waits for approval, or an operator has rejected or withdrawn it."""


class CopyStatus(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """What has stopped a training record from reaching the other side. Dates are ISO."""

    hold: Hold = ""
    achieved_on: str = ""
    """The day of the training that ``hold`` is about."""
    earlier_on: str = ""
    """If it is a correction or a renewal in place, the day of the version that the other side has."""
    earlier_until: str = ""
    """That version's expiry, if it is in ESR."""
    unsent_revision: int = 0
    """The revision at which a completion was held or withdrawn, if no file had ever taken it to ESR."""


class CopyStatusChanged(Event, frozen=True, kw_only=True):
    """Training was held, approved or rejected, or was removed before it was ever sent."""

    person_id: str
    source: Literal["esr", "lms"]
    """The side on which the training was first recorded."""
    key: str
    revision: int
    status: CopyStatus
