"""Returns a service's unused memory to the system once a day.

Without this a quiet service grows, although nothing leaks. It allocates too little to trigger a full collection of its
closed connections. And asyncio allocates 256 KiB for each read and then shrinks it, which leaves gaps in glibc's heap.
"""

import asyncio
import ctypes
import gc
import sys
from typing import Final

from shared.common.clock import Clock

CHECK_SECONDS: Final = 10.0


async def release_memory_daily(clock: Clock, check_seconds: float = CHECK_SECONDS) -> None:
    """Release memory whenever the day changes, until cancelled."""
    day = clock.today()
    while True:
        await asyncio.sleep(check_seconds)
        if clock.today() != day:
            day = clock.today()
            gc.collect()
            _trim_heap()


def _trim_heap() -> None:
    if sys.platform == "linux":
        trim = getattr(ctypes.CDLL(None), "malloc_trim", None)  # only glibc has it
        if trim is not None:
            trim(ctypes.c_size_t(0))
