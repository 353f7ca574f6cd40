"""Normalises the look-alike characters that word processors and macOS produce."""

from typing import Final
from unicodedata import normalize

_ASCII_EQUIVALENTS: Final = str.maketrans(
    {
        "\u2018": "'", "\u2019": "'", "\u02bc": "'", "\u201c": '"', "\u201d": '"', "\u2010": "-", "\u2011": "-",
        "\u00a0": " ", "\u202f": " ", "\u200b": "", "\ufeff": "",
    }
)  # fmt: skip


def normalise_typography(text: str) -> str:
    """Replace typographic quotes, hyphens and spaces with ASCII ones, and compose accents (NFC)."""
    return text if text.isascii() else normalize("NFC", text.translate(_ASCII_EQUIVALENTS)).strip()
