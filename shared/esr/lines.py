"""Reads a file's lines as bytes, in bounded memory for any content.

A line ends at a line feed. One carriage return before it, or before the end of the file, is part of the line ending. A
carriage return anywhere else is data (and an error in its record), so a stray byte never shifts the lines.
"""

import hashlib
import io
from collections.abc import Callable, Iterator
from pathlib import Path
from types import TracebackType
from typing import BinaryIO, Protocol, Self

#: Well above the longest record in any profile (about 10 KB). A longer line indicates a damaged file.
MAX_LINE_BYTES = 64 * 1024
#: Read size: large enough to minimise system calls, small enough for the lines to stay in the CPU cache.
READ_BYTES = 128 * 1024


class Readable(Protocol):
    """A source of bytes: an open file or ``Content``."""

    def read(self, size: int, /) -> bytes:
        """Read up to ``size`` bytes. Return empty bytes at end of file."""
        ...


def read_lines(file: Readable, offset: int = 0) -> Iterator[tuple[bytes | None, int]]:
    """Yield each line without its ending (None if too long) and the byte offset just after it.

    ``offset`` is the current position of ``file``.
    """
    for lines, dropped_bytes in read_blocks(file):
        offset += dropped_bytes
        for line in lines:
            offset += len(line) + 1
            yield (line.removesuffix(b"\r") if len(line) < MAX_LINE_BYTES else None), offset


def read_blocks(file: Readable) -> Iterator[tuple[list[bytes], int]]:
    """Yield batches of lines without line feeds, with the number of bytes dropped from each batch's first line.

    An overlong line is truncated to ``MAX_LINE_BYTES``, so a line of that length is too long. A last line without a
    line feed comes in its own batch, with the dropped count reduced by one.
    """
    remainder, dropped = b"", 0
    while block := file.read(READ_BYTES):
        lines = (remainder + block).split(b"\n")
        remainder = lines.pop()
        if lines:
            yield lines, dropped
            dropped = 0
        if len(remainder) > MAX_LINE_BYTES:
            dropped += len(remainder) - MAX_LINE_BYTES
            remainder = remainder[:MAX_LINE_BYTES]
    if remainder:
        yield [remainder], dropped - 1


class Content:
    """A file or bytes opened for one pass, tracking the SHA-256 and size of the data read.

    After the last line, both cover the whole file. ``on_read`` is called with the size after every block. Raises
    OSError like ``open``.
    """

    def __init__(self, content: Path | bytes, on_read: Callable[[int], None] | None = None) -> None:
        self._file = open_content(content)
        self._digest = hashlib.sha256()
        self._on_read = on_read
        self.size = 0
        self.ends_with_line_break = False

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._file.close()

    @property
    def sha256(self) -> str:
        """The SHA-256 hex digest of the bytes read so far."""
        return self._digest.hexdigest()

    def read(self, size: int, /) -> bytes:
        """Read up to ``size`` bytes. Return empty bytes at end of file."""
        block = self._file.read(size)
        self._digest.update(block)
        self.size += len(block)
        if block:
            self.ends_with_line_break = block.endswith((b"\r", b"\n"))
        if self._on_read is not None:
            self._on_read(self.size)
        return block


def open_content(content: Path | bytes) -> BinaryIO:
    """Open a path or in-memory bytes as a binary stream. Raises OSError."""
    return io.BytesIO(content) if isinstance(content, bytes) else content.open("rb", buffering=0)
