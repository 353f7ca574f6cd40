"""Pure functions that corrupt the bytes of a completion file or confirmation, for fault injection."""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from random import Random

from sandbox.esr.format import FileName, build_file, format_record, format_timestamp, split_lines, split_record


def drop_last_record(content: bytes) -> bytes:
    """Remove the last data record but leave the trailer's count, which gives F005."""
    lines = split_lines(content)
    return ("\r\n".join((*lines[:-2], lines[-1])) + "\r\n").encode("iso-8859-1")


def rewrite_records(content: bytes, change: Callable[[list[str]], list[str]]) -> bytes:
    """Change a file's data records and correct the trailer's count."""
    header, *records, _ = split_lines(content)
    changed = change(records)
    return ("\r\n".join((header, *changed, f"TRL~{len(changed)}")) + "\r\n").encode("iso-8859-1")


def drop_some_results(content: bytes, rng: Random) -> bytes:
    """Remove random results from a confirmation, leaving its summary unchanged."""
    return rewrite_records(
        content, lambda records: [*records[:1], *(record for record in records[1:] if rng.random() < 0.5)]
    )


def add_unknown_result(content: bytes) -> bytes:
    """Add a result for a record that was never sent."""
    unknown = {
        "record_position": "999",
        "confirmed_record_type": "TCA",
        "echoed_reference": "L000-4040404040",
        "load_status": "SUCCESS",
    }
    return rewrite_records(content, lambda records: [*records, format_record("CFD", unknown)])


def renumber_confirmation(name: FileName, content: bytes, sequence: int, now: datetime) -> tuple[FileName, bytes]:
    """Return a copy of a confirmation under another sequence number."""
    new_name = replace(name, day=now.date(), sequence=sequence)
    header, *records, _ = split_lines(content)
    previous = split_record(header)[4]
    current = split_record(header)[5]
    created = format_timestamp(now.replace(tzinfo=None))
    return new_name, build_file(new_name, created=created, previous=previous, current=current, records=records)
