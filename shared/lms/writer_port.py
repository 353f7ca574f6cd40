"""The port that every LMS driver implements.

Each operation takes a batch, as every real channel does (HR Import takes a file, GraphQL an array, Moodle a list), and
returns a result per item: one rejected item never stops the others. Operations are idempotent: drivers look up before
they create. A driver raises LmsUnavailableError if the LMS is unavailable and the batch's outcome is unknown, and
LmsMisconfiguredError if it cannot work at all; the reconciler then waits and retries.
A site may use several channels (accounts by GraphQL, hierarchies by HR Import), so the port has several parts, each
routed to its own driver.
"""

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, Protocol, runtime_checkable

from shared.lms import finding

FieldKind = Literal["text", "menu", "checkbox", "date"]
OPTIONAL_JOB_VALUES: Final = ("start", "organisation", "position", "manager", "manager_job")


@dataclass(frozen=True, slots=True)
class ProfileField:
    """A profile field of an account.

    In ``value``, dates use ISO format and checkboxes are ``0`` or ``1``.
    """

    name: str
    value: str
    kind: FieldKind = "text"


@dataclass(frozen=True, slots=True)
class Account:
    """The desired state of an LMS account. ``idnumber`` (trust and person ID) stays the same on hire.

    ``account_type`` is internal to the bridge; any marker for it in the LMS is among ``fields``. ``auth`` is empty for
    an account that the bridge did not create, whose login method is left unchanged.
    """

    idnumber: str
    username: str
    first_name: str
    last_name: str
    email: str
    account_type: Literal["TEMP", "PERM"]
    suspended: bool = False
    middle_names: str = ""
    auth: str = "manual"
    fields: tuple[ProfileField, ...] = ()
    lms_id: str = field(default="", compare=False)
    """The LMS's own key for the account, if known. It finds an account whose idnumber has been changed."""
    own_idnumber: str | None = field(default=None, compare=False)
    """The idnumber that a linked account has kept in the LMS. None if it has ``idnumber``."""
    is_imported: bool = field(default=False, compare=False)
    """Whether the LMS's own HR import may update the account."""
    has_work_email: bool = field(default=False, compare=False)
    """Whether ``email`` is ESR's office address or was entered in the LMS, so that a home address is worse."""
    cleared: tuple[str, ...] = field(default=(), compare=False)
    """The profile fields, and ``middle_names``, that are empty because their source has cleared them."""
    awaits_idnumber: bool = field(default=False, compare=False)
    """Whether it is a starter's, and gets the idnumber of the site's convention without approval."""
    replaceable_idnumber: str = field(default="", compare=False)
    """The idnumber that the operator who linked it agreed to replace, until that is done."""
    revoked_on: str = field(default="", compare=False)
    """The ISO day on which its password was revoked, while it has had no address since."""
    revokes_password: bool = field(default=False, compare=False)
    """Whether this update must also replace the password with one that nobody knows."""

    @property
    def lms_idnumber(self) -> str:
        """The idnumber that the LMS shows."""
        return self.idnumber if self.own_idnumber is None else self.own_idnumber

    @property
    def optional_values(self) -> dict[str, str]:
        """The values that may be empty, by name."""
        return {item.name: item.value for item in self.fields} | {"middle_names": self.middle_names}

    @property
    def unknown(self) -> set[str]:
        """The names of the values without a source. A driver leaves them as the LMS has them."""
        return {name for name, value in self.optional_values.items() if not value and name not in self.cleared}

    @property
    def known_fields(self) -> tuple[ProfileField, ...]:
        """The profile fields to write. An empty one is to be cleared."""
        return tuple(item for item in self.fields if item.value or item.name in self.cleared)


@dataclass(frozen=True, slots=True)
class AccountSearchCriteria:
    """Fields used to find a person's existing LMS account. Empty fields are not searched."""

    idnumber: str
    username: str = ""
    email: str = ""
    first_name: str = ""
    last_name: str = ""
    employee_number: str = ""
    ni_number: str = ""
    birth_date: str = ""
    lms_id: str = ""
    """The LMS's key for an account that has been lost. A driver that searches by name can ignore it."""


@dataclass(frozen=True, slots=True)
class LostBooking:
    """A seminar booking that a suspension cancelled. ``day`` is an ISO day, or empty for an event without a date."""

    lms_id: str
    seminar: str
    day: str


