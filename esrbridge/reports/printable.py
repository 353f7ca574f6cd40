"""Keeps control characters in stored text out of the terminal."""


def make_printable(line: str) -> str:
    """Return a line with a space for each character that is not printable."""
    return "".join(character if character.isprintable() else " " for character in line)
