"""Predicts what the LMS would show for an achievement, given the certification's renewal rules. No I/O."""

from dataclasses import dataclass
from datetime import date

from services.competency.training.renewal.esr_expiry import Expiry
from services.competency.training.renewal.periods import midnight, uk_day
from services.competency.training.renewal.predict import (
    HourlyTransition,
    TotaraCertificationState,
    UploadAction,
    UploadRow,
    predict_state,
)
from services.competency.training.renewal.renewal_warnings import RenewalCode, upload_warnings
from services.competency.training.renewal.totara_expiry import RenewalRules
from services.competency.training.translation.certification_status import CertificationStatus


@dataclass(frozen=True, slots=True)
class UploadPrediction:
    """The code and reason if the LMS would lose the achievement (otherwise empty), and any warnings."""

    loss_code: str = ""
    reason: str = ""
    warnings: tuple[str, ...] = ()


def predict_upload(
    achieved: date,
    esr_expiry: Expiry,
    validity: Expiry,
    status: CertificationStatus,
    renewal: RenewalRules | None,
    day: date,
) -> UploadPrediction:
    """Predict the result of certifying an achievement in the LMS on the business ``day``.

    An expired achievement is lost: Totara certifies and expires it within the hour, and a Moodle rating would wrongly
    show the person as competent. An achievement whose renewal window has opened resets a certified learner's progress,
    so it is lost only for them. The expiry date is the last valid day.
    """
    has_expired = validity.day is not None and validity.day < day
    if renewal is None:
        return UploadPrediction("run_out", f"it expired on {validity.day}") if has_expired else UploadPrediction()
    state = status.totara_state or TotaraCertificationState()
    due = midnight(status.due_on) if status.due_on else None
    upload, now = UploadRow(UploadAction.CERTIFY_IF_NEWER, midnight(achieved), due), midnight(day)
    outcome = predict_state(state, renewal, upload, now)
    if HourlyTransition.EXPIRED in outcome.steps and outcome.record.due:
        return UploadPrediction("run_out", f"the LMS would show it as expired on {uk_day(outcome.record.due)}")
    if has_expired:
        return UploadPrediction("run_out", f"it expired on {validity.day}")
    if HourlyTransition.WINDOW_OPENED in outcome.steps and status.certified:
        return UploadPrediction("window_open", "its window has opened, so the LMS would reset the learner's progress")
    predicted = upload_warnings(state, renewal, upload, now, esr_expiry)
    return UploadPrediction(warnings=tuple(f"{warning.code} {warning.message}" for warning in predicted))


def expiry_mismatch_warnings(esr_expiry: Expiry, lms_expiry: date | None) -> tuple[str, ...]:
    """Return a warning if ESR and the LMS show different expiry dates for the same training."""
    if not esr_expiry.known or esr_expiry.day is None or lms_expiry is None or esr_expiry.day == lms_expiry:
        return ()
    days = abs((lms_expiry - esr_expiry.day).days)
    gap = "1 day" if days == 1 else f"{days} days"
    return (
        (
            f"{RenewalCode.DATES_DIFFER} {gap} apart: the LMS shows {lms_expiry} and ESR shows {esr_expiry.day} "
            f"({esr_expiry.reason})."
        ),
    )
