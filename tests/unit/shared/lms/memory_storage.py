"""In-memory storage for driver state in tests, serialised as JSON as in the database."""

import json
from dataclasses import replace
from typing import Any

from shared.lms.driver_state import StateEntries
from shared.lms.writer_port import Account


class MemoryDriverStorage:
    def __init__(self) -> None:
        self.entries: dict[str, str] = {}

    async def load(self) -> dict[str, Any]:
        return {key: json.loads(value) for key, value in self.entries.items()}

    async def save(self, changed: StateEntries) -> None:
        for key, value in changed.items():
            if value is None:
                self.entries.pop(key, None)
            else:
                self.entries[key] = json.dumps(value)


class FakeBridgeRecords:
    """The bridge's data for a trust's drivers: one account for everybody, and a storage per driver."""

    def __init__(self, account: Account) -> None:
        self._account = account
        self.storages: dict[str, MemoryDriverStorage] = {}

    async def get_account(self, idnumber: str) -> Account | None:
        return replace(self._account, idnumber=idnumber)

    async def load_links(self):
        return ()

    async def list_idnumbers(self) -> list[str]:
        return [self._account.idnumber]

    def driver_storage(self, driver: str) -> MemoryDriverStorage:
        return self.storages.setdefault(driver, MemoryDriverStorage())
