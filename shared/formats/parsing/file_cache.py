"""Remembers what was learnt from the last few files. Large files take turns, and are opened again for each turn."""

import io
import os
import threading
from collections.abc import Callable
from typing import BinaryIO, Final, Generic, TypeVar

_MAX_FILES: Final = 16
_MAX_BYTES: Final = 32 * 1024 * 1024

T = TypeVar("T")


class FileCache(Generic[T]):
    """A value for each version of a file. ``measure`` gives a large value's size."""

    def __init__(self, measure: Callable[[T], int] = lambda _: 0) -> None:
        self._measure = measure
        self._values: dict[tuple[object, ...], T] = {}
        self._lock = threading.Lock()

    def load(self, file: BinaryIO, variant: object, read: Callable[[], T]) -> T:
        """Return the remembered value, or else what ``read`` returns. ``variant`` is what else that depends on."""
        try:
            stat = os.fstat(file.fileno())
        except io.UnsupportedOperation:  # an upload in memory
            return read()
        key = (stat.st_dev, stat.st_ino, stat.st_size, stat.st_mtime_ns, stat.st_ctime_ns, variant)
        value = self._values.get(key)
        if value is None:
            value = read()
            with self._lock:
                while len(self._values) >= _MAX_FILES or sum(map(self._measure, self._values.values())) > _MAX_BYTES:
                    del self._values[next(iter(self._values))]
                self._values[key] = value
        return value
