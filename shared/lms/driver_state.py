"""Persistent state for drivers whose LMS cannot be queried: JSON values by namespace and key."""

from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, Self

Entries = Mapping[str, Any]
"""Values by ``<namespace>/<key>``."""


class Storage(Protocol):
    """Persists the state of one driver for one trust."""

    async def load(self) -> Entries:
        """Return all entries."""
        ...

    async def save(self, changed: Entries) -> None:
        """Store these entries atomically. A value of None deletes the entry."""
        ...


class Notebook:
    """In-memory entries whose changes ``flush`` persists. Without a storage, nothing is persisted."""

    def __init__(self, storage: Storage | None = None, entries: Entries | None = None) -> None:
        self._storage = storage
        self._chapters: dict[str, dict[str, Any]] = {}
        self._changed: dict[str, Any] = {}
        for name, value in (entries or {}).items():
            chapter, _, key = name.partition("/")
            self._chapters.setdefault(chapter, {})[key] = value

    @classmethod
    async def open(cls, storage: Storage, former: Callable[[], Entries]) -> Self:
        """Load the stored state. If there is none, migrate an earlier release's state from ``load_legacy``."""
        held = await storage.load()
        if not held and (held := former()):
            await storage.save(held)
        return cls(storage, held)

    def chapter(self, name: str) -> Mapping[str, Any]:
        """Return the entries of a namespace by key."""
        return self._chapters.get(name, _EMPTY)

    def put(self, chapter: str, key: str, value: Any) -> None:  # noqa: ANN401 - JSON
        """Set an entry."""
        self._chapters.setdefault(chapter, {})[key] = value
        self._changed[f"{chapter}/{key}"] = value

    def drop(self, chapter: str, key: str) -> None:
        """Delete an entry if it exists."""
        if self._chapters.get(chapter, {}).pop(key, None) is not None:
            self._changed[f"{chapter}/{key}"] = None

    async def keep(self) -> None:
        """Persist the changes. After a failure they are included in the next flush."""
        if self._changed and self._storage is not None:
            await self._storage.save(self._changed)
        self._changed = {}


_EMPTY: Final[Mapping[str, Any]] = {}
