"""What is really so about the entries of an LMS's catalogue. It knows what each teaches, and no mapping."""

from dataclasses import dataclass, field
from datetime import date
from typing import TYPE_CHECKING

from tests.region import rates
from tests.region.course_names import SLOGANS

if TYPE_CHECKING:
    from tests.region.people import Member

EVERYONE = frozenset({0, 1})
"""The staff are in two halves, by the parity of their accounts' IDs."""
NOBODY = frozenset()


@dataclass(eq=False)
class Change:
    """What an administrator set out to do, however many days and steps it takes."""

    kind: str
    began_on: date
    max_questions: int = 1
    steps: list[str] = field(default_factory=list)
    questions: list[str] = field(default_factory=list)
    is_done: bool = False
    stepped_on: date = date.min

    def note(self, day: date, step: str) -> None:
        self.steps.append(f"{day:%d %b} {step}")
        self.stepped_on = day

    def __str__(self) -> str:
        return f"{self.kind} of {self.began_on} [{'; '.join(self.steps)}]"


@dataclass(eq=False)
class Entry:
    """A certification, course or programme."""

    name: str
    idnumber: str
    teaches: tuple[str, ...] = ()
    """Keys of ``rates.COURSES``. Most entries are local, and have none."""
    kind: str = "certification"
    """Moodle has only one kind."""
    id: int = 0
    audience: frozenset[int] = NOBODY
    is_hidden: bool = False
    is_deleted: bool = False
    former_names: set[str] = field(default_factory=set)
    key: str = ""
    """What the learning team has seen the bridge call it."""
    change: Change | None = None
    """The latest one that touched it."""
    replaces: tuple["Entry", ...] = ()
    has_moved_idnumber: bool = False
    """Whether it took its ID number from the entry that it replaces."""
    needs_retraining: bool = False
    added_on: date = date.min
    launched_on: date = date.min
    assigned_on: date = date.min
    """The last day on which this local course was given to people."""
    deleted_on: date = date.max
    says_nothing: bool = False
    """Whether its name is neither a subject's nor its predecessor's."""
    looks_local: bool = False
    """Whether its name says nothing, while its predecessor keeps its learners or a local course takes them too.

    For a local course, whether it was launched as a mapped one closed, so that it looks like a successor."""
    settled_on: date = date.max
    """The day from which the bridge can know what it teaches."""
    counts_from: date = date.min
    """The trust wants everyone who trained elsewhere before this day to train again."""
    unclear_before: date = date.min
    """A predecessor's ``counts_from``. Nobody has said whether older training counts again."""
    passed: dict["Member", date] = field(default_factory=dict)
    corrected_on: date = date.min
    """The day on which its latest typing error is corrected. Administrators leave it alone until then."""

    def __str__(self) -> str:
        return f"'{self.name}' ({self.idnumber})"

    @property
    def label(self) -> str:
        """What the simulators call it."""
        return self.idnumber or self.name

    @property
    def months(self) -> int:
        return min((rates.COURSES[course].months for course in self.teaches), default=12)

    @property
    def is_visible(self) -> bool:
        return not (self.is_hidden or self.is_deleted)

    @property
    def is_offered(self) -> bool:
        return self.is_visible and bool(self.audience)

    @property
    def has_telling_name(self) -> bool:
        return not self.name.startswith(SLOGANS)

    def is_open_to(self, user_id: int) -> bool:
        return self.is_visible and user_id % 2 in self.audience

    def is_settled_before(self, day: date) -> bool:
        return self.settled_on < day
