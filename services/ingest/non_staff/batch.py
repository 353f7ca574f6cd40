"""Validates an HTTP batch of people who are not in ESR and converts it to a file. No I/O."""

from collections.abc import Mapping
from typing import Final

from services.ingest.lms.batch import Batch, BatchFault, check_date_order, parse_items, to_csv_bytes
from shared.codes import LmsCode
from shared.lms.files import NonStaffRowParser, non_staff_profile
from shared.lms.files.non_staff import list_absent_fields
from shared.lms.files.subjects import ABSENT_COLUMNS

COLUMNS: Final = {field.header: field.name for field in non_staff_profile().fields if field.name != ABSENT_COLUMNS}
"""Maps the field names used in files and requests to internal names."""

_FILE_COLUMNS: Final = COLUMNS | {ABSENT_COLUMNS: ABSENT_COLUMNS}

_MAX_FIELD_NAME_CHARS: Final = 64


def read_people(body: bytes) -> Batch | list[BatchFault]:
    """Parse a request body into a batch, or return all of its errors. Raises BatchTooLargeError.

    A period repeated with the same details counts once. Keys other than ``people`` are ignored.
    """
    items = parse_items(body, "people")
    if items is None:
        text = "the request must be a JSON object with a 'people' list of 1 to 5000 people"
        return [BatchFault(None, "people", LmsCode.L005, text)]
    parser, faults = NonStaffRowParser(non_staff_profile()), check_date_order(items, non_staff_profile())
    seen: dict[tuple[str, str], tuple[int, dict[str, str]]] = {}
    first_items: dict[str, tuple[int, str]] = {}
    for index, item in enumerate(items):
        fields, errors = _read_item(parser, index, item)
        faults += errors
        reference = fields.get("reference", "")
        first, first_fields = seen.setdefault((reference, fields.get("start", "")), (index, fields))
        first_of_person, action = first_items.setdefault(reference, (index, fields.get("action", "")))
        if reference and (first_fields != fields or action != fields["action"]):
            first = first if first_fields != fields else first_of_person
            text = f"reference: {LmsCode.L106.meaning}; see also item {first}"
            faults.append(BatchFault(index, "reference", LmsCode.L106, text))
    if faults:
        return faults
    rows = [{header: fields.get(name, "") for header, name in _FILE_COLUMNS.items()} for _, fields in seen.values()]
    return Batch(len(seen), to_csv_bytes(tuple(_FILE_COLUMNS), rows))


def _read_item(parser: NonStaffRowParser, index: int, item: object) -> tuple[dict[str, str], list[BatchFault]]:
    if not isinstance(item, Mapping):
        return {}, [BatchFault(index, "", LmsCode.L105, "a person must be an object with string values")]
    faults = [
        BatchFault(index, name[:_MAX_FIELD_NAME_CHARS], LmsCode.L105, "this field is unknown or is not a string")
        for name, value in item.items()
        if value is not None and (name not in COLUMNS or not isinstance(value, str))
    ]
    values = {COLUMNS[name]: value for name, value in item.items() if name in COLUMNS and isinstance(value, str)}
    fields, errors = parser.parse({"employer_vpd": ""} | values)
    fields[ABSENT_COLUMNS] = list_absent_fields(non_staff_profile(), item)
    reported = {fault.field for fault in faults}
    faults += [
        BatchFault(index, error.field, error.code, error.text)
        for error in errors
        if error.field not in reported and not error.warning
    ]
    return fields, faults
