"""What real Totara and Moodle sites have in common: a database, and a folder that receives their mail."""

import email
import email.policy
import json
import os
import re
import uuid
from email.message import EmailMessage
from pathlib import Path
from typing import Any

from tests.acceptance.real_databases import open_database
from tests.acceptance.site_interface import SiteEmail

PASSWORD_IN_MAIL = r"password: (\S+)"


class RealProduct:
    """A subclass provides ``_empty_backup``, and ``act`` with the actions that are used here."""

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
        return [SiteEmail(_get_recipient(message), str(message["Subject"])) for message in self._read_mail()]

    def find_in_mail(self, address: str, pattern: str) -> str:
        """Return the pattern's group from the last e-mail to an address that has it."""
        return [text for recipient, text in self._search_mail(pattern) if recipient == address][-1]

    def password_known_to(self, user_id: int) -> str:
        """Try each e-mailed password without signing in, which would make the account a used one."""
        recipients = {password: recipient for recipient, password in self._search_mail(PASSWORD_IN_MAIL)}
        working = json.loads(self.act("filter_passwords", user=user_id, passwords=list(recipients)))
        return recipients[working[0]].lower() if working else ""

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

    def _search_mail(self, pattern: str) -> list[tuple[str, str]]:
        """Return the recipient and the pattern's group for each match, oldest first."""
        return [
            (_get_recipient(message), text)
            for message in self._read_mail()
            for text in re.findall(pattern, message.get_body(("plain", "html")).get_content())
        ]

    def _read_mail(self) -> list[EmailMessage]:
        contents = [path.read_bytes() for path in self._list_mail_files() if path not in self._earlier_mail]
        return [email.message_from_bytes(content, policy=email.policy.default) for content in contents]

    def _list_mail_files(self) -> list[Path]:
        if self._mail_variable not in os.environ:
            raise RuntimeError(
                f"To read a real site's e-mails, set {self._mail_variable} (see docs/development/tests.md)."
            )
        return sorted(Path(os.environ[self._mail_variable]).iterdir(), key=lambda path: path.stat().st_mtime_ns)


def _get_recipient(message: EmailMessage) -> str:
    return message["To"].addresses[0].addr_spec
