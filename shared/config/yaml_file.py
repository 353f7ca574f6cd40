"""Reads a YAML settings file."""

from pathlib import Path

from shared.config.faults import Fault
from shared.saved.text import NotTextError, read_text
from shared.saved.written import NoYamlError, Written, read_yaml


class UnreadableError(Exception):
    """A file is missing or is not YAML."""

    def __init__(self, fault: Fault) -> None:
        super().__init__(fault.text)
        self.fault = fault


def read_file(path: Path) -> Written:
    """Parse a YAML file. Raises UnreadableSettingsError without quoting the content, which may be secret."""
    try:
        return read_yaml(read_text(path))
    except OSError as error:
        raise _unreadable(path, f"cannot be read: {error.strerror}") from None
    except NotTextError:
        raise _unreadable(path, "is not text", "Save it as UTF-8.") from None
    except NoYamlError as error:
        raise _unreadable(path, f"is not valid YAML: {error.text}", line=error.line) from None


def _unreadable(path: Path, text: str, remedy: str = "", line: int = 0) -> UnreadableError:
    return UnreadableError(Fault(str(path), line, "the file", text, remedy))
