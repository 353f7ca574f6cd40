"""Pure functions that corrupt the bytes of a completion file or confirmation, for fault injection."""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from random import Random

from sandbox.esr.format import FileName, compose, line, lines_of, moment_text, split


def cut_short(content: bytes) -> bytes:
    """Remove the last data record but leave the trailer's count, which gives F005."""
    lines = lines_of(content)
    return ("\r\n".join((*lines[:-2], lines[-1])) + "\r\n").encode("iso-8859-1")


def with_records(content: bytes, change: Callable[[list[str]], list[str]]) -> bytes:
    """Change a file's data records and correct the trailer's count."""
    header, *records, _ = lines_of(content)
    changed = change(records)
    return ("\r\n".join((header, *changed, f"TRL~{len(changed)}")) + "\r\n").encode("iso-8859-1")


def answered_in_part(content: bytes, dice: Random) -> bytes:
    """Remove random results from a confirmation, leaving its summary unchanged."""
    return with_records(content, lambda records: [*records[:1], *(one for one in records[1:] if dice.random() < 0.5)])


def with_a_stranger(content: bytes) -> bytes:
    """Add a result for a record that was never sent."""
    stranger = {
        "record_position": "999",
        "confirmed_record_type": "TCA",
        "echoed_reference": "L000-4040404040",
        "load_status": "SUCCESS",
    }
    return with_records(content, lambda records: [*records, line("CFD", stranger)])


def said_again(name: FileName, content: bytes, sequence: int, now: datetime) -> tuple[FileName, bytes]:
    """Return a copy of a confirmation under another sequence number."""
    again = replace(name, day=now.date(), sequence=sequence)
    header, *records, _ = lines_of(content)
    previous = split(header)[4]
    current = split(header)[5]
    made = moment_text(now.replace(tzinfo=None))
    return again, compose(again, created=made, previous=previous, current=current, records=records)
