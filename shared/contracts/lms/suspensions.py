"""HTTP contract of ``outbound`` for upcoming suspensions and their approval in advance."""

from datetime import date
from typing import Annotated, Final

from pydantic import Field

from shared.contracts.base import TRUST, DayOrEmpty, Identifier, RequestModel, ResponseModel, SampleLimit, StrictReason
from shared.contracts.choices import DEFAULT_UPCOMING_DAYS, MAX_UPCOMING_DAYS
from shared.contracts.command import Command, Each, Option
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right


class UpcomingQuery(RequestModel):
    """How many ``days`` to look ahead, or one ``day``. ``limit`` people are listed a day, after the ID ``after``."""

    days: int = Field(default=DEFAULT_UPCOMING_DAYS, ge=1, le=MAX_UPCOMING_DAYS)
    day: date | None = None
    limit: SampleLimit = 20
    after: Identifier = ""


class ApprovalRevocation(StrictReason):
    """A request to take back the approval of a day's suspensions."""

    day: date


class UpcomingSuspension(ResponseModel):
    """A person whose account will be suspended. ``last_day`` is empty if ESR has no termination date."""

    person_id: str
    state: str
    last_day: DayOrEmpty
    approved: bool


class UpcomingDay(ResponseModel):
    """A day's suspensions. ``held``: the ``unapproved`` ones are more than ``allowed``, and would all be held.

    ``accounts`` is the number of active accounts that the earlier days will leave.
    """

    day: date
    suspensions: int
    approved: int
    unapproved: int
    accounts: int
    allowed: int
    held: bool
    people: Annotated[list[UpcomingSuspension], PERSONAL] = Field(default_factory=list)


class RevokedSuspensions(ResponseModel):
    """The number of suspensions that are no longer approved."""

    day: date
    revoked: int


_UPCOMING: Final = f"{TRUST}/guards/upcoming-suspensions"

LIST_UPCOMING: Final = Operation("outbound", "GET", _UPCOMING, UpcomingQuery, list[UpcomingDay], right=Right.SEE)
REVOKE_UPCOMING: Final = Operation(
    "outbound",
    "POST",
    f"{_UPCOMING}/revoke",
    ApprovalRevocation,
    RevokedSuspensions,
    Audit("guards: revoke approval", "suspensions on {day}"),
    right=Right.RELEASE,
)

_DAY: Final = Option("day", "The day of the suspensions, as shown by 'upcoming'.")

COMMANDS: Final = (
    Command(
        "accounts upcoming",
        LIST_UPCOMING,
        "Show the coming days' suspensions: their count, the daily limit, whether they would be held, and the people.",
        (
            Option("days", "Number of days to look ahead."),
            Option("day", "Show only this day."),
            Option("limit", "Maximum number of people to list for a day."),
            Option("after", "List the people after this person ID."),
        ),
        text=Each(
            "{day}: {suspensions:suspension}[, {approved:,} approved]. "
            "Daily limit: {allowed:,}.[ They need approval.{held!x}]",
            Each(
                "  person {person_id}, {state}[, last day {last_day}][, approved{approved!x}]",
                of="people",
                is_personal=True,
            ),
            empty="No suspensions are coming up.",
        ),
    ),
    Command(
        "accounts revoke",
        REVOKE_UPCOMING,
        """Take back the approval of a day's suspensions.

        Accounts that are already suspended stay suspended.
        """,
        (_DAY,),
        text="Took back the approval of {revoked:suspension} for {day}.",
    ),
)
