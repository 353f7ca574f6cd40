"""A snapshot of a file's text, taken when the settings that refer to it were loaded."""

from pathlib import Path

from shared.formats.parsing.text import read_text


class FileSnapshot(str):
    """A file's path together with its text. The file need not exist any more."""

    __slots__ = ("text",)

    text: str

    def __new__(cls, path: str, text: str) -> "FileSnapshot":
        """Create a snapshot of ``text`` under ``path``."""
        snapshot = super().__new__(cls, path)
        snapshot.text = text
        return snapshot

    def __eq__(self, other: object) -> bool:
        """Compare both path and text, because profiles are cached by this key."""
        return isinstance(other, FileSnapshot) and (str(self), self.text) == (str(other), other.text)

    def __ne__(self, other: object) -> bool:
        """Negate ``__eq__``; ``str`` would otherwise use its own comparison."""
        return not self == other

    def __hash__(self) -> int:
        """Hash both path and text."""
        return hash((str(self), self.text))


def read_snapshot_or_file(path: str | Path) -> str:
    """Return a snapshot's text, or read the file at a plain path. Raises OSError and NotTextError."""
    return path.text if isinstance(path, FileSnapshot) else read_text(Path(path))
