"""Validates a batch of completions received over HTTP and converts it to a file. No I/O."""

import csv
import hashlib
import io
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any, Final

import msgspec

from services.ingest.domain import HTTP_BATCH_PREFIX
from services.ingest.lms.neighbours import is_neighbours_account
from shared.codes import LmsCode
from shared.common.number_references import make_reference
from shared.contracts.feeds.ingest import MAX_BATCH_RECORDS
from shared.formats.parsing.dates import MonthFirstDetector
from shared.formats.parsing.text import decode_text
from shared.lms.files import FIELDS, WITHDRAWN, LmsProfile, RowParser, native_profile

_MAX_FIELD_NAME_CHARS: Final = 64
_MAX_REFERENCE_CHARS: Final = 255
_FIELD_NAMES: Final = frozenset({*FIELDS, WITHDRAWN, "person_id", "employee_number"})


class BatchFault(msgspec.Struct, frozen=True):
    """A validation error. ``index`` is zero-based, or None for the whole batch. ``text`` contains no values."""

    index: int | None
    field: str
    code: str
    text: str


class BatchTooLargeError(ValueError):
    """Raised when a batch exceeds the maximum number of completions per request."""


@dataclass(frozen=True, slots=True)
class Batch:
    """A valid batch. ``content`` is its file in the bridge's format; equal completions give equal bytes."""

    records: int
    content: bytes

    @property
    def sha256(self) -> str:
        """Checksum of the file."""
        return hashlib.sha256(self.content).hexdigest()

    @property
    def receipt(self) -> str:
        """The ID by which the sender queries the outcome. Equal batches have the same receipt."""
        return self.sha256[:32]

    @property
    def name(self) -> str:
        """The file's name."""
        return file_name(self.receipt)


def file_name(receipt: str) -> str:
    """Return the file name for a receipt; see ``file_names.COMPLETIONS_NAME``."""
    return f"{HTTP_BATCH_PREFIX}{receipt}.csv"


def read_batch(
    vpd: str, body: bytes, today: date | None = None, neighbours: Container[str] = ()
) -> Batch | list[BatchFault]:
    """Parse a request body into a batch, or return all of its errors. Raises BatchTooLargeError.

    A duplicate completion counts once. Keys other than ``completions`` are ignored, because a webhook's envelope may
    add some. An item of a trust in ``neighbours`` is not validated, and is ignored when the file is read.
    """
    items = parse_items(body, "completions")
    if items is None:
        return [BatchFault(None, "completions", LmsCode.L005, LmsCode.L005.meaning)]
    parser = RowParser(native_profile(), vpd, today)
    faults = check_date_order(items, native_profile())
    rows: dict[int, dict[str, str]] = {}
    first_by_reference: dict[str, int] = {}
    for index, item in enumerate(items):
        placeholder = _build_placeholder(item, neighbours)
        if placeholder:
            rows[index] = placeholder
            continue
        fields, errors = _read_item(parser, vpd, index, item)
        faults += errors
        first = first_by_reference.setdefault(fields.get("reference", ""), index)
        if first == index:
            rows[index] = fields
        elif "reference" in fields and rows[first] != fields:
            text = f"reference: {LmsCode.L106.meaning}; see also item {first}"
            faults.append(BatchFault(index, "reference", LmsCode.L106, text))
    if faults:
        return faults
    return Batch(len(rows), _completions_csv(list(rows.values())))


def _build_placeholder(item: object, neighbours: Container[str]) -> dict[str, str] | None:
    """Return the row that stands for another trust's item: enough to count it and to list it in the receipt."""
    if not isinstance(item, Mapping) or item.get("person_id"):
        return None
    idnumber, reference = item.get("user_idnumber"), item.get("reference")
    if not isinstance(idnumber, str) or not is_neighbours_account(idnumber.strip(), neighbours):
        return None
    is_storable = isinstance(reference, str) and reference.isprintable() and len(reference) <= _MAX_REFERENCE_CHARS
    vpd = idnumber.strip().partition("-")[0]
    return {"reference": str(reference).strip() if is_storable else "", "user_idnumber": f"{vpd}-ignored"}


