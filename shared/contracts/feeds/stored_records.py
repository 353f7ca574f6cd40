"""The route by which ``ingest`` asks a service what it has stored from ESR's feed, to compare it with the archive."""

from typing import Any, Final

from shared.contracts.base import TRUST, Cursor, Identifier, RequestModel, ResponseModel
from shared.contracts.operation import Operation

DEFINITION_STATES: Final = "competence_state"
"""The entity under which ``competency`` lists each name and period that a competence has had, with its file."""


class StoredRecordQuery(RequestModel):
    """Selects a page of one kind of record."""

    entity: Identifier
    after: Cursor = ""


class StoredRecord(ResponseModel):
    """One date slice of a record with the line that it came from. A deletion has no ``data``."""

    key: str
    slice: str
    file: str
    file_no: int
    line: int
    data: dict[str, Any] | None


class StoredRecords(ResponseModel):
    """A page of records. ``next`` is null on the last page."""

    records: list[StoredRecord]
    next: str | None


LIST_STORED_RECORDS: Final = Operation("", "POST", f"{TRUST}/stored-records", StoredRecordQuery, StoredRecords)
