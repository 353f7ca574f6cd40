"""``esrbridge init --host``: one folder with the settings of the services, and of every trust that they serve."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from esrbridge.folder import CONFIG
from esrbridge.settings.schema import render_schema
from esrbridge.setup import compose_files, host_files, plain_processes
from esrbridge.setup.compose_files import DEFAULT_DATA, ENV, TRUSTS_FOLDER
from esrbridge.setup.host_answers import HostAnswers
from esrbridge.setup.new_folder import SCHEMA, require_new
from esrbridge.setup.pilot import Pilot
from esrbridge.setup.plain_processes import PlainHost
from esrbridge.setup.templates import render_template
from esrbridge.setup.trust_copy import TrustCopy, TrustDraft, check_copy, copy_trust
from shared.config.frameworks import FRAMEWORK
from shared.config.loading import read_settings
from shared.config.named_files import FileKind
from shared.errors import ConfigurationError

WAITING: Final = ".waiting"
"""Ends the name of a trust's file that the services must not read yet."""

_CLIENT_SECRET: Final = f"{FileKind.SECRET}/console-client-secret"
_MAIL_PASSWORD: Final = f"{FileKind.SECRET}/mail"
_FRAMEWORK: Final = f"{FileKind.FRAMEWORK}/host.yaml"


@dataclass(frozen=True, slots=True)
class HostFolder:
    """A host's folder, as it was before the command."""

    path: Path
    trusts_folder: Path
    env: str = ""
    """The ``.env`` to write. Empty unless the folder is new, and for Compose."""
    data: Path = DEFAULT_DATA
    shared: Mapping[str, Any] = field(default_factory=dict)
    """Its settings for all trusts."""
    vpds: frozenset[str] = frozenset()
    plain_host: PlainHost | None = None
    """What to write instead of ``env``, if the folder is new, and for plain processes."""

    @property
    def is_new(self) -> bool:
        """Whether the folder has no settings yet."""
        return bool(self.env or self.plain_host)

    @property
    def is_plain(self) -> bool:
        """Whether the services run as plain processes, and not in containers."""
        return bool(self.plain_host) if self.is_new else _has_plain_processes(self.path)

    def find_data(self, name: str) -> Path | None:
        """Return the host's folder for ``files``, ``archive`` or ``exports``, if its variables name one."""
        module = plain_processes if self.is_plain else compose_files
        found: Path | None = module.find_data_folder(self.path, name)
        return found

    def write(self, path: Path, content: bytes) -> None:
        """Write one of the folder's files, for whoever runs the services."""
        host_files.write_file(path, content, is_for_containers=not self.is_plain)

    def locate_trust(self, vpd: str, *, is_waiting: bool = False) -> Path:
        """Return the file for a trust's settings."""
        return self.trusts_folder / f"{vpd}.yaml{WAITING if is_waiting else ''}"

    def require_new_trust(self, vpd: str) -> None:
        """Raise ConfigurationError if the folder has this trust, even with invalid or waiting settings."""
        files = [self.locate_trust(vpd), self.locate_trust(vpd, is_waiting=True)]
        if not self.is_new and (vpd in self.vpds or any(map(os.path.lexists, files))):
            raise ConfigurationError(f"{self.path} already has trust {vpd}. Edit its settings. Nothing was written")


@dataclass(frozen=True, slots=True)
class AddedTrusts:
    """What the command has written."""

    folder: HostFolder
    trusts: tuple[TrustCopy, ...]
    is_waiting: bool
    token_file: str = ""
    missing: tuple[str, ...] = ()
    """The secrets that someone has yet to save."""


def open_host_folder(path: Path, data: Path | None, *, for_systemd: bool) -> HostFolder:
    """Read a host's folder, which need not exist. Raises ConfigurationError if no trust can be added to it."""
    _require_right_user(is_plain=for_systemd or _has_plain_processes(path))
    if (path / FileKind.SECRET / "admin_database_url").exists():
        raise ConfigurationError(
            f"{path / FileKind.SECRET} has the database's passwords. First move to one folder of "
            "settings: see docs/hosting/upgrade-notes.md"
        )
    if not os.path.lexists(path / CONFIG):
        return _open_new_folder(path, data, is_plain=for_systemd or _has_plain_processes(path))
    if for_systemd and not _has_plain_processes(path):
        raise ConfigurationError(f"--systemd applies only to a new folder, and {path} has settings")
    settings = read_settings(path / CONFIG)
    if faults := settings.faults if settings.folder is None else settings.shared.faults:
        raise ConfigurationError(f"{faults[0]}. Correct that first")
    if settings.folder is None:
        raise ConfigurationError(
            f"{path / CONFIG} has no 'trusts_from', so it is not a host's. To take it over, give a new folder and "
            f"--from {path}"
        )
    vpds = frozenset(section.vpd for section in settings.sections)
    folder = HostFolder(path, settings.folder, shared=settings.shared.section, vpds=vpds)
    files = folder.find_data("files")
    if data and (files is None or files.resolve() != (data / "files").resolve()):
        variables = path / (plain_processes.ENV if folder.is_plain else ENV)
        raise ConfigurationError(f"--data applies only to a new folder. To move the data, edit {variables}")
    return folder


