"""Persistent state for drivers whose LMS cannot be queried: JSON values by namespace and key."""

from collections.abc import Mapping
from typing import Any, Final, Protocol, Self

StateEntries = Mapping[str, Any]
"""Values by ``<namespace>/<key>``."""


class DriverStateStorage(Protocol):
    """Persists the state of one driver for one trust."""

    async def load(self) -> StateEntries:
        """Return all entries."""
        ...

    async def save(self, changed: StateEntries) -> None:
        """Store these entries atomically. A value of None deletes the entry."""
        ...


class DriverState:
    """In-memory entries whose changes ``flush`` persists. Without a storage, nothing is persisted."""

    def __init__(self, storage: DriverStateStorage | None = None, entries: StateEntries | None = None) -> None:
        self._storage = storage
        self._namespaces: dict[str, dict[str, Any]] = {}
        self._changed: dict[str, Any] = {}
        for name, value in (entries or {}).items():
            namespace, _, key = name.partition("/")
            self._namespaces.setdefault(namespace, {})[key] = value

    @classmethod
    async def open(cls, storage: DriverStateStorage) -> Self:
        """Load the stored state."""
        return cls(storage, await storage.load())

    def get_namespace(self, name: str) -> Mapping[str, Any]:
        """Return the entries of a namespace by key."""
        return self._namespaces.get(name, _EMPTY)

    def put(self, namespace: str, key: str, value: Any) -> None:  # noqa: ANN401 - JSON
        """Set an entry."""
        self._namespaces.setdefault(namespace, {})[key] = value
        self._changed[f"{namespace}/{key}"] = value

    def delete(self, namespace: str, key: str) -> None:
        """Delete an entry if it exists."""
        if self._namespaces.get(namespace, {}).pop(key, None) is not None:
            self._changed[f"{namespace}/{key}"] = None

    async def flush(self) -> None:
        """Persist the changes. After a failure they are included in the next flush."""
        if self._changed and self._storage is not None:
            await self._storage.save(self._changed)
        self._changed = {}


_EMPTY: Final[Mapping[str, Any]] = {}
