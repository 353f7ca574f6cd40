"""Reads an ``ESRBRIDGE_*`` variable as the services do: from the environment, or else from a secret file."""

import os
from collections.abc import Mapping
from pathlib import Path

from shared.formats.parsing.secrets import read_key


def get_secrets_folder(environment: Mapping[str, str]) -> Path:
    """Return the folder whose files are named after variables, in lower case."""
    return Path(environment.get("ESRBRIDGE_SECRETS_DIR", "/run/secrets"))


def read_variable(environment: Mapping[str, str], name: str) -> str:
    """Return a variable's value, or an empty string. Raises ConfigurationError if its file is unreadable."""
    if name in environment:
        return environment[name]
    file = get_secrets_folder(environment) / name.lower()
    # Unlike Path.is_file, this does not fail on a folder that only root may open.
    return read_key(file).strip() if os.path.isfile(file) else ""  # noqa: PTH113
