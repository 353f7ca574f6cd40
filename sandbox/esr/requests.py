"""Parses and validates a request for a full file (CSR) for the simulated ESR."""

from datetime import date, datetime, time
from typing import Final

from sandbox.esr.confirmations import InvalidInboundFileError, check_name, split_crlf_lines
from sandbox.esr.format import is_timestamp, split_record

# Every request has this sequence number. Requests differ only in their day.
REQUEST_SEQUENCE: Final = 1


def read_request(name: str, content: bytes, vpd: str, now: datetime, sent_up_to: date | None) -> date:
    """Return the day at whose midnight the full file is to be created.

    ``now`` is the delivery time in naive UK time, and ``sent_up_to`` is the end of the last window. The request must
    arrive before the requested time, which must be the end of a window that is still open; otherwise records would be
    missed or repeated. Raises InvalidInboundFileError.
    """
    parts = check_name(name, "CSR", vpd)
    lines = [split_record(line) for line in split_crlf_lines(content)]
    if len(lines) != 1 or len(lines[0]) != 3 or lines[0][:2] != ["HDR", name]:
        raise InvalidInboundFileError("a request must be a single line: HDR, the file name and a timestamp")
    if parts.sequence != REQUEST_SEQUENCE:
        raise InvalidInboundFileError(f"a request must have sequence number {REQUEST_SEQUENCE:08d}")
    text = lines[0][2]
    if not is_timestamp(text):
        raise InvalidInboundFileError("the requested time is not a valid timestamp")
    requested_at = datetime.strptime(text, "%Y%m%d %H%M%S")  # noqa: DTZ007 - the files use UK local time
    if requested_at.time() != time.min:
        raise InvalidInboundFileError("the requested time must be midnight, because windows end at midnight")
    if requested_at.date() != parts.day:
        raise InvalidInboundFileError("the date in the file name does not match the requested time")
    if now >= requested_at or (sent_up_to is not None and requested_at.date() < sent_up_to):
        raise InvalidInboundFileError("the request arrived after the requested time, so that window is closed")
    return requested_at.date()
