"""HTTP contract of the answers to "Where is this training?" and "Can this person sign in?"."""

from typing import Final, Literal

from pydantic import Field

from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.outcomes import MissReason
from shared.contracts.base import TRUST, Counts, Identifier, NoParameters, RequestModel, ResponseModel
from shared.contracts.operation import Operation

Verdict = Literal["yes", "no", "not-yet", "unknown"]
CompletionAction = Literal["resend", "withdraw", "restore", "settle", "reopen"]


class Answer(ResponseModel):
    """An answer, with its cause, its next step and the page on which that is done."""

    verdict: Verdict = Field(description="Whether the training is there, or the person can sign in.")
    state: str = Field(description="The cause.")
    code: str = Field(default="", description="The code that ESR, the LMS or the bridge gave, if any.")
    text: str
    next: str = Field(default="", description="What happens next, or what to do. Empty if nothing does.")
    page: str = Field(default="", description="The trust's page in the console on which that is done.")
    owner: Owner | None = Field(default=None, description="The team that must act, if any.")
    about: str = Field(default="", description="The certification, and perhaps the day, if the context lacks them.")


class CompletionStatus(Answer):
    """Where a completion is on its way to ESR, and the decisions that are open to an operator."""

    actions: list[CompletionAction] = Field(default_factory=list)


class MissNote(ResponseModel):
    """What the last check of the LMS found wrong with a certification, or with the person if it names none."""

    certification: str
    reason: MissReason
    is_about_esr: bool
    answer: Answer


class PersonAnswers(ResponseModel):
    """A person's account, and their training by person ID and key. ``holder`` is the record that has the account."""

    holder: str
    username: str
    is_temporary: bool
    sign_in: Answer
    has_lost_account: bool = False
    to_lms: dict[str, dict[str, Answer]]
    to_esr: dict[str, dict[str, CompletionStatus]]
    back_to_lms: dict[str, dict[str, Answer]] = Field(default_factory=dict)
    """The LMS's own completions that it has lost, and that are to be written back."""
    unseen_by_lms: Answer
    unseen_by_esr: Answer
    """These two stand for training that ``competency`` has decided on, and that has yet to reach ``outbound``."""
    misses: list[MissNote]


class StoppedCompletions(ResponseModel):
    """The completions that wait for someone."""

    states: Counts
    rejected: dict[str, list[str]] = Field(description="The references that ESR's rejections still stop, by code.")


class PeopleRequest(RequestModel):
    """Some records, by person ID."""

    person_ids: list[Identifier] = Field(min_length=1)


GET_ANSWERS: Final = Operation("outbound", "POST", f"{TRUST}/answers/person", PeopleRequest, PersonAnswers)
LIST_COMPLETION_STATUSES: Final = Operation(
    "outbound", "POST", f"{TRUST}/answers/completions", PeopleRequest, dict[str, dict[str, CompletionStatus]]
)
GET_STOPPED_COMPLETIONS: Final = Operation(
    "outbound", "GET", f"{TRUST}/answers/stopped-completions", NoParameters, StoppedCompletions
)
