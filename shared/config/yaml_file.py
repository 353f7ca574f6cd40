"""Reads a YAML settings file."""

from pathlib import Path

from shared.config.validation_errors import SettingsError
from shared.formats.parsing.text import NotTextError, read_text
from shared.formats.parsing.yaml_reader import InvalidYamlError, YamlDocument, read_yaml


class UnreadableSettingsError(Exception):
    """A file is missing or is not YAML."""

    def __init__(self, fault: SettingsError) -> None:
        super().__init__(fault.text)
        self.fault = fault


def read_yaml_file(path: Path) -> YamlDocument:
    """Parse a YAML file. Raises UnreadableSettingsError without quoting the content, which may be secret."""
    try:
        return read_yaml(read_text(path))
    except OSError as error:
        raise _create_error(path, f"cannot be read: {error.strerror}") from None
    except NotTextError:
        raise _create_error(path, "is not a text file", "Save it as UTF-8.") from None
    except InvalidYamlError as error:
        raise _create_error(path, f"is not valid YAML: {error.text}", line=error.line) from None


def _create_error(path: Path, text: str, remedy: str = "", line: int = 0) -> UnreadableSettingsError:
    return UnreadableSettingsError(SettingsError(str(path), line, "the file", text, remedy))
