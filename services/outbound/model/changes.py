"""A change to an LMS as a value, which can be listed, held or executed."""

from dataclasses import dataclass
from datetime import date
from typing import Any, Generic, Literal, TypeVar

import msgspec

from services.outbound.model.drift import Drift
from services.outbound.model.holds import Dependency
from services.outbound.model.keys import make_idnumber
from services.outbound.model.limits import Limit, NoLimit
from shared.events import TrainingCopy
from shared.lms.linking_port import AccountLink, ExistingJob
from shared.lms.writer_port import Account, JobAssignment, OperationResult

Operation = Literal[
    "link_accounts", "adopt", "set_idnumbers", "reactivate", "ensure_account", "update_account", "suspend",
    "send_login_messages", "put_hierarchy", "adopt_jobs", "restore_jobs", "put_job_assignment", "remove_job_assignment",
    "withdraw_completion", "withdraw_evidence", "record_completion", "add_evidence", "unlink_accounts", "retract_links",
    "set_managed_accounts", "approve_resets", "undo_resets", "remove_assignments",
]  # fmt: skip
"""The drivers' operations, in the order in which the changes of one batch are executed."""
ChangeCause = Literal["esr", "link", "drift", "reversal"]
ValueT = TypeVar("ValueT")


class Change(msgspec.Struct, Generic[ValueT], frozen=True):
    """One operation for one person. ``after`` is what the driver is given, and ``before`` what that replaces."""

    person_id: str
    operation: Operation
    after: ValueT
    limit: Limit
    """It has no default, so that no writer can forget it."""
    before: Any = None
    key: str = ""
    """The job's idnumber, the achievement's key, or the key of ours that an adoption or an idnumber replaces."""
    cause: ChangeCause = "esr"
    source: tuple[str, int] = ("", 0)
    """The stream and number of the file that led to it, for tracing."""
    overwrites: Drift | None = None
    """What someone else had written, which is kept so that it can be put back."""
    unedited: ValueT | None = None
    """The bridge's own values, if ``after`` keeps edits whose repair is on hold."""

    def __post_init__(self) -> None:
        if not self.limit:
            raise ValueError("a change must name its limit, or the reason why it has none")

    @property
    def depends_on(self) -> tuple[Dependency, ...]:
        """What the holds must release before it is made."""
        if isinstance(self.limit, NoLimit):
            return ()
        return self.limit

    @property
    def written(self) -> ValueT:
        """The value to record as last written."""
        return self.unedited or self.after


class AccountChange(Change[Account], frozen=True):
    """A step of an account. ``after`` is the whole account."""

    purpose: Literal["final", "reopens", "frees-values", "precedes-suspension"] = "final"
    """Any but the final step is followed by another."""
    emails: tuple[str, ...] = ()
    """The kinds of message that the person then needs: a password, an invitation or their new user name."""
    own_values: dict[str, str] = {}
    """What the bridge last wrote, for each value of ``before`` that someone else has edited."""


ChangeT = TypeVar("ChangeT", bound=Change[Any])


class Outcome(msgspec.Struct, Generic[ChangeT], frozen=True):
    """A change that was executed, with the LMS's answer."""

    change: ChangeT
    result: OperationResult


@dataclass(frozen=True, slots=True)
class SiteAbilities:
    """What a site's plugin adds to its accounts driver."""

    can_link: bool = False
    can_send: bool = False


@dataclass(frozen=True, slots=True)
class ManagedAccounts:
    """The keys of the accounts in which a plugin may reset courses, among those that start with ``prefix``."""

    prefix: str
    keys: frozenset[str]
    is_planned: bool


def build_link_change(
    vpd: str, person_id: str, lms_id: str, operation: Operation = "link_accounts"
) -> Change[AccountLink]:
    """Return the change that stores or removes the link between a person and an account."""
    return Change(person_id, operation, AccountLink(make_idnumber(vpd, person_id), lms_id), NoLimit.LINK, cause="link")


ReplacedBy = Literal["link", "accounts", "training", "repair"]
"""What a value was replaced by: a link, a stage of a plan, or a repair."""


class EarlierValue(msgspec.Struct, frozen=True, omit_defaults=True):
    """An account, job or achievement of a person before the bridge wrote it. Empty if the LMS did not have it."""

    person_id: str
    kind: Literal["account", "job", "training", "drift"]
    key: str = ""
    account: Account | None = None
    is_takeover: bool = False
    """Whether the bridge had never written to ``account``."""
    own_values: dict[str, str] = {}
    """What the bridge last wrote, for each value of ``account`` that someone else had edited."""
    job: JobAssignment | None = None
    adopted_job: ExistingJob | None = None
    record_id: str = ""
    """The person ID that the achievement is stored under, which differs for a duplicate record."""
    copies: tuple[TrainingCopy, ...] = ()
    drift: Drift | None = None
    overwritten_on: date | None = None
    position: int = 0
    """Orders a person's overwritten values. It is 0 if the order is unknown."""
