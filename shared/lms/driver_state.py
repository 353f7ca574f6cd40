"""What a driver has to know beyond its process, where the LMS answers nothing: JSON values by chapter and key."""

from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, Self

Entries = Mapping[str, Any]
"""Values by ``<chapter>/<key>``."""


class Storage(Protocol):
    """Where one driver of one trust keeps its notebook."""

    async def load(self) -> Entries:
        """Return everything."""
        ...

    async def save(self, changed: Entries) -> None:
        """Keep all of this or, on an error, nothing of it. None: there is no such entry any more."""
        ...


class Notebook:
    """Entries in memory, of which ``keep`` writes down what has changed since. Without a storage, nothing is kept."""

    def __init__(self, storage: Storage | None = None, entries: Entries | None = None) -> None:
        self._storage = storage
        self._chapters: dict[str, dict[str, Any]] = {}
        self._changed: dict[str, Any] = {}
        for name, value in (entries or {}).items():
            chapter, _, key = name.partition("/")
            self._chapters.setdefault(chapter, {})[key] = value

    @classmethod
    async def open(cls, storage: Storage, former: Callable[[], Entries]) -> Self:
        """Return what was kept. Where that is nothing yet, ``former`` tells what an earlier release has kept."""
        held = await storage.load()
        if not held and (held := former()):
            await storage.save(held)
        return cls(storage, held)

    def chapter(self, name: str) -> Mapping[str, Any]:
        """Return the entries of a chapter by key."""
        return self._chapters.get(name, _EMPTY)

    def put(self, chapter: str, key: str, value: Any) -> None:  # noqa: ANN401 - JSON
        """Set an entry."""
        self._chapters.setdefault(chapter, {})[key] = value
        self._changed[f"{chapter}/{key}"] = value

    def drop(self, chapter: str, key: str) -> None:
        """Take an entry out, if it is there."""
        if self._chapters.get(chapter, {}).pop(key, None) is not None:
            self._changed[f"{chapter}/{key}"] = None

    async def keep(self) -> None:
        """Write down what has changed. What could not be written goes along the next time."""
        if self._changed and self._storage is not None:
            await self._storage.save(self._changed)
        self._changed = {}


_EMPTY: Final[Mapping[str, Any]] = {}
