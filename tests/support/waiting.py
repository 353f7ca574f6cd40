"""Waiting for a condition. The timeout only ends a test that would hang; it is never a claim about speed."""

import asyncio
import inspect
import socket
import time
from concurrent.futures import ThreadPoolExecutor

TIMEOUT_SECONDS = 60
MAX_POLL_SECONDS = 0.2


async def eventually(probe, accept=bool, *, ignoring=(), timeout_seconds=TIMEOUT_SECONDS, explain=str):
    """Call ``probe`` (plain or async) until ``accept`` is true of its result, and return that result.

    Exceptions in ``ignoring`` mean "not yet". A failure shows the last result and the text from ``explain()``.
    """
    __tracebackhide__ = True
    deadline = time.monotonic() + timeout_seconds
    pause = 0.01
    while True:
        try:
            result = probe()
            if inspect.isawaitable(result):
                result = await result
            if accept(result):
                return result
        except ignoring as error:
            result = error
        if time.monotonic() >= deadline:
            raise AssertionError(f"condition not met in {timeout_seconds} s; last result: {result!r}\n{explain()}")
        await asyncio.sleep(pause)
        pause = min(1.5 * pause, MAX_POLL_SECONDS)


def eventually_sync(probe, accept=bool, **options):
    """``eventually`` for code that cannot await. The probe runs in another thread."""
    return run_in_thread(eventually(probe, accept, **options))


async def retry_while(error_type, action):
    """Call ``action`` until it no longer raises ``error_type``."""
    return await eventually(action, lambda _: True, ignoring=error_type)


def is_listening(port):
    with socket.socket() as probe:
        probe.settimeout(1)
        return probe.connect_ex(("127.0.0.1", port)) == 0


def wait_for_port(port, **options):
    eventually_sync(lambda: is_listening(port), **options)


def run_in_thread(coroutine):
    """Run a coroutine to its end without touching this thread's event loop, which may be the test's."""
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(asyncio.run, coroutine).result()
