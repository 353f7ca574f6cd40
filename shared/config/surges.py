"""The limits above which a day's completions and updates wait for approval."""

from pydantic import BaseModel, ConfigDict, Field


class SurgePolicy(BaseModel):
    """How many completions may be sent each way, and how many accounts and jobs updated, in a day without approval."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    max_completions_always: int = Field(default=40, ge=0)
    """The lowest daily limit on completions of one course. That of all courses is twice as high."""
    max_completions_factor: float = Field(default=4.0, ge=0, le=1000)
    """Completions above this multiple of a busy day's wait for approval, for each course and for the whole trust."""
    max_updates_always: int = Field(default=25, ge=0)
    """The lowest daily limit on changing or emptying one field of accounts or jobs."""
    max_updates_percent: float = Field(default=15.0, ge=0, le=100)
    """Changes to one field above this share of the active accounts in one day wait for approval."""
    max_emptied_percent: float = Field(default=5.0, ge=0, le=100)
    """The same for emptying a field, and for removing a person's only job."""
