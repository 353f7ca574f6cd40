"""Describes the changes to an administrator's jobs that wait for approval, however few they are.

Totara assigns training by organisation and position, so replacing either changes what a person must do.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Final

from services.outbound.model.holds import Dependency, HeldChange, HoldKind, make_digest
from services.outbound.model.jobs import JobsRow
from services.outbound.rules.holds.dependencies import depend_on_updates
from services.outbound.rules.unknown_values import HIERARCHIES
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment

_ADOPTED: Final = "job adopted"
_LOST: Final = "job removed with local values"
QUESTION_GROUPS: Final = (_ADOPTED, _LOST, "organisation replaced", "position replaced")
_REMOVED: Final = "removed: give the new job these values before you approve"
_REFERENCES: Final = (*HIERARCHIES, "manager")
UNNAMED: Final = "(no ID number)"


def list_replacements(row: JobsRow, job: JobAssignment) -> dict[str, HeldChange]:
    """Return by field where a job would replace an organisation or position that the bridge did not write."""
    questions = {}
    for name, before in _list_lms_values(row, job.idnumber).items():
        after = getattr(job, name)
        if after not in ("", before):
            questions[name] = _ask(row, f"{job.idnumber}/{name}", f"{name} replaced", before, after)
    return questions


def describe_adoption(row: JobsRow, job: JobAssignment, existing: ExistingJob) -> HeldChange:
    """Return the question whether an existing job is this post. If it is rejected, the post gets a job of its own."""
    question = _ask(row, f"{job.idnumber}/adoption", _ADOPTED, existing.job.full_name, job.full_name)
    return replace(question, fingerprint=make_digest(existing.lms_id))


def describe_loss(row: JobsRow, key: str, desired: Mapping[str, JobAssignment]) -> HeldChange | None:
    """Return a job's removal as a question, if its successors lack a reference or a team that others gave it."""
    successors = [job for job in desired.values() if job.idnumber not in row.jobs]
    lost = _list_lms_values(row, key, _REFERENCES)
    for job in successors:
        kept = _list_lms_values(row, job.idnumber, _REFERENCES)
        lost = {name: value for name, value in lost.items() if not getattr(job, name) and name not in kept}
    team_size = row.targets[key].team_size if key in row.targets else 0
    left_behind = team_size - row.written_teams.get(key, 0)
    if left_behind > 0:
        lost["team"] = f"of {left_behind}"
    if "manager" in lost:
        lost["manager"] = "set in the LMS"  # their key would be another person's data in this person's entry
    values = [f"{name} {value}" for name, value in lost.items()]
    question = _ask(row, f"{key}/loss", _LOST, "; ".join([row.jobs[key].full_name, *values]), _REMOVED)
    if (successors and lost) or question.key in row.held_updates:
        return question
    return None


def depend_on_questions(row: JobsRow, questions: list[HeldChange], today: date) -> tuple[Dependency, ...]:
    """Return the dependencies on answers. An approved plan has shown these changes, but a link has not."""
    shown_until = row.reviewed_until if row.is_planning else None
    return depend_on_updates(HoldKind.JOB_UPDATES, questions, shown_until, today)


def is_still_asked(question: HeldChange, row: JobsRow, desired: Mapping[str, JobAssignment]) -> bool:
    """Whether a stored question's change is still to be made. The hold cannot read the LMS to ask it afresh."""
    key, _, name = question.own_key.partition("/")
    written = row.jobs.get(key)
    if question.subject == _LOST:
        return written is not None and key not in desired
    if key not in desired:
        return False
    if question.subject == _ADOPTED:
        return written is None
    return getattr(desired[key], name) == question.after and (written is None or name in written.unknown)


def list_waiting_removals(question: HeldChange, row: JobsRow) -> list[str]:
    """Return the keys of the removals that a stored question keeps back."""
    if question.subject == _LOST and question.state != "approved":
        return [question.key.removesuffix("/loss")]
    if question.subject == _ADOPTED and question.state == "held":
        return [f"{row.person_id}/{key}" for key in row.jobs]
    return []


def show_value(existing: ExistingJob, name: str) -> str:
    """Return a job's value for an operator."""
    return UNNAMED if name in existing.unnamed else getattr(existing.job, name)


def _list_lms_values(row: JobsRow, key: str, among: Sequence[str] = HIERARCHIES) -> dict[str, str]:
    target = row.targets.get(key)
    if target is None:
        return {}
    names = [name for name in among if key not in row.jobs or name in row.jobs[key].unknown]
    return {name: show_value(target, name) for name in names if show_value(target, name)}


def _ask(row: JobsRow, own_key: str, group: str, before: str, after: str) -> HeldChange:
    return HeldChange(
        f"{row.person_id}/{own_key}", row.person_id, make_digest(after), group, before, after, group=group
    )
