"""Reads workbook sheets as rows of text, compressed in memory so that reading can resume at any row."""

import io
import os
import threading
import zipfile
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO, Final
from xml.parsers.expat import ExpatError

import msgspec

from shared.codes import LmsCode
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.xlsx.cells import SheetHandler, SheetRow, skip_later_rows
from shared.formats.parsing.xlsx.package import Package, parse_chunks
from shared.formats.parsing.xlsx.values import ValueConverter

MAX_FILE_BYTES: Final = 32 * 1024 * 1024
"""The maximum file size."""
MAX_UNPACKED_BYTES: Final = 256 * 1024 * 1024
"""The maximum uncompressed size of all the parts that are read."""
MAX_TEXT_BYTES: Final = 128 * 1024 * 1024
"""The maximum total size of all cell text. A shared string counts once per use."""

_MAX_TOTAL_COLUMNS: Final = 65_536
"""Of all visible sheets, each of which is searched for the headings."""
_SMALL_UNPACKED_BYTES: Final = 16 * 1024 * 1024
_MAX_LISTED_FILE_BYTES: Final = 2 * 1024 * 1024
"""A larger file's size is estimated without listing its parts, because the list alone could take much memory."""
_USUAL_COMPRESSION_RATIO: Final = 10
_XML_COST_FACTOR: Final = 8
"""Roughly how much longer a byte of a workbook's XML takes to check than a byte of text."""
_CACHE_BYTES: Final = 32 * 1024 * 1024
_CACHE_WORKBOOKS: Final = 16
_BLOCK_BYTES: Final = 64 * 1024
_ZIP_SIGNATURE: Final = b"PK\x03\x04"
_ZIP_END: Final = b"PK\x05\x06"
"""Begins the last part of a ZIP file, which has 18 more bytes and a comment of up to 64 KiB."""
_MIN_ZIP_END_BYTES: Final = 18
_MAX_ZIP_END_BYTES: Final = 66 * 1024
_OLE_SIGNATURE: Final = b"\xd0\xcf\x11\xe0"
"""File signatures: current workbooks, and legacy or password-protected ones."""
_DAMAGED: Final = (zipfile.BadZipFile, zlib.error, ExpatError, RuntimeError, EOFError, ValueError, LookupError, OSError)
"""Exceptions that indicate corrupt content. The file is already in memory, so OSError is not a disk failure."""

_ENCODER: Final = msgspec.json.Encoder()
_DECODER: Final = msgspec.json.Decoder(SheetRow)


def is_workbook(head: bytes) -> bool:
    """Return whether a file's first bytes identify it as a workbook."""
    return head.startswith((_ZIP_SIGNATURE, _OLE_SIGNATURE))


class Sheet:
    """A sheet's non-blank rows, stored in compressed blocks. ``width`` extends to the last used column."""

    def __init__(self, max_text_bytes: int) -> None:
        self.name = ""
        self.width = 0
        self.row_count = 0
        self.hidden_columns: set[tuple[int, int]] = set()
        self.counts_from_1904 = False
        self.text_bytes = 0
        self._max_text_bytes = max_text_bytes
        self._blocks: list[tuple[int, bytes]] = []
        """(last row number, compressed rows) pairs."""
        self._pending = bytearray()
        self._last_number = 0

    @property
    def stored_bytes(self) -> int:
        """The compressed size of the stored rows."""
        return sum(len(block) for _, block in self._blocks)

    def add(self, row: SheetRow) -> None:
        """Append a row. Raises UnreadableFileError (L008) if the text size limit is exceeded."""
        if self.text_bytes + len(self._pending) > self._max_text_bytes:
            raise UnreadableFileError(LmsCode.L008, row.number)
        _ENCODER.encode_into(row, self._pending, -1)
        self._pending += b"\n"
        self._last_number = row.number
        self.row_count += 1
        if len(self._pending) >= _BLOCK_BYTES:
            self.flush()

    def flush(self) -> None:
        """Compress the pending rows into a block, making them available to ``rows``."""
        self._blocks.append((self._last_number, zlib.compress(self._pending, 1)))
        self.text_bytes += len(self._pending)
        self._pending.clear()

    def rows(self, after: int = 0) -> Iterator[SheetRow]:
        """Yield the rows after row number ``after``. A row may have fewer cells than ``width``."""
        for last_number, block in self._blocks:
            if last_number > after:
                yield from (row for row in _DECODER.decode_lines(zlib.decompress(block)) if row.number > after)


