"""Parses the values in a completion file's rows: text, person IDs and dates."""

import hashlib
import re
from collections.abc import Mapping
from datetime import date
from typing import Final

from shared.codes import Code, LmsCode
from shared.common.number_references import make_reference
from shared.esr.faults import RecordCode
from shared.formats.parsing.cell_errors import restore_whole_number
from shared.formats.parsing.unicode import normalise_typography
from shared.lms.files.field_error import MAX_FIELD_LENGTH, FieldError, list_text_errors
from shared.lms.files.plausible import find_impossible_date, has_mistyped_year
from shared.lms.files.profile import LmsProfile
from shared.lms.files.subjects import MANDATORY, WITHDRAWN
from shared.lms.files.times import create_date_parsers

_WITHDRAWN_VALUES: Final = {"yes": "yes", "true": "yes", "1": "yes", "no": "", "false": "", "0": ""}
"""Accepted values of ``withdrawn``, in any case. The field is dropped if the completion is not withdrawn."""

_KEY: Final = re.compile(r"[0-9]{3,4}-(N-.+|[0-9]{4,})")
"""An account's key, which people without an employee number have. No assignment number has so long a suffix."""

_DISPENSABLE: Final = ("course_idnumber", "method", "window_opens_on")

_DERIVED_FROM: Final = ("user_idnumber", "certification_idnumber", "completed_at")


class RowParser:
    """Parses rows for one profile and trust. An empty ``vpd`` accepts any trust.

    Without ``today``, completions in the future pass; ``competency`` checks those again when it stores them.
    """

    def __init__(self, profile: LmsProfile, vpd: str, today: date | None = None) -> None:
        self._today = today
        self._profile = profile
        self._vpd = vpd
        self._fixed = {field.name: field.fixed for field in profile.fields if field.fixed}
        self._derives_reference = any(field.derived for field in profile.fields)
        self._times = create_date_parsers(profile)
        self._headers = {field.name: field.header for field in profile.fields}

    def parse(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        """Return a completion's fields and validation errors. Blank values count as missing."""
        fields, errors = self._normalise(values)
        if self._derives_reference:
            fields["reference"] = derived_reference(fields)
        errors += [self._field_error(LmsCode.L101, name) for name in MANDATORY if name not in fields]
        return fields, errors

    def _normalise(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        """Strip the values, and normalise the person ID and the dates."""
        fields: dict[str, str] = {}
        errors: list[FieldError] = []
        row = "".join(values.values())
        may_have_cell_error = "#" in row or "E+" in row or "Err:" in row
        needs_text_checks = len(row) > MAX_FIELD_LENGTH or may_have_cell_error or not row.isprintable()
        for name, value in values.items():
            if text := value.strip():
                fields[name] = text
                if needs_text_checks:
                    errors += [self._field_error(code, name) for code in list_text_errors(text)]
        if "method" in fields and not row.isascii():
            fields["method"] = normalise_typography(fields["method"])
        fields |= self._fixed
        self._normalise_person_id(fields, errors)
        for name, times in self._times.items():
            if name in fields:
                if normalised := times[fields[name]]:
                    fields[name] = normalised
                else:
                    errors.append(self._field_error(LmsCode.L103, name))
        if WITHDRAWN in fields:
            self._normalise_withdrawn(fields, errors)
        warnings = _leave_out_invalid(fields, errors) if errors else []
        # A completion with a wrong date can be withdrawn or removed, and an edit to one must not look like a removal.
        is_change = WITHDRAWN in fields or "replaces" in fields or fields.get("status") == "removed"
        if not errors and "completed_at" in fields and not is_change:
            errors += self._check_dates(fields)
        return fields, errors + warnings

    def _check_dates(self, fields: Mapping[str, str]) -> list[FieldError]:
        completed = date.fromisoformat(fields["completed_at"][:10])
        expires = date.fromisoformat(fields["expires_on"]) if "expires_on" in fields else None
        impossible = find_impossible_date(completed, expires, self._today)
        is_typed = self._profile.subject.record == "completion"  # a report's expiry follows from the LMS's period
        if not impossible and expires and is_typed and has_mistyped_year(fields["completed_at"], fields["expires_on"]):
            impossible = ("expires_on", "is more than 100 years after the completion date")
        return [self._field_error(LmsCode.L110, *impossible)] if impossible else []

    def _normalise_withdrawn(self, fields: dict[str, str], errors: list[FieldError]) -> None:
        raw_value = fields.pop(WITHDRAWN)
        normalised = _WITHDRAWN_VALUES.get(raw_value.casefold())
        if normalised is None:
            fields[WITHDRAWN] = raw_value
            errors.append(self._field_error(LmsCode.L108, WITHDRAWN))
        elif normalised:
            fields[WITHDRAWN] = normalised

    def _normalise_person_id(self, fields: dict[str, str], errors: list[FieldError]) -> None:
        """Normalise the person ID to ``<vpd>-<person id>``."""
        idnumber = fields.get("user_idnumber")
        if idnumber is None:
            return
        if self._profile.person == "person_id":
            idnumber = restore_whole_number(idnumber)
            fields["user_idnumber"] = f"{self._vpd}-{idnumber}" if self._vpd else idnumber
            return
        if self._profile.person == "employee_number" and not _KEY.fullmatch(idnumber):
            if reference := make_reference(idnumber):
                fields["user_idnumber"] = f"{self._vpd}-{reference}"
            else:
                errors.append(FieldError(LmsCode.L111, "user_idnumber", f"user_idnumber: {LmsCode.L111.meaning}"))
            return
        vpd, _, person_id = idnumber.partition("-")
        if not person_id or (vpd != self._vpd if self._vpd else not vpd):
            errors.append(self._field_error(LmsCode.L102, "user_idnumber"))

    def _field_error(self, code: Code, name: str, detail: str = "") -> FieldError:
        header = self._headers.get(name, "")
        shown = f"{name} (column '{header}')" if header not in ("", name) else name
        return FieldError(code, name, f"{shown}: {code.meaning}" + (f": it {detail}" if detail else ""))


def _leave_out_invalid(fields: dict[str, str], errors: list[FieldError]) -> list[FieldError]:
    """Remove the invalid values that a row can do without, and their errors. Return a warning for each."""
    dispensable = (*_DISPENSABLE, "expires_on") if fields.get(WITHDRAWN) == "yes" else _DISPENSABLE
    texts = {error.field: error.text for error in errors if error.field in dispensable}
    errors[:] = [error for error in errors if error.field not in texts]
    for name in texts:
        del fields[name]
    return [FieldError(RecordCode.R116, name, f"{text}. It was left out") for name, text in texts.items()]


def derived_reference(fields: Mapping[str, str]) -> str:
    """Derive a stable reference from the person, certification and time of a completion that has none."""
    identity = "|".join(fields.get(name, "") for name in _DERIVED_FROM)
    return f"D{hashlib.sha256(identity.encode()).hexdigest()[:31]}"
