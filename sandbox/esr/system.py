"""A simulated ESR for one trust: sends people and competences, confirms completions and reads confirmations.

All state is in one SQLite file. Each call is one transaction, and a file is queued in that transaction before it is
written, so a killed process neither loses nor repeats anything. The same seed gives the same files.
"""

import hashlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Final
from zoneinfo import ZoneInfo

from sandbox import database
from sandbox.catalogue import CATALOGUE
from sandbox.esr import inbox as esr_inbox
from sandbox.esr import trust
from sandbox.esr.feed_responses import FeedResponses
from sandbox.esr.file_log import FileLog
from sandbox.esr.format import (
    NEVER,
    FileName,
    add_months,
    build_file,
    format_day,
    format_midnight,
    format_record,
    format_timestamp,
    parse_name,
)
from sandbox.esr.hr import achievement_date
from sandbox.esr.inspector import EsrInspector
from sandbox.esr.ledger import SCHEMA, Ledger, RecordValues
from sandbox.hospital.days import HospitalDay
from sandbox.hospital.population import populate_hospital
from shared.errors import ConfigurationError, FileRefusedError

LONDON: Final = ZoneInfo("Europe/London")
_FEED_RECORD_TYPES: Final = ("ORA", "LCA", "POA", "CDA", "PRA", "ASA", "CMA")
_SENT_UP_TO: Final = "feed window end"
_LAST_CONFIRMATION: Final = "last CMC run"
_IS_HOSPITAL: Final = "hospital"

# ESR creates its feed files at this time, for the window that ended at midnight.
_FEED_CREATION_TIME: Final = time(3, 15)


@dataclass(frozen=True, slots=True)
class _Stores:
    """The trust's stores, open for one transaction."""

    ledger: Ledger
    file_log: FileLog
    responses: FeedResponses


