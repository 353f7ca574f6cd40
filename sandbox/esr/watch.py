"""Runs the simulated ESR continuously: polls a trust's folders and confirms new files.

It also reads confirmations and requests, and writes a requested full file when it is due. Feed files that something
else put into ``from-esr`` are imported, so that completions of those people can be validated as a real ESR would. An
ESR that generated its own trust imports nothing.
"""

import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from sandbox import database
from sandbox.esr.feed_responses import FeedResponses
from sandbox.esr.file_log import FileLog
from sandbox.esr.format import LAYOUTS, FileName, parse_fields, parse_name, split_lines, split_record
from sandbox.esr.ledger import SENT, Ledger
from sandbox.esr.system import SandboxEsr
from shared.common.clock import Clock, SystemClock

_FEEDS: Final = ("CSF", "CSC")
_DELETES: Final = ("ASD", "CMD")


def watch_folders(
    state: Path,
    vpd: str,
    folder: Path,
    *,
    seed: int = 1,
    interval_seconds: float = 2.0,
    max_polls: int = 0,
    clock: Clock | None = None,
) -> Iterator[str]:
    """Yield a line for each file imported or written; ``folder`` contains ``to-esr`` and ``from-esr``.

    Stops after ``max_polls``, or never if that is 0. Raises ConfigurationError if ``state`` belongs to another trust or
    seed.
    """
    esr = SandboxEsr(state, vpd, seed=seed)
    clock = clock or SystemClock()
    to_esr, from_esr = folder / "to-esr", folder / "from-esr"
    for inbox in (to_esr, from_esr):
        inbox.mkdir(parents=True, exist_ok=True)
    polls = 0
    while True:
        yield from (f"imported {name}" for name in import_feed_files(state, vpd, from_esr))
        yield from (f"wrote {path.name}" for path in esr.confirm_completions(to_esr, from_esr, clock.now()))
        yield from (f"wrote {path.name}" for path in esr.write_requested(from_esr, clock.now()))
        polls += 1
        if polls == max_polls:
            return
        time.sleep(interval_seconds)


def import_feed_files(state: Path, vpd: str, from_esr: Path) -> list[str]:
    """Import new feed files in sequence order and return their names.

    A file without a trailer is still being written and is left for the next call. Records with the wrong number of
    fields are skipped, as are deletes of anything but assignments and competences, because this ESR keeps no history of
    the rest.
    """
    names = filter(None, (parse_name(path.name) for path in from_esr.glob("*")))
    feeds = sorted((name for name in names if name.vpd == vpd and name.kind in _FEEDS), key=lambda name: name.sequence)
    with database.transaction(state) as connection:
        ledger = Ledger(connection)
        if ledger.get_setting("populated") is not None:
            return []
        mail, returns = FileLog(connection), FeedResponses(connection)
        foreign = (name for name in feeds if not mail.is_outgoing(str(name)))
        return [str(name) for name in foreign if _import_file(ledger, returns, from_esr, name)]


def _import_file(ledger: Ledger, returns: FeedResponses, folder: Path, name: FileName) -> bool:
    imported_key = f"taken in {name}"
    if ledger.get_setting(imported_key) is not None:
        return False
    lines = split_lines((folder / str(name)).read_bytes())
    if not lines or not lines[-1].startswith("TRL~"):
        return False
    for fields in map(split_record, lines[1:-1]):
        if fields[0] in _DELETES:
            ledger.remove(f"{fields[0][:-1]}A", fields[1])
        elif len(fields) == len(LAYOUTS.get(fields[0], ())) + 1:
            ledger.put(fields[0], parse_fields(fields), pending=SENT)
    # Advance the counters so that new records get unused numbers and the feed sequence continues.
    elements = [int(key) for key in ledger.list_keys("CMA", sent=True) if key.isdigit()]
    ledger.set_setting("counter:element", str(max(elements, default=12_000_000)))
    ledger.set_setting("counter:feed file", str(name.sequence))
    ledger.set_setting("feed window end", name.day.isoformat())
    ledger.mark_sent(everything=True)
    returns.record_sent(str(name), lines[1:-1])
    ledger.set_setting(imported_key, name.day.isoformat())
    return True
