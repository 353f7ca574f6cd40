"""The text of holds and of decisions on them, with the commands to run next. No I/O."""

import shlex
from collections import Counter
from collections.abc import Iterator, Sequence

from shared.common.clock import LONDON
from shared.common.counts import format_count
from shared.contracts.lms.approvals import DecidedHold, HeldChange, Hold, HoldDetails
from shared.contracts.lms.plan import MASK
from shared.contracts.personal import WITHHELD_NOTE, is_withheld
from shared.formats.cstf import format_competence_name


def describe_holds(holds: Sequence[Hold], target: str, vpd: str) -> Iterator[str]:
    """Yield the lines of a table of holds."""
    if not holds:
        yield "Nothing is waiting for approval."
        return
    width = max(len(hold.id) for hold in holds)
    yield f"{'ID':{width}}  Waiting  Rejected  {'Checksum':16}  If approved"
    for hold in holds:
        yield f"{hold.id:{width}}  {hold.waiting:7,}  {hold.rejected:8,}  {hold.checksum:16}  {hold.on_approval}"
    undecided = [hold for hold in holds if not hold.is_settled]
    if undecided:
        yield f"next: {_format_command('show', target, undecided[0].id, vpd)}"
    else:
        yield "All of these have been rejected, so none needs a decision."


def describe_hold(hold: HoldDetails, target: str, vpd: str) -> Iterator[str]:
    """Yield a line for each change of a hold, and then the commands that decide them."""
    is_stage = hold.kind == "go-live"  # it needs approval even if it has nothing to write yet
    if not hold.count and not hold.changes and not is_stage:
        yield f"Nothing waits for approval in {hold.id}."
        return
    rejected = f" and {hold.rejected:,} rejected" if hold.rejected else ""
    yield f"{hold.title}: {format_count(hold.waiting, 'change')} waiting{rejected}, checksum {hold.checksum}"
    yield from (f"  {note}" for note in hold.notes)
    if is_withheld(hold, "changes"):
        yield WITHHELD_NOTE
    yield from (f"  {_describe_change(change, has_key=not is_stage)}" for change in hold.changes)
    if any(MASK in (change.before, change.after) for change in hold.changes):
        yield "Names and other values of accounts are hidden. Add --reveal to see them."
    yield from _describe_batches(hold.changes)
    if hold.rejected and hold.changes:
        yield "A rejected change is approved only if --only names it."
    options = f"--checksum {hold.checksum} --why REASON"
    if hold.is_settled:
        only = " --only ID" if hold.changes else ""
        yield f"to reverse one: {_format_command('approve', target, hold.id, vpd)} {options}{only}"
        return
    yield f"next: {_format_command('approve', target, hold.id, vpd)} {options}  # {hold.on_approval}"
    if hold.on_rejection:
        yield f"  or: {_format_command('reject', target, hold.id, vpd)} {options}  # {hold.on_rejection}"


def describe_decision(result: DecidedHold, target: str, vpd: str) -> Iterator[str]:
    """Yield the lines that say how many changes were decided, and how many are still on hold."""
    verb = "Approved" if result.decision == "approve" else "Rejected"
    yield f"{verb} {format_count(result.decided, 'change')} in {result.id}."
    if result.waiting:
        yield f"{format_count(result.waiting, 'change is', 'changes are')} still on hold."
        yield f"next: {_format_command('show', target, result.id, vpd)}"


def _describe_batches(changes: Sequence[HeldChange]) -> Iterator[str]:
    times = [change.since for change in changes if change.since and change.state == "held"]
    by_day = Counter(time.astimezone(LONDON).date() for time in times)
    if len(by_day) > 1:
        for day, number in sorted(by_day.items()):
            yield f"Held on {day}: {format_count(number, 'change')}. --only {day} decides that batch alone."


def _format_command(action: str, target: str, hold_id: str, vpd: str) -> str:
    return shlex.join(("esrbridge", "approvals", action, target, hold_id, "--trust", vpd))


def _describe_change(change: HeldChange, *, has_key: bool) -> str:
    subject, after = format_competence_name(change.subject), change.after
    # A repair names its fields in the subject, and again in each of its values.
    code, _, fields = subject.partition(" ")
    if all(f"{field}: " in change.before for field in fields.split(", ")):
        subject = code
    if after.count(": ") == 1 and change.before.startswith(field := after.partition(": ")[0] + ": "):
        after = after.removeprefix(field)
    if change.subject.endswith(" emptied"):
        after = "empty"
    values = " -> ".join(filter(None, (change.before, after)))
    line = ": ".join(filter(None, (change.person_id and f"person {change.person_id}", subject, values)))
    key = f" [{change.key}]" if has_key and change.key != change.person_id else ""
    number = change.employee_number and f"employee {change.employee_number}"
    last_day = change.last_day and f"last day {change.last_day}"
    who = ", ".join(filter(None, (change.name, number, change.ward, last_day)))
    return f"{line}{key}{f' ({who})' if who else ''}{' (rejected)' if change.state == 'rejected' else ''}"
