"""What learners and teachers say about a renewal on the plugin's pages."""

from sandbox.moodle.plugin import work
from sandbox.moodle.plugin.comparison import apply_ledger, compare_users
from sandbox.moodle.plugin.context import Context
from sandbox.moodle.plugin.due_courses import can_be_due
from sandbox.moodle.plugin.ledger import Ledger


def start_early(ledger: Ledger) -> bool:
    """Archive a learner's old work, once, in the second half of its validity. Return whether that was done."""
    own = ledger.own
    halfway = ledger.leading.halfway if ledger.leading else 0
    if not own or own.cleared or not 0 < halfway <= ledger.context.caller.now:
        return False
    if not ledger.context.is_managed(ledger.user) or not can_be_due(ledger):
        return False
    work.start_renewal(ledger, own)
    return True


def confirm_pass(context: Context, course: int, user: int, name: str, passed_at: int) -> None:
    """Record that a learner passed an assessment again."""
    context.db.execute(
        "insert or replace into plugin_confirmation values (?, ?, ?, ?)", (course, user, name, passed_at)
    )
    apply_ledger(compare_users(context, [user])[user][course])


def decide(ledger: Ledger, *, was_training: bool) -> bool:
    """Decide on a ledger's uncounted work. Return False if there is none."""
    uncounted = ledger.get_uncounted()
    if not (uncounted and ledger.own):
        return False
    ledger.own.decided = uncounted.time
    if was_training:
        record = ledger.add(ledger.create_record(uncounted.time, "lms"))
        record.basis = uncounted.basis
        record.is_earned = True
    apply_ledger(ledger)
    return True
