"""The text of a go-live plan and of the stages' progress, with the commands to run next. No I/O."""

import shlex
from collections.abc import Iterator, Sequence
from typing import Final

from esrbridge.reports.printable import make_printable
from shared.common.counts import format_count
from shared.contracts.choices import PlanStage
from shared.contracts.feeds.doubts import DOUBTS_HEADING
from shared.contracts.lms.plan import KIND_LABELS, MASK, STAGE_LABELS, Plan, PlanItem, PlanStatus, StageStatus
from shared.formats.cstf import format_competence_name

MAX_EXAMPLES: Final = 3

_CHANGE_KINDS: Final = ("value", "job", "hierarchy")
"""Kinds of item whose ``before`` is replaced by their ``after``."""

_REFUSALS: Final = {
    "accounts": ("In the accounts stage, the LMS refused", "accounts waiting"),
    "training": ("In the training stage, the LMS refused", "status"),
    "completions": ("In the completions stage, ESR refused or the bridge could not send", "tasks list"),
}
"""Who refused each stage's records, and the command that shows them."""


def get_stage(status: PlanStatus, stage: PlanStage) -> StageStatus:
    """Return the status of one stage."""
    return next(candidate for candidate in status.stages if candidate.stage == stage)


def describe_plan(plan: Plan, examples: Sequence[PlanItem]) -> Iterator[str]:
    """Yield the lines of a plan: each stage's counts, with the first items of each kind."""
    yield f"Plan {plan.number}"
    yield from describe_stages(plan, examples)
    yield ""
    if any(MASK in (item.before, item.after) for item in examples):
        yield "Names and other values of accounts are hidden. Add --reveal to 'esrbridge go-live plan' to see them."
    yield from plan.notes


def describe_stages(plan: Plan, examples: Sequence[PlanItem]) -> Iterator[str]:
    """Yield each stage's counts, with its examples."""
    empty = ": nothing is listed, but see the warning below" if DOUBTS_HEADING in plan.notes else ": nothing to do"
    for stage, label in STAGE_LABELS.items():
        yield f"\n{label}{'' if plan.counts[stage] else empty}"
        for kind, number in plan.counts[stage].items():
            yield f"{number:>9,}  {KIND_LABELS.get(kind, kind)}"
            yield from (
                f"{'':13}{_describe_item(item)}" for item in examples if (item.stage, item.kind) == (stage, kind)
            )


def describe_unfinished(plan: Plan) -> str:
    """Return why a plan has no result."""
    cause = f" ({plan.error})" if plan.error else ""
    outlook = "It has been abandoned" if plan.state == "failed" else "It continues when the bridge can reach the LMS"
    return f"Plan {plan.number} has not finished{cause}. {outlook}. Run the command again."


def describe_refusal(plan: Plan, stage: PlanStage) -> str:
    """Return why a plan approved nothing."""
    if plan.state == "incomplete":
        return f"Nothing was approved, because the plan is not complete. {' '.join(plan.notes)}"
    kinds = ", ".join(KIND_LABELS.get(kind, kind) for kind in plan.changed)
    return f"Nothing was approved, because the {stage} stage has changed: {kinds}. Review plan {plan.number} first."


def describe_rollback(stage: StageStatus) -> str:
    """Return what a rollback has done so far."""
    if stage.state != "not-approved":
        return f"The rollback of the {stage.stage} stage has started, and continues by itself."
    kept = " New accounts are suspended, not deleted." if stage.stage == "accounts" else ""
    return f"Rolled back the {stage.stage} stage. Nothing more is written for it until it is approved again.{kept}"


def describe_status(
    status: PlanStatus, location: str, organisation: str, *, is_rollback: bool = False
) -> Iterator[str]:
    """Yield the lines that say how far each stage is, and what to do next."""
    yield from (f"{STAGE_LABELS[stage.stage]}: {_describe_stage(stage)}" for stage in status.stages)
    if status.lms_error:
        yield f"The bridge is waiting for the LMS ({status.lms_error}). The work continues by itself."
    if status.questions:
        people = format_count(status.questions, "person waits", "people wait")
        yield f"{people} for a decision on their account.\n  next: esrbridge accounts matches {location}"
    if status.held_suspensions:
        suspensions = format_count(status.held_suspensions, "suspension is", "suspensions are")
        yield f"{suspensions} on hold.\n  next: esrbridge approvals list {location}"
    for stage in filter(lambda stage: stage.refused, status.stages):
        refused, command = _REFUSALS[stage.stage]
        yield f"{refused} {format_count(stage.refused, 'record')}.\n  next: esrbridge {command} {location}"
    is_incomplete = status.plan and status.plan.state == "incomplete" and status.plan.number == status.newest_plan
    if status.is_fully_approved:
        yield f"Every stage is approved.\n  next: esrbridge go-live start {location} --why REASON"
    elif is_rollback or is_incomplete:
        yield f"next: esrbridge go-live plan {location}"
    elif all(stage.state != "rolling-back" for stage in status.stages):
        ward = status.organisation or organisation  # the ID, if a name was given
        upcoming = next((stage for stage in status.stages if not _covers(stage, ward)), None)
        scope = f" --organisation {shlex.quote(organisation)}" if upcoming and organisation else ""
        upcoming = upcoming or next(stage for stage in status.stages if not _covers(stage, ""))
        yield f"next: esrbridge go-live apply {location} --stage {upcoming.stage}{scope} --why REASON"


def _covers(stage: StageStatus, organisation: str) -> bool:
    return stage.organisations is None or organisation in stage.organisations


def _describe_stage(stage: StageStatus) -> str:
    if stage.state == "not-approved":
        return "not approved"
    if stage.state == "rolling-back":
        waiting = "to be confirmed as withdrawn by ESR" if stage.stage == "completions" else "to restore"
        return f"rolling back, {stage.remaining:,} {waiting}"
    scope = "everyone" if stage.organisations is None else _describe_organisations(stage.organisations)
    progress = f"{stage.remaining:,} to go" if stage.remaining else "done"
    return f"approved for {scope}, {progress}{f', {stage.refused:,} refused' if stage.refused else ''}"


def _describe_organisations(organisations: Sequence[str]) -> str:
    more = ", ..." if len(organisations) > MAX_EXAMPLES else ""
    return f"{format_count(len(organisations), 'organisation')} ({', '.join(organisations[:MAX_EXAMPLES])}{more})"


def _describe_item(item: PlanItem) -> str:
    if MASK in (item.before, item.after):
        change = ""
    elif item.kind in _CHANGE_KINDS and item.before:
        change = f"{item.before} -> {item.after or '(empty)'}"
    else:
        change = " / ".join(filter(None, (item.before, item.after)))
    subject = format_competence_name(item.subject)
    person = ", ".join(filter(None, (item.person_id and f"person {item.person_id}", item.name, item.ward)))
    line = ": ".join(filter(None, (person, subject, change, item.evidence)))
    return make_printable(line)
