"""Keeps control characters in stored text out of the terminal."""

import os
import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from typing import TextIO

from shared.common.control_characters import clean_text


class CleanStream:
    """A text stream that writes a space for each control character, except tabs and line breaks."""

    def __init__(self, raw: TextIO) -> None:
        self.raw = raw

    def write(self, text: str) -> int:
        """Write the cleaned text."""
        return self.raw.write(clean_text(text))

    def flush(self) -> None:
        """Flush the stream."""
        self.raw.flush()

    def __getattr__(self, name: str) -> object:
        return getattr(self.raw, name)


@contextmanager
def clean_output() -> Iterator[None]:
    """Clean all that a command prints. Only a ``Screen`` can then use colours or move the cursor."""
    with redirect_stdout(CleanStream(sys.stdout)), redirect_stderr(CleanStream(sys.stderr)):
        yield


def quote_word(word: str) -> str:
    """Return a word of a suggested command, in a form that a shell reads back whatever characters it has."""
    if word.isprintable():
        return shlex.quote(word)
    escaped = os.fsencode(word).decode("latin-1").encode("unicode_escape").decode().replace("'", r"\'")
    return f"$'{escaped}'"


def make_printable(line: str) -> str:
    """Return a line with a space for each character that is not printable."""
    return "".join(character if character.isprintable() else " " for character in line)