def _has_plain_processes(path: Path) -> bool:
    return (path / plain_processes.ENV).exists()


def _require_right_user(*, is_plain: bool) -> None:
    if is_plain and host_files.can_give_to_containers():
        raise ConfigurationError("the services must own these files. Run this as their account, and not as root")
    if not is_plain and hasattr(os, "geteuid") and os.geteuid() == host_files.CONTAINER_USER:
        raise ConfigurationError(
            "the containers' own user must not own the passwords. Use deploy/compose/init, or `docker run --user root`"
        )


def _open_new_folder(path: Path, data: Path | None, *, is_plain: bool) -> HostFolder:
    require_new(path)
    if any((path / TRUSTS_FOLDER).glob("*.y*ml*")):
        raise ConfigurationError(f"{path} has trusts but no {CONFIG}. Restore that file, or choose another folder")
    if is_plain:
        data = (data or plain_processes.get_default_data()).absolute()
        return HostFolder(path, path / TRUSTS_FOLDER, data=data, plain_host=plain_processes.read_plain_host(path, data))
    data = (data or DEFAULT_DATA).absolute()
    return HostFolder(path, path / TRUSTS_FOLDER, compose_files.render_env(path, data), data)


def prepare_trusts(folder: HostFolder, drafts: Sequence[TrustDraft], pilot: Pilot | None) -> tuple[TrustCopy, ...]:
    """Read the trusts' files, and check that the services would accept them. Raises ConfigurationError."""
    shared = folder.shared
    framework = folder.path / shared[FRAMEWORK] if shared.get(FRAMEWORK) else None
    if pilot and pilot.framework:
        if not folder.is_new and not (framework and framework.read_bytes() == pilot.framework.read_bytes()):
            raise ConfigurationError(
                f"the pilot has a framework for all its trusts, {pilot.framework}, and this host does not have the "
                "same. Merge it into each trust's own framework first. Nothing was written"
            )
        shared = {**shared, FRAMEWORK: str(pilot.framework.absolute())}
    copies = tuple(copy_trust(draft.keep_values(shared), folder.path) for draft in drafts)
    for copy in copies:
        folder.require_new_trust(copy.vpd)
        check_copy(copy, folder.path, shared)
    return copies


def add_trusts(
    folder: HostFolder, trusts: Sequence[TrustCopy], host: HostAnswers | None, pilot: Pilot | None
) -> AddedTrusts:
    """Write the trusts and, with ``host``, the rest of a new folder. A trust's own file comes last."""
    host_files.make_folder(folder.path)
    host_files.make_private_folders(folder.path)
    for path in (folder.trusts_folder, folder.path / FileKind.PROFILE, folder.path / FileKind.FRAMEWORK):
        host_files.make_folder(path)
    missing = _write_host(folder, host, pilot.framework if pilot else None) if host else []
    files = folder.find_data("files")
    is_waiting = bool(pilot and pilot.has_data)
    for trust in trusts:
        for name, content in trust.files.items():
            if not (folder.path / name).exists():
                folder.write(folder.path / name, content)
        if files and folder.is_plain:
            plain_processes.make_trust_folders(files, trust.vpd)
        elif files:
            compose_files.make_trust_folders(files, trust.vpd)
        folder.write(folder.locate_trust(trust.vpd, is_waiting=is_waiting), trust.text.encode())
        missing += trust.missing
    return AddedTrusts(folder, tuple(trusts), is_waiting, _name_token_file(host) if host else "", tuple(missing))


def _write_host(folder: HostFolder, host: HostAnswers, framework: Path | None) -> list[str]:
    """Write what all trusts share, and return the secrets that are still missing."""
    if folder.plain_host:
        plain_processes.write_plain_host(folder.path, folder.data, folder.plain_host)
    else:
        compose_files.make_data_folders(folder.data)
        compose_files.write_passwords(folder.path)
        if not os.path.lexists(folder.path / ENV):
            folder.write(folder.path / ENV, folder.env.encode())
    secrets = {_name_token_file(host): compose_files.make_password()}
    secrets |= {_CLIENT_SECRET: host.client_secret} if host.issuer else {}
    secrets |= {_MAIL_PASSWORD: host.mail_password} if host.mail_user else {}
    for name, secret in secrets.items():
        if secret:
            folder.write(folder.path / name, f"{secret}\n".encode())
    if framework:
        folder.write(folder.path / _FRAMEWORK, framework.read_bytes())
    settings = render_template(
        "host.yaml",
        host=host,
        schema=SCHEMA,
        ports=plain_processes.PORTS if folder.is_plain else {},
        trusts_folder=TRUSTS_FOLDER,
        framework=_FRAMEWORK if framework else "",
        token_file=_name_token_file(host),
        client_secret_file=_CLIENT_SECRET,
        mail_password_file=_MAIL_PASSWORD,
    )
    folder.write(folder.path / SCHEMA, render_schema().encode())
    folder.write(folder.path / CONFIG, settings.encode())
    return [name for name in secrets if not (folder.path / name).exists()]


def _name_token_file(host: HostAnswers) -> str:
    return f"{FileKind.SECRET}/token-{host.operator}"
