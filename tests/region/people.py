"""What is really so about the region's people, and when somebody entered it in a system."""

from dataclasses import dataclass, field
from datetime import date

from sandbox.esr.format import add_months
from sandbox.fake_people import Identity
from tests.region import rates
from tests.region.catalogue import Entry

NEVER = date.max


@dataclass(frozen=True, order=True)
class Training:
    course: str
    day: date

    @property
    def expires_on(self) -> date:
        return add_months(self.day, rates.COURSES[self.course].months)


@dataclass
class Pass:
    """A course that somebody passed in the LMS."""

    training: Training
    employment: "Employment"
    entry: Entry


@dataclass(frozen=True)
class LoggedPass:
    """A pass that anyone but the bridge put into the LMS, in any course. A mistake may have been taken back."""

    member: "Member"
    entry: Entry
    day: date
    is_mistake: bool = False


@dataclass
class Employment:
    first_day: date
    last_day: date = NEVER
    offer_entered_on: date = NEVER
    hire_entered_on: date = NEVER
    leaving_entered_on: date = NEVER
    has_had_account: bool = False


@dataclass(eq=False)
class Member:
    """One human being at one trust, however many records and accounts they have there."""

    identity: Identity
    group: str
    """``doctor``, ``bank`` or ``staff``."""
    employment: Employment
    person_id: str = ""
    address: str = "own"
    """The kind of address that ESR has."""
    address_entered_on: date = date.min
    is_moving: bool = False
    """Whether their leaving is planned, or a staged accident has their record."""
    misrecorded_until: date = date.min
    """The day on which HR reverses a staged accident, or takes back an offer or a hire."""
    linked_on: date = date.min
    """The day on which the team says that an existing account is theirs."""
    traits: set[str] = field(default_factory=set)
    former_names: set[str] = field(default_factory=set)
    entered: dict[Training, date] = field(default_factory=dict)
    """Training that anyone but the bridge put into either system, and the day on which they took it back, or NEVER."""
    planted: dict[Training, str] = field(default_factory=dict)
    """False training from a staged accident, and the system that it must not leave."""
    mistyped_until: dict[str, date] = field(default_factory=dict)
    """The day on which each course's latest error is corrected."""
    last_trained: dict[str, date] = field(default_factory=dict)
    passes: dict[str, Pass] = field(default_factory=dict)

    def __str__(self) -> str:
        return f"{self.person_id} ({', '.join([self.group, *sorted(self.traits)])})"

    @property
    def home_address(self) -> str:
        return f"{self.identity.slug}@mail.example"

    @property
    def work_address(self) -> str:
        return f"{self.identity.slug}@nhs.example"

    @property
    def is_ambiguous(self) -> bool:
        """Whether only somebody who knows them can say if a record is theirs."""
        return "twin" in self.traits

    def works_on(self, day: date) -> bool:
        return self.employment.first_day <= day <= self.employment.last_day

    def is_starter_on(self, day: date) -> bool:
        return self.works_on(day) and (day - self.employment.first_day).days < rates.STARTER_DAYS
