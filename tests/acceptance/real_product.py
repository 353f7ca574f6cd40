"""What real Totara and Moodle sites have in common: a PostgreSQL database, and a folder that receives their mail."""

import email
import email.policy
import json
import os
import subprocess
import uuid
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from tests.acceptance.site_interface import SiteEmail


class RealProduct:
    """A subclass provides ``act``, with the actions ``table_prefix`` and ``purge_caches``, and ``_empty_backup``."""

    def __init__(self, database_url: str, mail_variable: str) -> None:
        self._database_url = database_url
        self._database = urlsplit(database_url).path.lstrip("/")
        self._backups: list[str] = []
        self._table_prefix = self.act("table_prefix")
        self._mail_variable = mail_variable
        self._earlier_mail = self._list_mail_files() if mail_variable in os.environ else []

    def close(self) -> None:
        """Put the site back as it was, and drop the backups."""
        self.restore(self._empty_backup)
        self._administer(*(f'DROP DATABASE "{backup}"' for backup in self._backups))

    def select(self, query: str, **values: str | int) -> list[dict[str, Any]]:
        """Run a query with Totara's ``{table}`` names and psql's ``:'name'`` variables. A number is a user id."""
        values = {name: f"#{value}" if isinstance(value, int) else value for name, value in values.items()}
        sql = query.replace("{", self._table_prefix).replace("}", "")
        return json.loads(_run_psql(self._database_url, f"SELECT coalesce(json_agg(t), '[]') FROM ({sql}) t;", values))

    def emails(self):
        contents = [path.read_bytes() for path in self._list_mail_files() if path not in self._earlier_mail]
        messages = [email.message_from_bytes(content, policy=email.policy.default) for content in contents]
        return [SiteEmail(message["To"].addresses[0].addr_spec, str(message["Subject"])) for message in messages]

    def back_up(self) -> str:
        backup = f"{self._database}_{uuid.uuid4().hex[:12]}"
        self._administer(f'CREATE DATABASE "{backup}" TEMPLATE "{self._database}"')
        self._backups.append(backup)
        return backup

    def restore(self, backup: str) -> None:
        if backup not in self._backups:
            raise ValueError(f"{backup} is not a backup of this site")
        self._administer(
            f'DROP DATABASE "{self._database}" WITH (FORCE)', f'CREATE DATABASE "{self._database}" TEMPLATE "{backup}"'
        )
        self.act("purge_caches")

    def _list_mail_files(self) -> list[Path]:
        if self._mail_variable not in os.environ:
            raise RuntimeError(f"To read a real site's e-mails, set {self._mail_variable} (see docs/tests.md).")
        return sorted(Path(os.environ[self._mail_variable]).iterdir(), key=lambda path: path.stat().st_mtime_ns)

    def _administer(self, *statements: str) -> None:
        url = urlsplit(self._database_url)._replace(path="/postgres").geturl()
        _run_psql(url, "".join(f"{statement};\n" for statement in statements), {})


def _run_psql(url: str, script: str, values: Mapping[str, str]) -> str:
    options = [f"--set={name}={value}" for name, value in {**values, "ON_ERROR_STOP": "1"}.items()]
    return run_command(["psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", *options, url], script)


def run_command(command: list[str], stdin: str) -> str:
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if result.returncode:
        raise RuntimeError(f"{command[0]} failed: {result.stdout}{result.stderr}")
    return result.stdout.strip()
