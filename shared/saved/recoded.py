"""Transcodes UTF-16 files to UTF-8 on the fly, so that lines and offsets can be found in bytes."""

import codecs
import io
from typing import BinaryIO, Final

from shared.saved.text import MARKS

_CHUNK: Final = 64 * 1024
_HEAD: Final = 64


def as_utf_8(file: BinaryIO) -> BinaryIO:
    """Return ``file`` positioned at its start, wrapped in a transcoder if it is UTF-16."""
    head = file.read(_HEAD)
    file.seek(0)
    encoding = next((name for mark, name in MARKS.items() if head.startswith(mark) and name != "utf-8"), "")
    if not encoding and head.count(0) > len(head) // 4:  # without a mark, every other byte of plain text is zero
        encoding = "utf-16-be" if head[0] == 0 else "utf-16-le"
    return io.BufferedReader(_Recoded(file, encoding), _CHUNK) if encoding else file


class _Recoded(io.RawIOBase):
    """Decodes while reading. Seeking reads from the start, which is fine for files saved from spreadsheets."""

    def __init__(self, file: BinaryIO, encoding: str) -> None:
        super().__init__()
        self._file = file
        self._encoding = encoding
        self._begin()

    def _begin(self) -> None:
        self._file.seek(0)
        self._decoder = codecs.getincrementaldecoder(self._encoding)()
        self._rest = b""
        self._place = 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def readinto(self, buffer: memoryview) -> int:  # type: ignore[override]
        while not self._rest:
            chunk = self._file.read(_CHUNK)
            self._rest = self._decoder.decode(chunk, final=not chunk).encode()
            if not chunk:
                break
        taken = self._rest[: len(buffer)]
        self._rest = self._rest[len(taken) :]
        buffer[: len(taken)] = taken
        self._place += len(taken)
        return len(taken)

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        if whence != io.SEEK_SET:
            raise io.UnsupportedOperation("such a file has no known end")
        if offset < self._place:
            self._begin()
        while self._place < offset and (step := len(self.read(min(_CHUNK, offset - self._place)) or b"")):
            del step
        return self._place

    def tell(self) -> int:
        return self._place