@dataclass(frozen=True, slots=True)
class Candidate:
    """An existing LMS account.

    ``lms_id`` is its key in the LMS. ``fields`` holds profile fields by name, with dates in ISO format.
    ``idnumber`` is the key of the person it is linked to, or else its idnumber in the LMS.
    """

    lms_id: str
    idnumber: str
    username: str
    first_name: str = ""
    last_name: str = ""
    email: str = ""
    suspended: bool = False
    fields: Mapping[str, str] = field(default_factory=dict)
    auth: str = ""
    """The account's authentication method, if the LMS reports it."""
    middle_names: str | None = None
    """None if the LMS does not report them."""
    own_idnumber: str | None = None
    """The idnumber that a linked account has kept in the LMS. None if it has ``idnumber``."""
    is_imported: bool = False
    """Whether the LMS's own HR import may update the account."""
    last_login: str | None = None
    """The ISO day on which the person last used the site. Empty if never, None if the LMS does not report it."""
    learning_records: int | None = None
    """The number of completed courses and certifications, if the LMS reports it."""
    lost_bookings: tuple[LostBooking, ...] = ()
    """Those of a reactivated account that have not been made again. Only the listing of a trust's accounts has them."""

    @property
    def lms_idnumber(self) -> str:
        """The idnumber that the LMS shows."""
        return self.idnumber if self.own_idnumber is None else self.own_idnumber


@dataclass(frozen=True, slots=True)
class JobAssignment:
    """A person's job in the LMS. ``idnumber`` combines the trust and assignment ID, so it is unique site-wide.

    ``manager`` is the idnumber of the manager's account, and ``manager_job`` is the idnumber of their job assignment.
    ``organisation`` and ``position`` are idnumbers of hierarchy items. Dates use ISO format. An empty ``end`` means
    that the job is open. Any other empty value is unknown, unless ``cleared`` names it.
    """

    idnumber: str
    account: str
    full_name: str
    start: str = ""
    end: str = ""
    organisation: str = ""
    position: str = ""
    manager: str = ""
    manager_job: str = ""
    cleared: tuple[str, ...] = field(default=(), compare=False)
    is_untitled: bool = field(default=False, compare=False)
    """Whether ``full_name`` is a stand-in, which only a new job gets."""

    @property
    def unknown(self) -> set[str]:
        """The names of the values without a source. A driver leaves them as the LMS has them."""
        names = {name for name in OPTIONAL_JOB_VALUES if not getattr(self, name)}
        if self.is_untitled:
            names.add("full_name")
        return names.difference(self.cleared)


@dataclass(frozen=True, slots=True)
class HierarchyItem:
    """An organisation or position in the trust's LMS framework."""

    kind: Literal["organisation", "position"]
    idnumber: str
    full_name: str
    parent: str = ""


WithdrawalReason = Literal["", "ended", "removed", "corrected", "uncounted", "undone", "rejected"]
"""Why a copy is withdrawn, for the LMS to tell the learner. It is empty for a write, and for a repair.

ESR has ``ended`` the training early, ``removed`` it or ``corrected`` its day. It is ``uncounted`` if ESR still has it
but it no longer leads to this copy, and ``undone`` by a rollback or the correction of a link. Prior learning
that an operator has ``rejected`` is no copy, and the LMS also archives what it rests on.
"""


@dataclass(frozen=True, slots=True)
class Certification:
    """A certification completion reported by ESR. Dates are ISO days in the UK.

    ``due_on`` is the last known expiry if the certification has expired, otherwise empty. Totara discards that date on
    expiry, but calculates a renewal from it.
    """

    idnumber: str
    certification: str
    completed_on: str
    expires_on: str
    due_on: str = ""
    replaces: tuple[str, ...] = ()
    """Wrong days that this completion corrects. They may still be in an LMS that cannot withdraw them."""
    is_repeat: bool = False
    """Whether this day was written before and is not known to be lost, so that at most its expiry is new."""
    reason: WithdrawalReason = field(default="", compare=False)


@dataclass(frozen=True, slots=True)
class Evidence:
    """An achievement that maps to no certification."""

    idnumber: str
    reference: str
    name: str
    completed_on: str
    expires_on: str
    replaces: tuple[str, ...] = ()
    """Wrong days that this item corrects. It is then written even though its reference was written before."""
    reason: WithdrawalReason = field(default="", compare=False)


NO_EXPIRY: Final = "9999-12-31"


