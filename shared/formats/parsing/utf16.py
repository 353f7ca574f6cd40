"""Transcodes UTF-16 files to UTF-8 on the fly, so that lines and offsets can be found in bytes."""

import codecs
import io
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.formats.parsing.rows import UnreadableFileError
from shared.formats.parsing.text import BYTE_ORDER_MARKS

_CHUNK_BYTES: Final = 64 * 1024
_SNIFF_BYTES: Final = 64


def as_utf_8(file: BinaryIO) -> BinaryIO:
    """Return ``file`` positioned at its start, wrapped in a transcoder if it is UTF-16."""
    head = file.read(_SNIFF_BYTES)
    file.seek(0)
    encoding = next((name for bom, name in BYTE_ORDER_MARKS.items() if head.startswith(bom) and name != "utf-8"), "")
    if not encoding and head.count(0) > len(head) // 4:  # no BOM, but every other byte of ASCII text is zero
        encoding = "utf-16-be" if head[0] == 0 else "utf-16-le"
    return io.BufferedReader(_TranscodingReader(file, encoding), _CHUNK_BYTES) if encoding else file


class _TranscodingReader(io.RawIOBase):
    """Decodes while reading. Seeking reads from the start, which is fine for files saved from spreadsheets."""

    def __init__(self, file: BinaryIO, encoding: str) -> None:
        super().__init__()
        self._file = file
        self._encoding = encoding
        self._rewind()

    def _rewind(self) -> None:
        self._file.seek(0)
        self._decoder = codecs.getincrementaldecoder(self._encoding)()
        self._pending = b""
        self._position = 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def readinto(self, buffer: memoryview) -> int:  # type: ignore[override]
        while not self._pending:
            chunk = self._file.read(_CHUNK_BYTES)
            self._pending = self._decoder.decode(chunk, final=not chunk).encode()
            if not chunk:
                break
        data = self._pending[: len(buffer)]
        self._pending = self._pending[len(data) :]
        buffer[: len(data)] = data
        self._position += len(data)
        return len(data)

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        if whence != io.SEEK_SET:
            raise io.UnsupportedOperation("only seeking from the start of the file is supported")
        if offset < self._position:
            self._rewind()
        try:
            while self._position < offset and self.read(min(_CHUNK_BYTES, offset - self._position)):
                pass
        except UnicodeDecodeError:  # it holds the file's content
            raise UnreadableFileError(LmsCode.L001, 1) from None
        return self._position

    def tell(self) -> int:
        return self._position
