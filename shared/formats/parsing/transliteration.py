"""Transliterates text into a limited encoding, for destinations that do not support Unicode."""

import unicodedata
from typing import Final

UNKNOWN_CHARACTER: Final = "?"

_LOOK_ALIKES: Final = {
    "\u2018": "'", "\u2019": "'", "\u201a": "'", "\u02bc": "'", "\u2032": "'", "\u201c": '"', "\u201d": '"',
    "\u201e": '"', "\u2022": "-", "\u2212": "-", "\u2044": "/", "\u20ac": "EUR", "\u2264": "<=", "\u2265": ">=",
    "\u0141": "L", "\u0142": "l", "\u0110": "D", "\u0111": "d", "\u0131": "i", "\u0152": "OE", "\u0153": "oe",
    "\u00c6": "AE", "\u00e6": "ae", "\u00d8": "O", "\u00f8": "o", "\u00df": "ss",
}  # fmt: skip
"""Replacements for characters that have no Unicode decomposition."""


def transliterate(text: str, encoding: str) -> str:
    """Replace characters that the encoding lacks with the closest ASCII, or with a question mark.

    Control characters become spaces.
    """
    if text.isascii() and text.isprintable():
        return text
    return "".join(_convert_character(character, encoding) for character in unicodedata.normalize("NFC", text))


def _convert_character(character: str, encoding: str) -> str:
    category = unicodedata.category(character)
    if category in ("Cc", "Zl", "Zp"):
        return " "
    if character != "\ufffd" and character.encode(encoding, "ignore"):
        return character
    if category in ("Mn", "Cf"):  # standalone combining marks and invisible characters
        return ""
    if category == "Pd":
        return "-"
    decomposed = unicodedata.normalize("NFKD", character)
    if decomposed != character:
        return "".join(_convert_character(part, "ascii") for part in decomposed)
    return _LOOK_ALIKES.get(character, UNKNOWN_CHARACTER)
