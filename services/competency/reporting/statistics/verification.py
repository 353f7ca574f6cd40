"""Says when ESR and the LMS last agreed, claiming no more than the checks showed. No I/O."""

from shared.common.clock import format_day
from shared.common.counts import format_count
from shared.contracts.reporting.month_ends import LmsCheck, Verification


def describe_verification(verification: Verification | None) -> str:
    """Return the pack's statement."""
    if verification is None or verification.last_check is None:
        return "It is not known whether ESR and the LMS agreed: no check of both accounts and training is on record."
    check = verification.last_check
    if check.is_agreed:
        return _describe_agreement(check)
    finding = f"The check on {format_day(check.day)}, of {_describe_extent(check)}, {_describe_finding(check)}."
    agreement = verification.last_agreement
    if agreement and agreement.is_agreed:
        return f"{finding} {_describe_agreement(agreement)}"
    return f"No check on record shows that ESR and the LMS agreed. {finding}"


def _describe_agreement(check: LmsCheck) -> str:
    sentence = f"ESR and the LMS were last verified to agree on {format_day(check.day)}, in {_describe_extent(check)}"
    if check.unconfirmed:
        return f"{sentence}, apart from {format_count(check.unconfirmed, 'completion')} on the way to ESR."
    return f"{sentence}."


def _describe_finding(check: LmsCheck) -> str:
    left = []
    if check.differences:
        left.append(format_count(check.differences, "difference"))
    if check.undelivered:
        left.append(f"{format_count(check.undelivered, 'change')} undelivered")
    if left:
        return f"left {' and '.join(left)}"
    if not check.training_records:
        return "had no training to compare"
    return "showed only that the LMS held what the bridge had written"


def _describe_extent(check: LmsCheck) -> str:
    return f"{format_count(check.accounts, 'account')} and {format_count(check.training_records, 'training record')}"
