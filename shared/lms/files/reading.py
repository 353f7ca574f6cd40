"""Reads rows as completions with normalised field names and validation errors."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from pathlib import Path
from typing import Final

import msgspec

from shared.codes import LmsCode, MessageCode
from shared.esr.faults import Fault
from shared.formats.parsing.known_columns import open_table
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.lms.files.field_error import FieldError
from shared.lms.files.non_staff import NonStaffRowParser
from shared.lms.files.profile import LmsProfile
from shared.lms.files.subjects import GONE, HISTORY, REMOVED, STATUSES, SUBJECTS
from shared.lms.files.values import RowParser, derived_reference

__all__ = ["Completion", "RowParser", "create_row_parser", "derived_reference", "read_completions"]

_PERSON: Final = "user_idnumber"


class StatusRowParser(RowParser):
    """Parses rows of the bridge's own status files, which already use its status names."""

    def parse(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        """Return a row's fields and validation errors."""
        fields, errors = self._normalise(values)
        if fields.get("status") not in (*STATUSES, HISTORY, GONE, REMOVED):
            errors.append(self._field_error(LmsCode.L107, "status"))
        needs_date = fields.get("status") == REMOVED
        mandatory = (*self._profile.subject.mandatory, *(("completed_at",) if needs_date else ()))
        return fields, errors + [self._field_error(LmsCode.L101, name) for name in mandatory if name not in fields]


class CertificationRowParser(RowParser):
    """Parses the rows of a certification report.

    Totara keeps dates only for people who are certified, before or during the renewal window. Its status column shows
    whether recertification has begun; another column shows whether it is due.
    """

    def parse(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        """Return a row's fields and validation errors. Blank values count as missing.

        ``status`` is missing if the report omits it and there is no completion to infer it from.
        """
        fields, errors = self._normalise(values)
        self._normalise_status(fields, errors)
        needs_date = fields.get("status") in ("certified", "window-open", HISTORY)
        mandatory = (*self._profile.subject.mandatory, *(("completed_at",) if needs_date else ()))
        errors += [self._field_error(LmsCode.L101, name) for name in mandatory if name not in fields]
        return fields, errors

    def _normalise_status(self, fields: dict[str, str], errors: list[FieldError]) -> None:
        """Map the status to the bridge's names. The renewal column takes precedence."""
        renewal = self._profile.statuses.get(fields.pop("renewal", "").casefold())
        raw_status = fields.get("status", "")
        if "status" in self._fixed:
            return
        status = self._profile.statuses.get(raw_status.casefold(), "")
        if raw_status and not status:
            errors.append(self._field_error(LmsCode.L107, "status"))
            return
        if renewal in ("window-open", "expired"):
            status = renewal
        elif "completed_at" in fields and status in ("", "assigned"):
            status = "window-open" if status else "certified"  # completed before and assigned again means recertifying
        if status:
            fields["status"] = status


class Completion(msgspec.Struct, frozen=True):
    """One parsed row. It begins at ``line``; reading can resume from ``last_line`` and ``offset``.

    ``fields`` holds the non-blank values, normalised; an invalid value stays as written. ``ignored`` means that the row
    is not a completion; an ignored report row still has its fields.
    """

    line: int
    last_line: int
    offset: int
    position: int
    fields: dict[str, str]
    faults: tuple[Fault, ...]
    ignored: bool = False


def create_row_parser(profile: LmsProfile, vpd: str, today: date | None = None) -> "RowParser | NonStaffRowParser":
    """Return the row parser for a profile's subject."""
    if profile.subject == SUBJECTS["certifications"]:
        return CertificationRowParser(profile, vpd, today)
    if profile.subject == SUBJECTS["standings"]:
        return StatusRowParser(profile, vpd, today)
    return (
        RowParser(profile, vpd, today)
        if profile.subject == SUBJECTS["completions"]
        else NonStaffRowParser(profile, today)
    )


def read_completions(
    path: Path,
    profile: LmsProfile,
    vpd: str = "",
    *,
    offset: int = 0,
    line: int = 0,
    position: int = 0,
    today: date | None = None,
) -> Iterator[Completion]:
    """Yield the rows of a structurally valid file, optionally resuming after an earlier row.

    ``position`` counts completions from 1. Raises UnreadableFileError if the structure is invalid after all; OSError
    propagates.
    """
    with path.open("rb") as file:
        table = open_table(file, profile.headings, profile)
        if any(field.may_be_number and table.uses_alias(field.header) for field in profile.fields):
            profile = replace(profile, person="employee_number")
        parser = create_row_parser(profile, vpd, today)
        column_indexes = [
            (field.name, table.columns[field.header]) for field in profile.fields if field.header in table.columns
        ]
        for number, row in enumerate(table.rows(offset, line), start=position + 1):
            if len(row.cells) != table.width:
                raise UnreadableFileError(LmsCode.L003, row.line)
            yield _parse_row(parser, profile, column_indexes, row, number)


def _parse_row(
    parser: RowParser | NonStaffRowParser,
    profile: LmsProfile,
    column_indexes: list[tuple[str, int]],
    row: Row,
    position: int,
) -> Completion:
    values = {name: row.cells[index] for name, index in column_indexes}
    if profile.ignore_rows_without and not all(values.get(name, "").strip() for name in profile.ignore_rows_without):
        return Completion(row.line, row.last_line, row.offset, position, {}, (), ignored=True)
    try:
        fields, errors = parser.parse(values)
    except Exception as error:  # noqa: BLE001 - earlier rows are already published, so fail only this row
        text = f"{MessageCode.UNEXPECTED.meaning} ({type(error).__name__})"
        fault = Fault(MessageCode.UNEXPECTED, row.line, None, text)
        raw_fields = {name: value for name, value in values.items() if value}
        return Completion(row.line, row.last_line, row.offset, position, raw_fields, (fault,))
    if errors and profile.subject is not SUBJECTS["standings"] and _lacks_number(values, errors):
        if profile.ignores_unnumbered:
            return Completion(row.line, row.last_line, row.offset, position, {}, (), ignored=True)
        others = [field_error for field_error in errors if field_error.field != _PERSON]
        errors = [FieldError(LmsCode.L113, _PERSON, LmsCode.L113.meaning), *others]
    faults = (
        tuple([Fault(field_error.code, row.line, field_error.field, field_error.text) for field_error in errors])
        if errors
        else ()
    )
    is_sound = all(fault.warning for fault in faults)
    ignored = "status" not in fields and is_sound and profile.subject.record == "certification"
    return Completion(row.line, row.last_line, row.offset, position, fields, faults, ignored=ignored)


def _lacks_number(values: Mapping[str, str], errors: Sequence[FieldError]) -> bool:
    """Whether the person is blank or a word such as "Student". A value with a digit may be a mistyped number."""
    codes = {field_error.code for field_error in errors if field_error.field == _PERSON}
    is_damaged = LmsCode.L109 in codes
    return bool(codes) and not is_damaged and not any(digit in values.get(_PERSON, "") for digit in "123456789")
