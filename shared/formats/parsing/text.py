"""Reads a small text file in any common encoding."""

import codecs
from pathlib import Path
from typing import Final

BYTE_ORDER_MARKS: Final = {codecs.BOM_UTF8: "utf-8", codecs.BOM_UTF16_LE: "utf-16-le", codecs.BOM_UTF16_BE: "utf-16-be"}
"""Byte order marks and their encodings. PowerShell's ``>`` writes UTF-16."""


class NotTextError(ValueError):
    """The bytes are not text. The message does not quote them, as they may be secret."""

    def __init__(self) -> None:
        super().__init__("not text")


def decode_text(raw: bytes) -> str:
    """Decode by the byte order mark, else as UTF-8, else as Windows-1252. Raises NotTextError."""
    mark = next((mark for mark in BYTE_ORDER_MARKS if raw.startswith(mark)), b"")
    for encoding in (BYTE_ORDER_MARKS[mark],) if mark else ("utf-8", "windows-1252"):
        try:
            text = raw[len(mark) :].decode(encoding)
        except UnicodeDecodeError:
            continue
        if "\0" in text:
            break  # binary data, such as a workbook, a DER certificate or UTF-16 without a BOM
        return text
    raise NotTextError


def read_text(path: Path) -> str:
    r"""Return a file's text, each line's end as ``\n``. Raises OSError and NotTextError."""
    return decode_text(path.read_bytes()).replace("\r\n", "\n").replace("\r", "\n")
