"""One question or action, asked of a running service by its URL or of a one-shot folder: the same answer either way."""

from __future__ import annotations

import getpass
from collections.abc import Awaitable, Callable
from datetime import datetime
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from esrbridge.folder import clock_at, the_one
from esrbridge.tables import Answer, Tables, with_tables
from esrbridge.targets.remote import ask, is_url
from shared.service.credentials import FOLDER, use_credential

if TYPE_CHECKING:  # reading it takes longer than most questions
    from esrbridge.embedded import Bridge

Read = Callable[[Any, str], Awaitable[Any]]
"""Reads something of a trust from a service's own tables: a connection and the VPD."""

Look = Callable[[Tables, str], Awaitable[Any]]
"""Reads something of a trust from a folder's tables."""

Act = Callable[["Bridge", str], Awaitable[Any]]
"""Does something for a trust on an open bridge."""


class Target:
    """Where a command works."""

    service: ClassVar[str]
    """The one whose tables or API it is about."""

    def __init__(self, target: str, trust: str, now: datetime | None = None) -> None:
        self._url = target if is_url(target) else ""
        self._folder = Path(target)
        self._trust = trust
        self._now = now

    @cached_property
    def who(self) -> str:
        """Who is logged in here, in whose name things are done."""
        return getpass.getuser()

    @property
    def remote(self) -> bool:
        """Whether this is a running service."""
        return self._url != ""

    async def ask(self, method: str, path: str, **options: Any) -> Any:  # noqa: ANN401 - JSON
        """Call the running service."""
        return await ask(self._url, self._trust, method, path, **options)

    async def get(self, path: str, read: Read, **params: Any) -> Any:  # noqa: ANN401 - JSON
        """Read something, from the service's API or from the folder's own tables."""

        async def reading(tables: Tables, vpd: str) -> Any:  # noqa: ANN401 - JSON
            async with tables.readers[self.service].trust(vpd) as connection:
                return await read(connection, vpd)

        return await self.look(path, reading, **params)

    async def look(self, path: str, look: Look, **params: Any) -> Any:  # noqa: ANN401 - JSON
        """Read something that takes more than one service's tables."""
        if self.remote:
            return await self.ask("GET", path, params=params)

        async def looking(tables: Tables) -> Any:  # noqa: ANN401 - JSON
            return await look(tables, the_one(tables.config, self._trust))

        return await self.on_tables(looking)

    async def act(self, path: str, said: dict[str, Any], act: Act) -> Any:  # noqa: ANN401 - JSON
        """Do something: POST ``said`` (who is added), or run ``act`` on the folder and all that follows from it."""
        if self.remote:
            return await self.ask("POST", path, json={"who": self.who, **said})

        async def acting(bridge: Bridge, vpd: str) -> Any:  # noqa: ANN401 - JSON
            done = await act(bridge, vpd)
            await bridge.until_idle()
            return done

        return await self.on_folder(acting)

    async def on_folder(self, work: Act) -> Any:  # noqa: ANN401 - JSON
        """Open the folder's bridge and do something for its trust, nothing else."""

        async def working(bridge: Bridge) -> dict[str, Any]:
            return {"done": await work(bridge, the_one(bridge.config, self._trust))}

        return (await self.on_bridge(working))["done"]

    async def on_tables(self, look: Callable[[Tables], Awaitable[Answer]]) -> Answer:
        """Read something from the folder's tables, of all its trusts."""
        with use_credential(FOLDER):
            return await with_tables(self._folder, clock_at(self._now), look)

    async def on_bridge(self, work: Callable[[Bridge], Awaitable[dict[str, Any]]]) -> dict[str, Any]:
        """Open the folder's bridge and do something with it."""
        from esrbridge.once import with_bridge  # noqa: PLC0415 - see above

        with use_credential(FOLDER):
            return await with_bridge(self._folder, clock_at(self._now), work)
