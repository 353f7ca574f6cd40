"""Reads workbook sheets as rows of text, compressed in memory so that reading can resume at any row."""

import os
import threading
import zipfile
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import BinaryIO, Final
from xml.parsers.expat import ExpatError

import msgspec

from shared.codes import LmsCode
from shared.formats.parsing.file_cache import FileCache
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.xlsx.cells import SheetHandler, SheetRow, skip_later_rows
from shared.formats.parsing.xlsx.package import Package, parse_chunks, refuse_size
from shared.formats.parsing.xlsx.values import ValueConverter

MAX_FILE_BYTES: Final = 128 * 1024 * 1024
MAX_UNPACKED_BYTES: Final = 768 * 1024 * 1024
"""Of all the parts that are read."""
MAX_TEXT_BYTES: Final = 256 * 1024 * 1024
"""Of all cells. A shared string counts once for each use."""
MAX_STORED_BYTES: Final = 64 * 1024 * 1024
"""The memory for the shared strings, and again for the compressed rows."""
MAX_TOTAL_COLUMNS: Final = 65_536
"""Of all visible sheets, each of which is searched for the headings."""
MAX_PART_LIST_BYTES: Final = 2 * 1024 * 1024

_SMALL_UNPACKED_BYTES: Final = 16 * 1024 * 1024
_XML_COST_FACTOR: Final = 8
"""Roughly how much longer a byte of a workbook's XML takes to check than a byte of text."""
_BLOCK_BYTES: Final = 64 * 1024
_ZIP_SIGNATURE: Final = b"PK\x03\x04"
_ZIP_END: Final = b"PK\x05\x06"
"""Begins the last part of a ZIP file, which has 18 more bytes and a comment of up to 64 KiB."""
_MIN_ZIP_END_BYTES: Final = 18
_MAX_ZIP_END_BYTES: Final = 66 * 1024
_OLE_SIGNATURE: Final = b"\xd0\xcf\x11\xe0"
"""File signatures: current workbooks, and legacy or password-protected ones."""
_DAMAGED: Final = (zipfile.BadZipFile, zlib.error, ExpatError, RuntimeError, EOFError, ValueError, LookupError)
"""Exceptions that indicate corrupt content."""

_ENCODER: Final = msgspec.json.Encoder()
_DECODER: Final = msgspec.json.Decoder(SheetRow)


def is_workbook(head: bytes) -> bool:
    """Return whether a file's first bytes identify it as a workbook."""
    return head.startswith((_ZIP_SIGNATURE, _OLE_SIGNATURE))


class Sheet:
    """A sheet's non-blank rows, stored in compressed blocks. ``width`` extends to the last used column."""

    def __init__(self, earlier: Sequence["Sheet"]) -> None:
        """The limits are for this and the ``earlier`` sheets together."""
        self.name = ""
        self.width = 0
        self.row_count = 0
        self.hidden_columns: set[tuple[int, int]] = set()
        self.counts_from_1904 = False
        self.stored_bytes: int = earlier[-1].stored_bytes if earlier else 0
        self._text_bytes: int = earlier[-1]._text_bytes if earlier else 0  # noqa: SLF001
        self._blocks: list[tuple[int, bytes]] = []
        """(last row number, compressed rows) pairs."""
        self._pending = bytearray()
        self._last_number = 0

    def add(self, row: SheetRow) -> None:
        """Append a row. Raises UnreadableFileError (L008) if there is too much text."""
        _ENCODER.encode_into(row, self._pending, -1)
        self._pending += b"\n"
        self._last_number = row.number
        self.row_count += 1
        if len(self._pending) >= _BLOCK_BYTES:
            self.flush()

    def flush(self) -> None:
        """Compress the pending rows into a block, making them available to ``rows``."""
        block = zlib.compress(self._pending, 1)
        self._blocks.append((self._last_number, block))
        self._text_bytes += len(self._pending)
        self.stored_bytes += len(block)
        self._pending.clear()
        if self._text_bytes > MAX_TEXT_BYTES or self.stored_bytes > MAX_STORED_BYTES:
            limit = f"{MAX_TEXT_BYTES >> 20} MiB of text, or {MAX_STORED_BYTES >> 20} MiB of it compressed"
            raise refuse_size(limit, self._last_number)

    def hides_column(self, index: int) -> bool:
        """Return whether the column with this index, from 0, is hidden."""
        return any(first <= index + 1 <= last for first, last in self.hidden_columns)

    def rows(self, after: int = 0) -> Iterator[SheetRow]:
        """Yield the rows after row number ``after``. A row may have fewer cells than ``width``."""
        for last_number, block in self._blocks:
            if last_number > after:
                yield from (row for row in _DECODER.decode_lines(zlib.decompress(block)) if row.number > after)


