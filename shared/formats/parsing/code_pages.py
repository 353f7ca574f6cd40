"""Detects the code page of non-Unicode text. Excel saves CSV in three, and the file does not say which.

Every byte is valid in each of them, so we choose the one that gives the fewest implausible words. Statistical detectors
need more text than the few accented names of a staff list.
"""

import re
from typing import Final

WINDOWS: Final = "windows-1252"
CODE_PAGE_NAMES: Final = {WINDOWS: "CSV (Comma delimited)", "cp850": "CSV (MS-DOS)", "mac_roman": "CSV (Macintosh)"}
"""Excel's name for each code page."""

_UPPER: Final = "\u00c0-\u00d6\u00d8-\u00de\u0152\u0160\u017d\u0178"
_LOWER: Final = "\u00df-\u00f6\u00f8-\u00ff\u0153\u0161\u017e"
_LETTER: Final = f"A-Za-z{_UPPER}{_LOWER}"
_PUNCTUATION: Final = (
    "\u00a0\u00a3\u00a9\u00ab\u00ae\u00b0\u00b4\u00b7\u00bb\u2013\u2014\u2018\u2019\u201c\u201d\u2022\u2026\u20ac\u2122"
)
_SYMBOL: Final = f"[^\\x00-\\x7f{_LETTER}{_PUNCTUATION}]"
_IMPLAUSIBLE: Final = re.compile(
    "|".join(
        (
            "[\ufffd\u2500-\u25ff]",  # undefined or box-drawing characters
            f"(?<=[{_LETTER}]){_SYMBOL}|{_SYMBOL}(?=[{_LETTER}])",
            f"(?<=[{_LETTER}])[\u2018\u201c\u00a3\u20ac\u2022]",  # opening punctuation after a letter
            f"[\u201d\u2122\u00ae\u2026](?=[a-z{_LOWER}])",  # closing punctuation before a letter
            f"\u00fc(?![{_LETTER}])",  # rare at the end of a word; a stray 0x81 would otherwise suggest MS-DOS
            f"(?<=[a-z{_LOWER}])[{_UPPER}]|[{_LOWER}](?=[A-Z])|(?<=[{_LETTER}])[{_UPPER}](?=[A-Z]?[a-z])",
            f"(?<![{_LETTER}])(?![\u00e0\u00e8\u00e9\u00d3\u00f3])[{_UPPER}{_LOWER}](?![{_LETTER}])",  # a letter alone
        )
    )
)
_MAX_ODD_SHARE: Final = 0.25
_MAC_SMALL_LETTERS: Final = re.compile(rb"[\x87-\x9f]")
_GARBLED_NAME: Final = re.compile(
    r"[\u00a1-\u00b3\u00b5\u00b6\u00b8-\u00bf\u00d7\u00f7\u0192\u201a\u201e-\u2030\u2122\ufffd]|\w\?|\?\w"
)


def choose_code_page(sample: bytes) -> str:
    """Return the codec that decodes the sample most plausibly.

    Ties go to Windows-1252, unless the sample has classic Mac line endings.
    """
    candidates = list(CODE_PAGE_NAMES)
    if b"\r\n" not in sample:
        candidates = [WINDOWS, "mac_roman", "cp850"]
    if b"\r" in sample and b"\n" not in sample and _MAC_SMALL_LETTERS.search(sample):
        candidates = ["mac_roman", WINDOWS, "cp850"]
    implausible_counts = {codec: len(_IMPLAUSIBLE.findall(sample.decode(codec, "replace"))) for codec in candidates}
    best = min(candidates, key=implausible_counts.__getitem__)
    # The other two codecs accept any bytes, so guard against mistaking a damaged file for one of them.
    return best if implausible_counts[best] <= _MAX_ODD_SHARE * sum(byte > 0x7F for byte in sample) else WINDOWS


def is_garbled_name(name: str) -> bool:
    """Return whether a name contains a symbol or question mark, which suggests an encoding error."""
    return _GARBLED_NAME.search(name) is not None
