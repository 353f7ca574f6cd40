"""Parses and validates the rows of a trust's list of people who are not in ESR."""

import re
from collections.abc import Collection, Mapping
from datetime import date
from typing import Final
from unicodedata import normalize

from shared.codes import Code, LmsCode
from shared.esr.faults import RecordCode
from shared.formats.parsing.cell_errors import restore_whole_number
from shared.formats.parsing.email_addresses import is_email_address
from shared.formats.parsing.unicode import normalise_typography
from shared.lms.files.field_error import FieldError, list_text_errors
from shared.lms.files.plausible import has_mistyped_year
from shared.lms.files.profile import LmsProfile
from shared.lms.files.subjects import ABSENT_COLUMNS
from shared.lms.files.times import create_date_parsers

KINDS: Final = frozenset({"volunteer", "student", "bank", "honorary", "other"})
ACTIONS: Final = frozenset({"put", "remove"})
_GARBLED_NAME: Final = re.compile(
    r"[\u00a1-\u00b3\u00b5\u00b6\u00b8-\u00bf\u00d7\u00f7\u0192\u201a\u201e-\u2026\u2030\u203a\u2122\ufffd]|\w\?|\?\w"
    r"|[a-z][\u0152\u0160\u0178\u017d\u2018\u201c]|\u201d[a-z]"
)
"""A symbol, or a capital or quote inside a word, is what an accent becomes in the wrong encoding."""

REQUIRED_FIELDS: Final = ("reference", "kind", "last_name", "start")
"""Fields required to add a person. Removal needs only the reference."""

_NAME_FIELDS: Final = ("first_name", "middle_names", "last_name")

_YEAR_RANGE: Final = ("1900", "2100")
"""The range of years for birth and start dates, as strings."""

_MAX_YEARS_AHEAD: Final = 5
"""A later start is a mistyped year, and the person would wait for an account unnoticed."""

_REFERENCE: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,39}")
"""The reference becomes part of the account's idnumber, so it allows only characters that every LMS accepts."""

_VPD_DIGITS: Final = 3
_ASSIGNMENT_SUFFIX: Final = re.compile(r"(?<=[0-9]) ?- ?[0-9]{1,2}$")
_DISPENSABLE: Final = ("middle_names", "date_of_birth", "position_name")
_GROUPED_DIGITS: Final = re.compile(r"([0-9]{1,3}(?:[,. ][0-9]{3})+|[0-9]+)(?:[,.]0{1,2})?")
_SCIENTIFIC: Final = re.compile(r"([0-9])[.]([0-9]+)E[+]?([0-9]{1,2})", re.IGNORECASE)


def list_absent_fields(profile: LmsProfile, given: Collection[str]) -> str:
    """Return the value of ``ABSENT_COLUMNS`` for a row that has only these headings."""
    absent = {field.name for field in profile.fields if field.header not in given} - {ABSENT_COLUMNS}
    if "employer_vpd" in absent:  # any employee numbers are then the trust's own
        absent.add("employee_number")
    return " ".join(sorted(absent))