class SandboxEsr:
    """The ESR of the trust ``vpd`` (three digits), with its state in the SQLite file ``state``.

    Raises ConfigurationError if the state file was created for another trust or seed, or if days go backwards.
    """

    def __init__(self, state: Path, vpd: str, *, seed: int = 1) -> None:
        self._state = state
        self._vpd = vpd
        self._seed = seed
        database.create_database(state, SCHEMA, {"vpd": vpd, "seed": str(seed)})

    def populate(self, people: int, day: date) -> None:
        """Generate the trust as at 00:00 on ``day``. Does nothing if it is already populated."""
        with self._open() as stores:
            if stores.ledger.get_setting("populated") is None:
                trust.populate_trust(stores.ledger, self._vpd, self._seed, people, day)
                stores.ledger.set_setting("populated", day.isoformat())

    def populate_hospital(self, people: int, day: date) -> None:
        """Like ``populate``, but generate a trust with divisions, staff groups and starters (``sandbox.hospital``)."""
        with self._open() as stores:
            if stores.ledger.get_setting("populated") is None:
                populate_hospital(stores.ledger, self._vpd, self._seed, people, day)
                stores.ledger.set_setting("populated", day.isoformat())
                stores.ledger.set_setting(_IS_HOSPITAL, "yes")

    def write_full(self, folder: Path, day: date) -> Path:
        """Write the full file (CSF) whose window ends at 00:00 on ``day``, or return the existing one."""
        with self._open() as stores:
            path = stores.file_log.find_file("CSF", day)
            if path is None:
                _check_window(stores, day, min_days=0)
                path = self._queue_full_file(stores, folder, day)
        self._deliver()
        return path

    def write_requested(self, folder: Path, now: datetime) -> list[Path]:
        """Write the requested full files that are due by ``now``, which is UK time if naive.

        Each shows the trust as at the requested midnight, so the previous day is simulated first unless a changes file
        has done that; the next changes file starts there. Call this on that morning instead of ``write_changes``, or
        after it.
        """
        local = now.astimezone(LONDON) if now.tzinfo else now
        with self._open() as stores:
            paths = []
            for day in stores.responses.list_requested_days(local.date()):
                self._simulate_up_to(stores.ledger, day)
                paths.append(self._queue_full_file(stores, folder, day))
                stores.responses.fulfil(day, paths[-1].name)
        self._deliver()
        return paths

    def write_changes(self, folder: Path, day: date, *, with_faults: bool = True) -> Path:
        """Simulate the day before ``day``, then write the changes file (CSC) up to 00:00 on ``day``.

        Each file of a trust from ``populate`` contains a competence of a person who only arrives in the next file.
        ``with_faults`` adds one invalid record. Returns the existing file if this day was already written.
        """
        with self._open() as stores:
            path = stores.file_log.find_file("CSC", day)
            if path is None:
                previous = _check_window(stores, day, min_days=1)
                yesterday = day - timedelta(days=1)
                self._simulate_day(stores.ledger, yesterday)
                records = stores.ledger.format_lines(_FEED_RECORD_TYPES, changed_only=True)
                if with_faults:
                    records.append(
                        format_record("CMA", trust.build_invalid_record(stores.ledger, self._vpd, yesterday))
                    )
                name = self._feed_name(stores.ledger, "CSC", day)
                path = _queue_feed(stores, folder, name, format_midnight(previous), records)
                stores.ledger.mark_sent(everything=False)
        self._deliver()
        return path

    def confirm_completions(self, to_esr: Path, from_esr: Path, now: datetime) -> list[Path]:
        """Confirm every new completion file (CMP) in ``to_esr``, in date and number order.

        Confirmations (CTC) and requests (CSR) in that folder are read and stored first: see ``inspect``. A confirmed
        name that reappears, or whose bytes change, is a duplicate. A naive ``now`` is UK local time. Returns the
        confirmations (CMC) written to ``from_esr``.
        """
        local = now.astimezone(LONDON) if now.tzinfo else now
        inbox = sorted(filter(_looks_like_completions, to_esr.glob("*")), key=_sort_key)
        with self._open() as stores:
            stores.responses.read_folder(to_esr, self._vpd, local.replace(tzinfo=None), _sent_up_to(stores.ledger))
            stores.file_log.sync_inbox(file.name for file in inbox)
            paths = [path for file in inbox if (path := self._confirm_file(stores, file, from_esr, local))]
        self._deliver()
        return paths

    def end_competence(self, competence_id: str, last_day: date) -> None:
        """End a competence definition. The next changes file reports it, and later completions are refused (B205).

        Idempotent. Raises ConfigurationError if there is no such competence.
        """
        with self._open() as stores:
            definition = stores.ledger.get_latest("CDA", competence_id)
            if definition is None:
                raise ConfigurationError(f"Competence {competence_id} does not exist in the simulated ESR.")
            ended = format_day(last_day)
            if definition.get("date_to") != ended:
                stores.ledger.put("CDA", definition | {"date_to": ended})

    def correct_achievement(self, today: date) -> RecordValues | None:
        """Move a valid, national achievement back by a month, as if its date had been mistyped, and return it.

        Idempotent for a day. Returns None if no employee has such an achievement.
        """
        name = f"corrected on {today}"
        with self._open() as stores:
            ledger = stores.ledger
            if (key := ledger.get_setting(name)) is None and (record := _find_correctable(ledger, today)):
                key, achieved_on = record["competency_element_id"], add_months(achievement_date(record), -1)
                expires_on = add_months(date.fromisoformat(record["date_to"]), -1)
                dates = {"date_from": achieved_on, "date_to": expires_on, "last_update": today}
                ledger.put("CMA", record | {column: format_day(day) for column, day in dates.items()})
                ledger.set_setting(name, key)
            return ledger.get_latest("CMA", key or "")

    def expect_completions_from(self, sequence: int) -> None:
        """Set the expected number of the next completion file, for a trust whose sequence has already started."""
        with self._open() as stores:
            stores.ledger.set_setting(esr_inbox.NEXT_SEQUENCE_KEY, str(sequence))

    def inspect(self) -> "EsrInspector":
        """Return a read-only view of this ESR's state, for tests."""
        return EsrInspector(self._state)

    @contextmanager
    def _open(self) -> Iterator[_Stores]:
        with database.transaction(self._state) as connection:
            yield _Stores(Ledger(connection), FileLog(connection), FeedResponses(connection))

    def _deliver(self) -> None:
        with self._open() as stores:
            stores.file_log.deliver()

    def _queue_full_file(self, stores: _Stores, folder: Path, day: date) -> Path:
        records = stores.ledger.format_lines(_FEED_RECORD_TYPES, changed_only=False)
        path = _queue_feed(stores, folder, self._feed_name(stores.ledger, "CSF", day), NEVER, records)
        stores.ledger.mark_sent(everything=True)
        return path

    def _simulate_up_to(self, ledger: Ledger, day: date) -> None:
        """Simulate the day before ``day`` if that has not happened. Does nothing for an imported trust."""
        last = _sent_up_to(ledger)
        if last is not None and last < day and ledger.get_setting("populated") is not None:
            self._simulate_day(ledger, day - timedelta(days=1))

    def _simulate_day(self, ledger: Ledger, today: date) -> None:
        ledger.release_held()
        simulator = HospitalDay if ledger.get_setting(_IS_HOSPITAL) else trust.TrustDay
        simulator(ledger, self._vpd, self._seed, today).simulate()

    def _feed_name(self, ledger: Ledger, kind: str, day: date) -> FileName:
        return FileName(self._vpd, kind, day, ledger.next_number("feed file"))

    def _confirm_file(self, stores: _Stores, path: Path, folder: Path, now: datetime) -> Path | None:
        content = path.read_bytes()
        digest = hashlib.sha256(content).hexdigest()
        if stores.file_log.is_confirmed(path.name, digest):
            return None
        name = FileName(self._vpd, "CMC", now.date(), stores.ledger.next_number("CMC file"))
        records = self._process_file(stores, path.name, content, now, name)
        stores.file_log.mark_confirmed(path.name, digest)
        run = now.replace(minute=0, second=0)
        previous = stores.ledger.get_setting(_LAST_CONFIRMATION) or format_timestamp(run - timedelta(days=1))
        current = format_timestamp(run)
        stores.ledger.set_setting(_LAST_CONFIRMATION, current)
        confirmation = build_file(
            name, created=format_timestamp(now), previous=previous, current=current, records=records
        )
        return stores.file_log.queue_file(name, folder, confirmation)

    def _process_file(
        self, stores: _Stores, name: str, content: bytes, now: datetime, confirmation: FileName
    ) -> list[str]:
        """Process a completion file and return its confirmation records."""
        try:
            esr_inbox.check_repeat(name, stores.file_log)
            records = esr_inbox.parse_completion_file(name, content, self._vpd, stores.ledger)
        except FileRefusedError as refusal:
            return [esr_inbox.format_refusal(name, refusal)]
        lines = esr_inbox.load_records(records, stores.ledger, self._vpd, now)
        for entry in lines:
            stores.file_log.save_result(entry.to_stored_result(str(confirmation)))
        return [esr_inbox.format_summary(name, lines), *(entry.format_cfd() for entry in lines)]


