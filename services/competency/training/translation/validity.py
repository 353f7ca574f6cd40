"""The one rule for how long training is valid. The LMS, ESR and compliance all follow it. No I/O.

An ESR achievement is valid until the earliest of the expiry that ESR shows and the end of the trust's own period. A
*Date To* far beyond the competence's renewal period is taken to be a mistake, and the period applies instead.
"""

from datetime import date
from typing import Final

from services.competency.training.renewal.esr_expiry import Expiry, expiry_from_local_period
from services.competency.training.renewal.periods import Period
from services.competency.training.renewal.renewal_warnings import RenewalCode
from services.competency.training.renewal.totara_expiry import RenewalMethod
from services.competency.training.translation.catalogue import Catalogue, Definition
from shared.config.mappings import MappingRow
from shared.errors import ConfigurationError

EARLY_RENEWAL_DAYS: Final = 92
"""Training renewed up to three months early keeps its anniversary, and so rightly outlasts its period by as much."""

_MISTYPED_YEARS: Final = 5
"""An expiry this far beyond the renewal period is a wrong year, and not a difference between two systems' periods."""


def determine_validity(
    day: date, shown: Expiry, definition: Definition, row: MappingRow | None, catalogue: Catalogue
) -> Expiry:
    """Return the last valid day of an ESR achievement for which ESR shows ``shown``, under one mapping or none."""
    if row is None:
        return _correct_expiry(day, shown, definition, None, catalogue)
    limit = _trust_period(day, row, catalogue)
    local = limit if row.has_own_period else None
    validity = _correct_expiry(day, shown, definition, local, catalogue)
    if limit is None or limit.day is None:
        return validity
    if validity.day is None or (validity.day - limit.day).days > _find_allowance(row, catalogue):
        return limit
    return validity


def _correct_expiry(
    day: date, shown: Expiry, definition: Definition, own_period: Expiry | None, catalogue: Catalogue
) -> Expiry:
    """Return what ESR shows, or the end of its renewal period if that contradicts it."""
    period = find_contradiction(day, shown, definition, own_period, catalogue)
    if period is None:
        return shown
    return Expiry(period.day, f"{period.reason}, although ESR shows {shown.day}")


def _find_allowance(row: MappingRow, catalogue: Catalogue) -> int:
    """Return the days by which training may outlast the trust's period, because the LMS keeps anniversaries."""
    if row.has_own_period:
        return 0
    renewal = catalogue.renewal_for(row.certification)
    if renewal is None or renewal.method is RenewalMethod.COMPLETION:
        return 0
    return EARLY_RENEWAL_DAYS


def find_expiry_warnings(
    day: date, shown: Expiry, definition: Definition, row: MappingRow | None, catalogue: Catalogue, *, from_lms: bool
) -> tuple[str, ...]:
    """Return a warning if an expiry contradicts its dates. The LMS's own expiry may follow the LMS's own period."""
    if shown.day is not None and shown.day < day:
        return (f"{RenewalCode.ENDS_BEFORE_START} It was achieved on {day}, but {shown.reason}. It does not count.",)
    own_period = None
    if row is not None and (from_lms or row.has_own_period):
        own_period = _trust_period(day, row, catalogue)
    period = find_contradiction(day, shown, definition, own_period, catalogue)
    if period is None:
        return ()
    side, counted = ("The LMS", shown.day) if from_lms else ("ESR", period.day)
    return (f"{RenewalCode.EXCEEDS_PERIOD} {side} shows {shown.day}, but it is {period.reason}. {counted} counts.",)


def describe_mistyped_expiry(
    day: date, shown: Expiry, definition: Definition, row: MappingRow, catalogue: Catalogue
) -> str:
    """Return a message if the LMS's expiry is years beyond the renewal period."""
    period = find_contradiction(day, shown, definition, _trust_period(day, row, catalogue), catalogue)
    if not (period and period.day and shown.day) or shown.day.year - period.day.year < _MISTYPED_YEARS:
        return ""
    return (
        f"The completion on {day} expires on {shown.day} in the LMS, but its renewal period ends on {period.day}. "
        "Compliance has the LMS's date, and sending it to ESR needs approval. Correct it in the LMS, or "
        "give the mapping 'expiry: esr'."
    )


def find_contradiction(
    day: date, shown: Expiry, definition: Definition, own_period: Expiry | None, catalogue: Catalogue
) -> Expiry | None:
    """Return the end of ESR's period if ``shown`` lies far beyond that, any later one and the trust's own."""
    if shown.day is None:
        return None
    in_esr = catalogue.list_esr_expiries(definition, day)
    for period in in_esr if own_period is None else (*in_esr, own_period):
        if period.day is None or (shown.day - period.day).days <= EARLY_RENEWAL_DAYS:
            return None
    return in_esr[0]


def _trust_period(day: date, row: MappingRow, catalogue: Catalogue) -> Expiry | None:
    """Return the end of the period that a mapping's ``expiry`` selects, or None if it is ESR's or is not known."""
    if row.has_own_period:
        period = Period.parse(row.period)
    elif row.expiry == "lms" and (renewal := catalogue.renewal_for(row.certification)) is not None:
        period = renewal.active
    else:
        return None
    try:
        return expiry_from_local_period(day, period, row.certification, catalogue.counting)
    except ConfigurationError:  # beyond the calendar
        return None