def check_date_order(items: Sequence[object], profile: LmsProfile) -> list[BatchFault]:
    """Report L009 if a batch uses month-first dates, so that the sender corrects all of its dates."""
    order = MonthFirstDetector[tuple[int, str]]()
    headers = [field.header for field in profile.fields if field.name in profile.subject.times]
    for index, item in enumerate(items):
        for header in headers:
            if isinstance(item, Mapping) and isinstance(value := item.get(header), str):
                order.add(value, (index, header))
    if order.location is None:
        return []
    index, header = order.location
    return [BatchFault(index, header, LmsCode.L009, f"{header}: {LmsCode.L009.meaning}")]


def _completions_csv(items: Sequence[Mapping[str, str]]) -> bytes:
    """Return completions as CSV. An unused withdrawn column is left out, and stored receipts depend on that."""
    has_withdrawals = any(WITHDRAWN in fields for fields in items)
    return to_csv_bytes((*FIELDS, WITHDRAWN) if has_withdrawals else FIELDS, items)


def parse_items(body: bytes, name: str) -> list[Any] | None:
    """Return the list called ``name`` in a JSON object, or None. Raises BatchTooLargeError."""
    try:
        document = msgspec.json.decode(decode_text(body))
    except (ValueError, RecursionError):
        return None
    items = document.get(name) if isinstance(document, dict) else None
    if not isinstance(items, list) or not items:
        return None
    if len(items) > MAX_BATCH_RECORDS:
        raise BatchTooLargeError(f"a request must contain no more than {MAX_BATCH_RECORDS} {name}")
    return items


def _read_item(parser: RowParser, vpd: str, index: int, item: object) -> tuple[dict[str, str], list[BatchFault]]:
    if not isinstance(item, Mapping):
        return {}, [BatchFault(index, "", LmsCode.L105, "a completion must be an object with string values")]
    faults = [
        BatchFault(index, name[:_MAX_FIELD_NAME_CHARS], LmsCode.L105, "this field is unknown or is not a string")
        for name, value in item.items()
        if value is not None and (name not in _FIELD_NAMES or not isinstance(value, str))
    ]
    values = {name: value for name, value in item.items() if name in _FIELD_NAMES and isinstance(value, str)}
    faults += _name_person(values, vpd, index)
    fields, errors = parser.parse(values)
    reported = {"user_idnumber" if fault.field in ("person_id", "employee_number") else fault.field for fault in faults}
    faults += [
        BatchFault(index, error.field, error.code, error.text)
        for error in errors
        if error.field not in reported and not error.warning
    ]
    return fields, faults


def _name_person(values: dict[str, str], vpd: str, index: int) -> list[BatchFault]:
    """Replace an item's person ID or employee number by ``user_idnumber``."""
    person_id = values.pop("person_id", "").strip()
    number = values.pop("employee_number", "").strip()
    idnumber = values.get("user_idnumber", "").strip()
    if person_id and idnumber:
        return [BatchFault(index, "person_id", LmsCode.L105, "provide user_idnumber or person_id, not both")]
    if number and (person_id or idnumber):
        return [BatchFault(index, "employee_number", LmsCode.L105, "provide employee_number or an ID, not both")]
    reference = make_reference(number)
    if number and not reference:
        return [BatchFault(index, "employee_number", LmsCode.L111, LmsCode.L111.meaning)]
    if person_id or reference:
        values["user_idnumber"] = f"{vpd}-{person_id or reference}"
    return []


def to_csv_bytes(columns: Sequence[str], items: Iterable[Mapping[str, str]]) -> bytes:
    """Return rows as CSV in the bridge's format. Equal rows always give equal bytes."""
    content = io.BytesIO()  # StringIO would take four bytes a character
    text = io.TextIOWrapper(content, "utf-8", newline="", write_through=True)
    rows = csv.writer(text)
    rows.writerow(columns)
    rows.writerows([fields.get(name, "") for name in columns] for fields in items)
    return content.getvalue()
