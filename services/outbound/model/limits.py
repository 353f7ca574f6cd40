"""What limits a change to an LMS: the holds that must release it, or the reason why none must."""

from collections.abc import Iterable
from enum import Enum

from services.outbound.model.holds import Dependency


class NoLimit(Enum):
    """Every reason for which any number of changes may be made in a day."""

    STARTER = "A starter or returner needs their account on the first day, and it replaces nothing."
    ADDITION = "It adds a job, fills empty values, completes a hire or repeats what was written."
    REVIEWED = "An approved stage or a new link covers it."
    LINK = "It carries out a link that a rule or an operator has decided, and is undone with it."
    IDNUMBER_OWNER = "The trust's settings give a linked account's idnumber to the bridge."
    REVERSAL = "An operator has asked for this undo, unlink or rollback."
    UNUSED_ACCOUNT = "It closes a second account that has no training, in favour of the person's own."
    HIERARCHY = "Organisations and positions are never removed, and a job's move between them has a limit."
    MESSAGE = "It tells a person about a change that has passed the gate."
    EVIDENCE = "Evidence certifies nobody."
    PLUGIN_LIMIT = "The plugin limits the resets that follow."


Limit = tuple[Dependency, *tuple[Dependency, ...]] | NoLimit
"""At least one dependency, or a reason."""


def limit_by(dependencies: Iterable[Dependency], *, otherwise: NoLimit) -> Limit:
    """Return the dependencies as a limit, or the reason why there may be none."""
    found = list(dependencies)
    if not found:
        return otherwise
    return (found[0], *found[1:])
