"""Starts a server for the browser, and waits for its pages to change."""

import os
import subprocess
import sys
import time
from contextlib import contextmanager

from tests.support.waiting import TIMEOUT_SECONDS, wait_for_port

RELOAD_PAUSE_SECONDS = 1
"""Loading a page takes processor time from the work that it waits for."""


@contextmanager
def run_server(log, port, *arguments):
    clean_env = {name: value for name, value in os.environ.items() if not name.startswith("ESRBRIDGE_")}
    with log.open("w", encoding="utf-8") as out:
        command = [sys.executable, "-m", *map(str, arguments), "--port", str(port)]
        process = subprocess.Popen(command, stdout=out, stderr=out, env=clean_env | {"PYTHONUNBUFFERED": "1"})
    try:
        wait_for_port(port)
        yield
    finally:
        process.terminate()
        process.wait(60)


def poll(page, probe, accept=bool):
    """Like ``eventually_sync``, but in this thread, which is the only one that may use the page."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not accept(result := probe()):
        assert time.monotonic() < deadline, result
        page.wait_for_timeout(1000 * RELOAD_PAUSE_SECONDS)
