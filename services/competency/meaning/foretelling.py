"""Predicts what the LMS would show for an achievement, given the certification's renewal rules. No I/O."""

from dataclasses import dataclass
from datetime import date

from services.competency.meaning.standing import Standing
from services.competency.renewal.esr import Expiry
from services.competency.renewal.periods import midnight, uk_day
from services.competency.renewal.predict import Action, Held, Step, Upload, predict
from services.competency.renewal.totara import Renewal
from services.competency.renewal.warn import Code, warnings


@dataclass(frozen=True, slots=True)
class Foretold:
    """The code and reason if the LMS would lose the achievement (otherwise empty), and any warnings."""

    lost: str = ""
    reason: str = ""
    warnings: tuple[str, ...] = ()


def foretell(achieved: date, esr: Expiry, stands: Standing, renewal: Renewal | None, day: date) -> Foretold:
    """Predict the result of certifying an achievement in the LMS on the business ``day``.

    An expired achievement is lost: Totara certifies and expires it within the hour, and a Moodle rating would wrongly
    show the person as competent. An achievement whose renewal window has opened resets a certified learner's progress,
    so it is lost only for them. The expiry date is the last valid day.
    """
    if renewal is None:
        if esr.day is not None and esr.day < day:
            return Foretold("run_out", f"it ran out on {esr.day}")
        return Foretold()
    held = stands.held or Held()
    due = midnight(stands.due_on) if stands.due_on else None
    upload, now = Upload(Action.CERTIFY_IF_NEWER, midnight(achieved), due), midnight(day)
    outcome = predict(held, renewal, upload, now)
    if Step.EXPIRED in outcome.steps and outcome.held.due:
        return Foretold("run_out", f"the LMS would show that it ran out on {uk_day(outcome.held.due)}")
    if Step.WINDOW_OPENED in outcome.steps and stands.certified:
        return Foretold("window_open", "its window has opened: the LMS would reset the learner's progress")
    found = warnings(held, renewal, upload, now, esr)
    return Foretold(warnings=tuple(f"{one.code} {one.sentence}" for one in found))


def apart_now(esr: Expiry, shown: date | None) -> tuple[str, ...]:
    """Return a warning if ESR and the LMS show different expiry dates for the same training."""
    if not esr.known or esr.day is None or shown is None or esr.day == shown:
        return ()
    days = abs((shown - esr.day).days)
    apart = "1 day" if days == 1 else f"{days} days"
    return (f"{Code.DATES_DIFFER} {apart} apart: the LMS shows {shown}, ESR {esr.day} ({esr.reason}).",)