class NonStaffRowParser:
    """Parses non-staff rows according to one profile."""

    def __init__(self, profile: LmsProfile, today: date | None = None) -> None:
        self._first_implausible_year = str(today.year + _MAX_YEARS_AHEAD + 1) if today else _YEAR_RANGE[1]
        self._profile = profile
        self._times = create_date_parsers(profile)
        self._fixed = {field.name: field.fixed for field in profile.fields if field.fixed}
        self._headers = {field.name: field.header for field in profile.fields}

    def parse(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        """Return a row's fields and validation errors. Blank values count as missing.

        ``action`` is always set in the result. Dates are ISO.
        """
        fields, errors = self._parse(values)
        dispensable = {self._header(name): name for name in _DISPENSABLE}
        invalid = {
            dispensable[error.field]: error for error in errors if error.field in dispensable and not error.warning
        }
        if not invalid:
            return fields, errors
        fields, errors = self._parse({name: "" if name in invalid else value for name, value in values.items()})
        warnings = [
            FieldError(RecordCode.R116, error.field, f"{error.text}. It was left out") for error in invalid.values()
        ]
        return fields, errors + warnings

    def _parse(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        fields = {
            name: text for name, value in values.items() if (text := normalise_typography(value.strip()))
        } | self._fixed
        if "employer_vpd" not in values:  # no placements: a list of bank staff may have employee numbers of its own
            fields.pop("employee_number", None)
        _normalise_placement(fields)
        errors = [self._field_error(code, name) for name, value in fields.items() for code in list_text_errors(value)]
        for name in ("action", "kind"):
            fields[name] = fields.get(name, "").lower()
        fields["action"] = fields["action"] or "put"
        if not fields["kind"]:
            del fields["kind"]
        if "organisation_id" in fields:
            fields["organisation_id"] = restore_whole_number(fields["organisation_id"])
        errors += self._validate_values(fields)
        errors += self._normalise_dates(fields)
        required = REQUIRED_FIELDS if fields["action"] == "put" else REQUIRED_FIELDS[:1]
        errors += [self._field_error(LmsCode.L101, name) for name in required if name not in fields]
        if fields["action"] == "put" and "first_name" not in fields:
            errors.append(self._field_error(RecordCode.R114, "first_name"))
        errors += [
            self._field_error(LmsCode.L303, name) for name in _NAME_FIELDS if _GARBLED_NAME.search(values.get(name, ""))
        ]
        return fields, errors

    def _validate_values(self, fields: dict[str, str]) -> list[FieldError]:
        """Validate the fields that have a fixed set of values or a format."""
        errors = []
        if fields["action"] not in ACTIONS:
            errors.append(self._field_error(RecordCode.R104, "action"))
        if fields.get("kind", "other") not in KINDS:
            errors.append(self._field_error(RecordCode.R104, "kind"))
        if "email" in fields and not is_email_address(fields["email"]):
            del fields["email"]
            errors.append(self._field_error(RecordCode.R112, "email"))
        if "reference" in fields and not _REFERENCE.fullmatch(fields["reference"]):
            errors.append(self._field_error(RecordCode.R107, "reference"))
        return errors

    def _normalise_dates(self, fields: dict[str, str]) -> list[FieldError]:
        """Convert dates to ISO format and validate them."""
        errors = []
        for name in self._profile.subject.times:
            if name in fields:
                iso = self._times[name][fields[name]]
                if not iso:
                    errors.append(self._field_error(LmsCode.L103, name))
                elif name != "end" and not _YEAR_RANGE[0] <= iso < self._first_implausible_year:
                    errors.append(self._field_error(LmsCode.L110, name))
                fields[name] = iso or fields[name]
        if not errors and fields.get("end", "9") < fields.get("start", ""):
            errors.append(
                FieldError(
                    LmsCode.L103, self._header("end"), f"{self._header('end')}: the end date is before the start date"
                )
            )
        if not errors and {"start", "end"} <= fields.keys() and has_mistyped_year(fields["start"], fields["end"]):
            errors.append(self._field_error(LmsCode.L110, "end"))
        if not errors and fields.get("date_of_birth", "") >= fields.get("start", "9"):
            errors.append(self._field_error(LmsCode.L110, "date_of_birth"))
        return errors

    def _header(self, name: str) -> str:
        return self._headers.get(name) or name

    def _field_error(self, code: Code, name: str) -> FieldError:
        return FieldError(code, self._header(name), f"{self._header(name)}: {code.meaning}")


def _normalise_placement(fields: dict[str, str]) -> None:
    """Restore the employer's VPD and employee number.

    A wrong value is no error here: the person still needs an account, and ``people`` reports the missing link.
    """
    if vpd := _restore_number(restore_whole_number(fields.get("employer_vpd", ""))):
        fields["employer_vpd"] = vpd.lstrip("0").zfill(_VPD_DIGITS) if vpd.isdecimal() else vpd
    if number := fields.get("employee_number"):
        fields["employee_number"] = _restore_number(_ASSIGNMENT_SUFFIX.sub("", number))


def _restore_number(text: str) -> str:
    """Undo a spreadsheet's formatting of a whole number, unless digits were lost (``1.23E+07``)."""
    text = normalize("NFKC", text).removeprefix("'")
    if match := _GROUPED_DIGITS.fullmatch(text):
        return "".join(filter(str.isdecimal, match[1]))
    if (match := _SCIENTIFIC.fullmatch(text)) and len(match[2]) == int(match[3]):
        return match[1] + match[2]
    return restore_whole_number(text)
