"""A transport between the bridge and ESR that loses, delays, repeats and corrupts files, reproducibly.

It copies between the bridge's folders (``to-esr``, ``from-esr``) and ESR's. Faults affect only completion files and
their confirmations. Every file sent is retained for tests to inspect.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from pathlib import Path
from random import Random
from typing import Final

from sandbox.esr.format import (
    FileName,
    build_file,
    format_record,
    format_timestamp,
    parse_name,
    split_lines,
    split_record,
    write_atomically,
)

DUPLICATE_SEQUENCE_OFFSET: Final = 50_000_000
"""Added to the sequence number of a duplicated confirmation. ESR's own sequence never gets this high."""


class ChangedFileError(Exception):
    """The bridge wrote different bytes under the name of a file that it had already sent. This must never happen."""


@dataclass(frozen=True, slots=True)
class FaultRates:
    """The probability of each fault, for completion files (``sent_...``) and for confirmations."""

    sent_lost: float = 0.0
    sent_late: float = 0.0
    sent_damaged: float = 0.0
    sent_twice: float = 0.0
    lost: float = 0.0
    late: float = 0.0
    twice: float = 0.0
    said_again: float = 0.0
    in_part: float = 0.0
    with_a_stranger: float = 0.0


NO_FAULTS: Final = FaultRates()

FREQUENT_FAULTS: Final = FaultRates(
    sent_lost=0.05, sent_late=0.05, sent_damaged=0.05, sent_twice=0.05, lost=0.07, late=0.07, twice=0.05,
    said_again=0.05, in_part=0.07, with_a_stranger=0.05,
)  # fmt: skip


@dataclass(slots=True)
class UnreliableTransport:
    """Transfers one trust's files between the bridge's folder and ESR's."""

    bridge_folder: Path
    esr_folder: Path
    rng: Random
    fault_rates: FaultRates = NO_FAULTS
    sent: dict[str, bytes] = field(default_factory=dict)
    """Every file that the bridge sent, as first seen."""
    injected_faults: list[str] = field(default_factory=list)
    """The faults injected so far, each with its file name."""
    _received: set[str] = field(default_factory=set)
    _delayed: list[tuple[datetime, Path, bytes]] = field(default_factory=list)

    def transfer(self, now: datetime) -> None:
        """Transfer new files in both directions, then the delayed files that are due.

        ``now`` is UK local time. Raises ChangedFileError.
        """
        for path in _list_files(self.bridge_folder / "to-esr"):
            self._send_to_esr(path.name, path.read_bytes(), now)
        for path in _list_files(self.esr_folder / "from-esr"):
            if path.name not in self._received:
                self._received.add(path.name)
                self._send_to_bridge(path.name, path.read_bytes(), now)
        due = [entry for entry in self._delayed if entry[0] <= now]
        self._delayed = [entry for entry in self._delayed if entry[0] > now]
        for _, path, content in due:
            write_atomically(path, content)

    def clear_esr_inbox(self) -> None:
        """Empty ESR's inbox, as ESR does once a day."""
        for path in _list_files(self.esr_folder / "to-esr"):
            path.unlink()

    def _send_to_esr(self, name: str, content: bytes, now: datetime) -> None:
        if name in self.sent:
            if self.sent[name] != content:
                raise ChangedFileError(name)
            return
        self.sent[name] = content
        inbox = self.esr_folder / "to-esr" / name
        parts = parse_name(name)
        if parts is None or parts.kind != "CMP":
            write_atomically(inbox, content)
            return
        match self._choose_fault(name, "sent_lost", "sent_late", "sent_damaged", "sent_twice"):
            case "sent_lost":
                return
            case "sent_late":
                self._delayed.append((now + timedelta(days=1, hours=1), inbox, content))
                return
            case "sent_damaged":
                content = _drop_last_record(content)
            case "sent_twice":
                self._delayed.append((now + timedelta(days=2), inbox, content))
        write_atomically(inbox, content)

    def _send_to_bridge(self, name: str, content: bytes, now: datetime) -> None:
        inbox = self.bridge_folder / "from-esr" / name
        parts = parse_name(name)
        if parts is None or parts.kind != "CMC":
            write_atomically(inbox, content)
            return
        match self._choose_fault(name, "lost", "late", "twice", "said_again", "in_part", "with_a_stranger"):
            case "lost":
                return
            case "late":
                self._delayed.append((now + timedelta(days=self.rng.randint(1, 6)), inbox, content))
                return
            case "twice":
                self._delayed.append((now + timedelta(days=1), inbox, content))
            case "said_again":
                new_name, copy = _renumber_confirmation(
                    parts, content, self._duplicate_sequence(parts), now + timedelta(days=1)
                )
                self._delayed.append((now + timedelta(days=1), inbox.with_name(str(new_name)), copy))
            case "in_part":
                content = _drop_some_results(content, self.rng)
            case "with_a_stranger":
                content = _add_unknown_result(content)
        write_atomically(inbox, content)

    def _duplicate_sequence(self, parts: FileName) -> int:
        return DUPLICATE_SEQUENCE_OFFSET + parts.sequence

    def _choose_fault(self, name: str, *kinds: str) -> str:
        """Choose at most one of these faults for a file."""
        for kind in kinds:
            if self.rng.random() < getattr(self.fault_rates, kind):
                self.injected_faults.append(f"{kind} {name}")
                return kind
        return ""


def _list_files(folder: Path) -> list[Path]:
    if not folder.is_dir():
        return []
    return sorted(path for path in folder.iterdir() if path.is_file() and not path.name.startswith("."))


def _drop_last_record(content: bytes) -> bytes:
    """Remove the last data record but leave the trailer's count, which gives F005."""
    lines = split_lines(content)
    return ("\r\n".join((*lines[:-2], lines[-1])) + "\r\n").encode("iso-8859-1")


def _rewrite_records(content: bytes, change: Callable[[list[str]], list[str]]) -> bytes:
    """Change a file's data records and correct the trailer's count."""
    header, *records, _ = split_lines(content)
    changed = change(records)
    return ("\r\n".join((header, *changed, f"TRL~{len(changed)}")) + "\r\n").encode("iso-8859-1")


def _drop_some_results(content: bytes, rng: Random) -> bytes:
    """Remove random results from a confirmation, leaving its summary unchanged."""
    return _rewrite_records(
        content, lambda records: [*records[:1], *(record for record in records[1:] if rng.random() < 0.5)]
    )


def _add_unknown_result(content: bytes) -> bytes:
    """Add a result for a record that was never sent."""
    unknown = {
        "record_position": "999",
        "confirmed_record_type": "TCA",
        "echoed_reference": "L000-4040404040",
        "load_status": "SUCCESS",
    }
    return _rewrite_records(content, lambda records: [*records, format_record("CFD", unknown)])


def _renumber_confirmation(name: FileName, content: bytes, sequence: int, now: datetime) -> tuple[FileName, bytes]:
    """Return a copy of a confirmation under another sequence number."""
    new_name = replace(name, day=now.date(), sequence=sequence)
    header, *records, _ = split_lines(content)
    previous = split_record(header)[4]
    current = split_record(header)[5]
    created = format_timestamp(now.replace(tzinfo=None))
    return new_name, build_file(new_name, created=created, previous=previous, current=current, records=records)
