"""The life cycles of a dead letter and of a bulk operation. No I/O here.

A dead letter is *open* until an operator replays or discards it. A replayed one reopens if it fails again, and is
*resolved* when its line gets a final outcome. Each failure is identified by its replay count, so a dead letter that is
delivered twice is stored once. A discarded one can be reopened.

A bulk operation is *collecting* until it has every selected dead letter, *proposed* while it needs a second person's
approval, *planned* when it may start, and then *running*. An operator can *pause* it, and it *halts* automatically when
too many records fail. It ends as *stopped* or *done*.
"""

import hashlib
from dataclasses import dataclass
from datetime import datetime
from typing import Final, Literal

from shared.contracts.choices import DeadLetterState
from shared.errors import DecisionError

OperationKind = Literal["replay", "discard"]
OperationState = Literal["collecting", "proposed", "planned", "running", "paused", "halted", "stopped", "done"]

STATES: Final[tuple[DeadLetterState, ...]] = ("open", "replayed", "resolved", "discarded")

ACTIVE_STATES: Final = ("collecting", "proposed", "planned", "running", "paused", "halted")
"""States of an operation that has not ended."""


class DeadLetterError(DecisionError):
    """The requested action is not possible for this dead letter."""

    code = "DEAD_LETTER"


@dataclass(frozen=True, slots=True)
class DeadLetter:
    """A stored dead letter. It must not be replayed before ``hold_until``."""

    id: str
    state: DeadLetterState
    replay: int
    hold_until: datetime | None = None


def check_replay(letter: DeadLetter, now: datetime | None = None) -> None:
    """Raise DeadLetterError unless the dead letter is open and not on hold at ``now``."""
    if letter.state != "open":
        raise DeadLetterError(f"dead letter {letter.id} is {letter.state}. Only open dead letters can be replayed")
    if now and letter.hold_until and now < letter.hold_until:
        until = letter.hold_until.isoformat(timespec="minutes")
        raise DeadLetterError(
            f"dead letter {letter.id} is on hold until {until}. Remove the hold first, by holding it without a date"
        )


def check_discard(letter: DeadLetter) -> None:
    """Raise DeadLetterError unless the letter can be discarded."""
    if letter.state != "open":
        raise DeadLetterError(f"dead letter {letter.id} is {letter.state}. Only open dead letters can be discarded")


def check_undo(letter: DeadLetter) -> None:
    """Raise DeadLetterError unless the letter was discarded."""
    if letter.state != "discarded":
        raise DeadLetterError(f"dead letter {letter.id} is {letter.state}. Only discarded dead letters can be reopened")


def check_edit(letter: DeadLetter) -> None:
    """Raise DeadLetterError unless the letter's record can be edited."""
    if letter.state != "open":
        raise DeadLetterError(f"dead letter {letter.id} is {letter.state}. Only open dead letters can be edited")


@dataclass(frozen=True, slots=True)
class BulkOperation:
    """The state of a bulk replay or discard. ``who`` created it."""

    id: int
    kind: OperationKind
    state: OperationState
    who: str
    total: int
    approver: str = ""


def needs_approval(kind: OperationKind, total: int, *, replays_alone: int, discards_alone: int) -> bool:
    """Whether this many dead letters need a second person's approval."""
    return total > (replays_alone if kind == "replay" else discards_alone)


def is_same_person(name: str, other: str) -> bool:
    """Whether two names are the same, ignoring case and spacing."""
    return " ".join(name.split()).casefold() == " ".join(other.split()).casefold()


def compute_checksum(number: int, kind: str, total: int) -> str:
    """Return what identifies a plan. Its records cannot change once it has been proposed."""
    return hashlib.blake2b(f"{number} {kind} {total}".encode(), digest_size=8).hexdigest()


def check_decide(operation: BulkOperation, checksum: str) -> None:
    """Raise DeadLetterError unless the operation waits for a second person, and is the one that they saw."""
    _require_state(operation, "approved or rejected", "proposed")
    if checksum != compute_checksum(operation.id, operation.kind, operation.total):
        raise DeadLetterError(f"operation {operation.id} has another checksum. Look at it again")


def check_approve(operation: BulkOperation, who: str) -> None:
    """Raise DeadLetterError unless ``who`` may approve, which the proposer may not."""
    _require_state(operation, "approved", "proposed")
    if is_same_person(operation.who, who):
        raise DeadLetterError(f"operation {operation.id} was proposed by {operation.who}. Someone else must approve it")


def check_start(operation: BulkOperation) -> None:
    """Raise DeadLetterError unless the operation may start."""
    if operation.state == "proposed":
        raise DeadLetterError(
            f"operation {operation.id} affects {operation.total} dead letters. A second person must approve it first"
        )
    _require_state(operation, "started", "planned")


def check_pause(operation: BulkOperation) -> None:
    """Raise DeadLetterError unless the operation is running."""
    _require_state(operation, "paused", "running")


def check_resume(operation: BulkOperation) -> None:
    """Raise DeadLetterError unless the operation was paused or automatically halted."""
    _require_state(operation, "resumed", "paused", "halted")


def check_stop(operation: BulkOperation) -> None:
    """Raise DeadLetterError if the operation has already ended."""
    _require_state(operation, "stopped", *ACTIVE_STATES)


def check_reverse(operation: BulkOperation) -> None:
    """Raise DeadLetterError unless this is a finished discard. A replay cannot be undone."""
    if operation.kind != "discard":
        raise DeadLetterError(f"operation {operation.id} is a replay, which cannot be undone")
    _require_state(operation, "undone", "done", "stopped")


def _require_state(operation: BulkOperation, verb: str, *states: OperationState) -> None:
    if operation.state not in states:
        raise DeadLetterError(
            f"operation {operation.id} is {operation.state}. It can only be {verb} when it is {' or '.join(states)}"
        )


def should_halt(*, failed: int, finished: int, waiting: int, forgiven: int, allowed_percent: int, canary: int) -> bool:
    """Whether more of a run's finished records have failed than is allowed.

    This is decided only once ``canary`` records have finished, or all that were sent, so that one early failure does
    not halt a large run. Failures from before an operator resumed the run are not counted.
    """
    known, counted = finished - forgiven, failed - forgiven
    if known < canary and waiting:
        return False
    return counted > 0 and counted * 100 > known * allowed_percent


def next_stage(stage: str, position: int, stage_end: int, total: int, canary: int) -> tuple[str, int]:
    """Return the stage that follows a successful one, and the position at which it ends.

    Each ramp stage doubles: after a canary of 5 it goes to 15, 35, 75 and so on. Beyond a tenth of the total, or a
    thousand records, the rest is sent in one stage, under the rate limit.
    """
    step = 2 * max(stage_end, canary, 1)
    end = position + step
    if end >= total or (stage == "ramp" and step > max(total // 10, canary)) or step > 1_000:
        return "rest", total
    return "ramp", end
