"""The checks of the LMS that a month end reports."""

from datetime import date

from pydantic import Field

from shared.contracts.base import ResponseModel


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