_cache: Final[dict[tuple[int, ...], tuple[Sheet, ...]]] = {}
"""Recently read workbooks, newest last. Files are split round robin and reopened for each chunk."""
_cache_lock: Final = threading.Lock()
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
    size = file.seek(0, os.SEEK_END)
    if size > _MAX_LISTED_FILE_BYTES:
        return size * _USUAL_COMPRESSION_RATIO
    try:
        with zipfile.ZipFile(file) as archive:
            return sum(part.file_size for part in archive.infolist())
    except _DAMAGED:  # reading it reports that
        return size


def read_sheets(file: BinaryIO) -> tuple[Sheet, ...]:
    """Return the visible sheets. Raises UnreadableFileError (L007, L008); OSError propagates."""
    identity = _identify(file)
    if sheets := _cache.get(identity):  # a cache hit need not wait for a lock
        return sheets
    with _choose_lock(file):
        file.seek(0)
        sheets = _cache.get(identity) or _read_book(file.read(MAX_FILE_BYTES + 1))
        if identity:
            with _cache_lock:
                _trim_cache()
                _cache[identity] = sheets
        return sheets


def read_sheet_tops(file: BinaryIO, rows: int) -> tuple[Sheet, ...]:
    """Return the visible sheets with at least their first ``rows`` rows. Raises as ``read_sheets`` does."""
    if sheets := _cache.get(_identify(file)):
        return sheets
    with _choose_lock(file):
        file.seek(0)
        return _read_book(file.read(MAX_FILE_BYTES + 1), rows)


def _choose_lock(file: BinaryIO) -> threading.Lock:
    return _small_lock if _estimate_unpacked_bytes(file) <= _SMALL_UNPACKED_BYTES else _large_lock


def _trim_cache() -> None:
    while (
        len(_cache) >= _CACHE_WORKBOOKS
        or sum(sheet.stored_bytes for sheets in _cache.values() for sheet in sheets) > _CACHE_BYTES
    ):
        del _cache[next(iter(_cache))]


def _identify(file: BinaryIO) -> tuple[int, ...]:
    """Return a cache key for this version of the file, or an empty tuple for an in-memory file."""
    try:
        stat = os.fstat(file.fileno())
    except io.UnsupportedOperation:
        return ()
    return stat.st_dev, stat.st_ino, stat.st_size, stat.st_mtime_ns, stat.st_ctime_ns


def _read_book(content: bytes, top_rows: int = 0) -> tuple[Sheet, ...]:
    if len(content) > MAX_FILE_BYTES:
        raise UnreadableFileError(LmsCode.L008, 1, f"the workbook is larger than {MAX_FILE_BYTES >> 20} MiB")
    if content.startswith(_OLE_SIGNATURE):
        message = "the workbook is in the old .xls format or has a password. Save it as .xlsx without a password"
        raise UnreadableFileError(LmsCode.L007, 1, message)
    if _ZIP_END not in content[-_MAX_ZIP_END_BYTES:-_MIN_ZIP_END_BYTES]:
        raise UnreadableFileError(LmsCode.L010, 1, "the workbook is cut off. Fetch or export it again")
    try:
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            package = Package(archive, MAX_UNPACKED_BYTES)
            contents = package.read_contents()
            converter = ValueConverter(package, contents, MAX_TEXT_BYTES)
            sheets: list[Sheet] = []
            bytes_left, columns = MAX_TEXT_BYTES, 0
            for name, part in contents.visible_sheets:
                sheets.append(_read_sheet(package, part, converter, bytes_left, top_rows))
                sheets[-1].name = name
                sheets[-1].counts_from_1904 = contents.counts_from_1904
                bytes_left -= sheets[-1].text_bytes
                columns += sheets[-1].width + 1
                if columns > _MAX_TOTAL_COLUMNS:
                    raise UnreadableFileError(LmsCode.L008, 1, "the workbook has too many sheets and columns")
            return tuple(sheets)
    except _DAMAGED:
        raise UnreadableFileError(LmsCode.L007, 1) from None


def _read_sheet(package: Package, part: str, converter: ValueConverter, max_text_bytes: int, top_rows: int) -> Sheet:
    sheet = Sheet(max_text_bytes)
    handler = SheetHandler(converter, sheet.add)
    chunks = package.read_chunks(part)
    if top_rows:
        chunks = skip_later_rows(chunks, lambda: sheet.row_count >= top_rows)
    parse_chunks(chunks, handler)
    sheet.flush()
    if handler.has_merges:
        unmarked, sheet = sheet, Sheet(max_text_bytes)
        for row in handler.mark_merges(unmarked.rows()):
            sheet.add(row)
        sheet.flush()
    sheet.width, sheet.hidden_columns = handler.width, handler.hidden_columns
    return sheet
