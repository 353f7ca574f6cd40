"""Counts what a process sends to PostgreSQL and to an LMS.

``python bench/round_trips.py COMMAND...`` runs that ``esrbridge`` command, and prints the counts as the last line of
its standard error. It imports none of the bridge's code itself, so any release's Python can run it.
"""

import json
import runpy
import sys
from asyncio.selector_events import _SelectorSocketTransport
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final
from unittest.mock import patch

from httpx2 import AsyncClient
from sqlalchemy import Engine, event

ROUND_TRIPS: Final = "round trips to PostgreSQL"
"""Everything that waits for the server's reply: logging in, preparing, statements, BEGIN and COMMIT."""
PREPARES: Final = "of those, prepares"
STATEMENTS: Final = "of those, statements"
LMS_CALLS: Final = "calls to the LMS"

_PARSE: Final = b"P"
_TERMINATE: Final = b"X"


@contextmanager
def count_round_trips() -> Iterator[Counter[str]]:
    """Yield the counts so far. asyncpg writes to its socket once for each reply that it waits for."""
    counts = Counter(dict.fromkeys((ROUND_TRIPS, PREPARES, STATEMENTS, LMS_CALLS), 0))
    write, send = _SelectorSocketTransport.write, AsyncClient.send

    def count_write(transport: _SelectorSocketTransport, data: bytes) -> None:
        kind = bytes(memoryview(data)[:1])
        if type(transport.get_protocol()).__module__.startswith("asyncpg") and kind != _TERMINATE:
            counts[ROUND_TRIPS] += 1
            counts[PREPARES] += kind == _PARSE
        write(transport, data)

    def count_call(client: AsyncClient, *arguments: object, **options: object) -> Any:  # noqa: ANN401 - a coroutine
        counts[LMS_CALLS] += 1
        return send(client, *arguments, **options)

    def count_statement(*_: object) -> None:
        counts[STATEMENTS] += 1

    event.listen(Engine, "before_cursor_execute", count_statement)
    try:
        with (
            patch.object(_SelectorSocketTransport, "write", count_write),
            patch.object(AsyncClient, "send", count_call),
        ):
            yield counts
    finally:
        event.remove(Engine, "before_cursor_execute", count_statement)


if __name__ == "__main__":
    with count_round_trips() as totals:
        try:
            runpy.run_module("esrbridge.cli", run_name="__main__")
        finally:
            print(json.dumps(totals), file=sys.stderr)
