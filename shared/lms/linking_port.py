"""Optional driver operations for an LMS that had accounts, jobs and training before the bridge.

The bridge addresses an account by its key, ``<trust>-<person ID>``, which ``writer_port`` calls its idnumber. A site
that supports links resolves a key to the LMS's own user id, so the account can keep the idnumber that it has.

A site whose plugin is missing or too old raises ListingUnsupportedError from any of these operations.
"""

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, field
from typing import Literal, Protocol, runtime_checkable

from shared.lms.writer_port import Candidate, Certification, JobAssignment, OperationResult


@dataclass(frozen=True, slots=True)
class AccountLink:
    """A link between a person's key and the LMS's own user id."""

    key: str
    lms_id: str


@dataclass(frozen=True, slots=True)
class IdnumberChange:
    """An account's new idnumber, which may be empty, and whether the LMS's own HR import may then update it."""

    lms_id: str
    idnumber: str
    is_imported: bool
    offers_to_import: bool = False
    """Whether the site should let its import update the account as soon as that is safe."""
    successor_id: str = ""
    """If this unused account is being closed, the one that gets its cohorts and enrolments in Moodle."""


@dataclass(frozen=True, slots=True)
class ExistingJob:
    """A job assignment as the LMS holds it. People are named by their keys, and its references may be empty."""

    lms_id: str
    job: JobAssignment
    snapshot: str
    """The driver's record of every value, for ``restore_jobs``."""
    unnamed: tuple[str, ...] = ()
    """The references that are set, but empty in ``job`` because their target has no idnumber."""
    fills: tuple[str, ...] = ()
    """The values that are not the bridge's, so that ``restore_jobs`` puts them back only where they are empty."""
    only_fills: bool = False
    """Whether ``restore_jobs`` leaves every other value, and a job that has gone, alone."""
    team_size: int = field(default=0, compare=False)
    """How many jobs of open accounts report to it, if the LMS says."""
    copied_to: str = ""
    """The LMS ID of another account, in which ``restore_jobs`` then creates the job."""
    keeps: tuple[str, ...] = ()
    """The values that ``restore_jobs`` leaves as they are now, unless the job has gone."""


@dataclass(frozen=True, slots=True)
class LoginMessage:
    """An e-mail about how to sign in. ``invitation`` has a first password; ``username`` has the new user name.

    ``revocation`` takes back an invitation: it removes the password, ends the sessions and sends nothing.
    """

    idnumber: str
    kind: Literal["revocation", "invitation", "username"]


@dataclass(frozen=True, slots=True)
class CompletionPreview:
    """What ``record_completion`` would do. ``held``: the LMS has it already. ``refused`` comes with a code."""

    outcome: Literal["certified", "history", "held", "refused"]
    code: str = ""
    assigns: bool = False
    """Whether the person would be assigned to the certification."""
    emails: int = 0


@runtime_checkable
class SupportsSiteListing(Protocol):
    """An accounts driver that can read every account of the site, whoever created it."""

    def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of all accounts except the LMS's built-in ones."""
        ...


@runtime_checkable
class ReadsLinks(Protocol):
    """The part of ``SupportsLinks`` that changes nothing."""

    async def can_link(self) -> bool:
        """Whether this site stores links. Never raises ListingUnsupportedError."""
        ...


@runtime_checkable
class SupportsLinks(ReadsLinks, Protocol):
    """An accounts driver whose site stores links beside its accounts. Linking changes no account or training."""

    async def link_accounts(self, links: Sequence[AccountLink]) -> list[OperationResult]:
        """Store links, each replacing the key's earlier link. The feed then reports the account's training."""
        ...

    async def unlink_accounts(self, links: Sequence[AccountLink], *, retracts_training: bool) -> list[OperationResult]:
        """Remove links. With ``retracts_training``, the feed reports the account's training as removed for the key."""
        ...

    async def set_idnumbers(self, changes: Sequence[IdnumberChange]) -> list[OperationResult]:
        """Change the accounts' own idnumbers. Their links stay."""
        ...


@runtime_checkable
class ReadsJobs(Protocol):
    """The part of ``SupportsJobAdoption`` that changes nothing."""

    async def list_jobs(self, idnumbers: Sequence[str]) -> list[ExistingJob]:
        """Return all job assignments of these accounts, each person's first job first.

        A job lists as ``put_job_assignment`` wrote it, except that its name is stripped and in Unicode's form NFC,
        and a date before 2 January 1970 may be empty.
        """
        ...


@runtime_checkable
class SupportsJobAdoption(ReadsJobs, Protocol):
    """A jobs driver that can take over job assignments that the bridge did not create."""

    async def adopt_jobs(self, idnumber_by_lms_id: Sequence[tuple[str, str]]) -> list[OperationResult]:
        """Give job assignments the bridge's idnumbers, so that ``put_job_assignment`` updates them."""
        ...

    async def restore_jobs(self, jobs: Sequence[ExistingJob]) -> list[OperationResult]:
        """Give job assignments the values that ``list_jobs`` returned, including the idnumber."""
        ...


@runtime_checkable
class SupportsLoginMessages(Protocol):
    """An accounts driver whose LMS can tell people how to sign in."""

    async def send_login_messages(self, messages: Sequence[LoginMessage]) -> list[OperationResult]:
        """Have the LMS send e-mails. A repeat, or an invitation after a first sign-in, is skipped, as applied."""
        ...


@runtime_checkable
class SupportsCompletionPreview(Protocol):
    """A learning driver that can tell what it would do without doing it."""

    async def preview_completions(self, certifications: Sequence[Certification]) -> list[CompletionPreview]:
        """Preview completions as if they were recorded in order. An unknown account counts as a new, empty one."""
        ...
