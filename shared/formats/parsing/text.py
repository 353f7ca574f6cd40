"""Turns bytes into text."""

from pathlib import Path
from typing import Final, Literal

from shared.common.atomic_files import read_small_file

CodePage = Literal["windows-1252", "cp850", "macintosh"]
"""The encodings of Excel's CSV, CSV (MS-DOS) and CSV (Macintosh). A few accents cannot tell them apart."""

WINDOWS: Final = "windows-1252"
_UNICODE: Final = ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be")


class NotTextError(ValueError):
    """The bytes are not text. The message does not quote them, as they may be secret."""

    def __init__(self) -> None:
        super().__init__("not text")


def detect_encoding(content: bytes, code_page: str = WINDOWS) -> str:
    """Return the codec for UTF-8, UTF-16 or the code page."""
    import chardet  # noqa: PLC0415 - slow, and --help needs only the names above

    detected = chardet.detect(
        content,
        max_bytes=len(content) + 1,
        include_encodings=(*_UNICODE, code_page),
        no_match_encoding=code_page,
        compat_names=False,
    )
    return detected["encoding"] or "utf-8"  # a short text with a control character is taken for binary data


def decode_text(content: bytes) -> str:
    """Decode UTF-8, UTF-16 or Windows-1252. Raises NotTextError."""
    try:
        text = content.decode(detect_encoding(content))
    except UnicodeDecodeError:  # its message quotes the content
        raise NotTextError from None
    if "\0" in text:
        raise NotTextError
    return text


def read_text(path: Path) -> str:
    r"""Return a file's text, each line's end as ``\n``. Raises OSError and NotTextError."""
    return decode_text(read_small_file(path)).replace("\r\n", "\n").replace("\r", "\n")