@dataclass(frozen=True, slots=True)
class ObservedTraining:
    """A training record that the LMS holds, or a marker for one that a person removed there. Dates are ISO days.

    Certifications are listed once per day of completion, whether current or history. Evidence is listed only if the
    bridge wrote it.
    """

    idnumber: str
    kind: Literal["certification", "evidence"]
    reference: str
    """The certification's idnumber, or the evidence's reference."""
    completed_on: str
    expires_on: str = ""
    """For origin ``bridge``, the expiry in the terms in which the bridge wrote it, whether or not it has passed.

    It differs from what was written only if the record has changed since, and writing the same day again (with
    ``is_repeat``, or for evidence with that day in ``replaces``) puts it back. It is empty if there is no expiry, if
    the LMS cannot tell, or if the bridge's date does not govern it, as where the LMS calculates or shortens it.
    For another origin, it is the LMS's own expiry.
    """
    origin: Literal["bridge", "lms", ""] = ""
    """Who wrote it; empty if the LMS cannot tell."""
    is_removed: bool = False
    """Whether a person removed or re-dated it. A record that is missing without this marker was lost.

    A marker without a day says that the person's data in that certification was purged for data protection.
    """
    replaces: str = ""
    """The day that it had before a person edited it."""
    lasts_until: str = ""
    """Where ``expires_on`` is empty, the last valid day in an LMS that may shorten the bridge's expiry but never
    extends it. It is ``NO_EXPIRY`` if the record has none, and empty if the LMS cannot tell.
    """

    def agrees_with(self, written_expiry: str) -> bool:
        """Whether the record may still have the expiry that the bridge wrote, which is empty for none."""
        if self.expires_on:
            return self.expires_on == written_expiry
        return self.lasts_until <= (written_expiry or NO_EXPIRY)

    @property
    def shown_expiry(self) -> str:
        """The expiry to write so that the LMS shows what it shows now."""
        return "" if self.lasts_until == NO_EXPIRY else self.expires_on or self.lasts_until


class ListingUnsupportedError(Exception):
    """The site cannot be listed as it is set up. The message says what would make it possible."""


@dataclass(frozen=True, slots=True)
class OperationResult:
    """The LMS's result for one item of a batch.

    applied: done and verified. accepted: received, with the outcome reported later or never. rejected: refused with a
    code, until something changes. unknown: possibly done (a timeout, a lost race); it is looked up before a retry,
    after ``Accounts.commit_delay_seconds``.
    """

    status: Literal["applied", "accepted", "rejected", "unknown"]
    code: str = ""
    account_exists: bool = field(default=False, compare=False)
    """Whether a rejected account nevertheless exists in the LMS, with other values."""
    lms_id: str = field(default="", compare=False)
    """The LMS's own key for the account, if known."""
    is_outdated: bool = field(default=False, compare=False)
    """Whether a successful completion was left out, because it would hide a later one that the LMS has."""

    @property
    def is_successful(self) -> bool:
        """Whether the item was applied or accepted."""
        return self.status in ("applied", "accepted")


@dataclass(frozen=True, slots=True)
class DeferredResult:
    """The final result of an accepted item: applied, or rejected with a code. ``key`` is as it was sent."""

    kind: Literal["account", "job", "hierarchy", "completion", "evidence"]
    key: str
    result: OperationResult


Finding = finding.Finding
"""A problem found by a preflight check."""


class Channel(Protocol):
    """The operations common to every part of a driver."""

    async def check(self) -> list[Finding]:
        """Check that the site is usable and would store what we send. Return the problems found.

        Called before the first operation and after an interruption. Nothing is sent while there are findings.
        """
        ...

    async def close(self) -> None:
        """Close connections."""
        ...


EXCEPTION_UNRESOLVED: Final = "exception-unresolved"
"""The code of a ``SiteProblem``: the LMS holds back someone's assignment until an administrator has decided."""


@dataclass(frozen=True, slots=True)
class SiteProblem:
    """Something in the LMS that needs attention but, unlike a ``Finding``, does not stop the bridge from writing.

    ``sentence`` says what is wrong and what to do, and names no person.
    """

    code: str
    sentence: str
    certification: str = ""
    """The idnumber of the certification concerned, if any. The problem then counts only while that is mapped."""
    count: int = 1
    unrenewable: str = ""
    """The idnumber of the certification that nobody can renew because of it, if any."""


@dataclass(frozen=True, slots=True)
class SiteWarning:
    """A choice of the site's that may be an oversight. Only ``doctor`` mentions it, and it needs no attention."""

    name: str
    sentence: str
    remedy: str


@dataclass(frozen=True, slots=True)
class PluginDescription:
    """The installed plugin's version and the site's health."""

    version: str
    problems: Sequence[SiteProblem] = ()
    certifications: frozenset[str] | None = None
    """The idnumbers of the site's certifications, if the plugin lists them here."""
    warnings: Sequence[SiteWarning] = ()


