"""Makes a command's imports cheaper. They take most of a short command's time."""

import atexit
import gc
import os
from typing import Final

ALLOCATIONS_BEFORE_FIRST_COLLECTION: Final = 500_000
ALLOCATIONS_PER_COLLECTION: Final = 20_000
"""At Python's default, the garbage collector scans a batch's objects many times while they are still in use."""


def speed_up_imports() -> None:
    """Change the interpreter's settings for a process that has not imported the bridge's modules yet."""
    _postpone_garbage_collection()
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")  # the search reads every installed package's metadata


def _postpone_garbage_collection() -> None:
    """Otherwise a quarter of the time goes on looking for garbage among the imported modules."""

    def freeze_imports(*_: object) -> None:
        gc.callbacks.remove(freeze_imports)
        gc.freeze()
        gc.set_threshold(ALLOCATIONS_PER_COLLECTION)

    gc.set_threshold(ALLOCATIONS_BEFORE_FIRST_COLLECTION)
    gc.callbacks.append(freeze_imports)
    atexit.register(gc.freeze)