class _ArchiveFile:
    """What ``zipfile`` gets of a file. It reads the list of parts at once, and keeps ten times that in memory."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self.tell, self.seekable = file.tell, file.seekable

    def read(self, size: int = -1) -> bytes:
        if size > MAX_PART_LIST_BYTES:
            raise refuse_size(f"{MAX_PART_LIST_BYTES >> 20} MiB in its list of parts")
        return self._file.read(size)

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        if whence == os.SEEK_SET and not 0 <= offset <= MAX_FILE_BYTES:
            raise ValueError("a part lies outside the file")  # an OSError would pass for a failing disk
        return self._file.seek(offset, whence)


_WORKBOOKS: Final = FileCache[tuple[Sheet, ...]](lambda sheets: sheets[-1].stored_bytes if sheets else 0)
_small_lock: Final = threading.Lock()
_large_lock: Final = threading.Lock()
"""One small and one large workbook may be unpacked at a time, which limits peak memory."""


def estimate_text_bytes(path: Path) -> int:
    """Return the size of a text file that would take about as long to check as this file. OSError propagates."""
    with path.open("rb") as file:
        if file.read(len(_ZIP_SIGNATURE)) != _ZIP_SIGNATURE:
            return file.seek(0, os.SEEK_END)
        return _estimate_unpacked_bytes(file) * _XML_COST_FACTOR


def _estimate_unpacked_bytes(file: BinaryIO) -> int:
    """Return the size that a workbook's parts declare, beyond which ``zipfile`` does not read them."""
    try:
        with zipfile.ZipFile(_ArchiveFile(file)) as archive:
            return sum(part.file_size for part in archive.infolist())
    except (UnreadableFileError, *_DAMAGED):  # reading it reports that
        return 0


def read_sheets(file: BinaryIO, top_rows: int = 0) -> tuple[Sheet, ...]:
    """Return the visible sheets. With ``top_rows``, later rows may be missing.

    Raises UnreadableFileError (L007, L008, L010); OSError propagates.
    """

    def read() -> tuple[Sheet, ...]:
        _check_package(file)
        is_small = _estimate_unpacked_bytes(file) <= _SMALL_UNPACKED_BYTES
        with _small_lock if is_small else _large_lock:
            try:
                return _read_book(file, top_rows)
            except _DAMAGED:
                raise UnreadableFileError(LmsCode.L007, 1) from None

    return _WORKBOOKS.load(file, top_rows, read)


def _check_package(file: BinaryIO) -> None:
    size = file.seek(0, os.SEEK_END)
    if size > MAX_FILE_BYTES:
        raise refuse_size(f"{MAX_FILE_BYTES >> 20} MiB")
    file.seek(0)
    if file.read(len(_OLE_SIGNATURE)) == _OLE_SIGNATURE:
        message = "the workbook is in the old .xls format or has a password. Save it as .xlsx without a password"
        raise UnreadableFileError(LmsCode.L007, 1, message)
    file.seek(max(size - _MAX_ZIP_END_BYTES, 0))
    if _ZIP_END not in file.read()[:-_MIN_ZIP_END_BYTES]:
        raise UnreadableFileError(LmsCode.L010, 1, "the workbook is cut off. Fetch or export it again")


def _read_book(file: BinaryIO, top_rows: int) -> tuple[Sheet, ...]:
    with zipfile.ZipFile(_ArchiveFile(file)) as archive:
        package = Package(archive, MAX_UNPACKED_BYTES)
        contents = package.read_contents()
        converter = ValueConverter(package, contents, MAX_STORED_BYTES)
        sheets: list[Sheet] = []
        columns = 0
        for name, part in contents.visible_sheets:
            sheet = _read_sheet(package, part, converter, sheets, top_rows)
            sheet.name, sheet.counts_from_1904 = name, contents.counts_from_1904
            sheets.append(sheet)
            columns += sheet.width + 1
            if columns > MAX_TOTAL_COLUMNS:
                raise refuse_size(f"{MAX_TOTAL_COLUMNS:,} sheets and columns together")
        return tuple(sheets)


def _read_sheet(package: Package, part: str, converter: ValueConverter, earlier: list[Sheet], top_rows: int) -> Sheet:
    sheet = Sheet(earlier)
    handler = SheetHandler(converter, sheet.add)
    chunks = package.read_chunks(part)
    if top_rows:
        chunks = skip_later_rows(chunks, lambda: sheet.row_count >= top_rows)
    parse_chunks(chunks, handler)
    sheet.flush()
    if handler.has_merges:
        unmarked, sheet = sheet, Sheet(earlier)
        for row in handler.mark_merges(unmarked.rows()):
            sheet.add(row)
        sheet.flush()
    sheet.width, sheet.hidden_columns = handler.width, handler.hidden_columns
    return sheet
