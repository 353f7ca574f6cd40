"""What the services need to run as plain processes of one account: their variables, passwords and systemd units."""

import os
import re
import shlex
import shutil
import sysconfig
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from esrbridge.folder import CONFIG, SERVICES_ENV
from esrbridge.settings.passwords import ADMINISTRATORS_URL, read_roles
from esrbridge.settings.variables import read_variable
from esrbridge.setup.compose_files import make_password
from esrbridge.setup.host_files import PASSWORDS, make_folder, write_file
from esrbridge.setup.new_folder import OUTBOXES
from esrbridge.setup.templates import render_template
from shared.common.inboxes import INBOX_FOLDERS
from shared.common.own_folders import mark_own_folder
from shared.db.rights.roles import Roles
from shared.errors import ConfigurationError

ENV: Final = SERVICES_ENV
"""The variables that all services share. It also marks a folder as one for plain processes."""
UNITS: Final = "systemd"
ADMIN: Final = "admin"
"""The folder in ``passwords`` for the migration and the other commands that need the database's owner."""

PORTS: Final = {
    "ingest": 8101,
    "people": 8102,
    "competency": 8103,
    "outbound": 8104,
    "confirmations": 8105,
    "console": 8106,
}
_PUBLIC_PORTS: Final = {"ingest": 8201, "console": 8206}

_BROKER_URL: Final = "ESRBRIDGE_BROKER_URL"


@dataclass(frozen=True, slots=True)
class PlainHost:
    """The program and the servers of a new installation."""

    program: Path
    database_url: str = field(repr=False)
    broker_url: str = field(repr=False)
    roles: Roles


def get_default_data() -> Path:
    """Return a folder for the data that needs no root."""
    return Path.home() / ".local/share/esrbridge"


def read_plain_host(folder: Path, data: Path) -> PlainHost:
    """Read the servers' addresses from the environment. Raises ConfigurationError if units cannot be written."""
    program = shutil.which("esrbridge", path=sysconfig.get_path("scripts")) or shutil.which("esrbridge")
    if program is None:
        raise ConfigurationError("the units need the path of the esrbridge command. Add its folder to PATH")
    for path in (folder.resolve(), data.resolve(), Path(program)):
        if re.search(r"""[\x00-\x1f\x7f\\'"*?\[]| $""", str(path)):
            raise ConfigurationError(f"systemd would misread {path}. Choose a path without quotes, \\, *, ? or [")
    database_url = read_variable(os.environ, ADMINISTRATORS_URL)
    broker_url = read_variable(os.environ, _BROKER_URL)
    if not (database_url.startswith("postgresql://") and broker_url.startswith(("amqp://", "amqps://"))):
        raise ConfigurationError(
            f"set {ADMINISTRATORS_URL} to postgresql://OWNER:PASSWORD@HOST/DATABASE, and {_BROKER_URL} to "
            "amqp://USER:PASSWORD@HOST/VHOST. See docs/hosting/systemd.md. Nothing was written"
        )
    return PlainHost(Path(program).absolute(), database_url, broker_url, read_roles(os.environ) or Roles())


def write_plain_host(folder: Path, data: Path, host: PlainHost) -> None:
    """Write the data folders, the passwords, the variables and the units."""
    folder, data = folder.resolve(), data.resolve()
    for name in ("files", "archive"):
        _make_data_folder(data / name)
    _write_passwords(folder / PASSWORDS, host)
    paths = {"CONFIG": folder / CONFIG, "FILES": data / "files", "ARCHIVE": data / "archive"}
    variables = {name: shlex.quote(str(path)) for name, path in paths.items()}
    write_file(folder / ENV, render_template(ENV, variables=variables).encode())
    _write_units(folder, data, host.program)


def _write_passwords(passwords: Path, host: PlainHost) -> None:
    """Write the files under Compose's names, and for each process a folder that links to those that it reads."""
    contents = {"admin_database_url": host.database_url, "broker_url": host.broker_url}
    contents |= {"api_token": make_password(), "role_prefix": host.roles.prefix}
    links = {ADMIN: {"admin_database_url": "admin_database_url", "role_prefix": "role_prefix"}}
    for service in PORTS:
        password = make_password()
        contents[f"{service}_password"] = password
        contents[f"{service}_database_url"] = _replace_login(host.database_url, host.roles.login(service), password)
        links[ADMIN][f"{service}_password"] = f"{service}_password"
        links[service] = {
            "database_url": f"{service}_database_url",
            "broker_url": "broker_url",
            "api_token": "api_token",
        }
    for name, content in contents.items():
        write_file(passwords / name, f"{content}\n".encode(), is_for_containers=False)
    for process, files in links.items():
        (passwords / process).mkdir(0o700, exist_ok=True)
        for variable, name in files.items():
            link = passwords / process / f"esrbridge_{variable}"
            link.unlink(missing_ok=True)
            link.symlink_to(f"../{name}")


def _replace_login(url: str, role: str, password: str) -> str:
    parts = urlsplit(url)
    servers = parts.netloc.rpartition("@")[2]
    return parts._replace(netloc=f"{role}:{password}@{servers}").geturl()


def _write_units(folder: Path, data: Path, program: Path) -> None:
    paths = {"program": program, "env": folder / ENV, "passwords": folder / PASSWORDS, "data": data}
    escaped = {name: str(path).replace("%", "%%") for name, path in paths.items()}
    units = {
        "esrbridge.target": render_template("systemd.target", services=PORTS),
        "esrbridge-migrate.service": render_template("systemd.service", service=None, login=ADMIN, **escaped),
    }
    for service, port in PORTS.items():
        units[f"esrbridge-{service}.service"] = render_template(
            "systemd.service",
            service=service,
            login=service,
            port=port,
            public_port=_PUBLIC_PORTS.get(service),
            **escaped,
        )
    for name, text in units.items():
        write_file(folder / UNITS / name, text.encode())


def find_data_folder(folder: Path, name: str) -> Path | None:
    """Return the folder for ``files`` or ``archive``, if the variables name one."""
    prefix = f"ESRBRIDGE_{name.upper()}="
    lines = [line for line in (folder / ENV).read_text("utf-8").splitlines() if line.startswith(prefix)]
    return Path(" ".join(shlex.split(lines[-1].removeprefix(prefix)))) if lines else None


def make_trust_folders(files: Path, vpd: str) -> None:
    """Create a trust's folders. A missing disk is never replaced by an empty folder."""
    if not files.is_dir():
        return
    for name in ("", *OUTBOXES):
        _make_data_folder(files / vpd / name)
    for name in INBOX_FOLDERS.values():
        if not (files / vpd / name).is_dir():
            _make_data_folder(files / vpd / name)
            mark_own_folder(files / vpd / name)


def _make_data_folder(path: Path) -> None:
    """Create a folder for this account alone. An account's primary group may be one that everyone is in."""
    make_folder(path.parent)
    path.mkdir(0o700, exist_ok=True)
