"""The commands with which a host runs its services, under Compose or under systemd."""

import shlex
from dataclasses import dataclass
from typing import Final

from esrbridge.setup.host_files import CONTAINER_USER, PASSWORDS
from esrbridge.setup.host_folder import HostFolder
from esrbridge.setup.plain_processes import ADMIN, PORTS, UNITS

_IMPORT_OPTIONS: Final = '--why "moving here" --yes'


@dataclass(frozen=True, slots=True)
class ComposeCommands:
    """The commands for Docker Compose."""

    folder: HostFolder

    def list_preparations(self) -> list[str]:
        """Return what comes before a new installation's migration."""
        return []

    def list_migration(self) -> list[str]:
        """Return how to migrate without starting the services."""
        return ["docker compose run --rm migrate"]

    def list_start(self) -> list[str]:
        """Return how to start the services and wait for them."""
        return ["docker compose up -d --wait"]

    def call_console(self, command: str, vpd: str) -> str:
        """Return a command that calls the console."""
        return f"docker compose exec console esrbridge {command} http://console:8000 --trust {vpd}"

    def run_as_owner(self, arguments: str) -> str:
        """Return a command that needs the database's owner."""
        return f"docker compose run --rm admin esrbridge admin {arguments}"

    def deliver_file(self, vpd: str) -> str:
        """Return how to deliver a trust's first file."""
        return f"deploy/compose/put {vpd} from-esr FULL_FILE"

    def list_import(self, vpd: str) -> list[str]:
        """Return how to import the export in the current folder."""
        exports = self.folder.find_data("exports") or "EXPORTS"
        return [
            f"install -o {CONTAINER_USER} -m 600 {vpd}.zip {exports}/",
            self.run_as_owner(f"import {vpd} /exports/{vpd}.zip --files files --archive archive {_IMPORT_OPTIONS}"),
        ]


@dataclass(frozen=True, slots=True)
class SystemdCommands:
    """The same commands for an account's own systemd."""

    folder: HostFolder

    def list_preparations(self) -> list[str]:
        """Return what comes before a new installation's migration."""
        return ["loginctl enable-linger", f"systemctl --user link {self._quote(UNITS)}/*"]

    def list_migration(self) -> list[str]:
        """Return how to migrate without starting the services."""
        return ["systemctl --user start esrbridge-migrate.service"]

    def list_start(self) -> list[str]:
        """Return how to start the services and wait for them."""
        ports = f"[{min(PORTS.values())}-{max(PORTS.values())}]"
        wait = "curl -fsS --noproxy '*' --fail-early --retry 30 --retry-delay 2 --retry-connrefused"
        return ["systemctl --user enable --now esrbridge.target", f"{wait} 'http://127.0.0.1:{ports}/health/ready'"]

    def call_console(self, command: str, vpd: str) -> str:
        """Return a command that calls the console, with the shared token as in Compose's container."""
        token = f"ESRBRIDGE_API_TOKEN=$(cat {self._quote(f'{PASSWORDS}/api_token')})"
        return f"{token} esrbridge {command} http://127.0.0.1:{PORTS['console']} --trust {vpd}"

    def run_as_owner(self, arguments: str) -> str:
        """Return a command that needs the database's owner."""
        return f"ESRBRIDGE_SECRETS_DIR={self._quote(f'{PASSWORDS}/{ADMIN}')} esrbridge admin {arguments}"

    def deliver_file(self, vpd: str) -> str:
        """Return how to deliver a trust's first file."""
        return f"cp FULL_FILE {self._quote_data('files')}/{vpd}/from-esr/"

    def list_import(self, vpd: str) -> list[str]:
        """Return how to import the export in the current folder."""
        disks = f"--files {self._quote_data('files')} --archive {self._quote_data('archive')}"
        return [self.run_as_owner(f"import {vpd} {vpd}.zip {disks} {_IMPORT_OPTIONS}")]

    def _quote(self, name: str) -> str:
        return shlex.quote(str(self.folder.path.resolve() / name))

    def _quote_data(self, name: str) -> str:
        return shlex.quote(str(self.folder.find_data(name) or name.upper()))


HostCommands = ComposeCommands | SystemdCommands
