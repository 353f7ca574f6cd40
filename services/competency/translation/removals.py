"""Decides on the completions that the LMS has removed or withdrawn. No I/O."""

from services.competency.translation.achievements import PersonContext
from services.competency.translation.decision import Decision, PreviousDecisions
from services.competency.translation.lms_records import LmsRecord, LmsRecords
from services.competency.translation.provenance import Provenance
from shared.events import ConflictCode


def decide_removals(lms: LmsRecords, context: PersonContext, before: PreviousDecisions) -> list[Decision]:
    """Return a decision for each withdrawal, and for each of its own days that the LMS has removed."""
    return [
        *(_decide_withdrawal(record, lms, context, before) for record in lms.withdrawals),
        *(_decide_removal(record) for record in lms.removed if not context.lineage.is_removed_copy(record)),
    ]


def _decide_removal(record: LmsRecord) -> Decision:
    account, name = record.completion.user_idnumber, record.completion.certification_idnumber
    return Decision(
        "lms",
        f"{account}|{name}|removed {record.day}",
        "withdrawn",
        record.fact.version,
        certification=name,
        why="removed",
        provenance=Provenance(day=record.day.isoformat()),
    )


def _decide_withdrawal(
    withdrawal: LmsRecord, lms: LmsRecords, context: PersonContext, before: PreviousDecisions
) -> Decision:
    key, name = withdrawal.completion.key, withdrawal.completion.certification_idnumber
    earlier = before.get(("lms", key))
    is_matched = key in lms.matched_withdrawals or context.lineage.is_known(key) or (earlier and not earlier.why)
    intended = None if is_matched else _find_intended(withdrawal, context)
    message = intended and (
        f"The withdrawal of {_describe(withdrawal)} matches no completion, and {_describe(intended)} still counts. "
        "To withdraw that, send its certification and time exactly."
    )
    provenance = Provenance(
        day=withdrawal.day.isoformat(), conflict=(ConflictCode.WITHDRAWAL_UNMATCHED, message) if message else None
    )
    why = "" if is_matched else "unmatched"
    return Decision("lms", key, "withdrawn", withdrawal.fact.version, name, why=why, provenance=provenance)


def _describe(record: LmsRecord) -> str:
    return f"{record.completion.certification_idnumber} at {record.completion.local_time:%Y-%m-%d %H:%M:%S}"


def _find_intended(withdrawal: LmsRecord, context: PersonContext) -> LmsRecord | None:
    """Return an earlier completion with the same reference or day, which the withdrawal was probably meant for."""
    reference = withdrawal.completion.reference
    for record in context.own_completions:
        is_similar = (
            record.completion.reference == reference or record.certification_day == withdrawal.certification_day
        )
        if is_similar and record.fact.version.file_no < withdrawal.fact.version.file_no:
            return record
    return None