def _queue_feed(stores: _Stores, folder: Path, name: FileName, previous: str, records: list[str]) -> Path:
    """Queue a feed file. The next window starts where this one ends."""
    stores.ledger.set_setting(_SENT_UP_TO, name.day.isoformat())
    stores.responses.record_sent(str(name), records)
    created = format_timestamp(datetime.combine(name.day, _FEED_CREATION_TIME))
    content = build_file(name, created=created, previous=previous, current=format_midnight(name.day), records=records)
    return stores.file_log.queue_file(name, folder, content)


def _find_correctable(ledger: Ledger, today: date) -> RecordValues | None:
    mapped = {name for _, name in CATALOGUE}
    for person_id in ledger.list_people("employee"):
        for record in ledger.list_for_person("CMA", person_id):
            if record["competency_name"] in mapped and record.get("date_to", "") > format_day(add_months(today, 6)):
                return record
    return None


def _sent_up_to(ledger: Ledger) -> date | None:
    text = ledger.get_setting(_SENT_UP_TO)
    return date.fromisoformat(text) if text else None


def _check_window(stores: _Stores, day: date, min_days: int) -> date:
    """Return the end of the last window. A changes file needs a previous window, and days must go forward."""
    last = _sent_up_to(stores.ledger)
    if last is None and min_days:
        raise ConfigurationError("A changes file must follow a full file. Write the full file first.")
    if requested := stores.responses.list_requested_days(day - timedelta(days=1)):
        raise ConfigurationError(f"A full file as at {requested[0]} was requested. Write it first (write_requested).")
    previous = last or day
    if (day - previous).days < min_days:
        raise ConfigurationError(f"The last file covered up to {previous}. Choose a later date, not {day}.")
    return previous


def _looks_like_completions(path: Path) -> bool:
    upper = path.name.upper()
    return upper.endswith(".DAT") and "_CMP_" in upper and path.is_file()


def _sort_key(path: Path) -> tuple[date, int, str]:
    parts = parse_name(path.name)
    return (parts.day, parts.sequence, path.name) if parts else (date.max, 0, path.name)
