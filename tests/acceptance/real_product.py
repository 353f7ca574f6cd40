"""What real Totara and Moodle sites have in common: a database, and a folder that receives their mail."""

import email
import email.policy
import os
import uuid
from pathlib import Path
from typing import Any

from tests.acceptance.real_databases import open_database
from tests.acceptance.site_interface import SiteEmail


class RealProduct:
    """A subclass provides ``act``, with the actions ``table_prefix`` and ``purge_caches``, and ``_empty_backup``."""

    def __init__(self, database_url: str, mail_variable: str) -> None:
        self._database = open_database(database_url)
        self._backups: list[str] = []
        self._table_prefix = self.act("table_prefix")
        self._mail_variable = mail_variable
        self._earlier_mail = self._list_mail_files() if mail_variable in os.environ else []

    def close(self) -> None:
        """Put the site back as it was, and drop the backups."""
        self.restore(self._empty_backup)
        for backup in self._backups:
            self._database.drop_backup(backup)

    def select(self, query: str, **values: str | int) -> list[dict[str, Any]]:
        """Run a query with Totara's ``{table}`` names and psql's ``:'name'`` variables. A number is a user id."""
        values = {name: f"#{value}" if isinstance(value, int) else value for name, value in values.items()}
        sql = query.replace("{", self._table_prefix).replace("}", "")
        return self._database.select(sql, values)

    def emails(self):
        contents = [path.read_bytes() for path in self._list_mail_files() if path not in self._earlier_mail]
        messages = [email.message_from_bytes(content, policy=email.policy.default) for content in contents]
        return [SiteEmail(message["To"].addresses[0].addr_spec, str(message["Subject"])) for message in messages]

    def back_up(self) -> str:
        backup = uuid.uuid4().hex[:12]
        self._database.back_up(backup)
        self._backups.append(backup)
        return backup

    def restore(self, backup: str) -> None:
        if backup not in self._backups:
            raise ValueError(f"{backup} is not a backup of this site")
        self._database.restore(backup)
        self.act("purge_caches")

    def _list_mail_files(self) -> list[Path]:
        if self._mail_variable not in os.environ:
            raise RuntimeError(
                f"To read a real site's e-mails, set {self._mail_variable} (see docs/development/tests.md)."
            )
        return sorted(Path(os.environ[self._mail_variable]).iterdir(), key=lambda path: path.stat().st_mtime_ns)
