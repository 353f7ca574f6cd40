"""The database of a real site, through its own command-line clients. Queries name their values as ``:'name'``."""

import json
import re
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

_VARIABLE = re.compile(r":'(\w+)'")


class PostgresDatabase:
    """A backup is another database."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._name = urlsplit(url).path.lstrip("/")

    def select(self, sql: str, values: Mapping[str, str]) -> list[dict[str, Any]]:
        return json.loads(_run_psql(self._url, f"SELECT coalesce(json_agg(t), '[]') FROM ({sql}) t;", values))

    def back_up(self, backup: str) -> None:
        self._administer(f'CREATE DATABASE "{self._name}_{backup}" TEMPLATE "{self._name}";')

    def restore(self, backup: str) -> None:
        self._administer(f'DROP DATABASE "{self._name}" WITH (FORCE);')
        self._administer(f'CREATE DATABASE "{self._name}" TEMPLATE "{self._name}_{backup}";')

    def drop_backup(self, backup: str) -> None:
        self._administer(f'DROP DATABASE "{self._name}_{backup}";')

    def _administer(self, statement: str) -> None:
        _run_psql(urlsplit(self._url)._replace(path="/postgres").geturl(), statement, {})


class MariaDatabase:
    """A backup is a dump in memory."""

    def __init__(self, url: str) -> None:
        parts = urlsplit(url)
        self._name = parts.path.lstrip("/")
        self._login = {
            "host": parts.hostname,
            "port": parts.port or 3306,
            "user": unquote(parts.username or ""),
            "password": unquote(parts.password or ""),
        }
        self._options = [f"--{name}={value}" for name, value in self._login.items()]
        self._dumps: dict[str, str] = {}

    def select(self, sql: str, values: Mapping[str, str]) -> list[dict[str, Any]]:
        """Query through PHP, because MariaDB's client prints numbers and text alike."""
        parameters = [values[name] for name in _VARIABLE.findall(sql)]
        request = {**self._login, "database": self._name, "sql": _VARIABLE.sub("?", sql), "parameters": parameters}
        script = Path(__file__).with_name("mariadb_select.php")
        return json.loads(run_command(["php", str(script)], json.dumps(request)))

    def back_up(self, backup: str) -> None:
        options = ["--hex-blob", "--add-drop-database", "--skip-disable-keys", "--skip-add-locks"]
        self._dumps[backup] = run_command(["mariadb-dump", *self._options, *options, "--databases", self._name], "")

    def restore(self, backup: str) -> None:
        run_command(["mariadb", *self._options], self._dumps[backup])

    def drop_backup(self, backup: str) -> None:
        del self._dumps[backup]


def open_database(url: str) -> PostgresDatabase | MariaDatabase:
    return MariaDatabase(url) if urlsplit(url).scheme == "mariadb" else PostgresDatabase(url)


def _run_psql(url: str, script: str, values: Mapping[str, str]) -> str:
    options = [f"--set={name}={value}" for name, value in {**values, "ON_ERROR_STOP": "1"}.items()]
    return run_command(["psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", *options, url], script)


def run_command(command: list[str], stdin: str) -> str:
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if result.returncode:
        raise RuntimeError(f"{command[0]} failed: {result.stdout}{result.stderr}")
    return result.stdout.strip()
