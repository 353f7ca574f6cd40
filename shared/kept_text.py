"""A snapshot of a file's text, taken when the settings that refer to it were loaded."""

from pathlib import Path

from shared.saved.text import read_text


class KeptText(str):
    """A file's path together with its text. The file need not exist any more."""

    __slots__ = ("text",)

    text: str

    def __new__(cls, path: str, text: str) -> "KeptText":
        """Create a snapshot of ``text`` under ``path``."""
        made = super().__new__(cls, path)
        made.text = text
        return made

    def __eq__(self, other: object) -> bool:
        """Compare both path and text, because profiles are cached by this key."""
        return isinstance(other, KeptText) and (str(self), self.text) == (str(other), other.text)

    def __ne__(self, other: object) -> bool:
        """Negate ``__eq__``; ``str`` would otherwise use its own comparison."""
        return not self == other

    def __hash__(self) -> int:
        """Hash both path and text."""
        return hash((str(self), self.text))


def text_at(path: str | Path) -> str:
    """Return a snapshot's text, or read the file at a plain path. Raises OSError and NotTextError."""
    return path.text if isinstance(path, KeptText) else read_text(Path(path))
