"""A plugin of pytest that writes down every statement of a service, once: ``-p tests.released.recorder``."""

import json
import os
from pathlib import Path
from typing import Any

from sqlalchemy import event
from sqlalchemy.engine import Connection, Engine

FOLDER = "ESRBRIDGE_TEST_STATEMENTS"
"""The variable that names the folder they are written to."""

_folder = os.environ.get(FOLDER, "")  # read now, because tests run commands without the ESRBRIDGE_ variables
_seen: set[tuple[str, str]] = set()


def pytest_configure() -> None:
    event.listen(Engine, "before_cursor_execute", _write_down)


def _write_down(connection: Connection, _: Any, statement: str, *__: Any) -> None:
    service = (connection.engine.url.username or "").removeprefix("esrbridge_")
    if service != connection.engine.url.username and (service, statement) not in _seen:
        _seen.add((service, statement))
        with (Path(_folder) / f"{os.getpid()}.jsonl").open("a") as file:
            file.write(json.dumps([service, statement]) + "\n")
