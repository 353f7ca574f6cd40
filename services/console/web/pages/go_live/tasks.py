"""The tasks between a trust's first settings and going live, and how far each has got. No I/O."""

from dataclasses import dataclass
from typing import Final, Literal

from shared.common.counts import format_count
from shared.contracts.lms.plan import STAGE_LABELS, PlanStatus, StageStatus

TaskState = Literal["Completed", "In progress", "Not started", "Cannot start yet", "Needs attention"]

_STAGE_TASKS: Final = {
    "accounts": ("Apply the accounts stage", "If wards are known, try one first and check its accounts in the LMS."),
    "training": ("Apply the training stage", "Writes ESR's training to the LMS."),
    "completions": ("Apply the completions stage", "First switch off any other system that sends completions to ESR."),
}


@dataclass(frozen=True, slots=True)
class Task:
    """One row of the list. ``page`` is its path below the trust's."""

    title: str
    hint: str
    state: TaskState
    page: str


@dataclass(frozen=True, slots=True)
class Progress:
    """What the services report about a trust that is going live."""

    status: PlanStatus
    have_connections_passed: bool | None
    """None if they have not been tested in the console."""
    people: int
    unapplied_files: int
    mappings: int
    has_mapping_draft: bool
    are_requirements_assumed: bool
    has_requirements_draft: bool
    mapping_errors: int = 0
    """Mappings that were applied before the first full file could not be checked against it."""


def list_tasks(progress: Progress) -> dict[str, list[Task]]:
    """Return the tasks by the heading of their group."""
    status = progress.status
    stages = [_describe_stage(stage, status) for stage in status.stages]
    last: TaskState = "Not started" if status.is_fully_approved else "Cannot start yet"
    go_live = Task("Go live", "See what is still pending, and end plan mode.", last, "go-live/confirm")
    return {
        "Prepare": [
            _describe_connections(progress),
            _describe_file(progress),
            _describe_mappings(progress),
            _describe_source(progress),
        ],
        "Review": [_describe_plan(progress), _describe_questions(status)],
        "Apply": [*stages, go_live],
    }


def _describe_connections(progress: Progress) -> Task:
    states: dict[bool | None, TaskState] = {None: "Not started", False: "Needs attention", True: "Completed"}
    hint = "Checks ESR, the LMS and e-mail without changing anything."
    return Task("Test the connections", hint, states[progress.have_connections_passed], "go-live/connections")


def _describe_file(progress: Progress) -> Task:
    title = "Load a full file from ESR"
    if progress.unapplied_files:
        hint = f"{format_count(progress.unapplied_files, 'file is', 'files are')} rejected or on hold."
        return Task(title, hint, "Needs attention", "files")
    if progress.people:
        return Task(title, f"{format_count(progress.people, 'person', 'people')} loaded.", "Completed", "files")
    return Task(title, "Wait for ESR to send it, or upload it.", "Not started", "hand-in")


def _describe_mappings(progress: Progress) -> Task:
    title = "Map competences to certifications"
    if progress.has_mapping_draft:
        return Task(title, "A draft waits for an approver.", "In progress", "mappings/preview")
    if progress.mapping_errors:
        hint = f"The mappings have {format_count(progress.mapping_errors, 'error')}. Create a draft to see the details."
        return Task(title, hint, "Needs attention", "mappings")
    if progress.mappings and not progress.people:
        hint = f"{format_count(progress.mappings, 'mapping waits', 'mappings wait')} for ESR's first full file."
        return Task(title, hint, "Completed", "mappings")
    if progress.mappings:
        return Task(title, f"{format_count(progress.mappings, 'mapping')} active.", "Completed", "mappings")
    hint = "Do this before the training stage, because unmapped training becomes evidence."
    return Task(title, hint, "Not started", "mappings")


def _describe_source(progress: Progress) -> Task:
    title = "Choose where requirements come from"
    if not progress.are_requirements_assumed:
        return Task(title, "Compliance figures follow your choice.", "Completed", "requirements")
    if progress.has_requirements_draft:
        return Task(title, "A draft waits for an approver.", "In progress", "requirements/preview")
    hint = "The LMS, ESR or your own rules. Until then, compliance figures rest on assumed requirements."
    return Task(title, hint, "Not started", "requirements/draft")


def _describe_plan(progress: Progress) -> Task:
    title, plan, request = "Make and review a plan", progress.status.plan, progress.status.request
    if request and request.error:
        return Task(title, f"The last attempt failed ({request.error}).", "Needs attention", "plan")
    if request and request.state != "failed":
        return Task(title, "A plan is being made.", "In progress", "plan")
    if progress.status.needs_new_plan:
        return Task(title, "The plan is out of date.", "In progress", "plan")
    if plan:
        return Task(title, f"Plan {plan.number} lists what each stage would do.", "Completed", "plan")
    hint = "Lists everything that the bridge would change."
    return Task(title, hint, "Not started" if progress.people else "Cannot start yet", "plan")


def _describe_questions(status: PlanStatus) -> Task:
    title = "Answer the questions about accounts"
    if status.questions:
        hint = f"{format_count(status.questions, 'person', 'people')} may already have an account."
        return Task(title, hint, "Not started", "matches")
    hint = "The plan finds the accounts that people already have."
    return Task(title, hint, "Completed" if status.plan else "Cannot start yet", "matches")


def _describe_stage(stage: StageStatus, status: PlanStatus) -> Task:
    title, hint = _STAGE_TASKS[stage.stage]
    page = f"plan?apply={stage.stage}"
    earlier = status.stages[: status.stages.index(stage)]
    if stage.state == "rolling-back":
        return Task(title, "It is being rolled back.", "In progress", "plan")
    if stage.state == "not-approved":
        is_open = status.plan and all(other.state == "approved" for other in earlier)
        return Task(title, hint, "Not started" if is_open else "Cannot start yet", page)
    if stage.organisations is not None:
        hint = f"Applied for {format_count(len(stage.organisations), 'organisation')}. Next, apply it for everyone."
        return Task(title, hint, "In progress", page)
    hint = " ".join(("Applied for everyone.", *_describe_remainder(stage)))
    if stage.refused:
        return Task(title, hint, "Needs attention", "tonight")
    return Task(title, hint, "In progress" if stage.remaining else "Completed", "plan")


def _describe_remainder(stage: StageStatus) -> list[str]:
    waiting = "to be sent at the next cut-off" if stage.stage == "completions" else "waiting to be written"
    counts = ((stage.remaining, waiting), (stage.refused, "refused"))
    return [f"{count:,} {words}." for count, words in counts if count]


def list_unwritten(status: PlanStatus) -> list[str]:
    """Return a sentence for each approved stage that has records left."""
    remainders = ((stage, _describe_remainder(stage)) for stage in status.stages)
    return [f"{STAGE_LABELS[stage.stage]}: {' '.join(words)}" for stage, words in remainders if words]
