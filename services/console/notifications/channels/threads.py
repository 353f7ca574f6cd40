"""Runs blocking smtplib and Apprise calls in threads."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import TypeVar

Result = TypeVar("Result")


async def run_in_own_thread(call: Callable[[], Result]) -> Result:
    """Run a call in a dedicated thread, so that hung channels cannot exhaust asyncio's shared pool."""
    executor = ThreadPoolExecutor(max_workers=1, thread_name_prefix="notification")
    try:
        return await asyncio.get_running_loop().run_in_executor(executor, copy_context().run, call)
    finally:
        executor.shutdown(wait=False)
