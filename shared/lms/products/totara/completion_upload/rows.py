"""Validates, selects and writes the rows of Totara's completion upload.

The upload rejects a whole file for one row of the wrong width, reads an impossible due date as another day, and
certifies on future dates. If a file has two dates for one person and certification, it can lose other people's
completions. So every value is validated first, and a file has one row per person and certification.
"""

import csv
import hashlib
import io
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date
from typing import Final

from shared.lms.products.totara.rules import TOO_LONG, is_iso_date, validate_text
from shared.lms.products.totara.settings import CompletionUploadSettings
from shared.lms.writer_port import Certification, Evidence

COLUMNS: Final = ("username", "certificationshortname", "certificationidnumber", "completiondate", "duedate")
"""The exact columns that the upload form requires."""

EVIDENCE_PREFIX: Final = "ESR-"
"""Prefix for evidence references. A certification idnumber with this prefix would let evidence certify people."""

_MAX_USERNAME_LENGTH: Final = 100
_MAX_SHORTNAME_LENGTH: Final = 255
_MAX_IDNUMBER_LENGTH: Final = 100
_FIRST_YEAR: Final = 1970
"""Totara stores dates as Unix timestamps and treats zero as no date."""

_STRFTIME: Final = {
    "Y-m-d": "%Y-%m-%d",
    "Y/m/d": "%Y/%m/%d",
    "d/m/Y": "%d/%m/%Y",
    "d-m-Y": "%d-%m-%Y",
    "d.m.Y": "%d.%m.%Y",
    "m/d/Y": "%m/%d/%Y",
}


@dataclass(frozen=True, slots=True)
class UploadRow:
    """One row. A file holds one row per ``group``; rows with the same ``digest`` are duplicates."""

    cells: tuple[str, ...]
    group: str
    day: str
    digest: str


def completion_row(
    completion: Certification, username: str, today: date, settings: CompletionUploadSettings
) -> UploadRow | str:
    """Return a completion's row, or the error code that prevents sending it.

    Only the certification's idnumber is sent: if one of two names is wrong, nothing matches. ``username`` must be
    exactly as stored in the LMS. Whether the date gives a valid certification period is not checked here:
    ``services/competency`` has already decided that.
    """
    certification = completion.certification.strip()
    error = (
        _username_error(username)
        or _text_error(certification, _MAX_IDNUMBER_LENGTH, "certification-missing")
        or _date_error(completion.completed_on, today)
        or ("due-date-invalid" if completion.due_on and not _is_storable_date(completion.due_on) else "")
    )
    cells = (username, "", certification)
    return error or _build_row(
        cells, completion.completed_on, completion.due_on, f"{username}\x1f{certification}", settings
    )


def evidence_row(evidence: Evidence, username: str, today: date, settings: CompletionUploadSettings) -> UploadRow | str:
    """Return an evidence item's row, or the error code that prevents sending it.

    It has a short name, which becomes the item's name, and an idnumber that no certification has. It is therefore
    always evidence, even if a certification has that short name. An idnumber used with two short names fails.
    """
    idnumber = f"{EVIDENCE_PREFIX}{evidence.reference.strip()}"
    name = evidence.name.strip()
    error = (
        _username_error(username)
        or ("" if evidence.reference.strip() else "reference-missing")
        or _text_error(idnumber, _MAX_IDNUMBER_LENGTH, "reference-missing")
        or _text_error(name, _MAX_SHORTNAME_LENGTH, "name-blank")
        or _date_error(evidence.completed_on, today)
    )
    corrected_day = [evidence.completed_on] if evidence.replaces else []
    digest = compute_digest(evidence.idnumber, evidence.reference, *corrected_day)
    return error or _build_row((username, name, idnumber), evidence.completed_on, "", idnumber, settings, digest)


def select_rows(rows: Iterable[UploadRow], limit: int) -> list[UploadRow]:
    """Select the next file's rows: the oldest of each group, up to ``limit``.

    The oldest goes first because each later completion is calculated from the previous one's result.
    """
    oldest: dict[str, UploadRow] = {}
    for row in rows:
        current = oldest.get(row.group)
        if current is None or row.day < current.day:
            oldest[row.group] = row
    return list(oldest.values())[:limit]


def render_csv(rows: Iterable[UploadRow], settings: CompletionUploadSettings) -> bytes:
    """Return the file."""
    text = io.StringIO(newline="")
    writer = csv.writer(text, delimiter=settings.delimiter)
    writer.writerow(COLUMNS)
    writer.writerows(row.cells for row in rows)
    return text.getvalue().encode(settings.encoding)


def _build_row(
    names: tuple[str, str, str],
    day: str,
    due: str,
    group: str,
    settings: CompletionUploadSettings,
    digest: str = "",
) -> UploadRow | str:
    cells = (*names, _format_date(day, settings), _format_date(due, settings))
    try:
        "".join(cells).encode(settings.encoding)
    except UnicodeEncodeError:
        return "encoding"
    return UploadRow(cells, group, day, digest or compute_digest(*names, day))


def _username_error(username: str) -> str:
    if username != username.lower():
        return "username-invalid"  # Totara stores usernames in lower case and compares them exactly
    return _text_error(username, _MAX_USERNAME_LENGTH, "username-invalid", "username-invalid")


def _text_error(value: str, limit: int, missing: str, unclean: str = "value-invalid") -> str:
    error = validate_text(value, limit, required=True)
    return {"": "", "missing": missing, "characters": unclean}.get(error, TOO_LONG)


def _date_error(day: str, today: date) -> str:
    if not _is_storable_date(day):
        return "date-invalid"
    return "date-in-future" if day > today.isoformat() else ""


def _is_storable_date(day: str) -> bool:
    return is_iso_date(day) and date.fromisoformat(day).year > _FIRST_YEAR


def _format_date(day: str, settings: CompletionUploadSettings) -> str:
    return date.fromisoformat(day).strftime(_STRFTIME[settings.date_format]) if day else ""


def compute_digest(*parts: str) -> str:
    """Return the digest that identifies these strings in the driver state."""
    return hashlib.sha256("\x1f".join(parts).encode()).hexdigest()[:32]
