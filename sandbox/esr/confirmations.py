"""Parses the confirmation (CTC) of a feed file that the simulated ESR sent.

The parser is strict and independent of the product's. A confirmation whose counts are inconsistent, or that refers to a
record not sent at that position, is rejected as a whole.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from sandbox.esr.format import (
    ENCODING,
    INTERFACE_VERSION,
    LAYOUTS,
    NEVER,
    FileName,
    is_timestamp,
    parse_name,
    split_record,
)

SentRecordLookup = Callable[[str], Sequence[tuple[str, str]] | None]
"""Returns the (record type, key) of each record in a feed file, or None if no file of that name was sent."""

_COUNTS: Final = ("records_read", "records_success", "records_warning", "records_failed")
_LEVELS: Final = ("", "INFO", "WARNING", "ERROR")
_MAX_CODE_LENGTH: Final = 10
_MAX_TEXT_LENGTH: Final = 200


class InvalidInboundFileError(ValueError):
    """A file from the bridge violates the format. The message contains only file names, counts and ids."""


@dataclass(frozen=True, slots=True)
class FileConfirmation:
    """The summary of one feed file in a confirmation."""

    confirmation: str
    file: str
    status: str
    records_read: int
    records_success: int
    records_warning: int
    records_failed: int


@dataclass(frozen=True, slots=True)
class RejectedRecord:
    """A record that was not loaded: its position in the feed file and the error code."""

    position: int
    code: str


def read_confirmation(
    name: str, content: bytes, vpd: str, sent: SentRecordLookup
) -> tuple[FileConfirmation, list[RejectedRecord]]:
    """Parse a confirmation into its summary and rejected records. Raises InvalidInboundFileError."""
    records = _parse_records(name, content, vpd)
    confirmed = _read_summary(name, records[0])
    sent_records = sent(confirmed.file)
    if sent_records is None:
        raise InvalidInboundFileError(f"confirms {confirmed.file}, which was never sent")
    if confirmed.status in ("SUCCESS", "PARTIAL") and confirmed.records_read != len(sent_records):
        raise InvalidInboundFileError(
            f"reports {confirmed.records_read} records read, but {len(sent_records)} were sent"
        )
    return confirmed, _read_details(confirmed, records[1:], sent_records)


def check_name(name: str, kind: str, vpd: str) -> FileName:
    """Parse a file name and check its spelling, kind and VPD. Raises InvalidInboundFileError."""
    parts = parse_name(name)
    if parts is None or str(parts) != name or parts.kind != kind:
        raise InvalidInboundFileError("the file name does not match the required format")
    if parts.vpd != vpd:
        raise InvalidInboundFileError(f"VPD {parts.vpd} does not match this trust")
    return parts


def split_crlf_lines(content: bytes) -> list[str]:
    """Split a file whose every line must end with CR LF. Raises InvalidInboundFileError."""
    *lines, rest = content.decode(ENCODING).split("\r\n")
    if rest or not all(lines) or any("\r" in line or "\n" in line for line in lines):
        raise InvalidInboundFileError("a line is blank or does not end with CR LF")
    return lines


def _parse_records(name: str, content: bytes, vpd: str) -> list[dict[str, str]]:
    """Validate the header and trailer and return the records between them: one CFH, then CFDs."""
    parts = check_name(name, "CTC", vpd)
    lines = [split_record(line) for line in split_crlf_lines(content)]
    header = lines[0] if lines else []
    if len(header) != 7 or header[0] != "HDR" or header[6] != INTERFACE_VERSION:
        raise InvalidInboundFileError("the header must be an HDR record with 7 columns and version 01")
    _, stated, created, of_trust, previous, current, _ = header
    if stated != name or of_trust != vpd:
        raise InvalidInboundFileError("the header has the wrong file name or VPD")
    if not is_timestamp(created) or not is_timestamp(current) or not (previous == NEVER or is_timestamp(previous)):
        raise InvalidInboundFileError("the header contains an invalid timestamp")
    if previous > current or current[:8] != f"{parts.day:%Y%m%d}":
        raise InvalidInboundFileError(
            "the header's run times are out of order, or the end date does not match the file name"
        )
    body = lines[1:-1]
    if len(lines) < 2 or lines[-1] != ["TRL", str(len(body))]:
        raise InvalidInboundFileError(f"the trailer is missing or its record count is not {len(body)}")
    if not body or [fields[0] for fields in body] != ["CFH", *["CFD"] * (len(body) - 1)]:
        raise InvalidInboundFileError("a confirmation must contain one CFH record followed only by CFD records")
    return [_parse_record(position, fields) for position, fields in enumerate(body, start=1)]


def _parse_record(position: int, fields: list[str]) -> dict[str, str]:
    columns = LAYOUTS[fields[0]]
    if len(fields) != len(columns) + 1:
        raise InvalidInboundFileError(
            f"record {position}: {fields[0]} has {len(fields)} columns, not {len(columns) + 1}"
        )
    record = dict(zip(columns, fields[1:], strict=True))
    if record["message_type"] not in _LEVELS or bool(record["message_type"]) != bool(record["message_code"]):
        raise InvalidInboundFileError(f"record {position}: invalid combination of message type and code")
    if len(record["message_code"]) > _MAX_CODE_LENGTH or len(record["message_text"]) > _MAX_TEXT_LENGTH:
        raise InvalidInboundFileError(f"record {position}: message code or text is too long")
    return record


def _read_summary(name: str, record: dict[str, str]) -> FileConfirmation:
    if not all(record[column].isascii() and record[column].isdigit() for column in _COUNTS):
        raise InvalidInboundFileError("CFH: a count is not a number")
    read, success, warning, failed = (int(record[column]) for column in _COUNTS)
    if read != success + failed or warning > success:
        raise InvalidInboundFileError(f"CFH: {read} read, {success} loaded ({warning} with a warning), {failed} failed")
    status = record["file_status"]
    consistent = {
        "SUCCESS": not failed and record["message_type"] != "ERROR",
        "PARTIAL": bool(failed) and record["message_type"] == "WARNING",
        "FAIL": not read and record["message_type"] == "ERROR",
        "DUPLICATE": not read and record["message_type"] == "WARNING",
    }
    if not consistent.get(status, False):
        raise InvalidInboundFileError(f"CFH: status {status or 'blank'} is inconsistent with the counts or message")
    return FileConfirmation(name, record["confirmed_file"], status, read, success, warning, failed)


def _read_details(
    confirmed: FileConfirmation, details: Sequence[dict[str, str]], sent_records: Sequence[tuple[str, str]]
) -> list[RejectedRecord]:
    """Return the rejected records. Each must appear once, with the type and key that it was sent with."""
    refused: list[RejectedRecord] = []
    last = warned = 0
    for record in details:
        position = int(record["record_position"]) if record["record_position"].isdecimal() else 0
        if not last < position <= len(sent_records):
            raise InvalidInboundFileError(f"CFD: record {record['record_position']} is out of order or was never sent")
        last = position
        if (record["confirmed_record_type"], record["echoed_reference"]) != sent_records[position - 1]:
            raise InvalidInboundFileError(
                f"CFD: type or reference does not match the record sent at position {position}"
            )
        if record["load_status"] == "FAIL" and record["message_type"] == "ERROR" and not record["esr_record_id"]:
            refused.append(RejectedRecord(position, record["message_code"]))
        elif record["load_status"] == "SUCCESS" and record["message_type"] in ("WARNING", "INFO"):
            warned += record["message_type"] == "WARNING"
        else:
            raise InvalidInboundFileError(
                f"CFD: record {position} is neither a rejection with an error nor a success with a warning"
            )
    if len(refused) != confirmed.records_failed or warned > confirmed.records_warning:
        raise InvalidInboundFileError(
            f"CFH reports {confirmed.records_failed} failed, but the CFD records list {len(refused)}"
        )
    return refused
