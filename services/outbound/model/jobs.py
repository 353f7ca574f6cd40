"""The stored state of organisations, positions and job assignments."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from typing import Any, Final

from services.outbound.model.drift import Drift
from services.outbound.model.holds import HeldChange
from shared.events import HierarchyChanged, Person
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import HierarchyItem, JobAssignment

MANAGER_CIRCLE: Final = "manager-circle"
"""The error code of a job in a circle of managers, and the name that all such jobs depend on."""


@dataclass(frozen=True, slots=True)
class UnverifiedJob(JobAssignment):
    """An accepted job that the LMS may have lost since. It equals no desired job, so it is sent again."""

    is_unverified: bool = True


@dataclass(frozen=True, slots=True)
class HierarchyRow:
    """An organisation or position: its latest event, its accepted state and its last refusal code."""

    event: HierarchyChanged
    seen: HierarchyItem | None
    refused: str = ""


@dataclass(frozen=True, slots=True)
class JobsRow:
    """A person as of ``file_no``, whether their account is suspended, and their jobs as last accepted."""

    person_id: str
    revision: int
    file_no: int
    person: Person
    closed: bool
    jobs: dict[str, JobAssignment]
    refused: str = ""
    """The error code of the most recent rejection."""
    is_linked: bool = False
    is_lms_owned: bool = False
    """Whether the LMS owns the account's jobs, so that the bridge leaves them alone."""
    has_been_grouped: bool = False
    """Whether the account may have been given the jobs of another of the person's records."""
    drift: Sequence[Drift] = ()
    """The edits of jobs whose repair is on hold or was undone."""
    existing: Mapping[str, ExistingJob] = field(default_factory=dict)
    """What the LMS holds in place of the jobs that are about to be written, by the bridge's idnumber."""
    lost: Collection[str] = ()
    """The written jobs that the LMS is known not to have."""
    held_updates: Mapping[str, str] = field(default_factory=dict)
    """The fingerprint of each update that is held or rejected, by key."""
    rejected_updates: Mapping[str, str] = field(default_factory=dict)
    """Those of them that are rejected."""
    targets: Mapping[str, ExistingJob] = field(default_factory=dict)
    """The job in the LMS that each of the bridge's updates or takes over. An import may not have updated it yet."""
    guessed: Collection[str] = ()
    """The idnumbers whose target may be another post."""
    written_teams: Mapping[str, int] = field(default_factory=dict)
    """For a job that is to be removed, how many jobs the bridge has made report to it. Those follow its successor."""
    is_planning: bool = False
    reviewed_until: date | None = None
    """The last day on which a stage's approval or a new link exempts its updates from the limits."""
    is_suspended_on_leaving: bool = True
    """If not, no hold of suspensions stands between a wrong termination and the end of the person's jobs."""
    reassigned: Collection[str] = ()
    """The idnumbers of the person's jobs that ESR has given to someone else."""
    awaited: Collection[str] = ()
    """The idnumbers of their new jobs that someone else still has in the LMS."""
    was_in_circle: bool = False
    """Whether a manager was last left out, because ESR's managers formed a circle."""


@dataclass(frozen=True, slots=True)
class JobsResult:
    """The result of syncing one person's jobs.

    ``refers_to``: their dependencies, named as for ``requeue_dependents``. ``moved``: jobs that changed.
    """

    person_id: str
    revision: int
    jobs: dict[str, JobAssignment]
    refused: str = ""
    refers_to: tuple[str, ...] = ()
    done: bool = True
    moved: tuple[JobAssignment, ...] = ()
    has_left_circle: bool = False


@dataclass(frozen=True, slots=True)
class JobHolder:
    """A job that the LMS holds for a person. ``claimed_by`` is the file that still gives it to them, or None."""

    person_id: str
    key: str
    claimed_by: int | None


@dataclass(frozen=True, slots=True)
class JobMove:
    """A job that one person has in the LMS and another claims. It is due unless the holder's claim is as new."""

    key: str
    holder_id: str
    claimant_id: str
    is_due: bool


@dataclass(frozen=True, slots=True)
class ManagerJobs:
    """A manager's account, which another of their records may hold, and its jobs' idnumbers, primary job first."""

    account: str
    jobs: tuple[str, ...]
    has_left: bool = False
    """Whether they are a manager only because their suspension is on hold. Their jobs then have no order."""


@dataclass(frozen=True, slots=True)
class ReportingLines:
    """The job that each job reports to, by idnumber: as the LMS has accepted it, and as ESR has it."""

    written: Mapping[str, str]
    desired: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class ManagerObstacle:
    """The jobs through which a new manager would report to their own report. Unless ESR says so, that is passing."""

    jobs: frozenset[str]
    is_in_esr: bool


@dataclass(frozen=True, slots=True)
class JobReferences:
    """What jobs can refer to in the LMS: items as ``<kind>/<idnumber>``, and managers by their record's key."""

    items: Collection[str]
    managers: Mapping[str, ManagerJobs]
    held_leavers: Mapping[str, HeldChange] = field(default_factory=dict)
    """The suspensions of these people and their managers that are held or rejected, by person ID."""
    obstacles: Mapping[str, ManagerObstacle] = field(default_factory=dict)
    """By idnumber, the jobs whose new manager would close a circle."""


def set_job_values(job: JobAssignment, values: Mapping[str, Any]) -> JobAssignment:
    """Return the job with other values, by name."""
    return replace(job, **values)
