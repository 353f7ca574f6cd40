"""Parses a completion file (CMP) and builds its confirmation (CMC) for the simulated ESR."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from sandbox.esr.answers import Judge, Verdict
from sandbox.esr.format import INTERFACE_VERSION, LAYOUTS, NEVER, FileName, is_moment, line, lines_of, parse_name, split
from sandbox.esr.ledger import Ledger
from sandbox.esr.mail import Answer, Mail
from shared.errors import FileRefusedError

EXPECTED: Final = "next CMP"


@dataclass(frozen=True, slots=True)
class Line:
    """The result of one record, with the fields that the confirmation echoes."""

    position: int
    kind: str
    reference: str
    verdict: Verdict

    def answer(self, confirmation: str) -> Answer:
        """Return the result in the form that the file log stores."""
        said = self.verdict
        return Answer(
            confirmation, self.position, self.reference, said.status, said.code, said.person_id, said.element_id
        )

    def record(self) -> str:
        """Format the CFD record. Only a loaded record has an ESR id."""
        said = self.verdict
        return line(
            "CFD",
            {
                "record_position": str(self.position),
                "confirmed_record_type": self.kind,
                "echoed_reference": self.reference,
                "load_status": said.status,
                "message_type": said.kind,
                "message_code": said.code,
                "message_text": said.text,
                "person_id": said.person_id,
                "esr_record_id": said.element_id,
            },
        )


def check_repeat(name: str, mail: Mail) -> None:
    """Raise FileRefusedError if a file of this name was confirmed before, whatever its content."""
    if mail.is_name_known(name):
        raise FileRefusedError("F007", "File already loaded; ignored")


def open_file(name: str, content: bytes, vpd: str, ledger: Ledger) -> list[list[str]]:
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
    lines = [split(one) for one in lines_of(content)]
    _check_header(lines[:1], name, vpd)
    records = lines[1:-1]
    if len(lines) < 2 or lines[-1] != ["TRL", str(len(records))]:
        raise _bad_trailer(lines[1:])
    for position, fields in enumerate(records, start=1):
        expected = len(LAYOUTS.get(fields[0], fields[1:])) + 1
        if len(fields) != expected:
            text = f"Line {position + 1}: {fields[0]} has {len(fields)} columns, {expected} expected"
            raise FileRefusedError("F010", text)
    return records


def _check_sequence(parts: FileName, ledger: Ledger) -> None:
    expected = int(ledger.setting(EXPECTED) or 1)
    ledger.set(EXPECTED, str(max(expected, parts.sequence + 1)))
    if parts.sequence != expected:
        raise FileRefusedError("F006", f"Sequence gap: expected {expected}, received {parts.sequence}; file held")


def _check_header(first: list[list[str]], name: str, vpd: str) -> None:
    header = first[0] if first else []
    # A sender's first file has the null timestamp as its previous run, like a full file.
    times = [*header[2:3], *header[5:6], *(one for one in header[4:5] if one != NEVER)]
    if len(header) != 7 or header[0] != "HDR" or not all(map(is_moment, times)):
        raise FileRefusedError("F002", "Header missing or has the wrong number of columns")
    if header[1].upper() != name.upper():
        raise FileRefusedError("F003", "File name in the header differs from the file's name")
    if header[3] != vpd:
        raise FileRefusedError("F004", f"VPD {header[3]} is not configured for this connection")
    if header[6] != INTERFACE_VERSION:
        raise FileRefusedError("F009", f"Interface version {header[6]} not supported")


def _bad_trailer(after_header: list[list[str]]) -> FileRefusedError:
    found = [one for one in after_header if one[0] != "TRL"]
    trailers = [one for one in after_header if one[0] == "TRL"]
    stated = trailers[0][1] if trailers and len(trailers[0]) == 2 else "none"
    return FileRefusedError("F005", f"Trailer missing or count {stated} differs from {len(found)} records")


def judge_all(records: list[list[str]], ledger: Ledger, vpd: str, now: datetime) -> list[Line]:
    """Load every record of a valid file and return the results in file order."""
    judge = Judge(ledger, vpd, now)
    return [
        Line(position, fields[0], fields[1] if len(fields) > 1 else "", judge.judge(fields))
        for position, fields in enumerate(records, start=1)
    ]


def summary(name: str, lines: list[Line]) -> str:
    """Format the CFH record of a processed file, with the totals of its records."""
    failed = sum(one.verdict.status == "FAIL" for one in lines)
    warned = sum(one.verdict.status == "SUCCESS" and one.verdict.kind == "WARNING" for one in lines)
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
    return line("CFH", values)


def refused(name: str, refusal: FileRefusedError) -> str:
    """Format the CFH record of a file that was refused as a whole."""
    repeat = refusal.file_code == "F007"
    return line(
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
