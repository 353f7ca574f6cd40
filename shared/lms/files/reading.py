"""Reads rows as completions with normalised field names and validation errors."""

from collections.abc import Iterator
from datetime import date
from pathlib import Path

import msgspec

from shared.codes import LmsCode, MessageCode
from shared.esr.faults import Fault
from shared.lms.files.certifications import CertificationReading, StandingReading
from shared.lms.files.non_staff import NonStaffReading
from shared.lms.files.profile import LmsProfile
from shared.lms.files.subjects import SUBJECTS
from shared.lms.files.values import Reading, derived_reference
from shared.saved.rows import Row, UnreadableFileError
from shared.saved.tables import open_table

__all__ = ["Completion", "Reading", "derived_reference", "read_completions", "reading_of"]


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


def reading_of(profile: LmsProfile, vpd: str, today: date | None = None) -> "Reading | NonStaffReading":
    """Return the row parser for a profile's subject."""
    if profile.subject == SUBJECTS["certifications"]:
        return CertificationReading(profile, vpd, today)
    if profile.subject == SUBJECTS["standings"]:
        return StandingReading(profile, vpd, today)
    return Reading(profile, vpd, today) if profile.subject == SUBJECTS["completions"] else NonStaffReading(profile)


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
    reading = reading_of(profile, vpd, today)
    with path.open("rb") as file:
        table = open_table(file, profile.headings, profile)
        picks = [(field.name, table.columns[field.header]) for field in profile.fields if field.header in table.columns]
        for number, row in enumerate(table.rows(offset, line), start=position + 1):
            if len(row.cells) != table.width:
                raise UnreadableFileError(LmsCode.L003, row.line)
            yield _completion(reading, profile, picks, row, number)


def _completion(
    reading: Reading | NonStaffReading, profile: LmsProfile, picks: list[tuple[str, int]], row: Row, position: int
) -> Completion:
    values = {name: row.cells[index] for name, index in picks}
    without = profile.ignore_rows_without
    if without and not values.get(without, "").strip():
        return Completion(row.line, row.last_line, row.offset, position, {}, (), ignored=True)
    try:
        fields, wrong = reading.take(values)
    except Exception as error:  # noqa: BLE001 - earlier rows are on their way, so only this one may fail
        text = f"{MessageCode.UNEXPECTED.meaning} ({type(error).__name__})"
        fault = Fault(MessageCode.UNEXPECTED, row.line, None, text)
        written = {name: value for name, value in values.items() if value}
        return Completion(row.line, row.last_line, row.offset, position, written, (fault,))
    faults = tuple([Fault(one.code, row.line, one.field, one.text) for one in wrong]) if wrong else ()
    ignored = "status" not in fields and not faults and profile.subject.record == "certification"
    return Completion(row.line, row.last_line, row.offset, position, fields, faults, ignored=ignored)
