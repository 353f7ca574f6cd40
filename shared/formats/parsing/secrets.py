"""Reads secret files. Their contents never appear in messages or logs."""

from pathlib import Path

from shared.errors import ConfigurationError
from shared.formats.parsing.text import NotTextError, read_text


def read_key(path: Path) -> str:
    """Return the full text of a file, such as a multi-line key. Raises ConfigurationError if it is unreadable."""
    try:
        return read_text(path)
    except OSError as error:
        raise ConfigurationError(f"{path} cannot be read: {error.strerror}") from None
    except NotTextError:
        raise ConfigurationError(f"{path} is not a text file. Save it as UTF-8") from None


def read_secret(path: Path) -> str:
    """Read a single-line secret and strip surrounding whitespace.

    Raises ConfigurationError if the file is unreadable, empty or has more than one line.
    """
    secret = read_key(path).strip()
    if not secret:
        raise ConfigurationError(f"{path} is empty. It must contain the secret on a single line")
    if len(secret.splitlines()) > 1:
        raise ConfigurationError(f"{path} must contain only the secret, on a single line")
    return secret
