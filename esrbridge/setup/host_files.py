"""Writes a host's files so that the containers' user can read its settings and secrets, but not its passwords.

Without containers, only the account that writes the secrets and passwords can read them.
"""

import os
import tempfile
from pathlib import Path
from typing import Final

from shared.config.named_files import FileKind

CONTAINER_USER: Final = 10001
"""The user and group of deploy/image/Dockerfile."""

PASSWORDS: Final = "passwords"
"""The subfolder for the logins of the database and the broker. Compose gives each container only its own."""


def can_give_to_containers() -> bool:
    """Whether this process may change the owner of a file."""
    return hasattr(os, "geteuid") and os.geteuid() == 0


def make_folder(path: Path) -> None:
    """Create a folder of settings unless it exists, whatever the umask."""
    if not path.is_dir():
        path.mkdir(parents=True)
        path.chmod(0o755)


def make_private_folders(folder: Path) -> None:
    """Create the subfolders for secrets and passwords unless they exist."""
    (folder / PASSWORDS).mkdir(0o700, exist_ok=True)
    (folder / PASSWORDS).chmod(0o700)
    secrets = folder / FileKind.SECRET
    if not secrets.is_dir():
        secrets.mkdir(0o700)
        if can_give_to_containers():
            os.chown(secrets, -1, CONTAINER_USER)
            secrets.chmod(0o2750)  # a file that someone adds gets the folder's group


def make_data_folder(path: Path) -> None:
    """Create a folder in which the containers write, unless it exists."""
    if not path.is_dir():
        make_folder(path.parent)
        path.mkdir()
        path.chmod(0o750)
        os.chown(path, CONTAINER_USER, CONTAINER_USER)


def write_file(path: Path, content: bytes, *, is_for_containers: bool = True) -> None:
    """Write a file whole, because running services may read it. A container's password is protected by its folder."""
    make_folder(path.parent)
    with tempfile.NamedTemporaryFile(dir=path.parent, prefix=".", suffix=".part", delete=False) as file:
        file.write(content)
    mode = 0o644
    if not is_for_containers and path.parent.name in (FileKind.SECRET, PASSWORDS):
        mode = 0o600
    elif path.parent.name == FileKind.SECRET:
        mode = 0o640
        if can_give_to_containers():
            os.chown(file.name, -1, CONTAINER_USER)
    Path(file.name).chmod(mode)
    Path(file.name).replace(path)
