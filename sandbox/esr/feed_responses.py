"""Stores the bridge's responses to the simulated ESR's feed: confirmations and requests for a full file."""

import hashlib
import sqlite3
import zlib
from collections.abc import Iterable, Sequence
from dataclasses import astuple
from datetime import date, datetime, time
from pathlib import Path
from typing import Final

from sandbox.esr.confirmations import (
    FileConfirmation,
    InvalidInboundFileError,
    RejectedRecord,
    check_name,
    read_confirmation,
    split_crlf_lines,
)
from sandbox.esr.format import LAYOUTS, is_timestamp, parse_name, split_record
from sandbox.esr.ledger import key_column


class FeedResponses:
    """The records sent in each feed file and the responses to them, within one open transaction."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._db = connection

    def record_sent(self, file: str, records: Iterable[str]) -> None:
        """Store the type and key of each record of a feed file, in file order."""
        body = zlib.compress("\n".join("~".join(_record_key(split_record(record))) for record in records).encode())
        self._db.execute("insert or ignore into sent values (?, ?)", (file, body))

    def get_sent_records(self, file: str) -> Sequence[tuple[str, str]] | None:
        """Return the type and key of each record in a feed file, or None if the file was never sent."""
        row = self._db.execute("select body from sent where name = ?", (file,)).fetchone()
        if row is None:
            return None
        text = zlib.decompress(row["body"]).decode()
        return [(kind, key) for kind, _, key in (record.partition("~") for record in text.split("\n"))] if text else []

    def read_folder(self, folder: Path, vpd: str, now: datetime, sent_up_to: date | None) -> None:
        """Read the new confirmations and requests in ``folder``; ``now`` is naive UK time.

        An invalid file, or one that reuses a name with other bytes, is recorded as a violation.
        """
        for path in sorted(folder.glob("*"), key=_sort_key):
            kind = _response_kind(path)
            if not kind or not self._is_new(path.name, content := path.read_bytes()):
                continue
            try:
                if kind == "CTC":
                    self._save_confirmation(*read_confirmation(path.name, content, vpd, self.get_sent_records))
                else:
                    day = _read_request(path.name, content, vpd, now, sent_up_to)
                    self._db.execute("insert or ignore into request values (?, '')", (day.isoformat(),))
            except InvalidInboundFileError as error:
                self.record_violation(path.name, str(error))

    def list_requested_days(self, up_to: date) -> list[date]:
        """Return the days up to ``up_to`` for which a requested full file has not been created, in order."""
        rows = self._db.execute("select day from request where file = '' and day <= ? order by day", (str(up_to),))
        return [date.fromisoformat(row["day"]) for row in rows]

    def fulfil(self, day: date, file: str) -> None:
        """Record the file that fulfilled a request."""
        self._db.execute("update request set file = ? where day = ?", (file, day.isoformat()))

    def get_confirmation(self, file: str) -> FileConfirmation | None:
        """Return a feed file's latest confirmation, preferring any status to DUPLICATE; None if there is none."""
        row = self._db.execute(
            "select * from confirmed where file = ? order by status = 'DUPLICATE', rowid desc", (file,)
        ).fetchone()
        return FileConfirmation(*row) if row else None

    def list_rejected(self, file: str) -> list[RejectedRecord]:
        """Return the records of a feed file that were not loaded, in file order."""
        rows = self._db.execute("select position, code from refused where file = ? order by position", (file,))
        return [RejectedRecord(*row) for row in rows]

    def record_violation(self, file: str, text: str) -> None:
        """Record that a file violates the protocol."""
        self._db.execute("insert into complaint values (?, ?)", (file, text))

    def list_violations(self) -> list[str]:
        """Return every violation, oldest first."""
        return [f"{row['file']}: {row['text']}" for row in self._db.execute("select * from complaint order by rowid")]

    def _is_new(self, name: str, content: bytes) -> bool:
        digest = hashlib.sha256(content).hexdigest()
        received = self._db.execute("select digest from heard where name = ?", (name,)).fetchall()
        if digest in {row["digest"] for row in received}:
            return False
        self._db.execute("insert into heard values (?, ?)", (name, digest))
        if received:
            self.record_violation(name, "received again with different content")
        return not received

    def _save_confirmation(self, confirmed: FileConfirmation, refused: Iterable[RejectedRecord]) -> None:
        previous = self.get_confirmation(confirmed.file)
        if confirmed.status != "DUPLICATE" and previous is not None and previous.status in ("SUCCESS", "PARTIAL"):
            self.record_violation(
                confirmed.confirmation, f"{confirmed.file} was already confirmed by {previous.confirmation}"
            )
            return
        self._check_sequence(confirmed.confirmation)
        self._db.execute("insert into confirmed values (?, ?, ?, ?, ?, ?, ?)", astuple(confirmed))
        self._db.executemany(
            "insert into refused values (?, ?, ?)",
            [(confirmed.file, record.position, record.code) for record in refused],
        )

    def _check_sequence(self, name: str) -> None:
        """Record a violation if confirmation numbers have a gap. The first may have any number."""
        parts = parse_name(name)
        row = self._db.execute("select confirmation from confirmed order by rowid desc").fetchone()
        last = parse_name(row["confirmation"]) if row else None
        if parts and last and parts.sequence != last.sequence + 1:
            self.record_violation(name, f"expected sequence number {last.sequence + 1:08d}")


def _record_key(fields: list[str]) -> tuple[str, str]:
    """Return a record's type and key. The key is empty if the record has an unexpected number of fields."""
    kind = fields[0]
    column = key_column(kind)
    width = len(LAYOUTS.get(kind, ())) + 1
    return (kind, fields[LAYOUTS[kind].index(column) + 1] if column and len(fields) == width else "")


def _response_kind(path: Path) -> str:
    """Return CTC or CSR if the file name suggests one, in any letter case; otherwise an empty string."""
    upper = path.name.upper()
    if not upper.endswith(".DAT") or not path.is_file():
        return ""
    return next((kind for kind in ("CTC", "CSR") if f"_{kind}_" in upper), "")


def _sort_key(path: Path) -> tuple[int, date, str]:
    parts = parse_name(path.name)
    return (parts.sequence, parts.day, path.name) if parts else (0, date.min, path.name)


# Every request has this sequence number. Requests differ only in their day.
REQUEST_SEQUENCE: Final = 1


def _read_request(name: str, content: bytes, vpd: str, now: datetime, sent_up_to: date | None) -> date:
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
