"""Parses and validates the rows of a trust's list of people who are not in ESR."""

import re
from collections.abc import Mapping
from typing import Final

from shared.codes import Code, LmsCode
from shared.esr.faults import RecordCode
from shared.lms.files.profile import LmsProfile
from shared.lms.files.times import times_of
from shared.lms.files.wrong import LONGEST_TEXT, Wrong
from shared.saved.addresses import is_address
from shared.saved.code_pages import is_garbled_name
from shared.saved.spoilt import SPOILT, restore_whole_number
from shared.saved.typed import plain

KINDS: Final = frozenset({"volunteer", "student", "bank", "honorary", "other"})
ACTIONS: Final = frozenset({"put", "remove"})

NEEDED: Final = ("reference", "kind", "last_name", "start")
"""Fields required to add a person. Removal needs only the reference."""

_NAMES: Final = ("first_name", "middle_names", "last_name")

_CENTURIES: Final = ("1900", "2100")
"""The range of years for birth and start dates, as strings. End dates are unbounded."""

_REFERENCE: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,39}")
"""The reference becomes part of the account's idnumber, so it allows only characters that every LMS accepts."""


class NonStaffReading:
    """Parses non-staff rows according to one profile."""

    def __init__(self, profile: LmsProfile) -> None:
        self._profile = profile
        self._times = times_of(profile)
        self._fixed = {field.name: field.fixed for field in profile.fields if field.fixed}
        self._headers = {field.name: field.header for field in profile.fields}

    def take(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[Wrong]]:
        """Return a row's fields and validation errors. Blank values count as missing.

        ``action`` is always set in the result. Dates are ISO.
        """
        fields = {name: text for name, value in values.items() if (text := plain(value.strip()))} | self._fixed
        wrong = [self._wrong(RecordCode.R106, name) for name, value in fields.items() if "\0" in value]
        wrong += [self._wrong(LmsCode.L104, name) for name, value in fields.items() if len(value) > LONGEST_TEXT]
        wrong += [self._wrong(LmsCode.L109, name) for name, value in fields.items() if SPOILT.fullmatch(value)]
        for name in ("action", "kind"):
            fields[name] = fields.get(name, "").lower()
        fields["action"] = fields["action"] or "put"
        if not fields["kind"]:
            del fields["kind"]
        if "organisation_id" in fields:
            fields["organisation_id"] = restore_whole_number(fields["organisation_id"])
        wrong += self._words(fields)
        wrong += self._days(fields)
        needed = NEEDED if fields["action"] == "put" else NEEDED[:1]
        wrong += [self._wrong(LmsCode.L101, name) for name in needed if name not in fields]
        if fields["action"] == "put" and "first_name" not in fields:
            wrong.append(self._wrong(RecordCode.R114, "first_name"))
        wrong += [self._wrong(LmsCode.L303, name) for name in _NAMES if is_garbled_name(fields.get(name, ""))]
        return fields, wrong

    def _words(self, fields: dict[str, str]) -> list[Wrong]:
        """Validate the fields that have a fixed set of values or a format."""
        wrong = []
        if fields["action"] not in ACTIONS:
            wrong.append(self._wrong(RecordCode.R104, "action"))
        if fields.get("kind", "other") not in KINDS:
            wrong.append(self._wrong(RecordCode.R104, "kind"))
        if "email" in fields and not is_address(fields["email"]):
            del fields["email"]
            wrong.append(self._wrong(RecordCode.R112, "email"))
        if "reference" in fields and not _REFERENCE.fullmatch(fields["reference"]):
            wrong.append(self._wrong(RecordCode.R107, "reference"))
        return wrong

    def _days(self, fields: dict[str, str]) -> list[Wrong]:
        """Convert dates to ISO format and validate them."""
        wrong = []
        for name in self._profile.subject.times:
            if name in fields:
                told = self._times[name][fields[name]]
                if not told:
                    wrong.append(self._wrong(LmsCode.L103, name))
                elif name != "end" and not _CENTURIES[0] <= told < _CENTURIES[1]:
                    wrong.append(self._wrong(LmsCode.L110, name))
                fields[name] = told or fields[name]
        if not wrong and fields.get("end", "9") < fields.get("start", ""):
            wrong.append(Wrong(LmsCode.L103, self._header("end"), f"{self._header('end')}: is before the start"))
        if not wrong and fields.get("date_of_birth", "") >= fields.get("start", "9"):
            wrong.append(self._wrong(LmsCode.L110, "date_of_birth"))
        return wrong

    def _header(self, name: str) -> str:
        return self._headers.get(name) or name

    def _wrong(self, code: Code, name: str) -> Wrong:
        return Wrong(code, self._header(name), f"{self._header(name)}: {code.meaning}")