@runtime_checkable
class PluginDescriber(Protocol):
    """A driver that works through a plugin in the LMS."""

    async def describe_plugin(self) -> PluginDescription:
        """Ask the plugin for its version and the site's health."""
        ...


class ReadsAccounts(Channel, Protocol):
    """The account operations that change nothing."""

    commit_delay_seconds: float
    """How long to wait before checking an unknown outcome, because a timed-out call may still commit."""

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return the LMS account with this idnumber, or None."""
        ...

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """Return, for each person, the accounts that match any of their search criteria."""
        ...


class Accounts(ReadsAccounts, Protocol):
    """Account operations."""

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Create accounts, or update them if they already exist."""
        ...

    async def update_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Update existing accounts."""
        ...

    async def suspend(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Suspend accounts without deleting any data."""
        ...

    async def reactivate(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Reactivate suspended accounts."""
        ...

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Set an existing account's idnumber, to ours or back to its previous one.

        ``instead_of`` is the key of ours to replace when a link is undone. Without it, a driver may reject an account
        that has another person's key.
        """
        ...


class Jobs(Channel, Protocol):
    """Operations on job assignments and their hierarchies. An LMS supports both or neither."""

    async def put_hierarchy(self, items: Sequence[HierarchyItem]) -> list[OperationResult]:
        """Create or update organisations and positions, parents first."""
        ...

    async def put_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Create or update job assignments."""
        ...

    async def remove_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Remove job assignments. One that does not exist counts as applied."""
        ...


class Learning(Channel, Protocol):
    """Operations on training records."""

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Record certifications as completed."""
        ...

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Add items to people's evidence banks. Each reference is added only once."""
        ...


@runtime_checkable
class SupportsDeferredResults(Protocol):
    """A driver whose LMS accepts a batch now and reports each result later, as HR Import does."""

    async def fetch_deferred_results(self) -> list[DeferredResult]:
        """Return the new results of accepted items. They are returned again until ``acknowledge_results``."""
        ...

    async def acknowledge_results(self) -> None:
        """Confirm that the last results are stored. A process that dies before this receives them again."""
        ...


@runtime_checkable
class MayIgnoreEmptyValues(Protocol):
    """A driver whose LMS can be set up to keep its old value when it is sent an empty one."""

    def ignores_empty_values(self, part: Literal["accounts", "jobs"]) -> bool:
        """Whether values of this part cannot be cleared."""
        ...


@runtime_checkable
class SupportsMissingAccountCheck(Protocol):
    """An accounts driver that can check in bulk which accounts are missing."""

    async def find_missing_accounts(self, idnumbers: Sequence[str]) -> list[str]:
        """Return the idnumbers that no account has; empty if the site cannot report that."""
        ...


@runtime_checkable
class SupportsDeletedAccounts(Protocol):
    """An accounts driver that can tell a deleted account from a lost one."""

    async def find_deleted_accounts(self, lms_ids: Sequence[str]) -> set[str]:
        """Return the user IDs whose accounts someone deleted, which leaves a marked row in the LMS.

        An account that was lost in a restore or on a rebuilt site has no row, and is not returned. Raises
        ListingUnsupportedError if the plugin is missing or too old.
        """
        ...


@runtime_checkable
class SupportsAccountListing(Protocol):
    """An accounts driver that can read all of a trust's accounts in bulk."""

    def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of the accounts whose idnumber starts with ``prefix``, as the site holds them now.

        A listing is complete only if it ends without an error. Raises ListingUnsupportedError.
        """
        ...


@runtime_checkable
class SupportsTrainingListing(Protocol):
    """A learning driver that can read training records in bulk."""

    lists_lms_completions: bool
    """Whether the listing includes the LMS's own completions, so that a lost one can be noticed and written again."""

    def list_training(self, prefix: str, idnumbers: Sequence[str] = ()) -> AsyncIterator[Sequence[ObservedTraining]]:
        """Yield pages of the training of accounts whose idnumber starts with ``prefix``, or of ``idnumbers`` if given.

        A listing is complete only if it ends without an error. Raises ListingUnsupportedError.
        """
        ...


@runtime_checkable
class SupportsWithdrawal(Protocol):
    """A driver whose LMS can withdraw training records. A record that does not exist counts as applied."""

    async def withdraw_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Withdraw completions. Another completion of the certification stays or becomes current again."""
        ...

    async def withdraw_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Withdraw evidence by its reference."""
        ...
