"""HTTP contract for what the services know about a month's last day."""

from datetime import date
from typing import Final

from pydantic import Field

from shared.contracts.base import TRUST, NoParameters, RequestModel, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.reporting.starters import PeriodDay


class DayQuery(RequestModel):
    """A day in the UK."""

    day: PeriodDay


class FeedProgress(ResponseModel):
    """Whether files have yet to be applied, and the dates in the names of ESR's first and last applied file."""

    is_waiting: bool
    first_file_on: date | None
    last_file_on: date | None


class LmsCheck(ResponseModel):
    """A reconciliation that read both accounts and training. ``differences`` were left when it finished."""

    day: date
    accounts: int
    training_records: int
    differences: int
    undelivered: int = Field(default=0, description="In a pack: changes that had stopped short of the LMS or ESR.")
    unconfirmed: int = Field(default=0, description="In a pack: completions on their way to ESR.")
    is_agreed: bool = Field(default=False, description="In a pack: whether it shows that ESR and the LMS agreed.")


class Verification(ResponseModel):
    """The last complete check of the LMS up to a day, and the last that left no difference."""

    last_check: LmsCheck | None
    last_agreement: LmsCheck | None


GET_FEED_PROGRESS: Final = Operation("ingest", "GET", f"{TRUST}/feed-progress", NoParameters, FeedProgress)
GET_VERIFICATION: Final = Operation("outbound", "GET", f"{TRUST}/reconciliation/verification", DayQuery, Verification)
