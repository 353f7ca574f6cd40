"""Parses a completion file (CMP) and builds its confirmation (CMC) for the simulated ESR."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from sandbox.esr.file_log import FileLog, StoredResult
from sandbox.esr.format import (
    INTERFACE_VERSION,
    LAYOUTS,
    NEVER,
    FileName,
    format_record,
    is_timestamp,
    parse_name,
    split_lines,
    split_record,
)
from sandbox.esr.ledger import Ledger
from sandbox.esr.record_validation import RecordLoader, RecordResult
from shared.errors import FileRefusedError

NEXT_SEQUENCE_KEY: Final = "next CMP"


@dataclass(frozen=True, slots=True)
class ConfirmationLine:
    """The result of one record, with the fields that the confirmation echoes."""

    position: int
    kind: str
    reference: str
    verdict: RecordResult

    def to_stored_result(self, confirmation: str) -> StoredResult:
        """Return the result in the form that the file log stores."""
        result = self.verdict
        return StoredResult(
            confirmation, self.position, self.reference, result.status, result.code, result.person_id, result.element_id
        )

    def format_cfd(self) -> str:
        """Format the CFD record. Only a loaded record has an ESR id."""
        result = self.verdict
        return format_record(
            "CFD",
            {
                "record_position": str(self.position),
                "confirmed_record_type": self.kind,
                "echoed_reference": self.reference,
                "load_status": result.status,
                "message_type": result.kind,
                "message_code": result.code,
                "message_text": result.text,
                "person_id": result.person_id,
                "esr_record_id": result.element_id,
            },
        )


def check_repeat(name: str, mail: FileLog) -> None:
    """Raise FileRefusedError if a file of this name was confirmed before, whatever its content."""
    if mail.is_name_known(name):
        raise FileRefusedError("F007", "File already loaded; ignored")


def parse_completion_file(name: str, content: bytes, vpd: str, ledger: Ledger) -> list[list[str]]:
    """Return the fields of each record of a completion file. Raises FileRefusedError for a format error.

    The sequence starts at 1. A refused file consumes its number, and after a gap the sequence continues from the number
    received. The records of a refused or missing file must be sent again in a new file.
    """
    parts = parse_name(name)
    if parts is None or parts.kind != "CMP":
        raise FileRefusedError("F001", "File name does not follow the profile")
    if parts.vpd != vpd:
        raise FileRefusedError("F004", f"VPD {parts.vpd} is not configured for this connection")
    _check_sequence(parts, ledger)
    lines = [split_record(text) for text in split_lines(content)]
    _check_header(lines[:1], name, vpd)
    records = lines[1:-1]
    if len(lines) < 2 or lines[-1] != ["TRL", str(len(records))]:
        raise _trailer_error(lines[1:])
    for position, fields in enumerate(records, start=1):
        expected = len(LAYOUTS.get(fields[0], fields[1:])) + 1
        if len(fields) != expected:
            text = f"Line {position + 1}: {fields[0]} has {len(fields)} columns, {expected} expected"
            raise FileRefusedError("F010", text)
    return records


def _check_sequence(parts: FileName, ledger: Ledger) -> None:
    expected = int(ledger.get_setting(NEXT_SEQUENCE_KEY) or 1)
    ledger.set_setting(NEXT_SEQUENCE_KEY, str(max(expected, parts.sequence + 1)))
    if parts.sequence != expected:
        raise FileRefusedError("F006", f"Sequence gap: expected {expected}, received {parts.sequence}; file held")


def _check_header(first: list[list[str]], name: str, vpd: str) -> None:
    header = first[0] if first else []
    # A sender's first file has the null timestamp as its previous run, like a full file.
    times = [*header[2:3], *header[5:6], *(previous_run for previous_run in header[4:5] if previous_run != NEVER)]
    if len(header) != 7 or header[0] != "HDR" or not all(map(is_timestamp, times)):
        raise FileRefusedError("F002", "Header missing or has the wrong number of columns")
    if header[1].upper() != name.upper():
        raise FileRefusedError("F003", "File name in the header differs from the file's name")
    if header[3] != vpd:
        raise FileRefusedError("F004", f"VPD {header[3]} is not configured for this connection")
    if header[6] != INTERFACE_VERSION:
        raise FileRefusedError("F009", f"Interface version {header[6]} not supported")


def _trailer_error(after_header: list[list[str]]) -> FileRefusedError:
    records = [fields for fields in after_header if fields[0] != "TRL"]
    trailers = [fields for fields in after_header if fields[0] == "TRL"]
    stated = trailers[0][1] if trailers and len(trailers[0]) == 2 else "none"
    return FileRefusedError("F005", f"Trailer missing or count {stated} differs from {len(records)} records")


def load_records(records: list[list[str]], ledger: Ledger, vpd: str, now: datetime) -> list[ConfirmationLine]:
    """Load every record of a valid file and return the results in file order."""
    loader = RecordLoader(ledger, vpd, now)
    return [
        ConfirmationLine(position, fields[0], fields[1] if len(fields) > 1 else "", loader.load_record(fields))
        for position, fields in enumerate(records, start=1)
    ]


def format_summary(name: str, lines: list[ConfirmationLine]) -> str:
    """Format the CFH record of a processed file, with the totals of its records."""
    failed = sum(entry.verdict.status == "FAIL" for entry in lines)
    warned = sum(entry.verdict.status == "SUCCESS" and entry.verdict.kind == "WARNING" for entry in lines)
    values = {
        "confirmed_file": name,
        "file_status": "PARTIAL" if failed else "SUCCESS",
        "records_read": str(len(lines)),
        "records_success": str(len(lines) - failed),
        "records_warning": str(warned),
        "records_failed": str(failed),
    }
    if failed:
        text = f"{failed} of {len(lines)} records {'was' if failed == 1 else 'were'} not loaded"
        values |= {"message_type": "WARNING", "message_code": "F000", "message_text": text}
    return format_record("CFH", values)


def format_refusal(name: str, refusal: FileRefusedError) -> str:
    """Format the CFH record of a file that was refused as a whole."""
    repeat = refusal.file_code == "F007"
    return format_record(
        "CFH",
        {
            "confirmed_file": name,
            "file_status": "DUPLICATE" if repeat else "FAIL",
            "records_read": "0",
            "records_success": "0",
            "records_warning": "0",
            "records_failed": "0",
            "message_type": "WARNING" if repeat else "ERROR",
            "message_code": refusal.file_code,
            "message_text": refusal.sentence,
        },
    )
