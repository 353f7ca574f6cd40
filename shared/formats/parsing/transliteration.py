"""Transliterates text into a limited encoding, for destinations that do not support Unicode."""

import unicodedata

from anyascii import anyascii


def transliterate(text: str, encoding: str) -> str:
    """Replace characters that the encoding lacks with the closest ASCII. Control characters become spaces."""
    if text.isascii() and text.isprintable():
        return text
    return "".join(_convert_character(character, encoding) for character in unicodedata.normalize("NFC", text))


def _convert_character(character: str, encoding: str) -> str:
    if unicodedata.category(character) in ("Cc", "Zl", "Zp"):
        return " "
    is_encodable = character != "\ufffd" and character.encode(encoding, "ignore")
    return character if is_encodable else anyascii(character)
