"""What Docker Compose needs besides the settings: its ``.env``, the servers' passwords and the data folders."""

import os
import re
import secrets
from pathlib import Path
from typing import Final

from esrbridge.setup.host_files import PASSWORDS, can_give_to_containers, make_data_folder, write_file
from esrbridge.setup.new_folder import OUTBOXES
from esrbridge.setup.templates import render_template
from shared.common.inboxes import INBOX_FOLDERS
from shared.common.own_folders import mark_own_folder
from shared.db.releases import SERVICES
from shared.errors import ConfigurationError

ENV: Final = ".env"
DEFAULT_DATA: Final = Path("/srv/esrbridge")
TRUSTS_FOLDER: Final = "trusts.d"

_DATA_FOLDERS: Final = ("files", "archive", "exports")


def make_password() -> str:
    """Return 192 random bits in hexadecimal, which needs no quoting in a URL."""
    return secrets.token_hex(24)


def render_env(folder: Path, data: Path) -> str:
    """Return the content of ``.env``. Raises ConfigurationError for a path that Compose would misread."""
    folder, data = folder.resolve(), data.resolve()
    for path in (folder, data):
        if re.search(r"""[\s:$#'"]""", path.as_posix().removeprefix(path.drive)):
            raise ConfigurationError(f"Compose cannot mount {path}. Choose a path without spaces, quotes, :, $ or #")
    if data.is_relative_to(folder):
        raise ConfigurationError(f"--data must be outside {folder}, which every container can read")
    image = os.environ.get("ESRBRIDGE_IMAGE", "")
    return render_template(
        "env", folder=folder, data=data, image=image, passwords=PASSWORDS, trusts_folder=TRUSTS_FOLDER
    )


def write_passwords(folder: Path) -> None:
    """Write the files that deploy/compose/make-secrets writes. Existing ones stay, because a server may use them."""

    def keep(name: str, content: str) -> str:
        path = folder / PASSWORDS / name
        if not path.exists():
            write_file(path, f"{content}\n".encode())
        return path.read_text("utf-8").strip()

    logins = {"admin": ("postgres", keep("postgres_password", make_password()))}
    logins |= {name: (f"esrbridge_{name}", keep(f"{name}_password", make_password())) for name in SERVICES}
    for name, (role, password) in logins.items():
        keep(f"{name}_database_url", f"postgresql://{role}:{password}@postgres:5432/esrbridge")
    login = keep("rabbitmq_conf", f"default_user = esrbridge\ndefault_pass = {make_password()}")
    keep("broker_url", f"amqp://esrbridge:{login.split()[-1]}@rabbitmq:5672/")
    keep("api_token", make_password())
    keep("lms_token", make_password())


def make_data_folders(data: Path) -> None:
    """Create the folders for the trusts' files, the archive and exports, if this process may."""
    for name in _DATA_FOLDERS if can_give_to_containers() else ():
        make_data_folder(data / name)


def find_data_folder(folder: Path, name: str) -> Path | None:
    """Return the host's folder for ``files``, ``archive`` or ``exports``, if ``.env`` names one."""
    text = (folder / ENV).read_text("utf-8") if (folder / ENV).exists() else ""
    paths = re.findall(rf"^ESRBRIDGE_{name.upper()}=(/\S+)\s*$", text, re.MULTILINE)
    return Path(paths[-1]) if paths else None


def make_trust_folders(files: Path, vpd: str) -> None:
    """Create a trust's folders, if this process may. A missing disk is never replaced by an empty folder."""
    if files.is_dir() and can_give_to_containers():
        for name in ("", *OUTBOXES):
            make_data_folder(files / vpd / name)
        for inbox in (files / vpd / name for name in INBOX_FOLDERS.values()):
            if not inbox.is_dir():
                make_data_folder(inbox)
                mark_own_folder(inbox)
