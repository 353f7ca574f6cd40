"""Checks whether a column's values can be those of a fact."""

import re
from typing import Final

from shared.codes import LmsCode
from shared.esr.reports.cells import CellError, read_cell
from shared.esr.reports.columns import ReportFact
from shared.esr.reports.tables import SampledColumn
from shared.esr.reports.vocabulary import VALUE_PATTERNS
from shared.formats.parsing.dates import detect_date_order

_MIN_READABLE_SHARE: Final = 0.3
_MONEY: Final = re.compile(r"£.*|[0-9]{1,3}[, ]?[0-9]{3}(\.[0-9]+)?|[0-9]+\.[0-9]{2}")
_SICKNESS: Final = re.compile(r"S[0-9]{2} .+|.*\b(anxiety|stress|depression|flu|problems|disorders)\b.*", re.IGNORECASE)
_NO_WORDS: Final = re.compile(r"[\W\d]+|\d+-\w{3}-\d+|\S+@\S+|yes|no|y|n", re.IGNORECASE)
_WORDED_FACTS: Final = ("last_name", "first_name", "full_name", "competence", "staff_group", "job_role", "position")
_FORM_NAMES: Final = {"number": "numbers", "yes_no": "yes or no", "email": "e-mail addresses", "text": "short text"}


def measure_share(column: SampledColumn, pattern: re.Pattern[str]) -> float:
    """Return the share of a column's values that match."""
    matches = [value for value in column.values if pattern.fullmatch(value)]
    return len(matches) / max(len(column.values), 1)


def explain_misfit(fact: ReportFact, column: SampledColumn) -> str:
    """Return why a column plainly does not have a fact, without quoting a value. Empty if it may."""
    reason = _find_wrong_form(fact, column) or _find_wrong_content(fact, column)
    return f"the column {column.heading!r} cannot be used for {fact.label!r}: {reason}" if reason else ""


def _find_wrong_form(fact: ReportFact, column: SampledColumn) -> str:
    errors = []
    for value in column.values:
        try:
            read_cell(fact, value)
        except CellError as error:
            if not (fact.form.endswith("date") and detect_date_order(value) == "month"):  # that has its own message
                errors.append(error)
    if len(errors) <= (1 - _MIN_READABLE_SHARE) * len(column.values):
        return ""
    if errors[0].code == LmsCode.L109:
        return f"nearly every value {errors[0]}"
    if fact.name.startswith("manager_"):
        return "the manager's employee or assignment number is needed, because a name does not identify anyone"
    return f"its values are not {_FORM_NAMES.get(fact.form, 'dates')}"


def _find_wrong_content(fact: ReportFact, column: SampledColumn) -> str:
    if fact.name == "pay_scale" and measure_share(column, _MONEY) > 0.5:
        return "it has amounts of money, not pay scales like XR05 or Band 5"
    if fact.name == "status" and measure_share(column, _SICKNESS) > 0:
        return "it has reasons for sickness, not statuses like Active Assignment"
    if fact.name in _WORDED_FACTS and measure_share(column, _NO_WORDS) > 1 - _MIN_READABLE_SHARE:
        return "its values are not names"
    if fact.form == "number" and measure_share(column, VALUE_PATTERNS["ni_number"]) > 0.5:
        return "it has NI numbers"
    if fact.form == "number" and measure_share(column, VALUE_PATTERNS["pay_scale"]) > 0.5:
        return "it has pay scales"
    return ""
