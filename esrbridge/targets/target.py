"""The target of a command: the URL of a running service, or a one-shot folder."""

from __future__ import annotations

import getpass
import shlex
from collections.abc import Awaitable, Callable
from datetime import date, datetime
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from esrbridge.folder import clock_at
from esrbridge.targets.address import is_url
from esrbridge.targets.remote import RemoteSession
from esrbridge.targets.session import Fields, Result, Session
from shared.common.credentials import FOLDER, use_credential
from shared.contracts.operation import Operation

if TYPE_CHECKING:
    from esrbridge.embedded import Bridge


class Target:
    """Opens sessions on a command's target and raises failures as printable BridgeErrors."""

    def __init__(self, address: str, trust: str, now: datetime | None = None) -> None:
        self.is_remote = is_url(address)
        self._address = address
        self._trust = trust
        self._now = now

    @cached_property
    def who(self) -> str:
        """The user's login name, for the audit trail."""
        return getpass.getuser()

    def as_arguments(self) -> str:
        """Return the target and trust as the user gave them, for a command to suggest."""
        return shlex.join([self._address, *(["--trust", self._trust] if self._trust else [])])

    def resolve_day(self, day: datetime | None) -> date:
        """Return the date of ``day``, defaulting to the current business day."""
        return day.date() if day else clock_at(self._now, Path(self._address)).today()

    async def read(self, operation: Operation[Fields, Any], /, *args: Fields.args, **fields: Fields.kwargs) -> Any:  # noqa: ANN401 - JSON
        """Call a read-only operation and return its JSON response."""
        return await self.run_reads(lambda session: session.fetch_json(operation, *args, **fields))

    async def act(self, operation: Operation[Fields, Any], /, *args: Fields.args, **fields: Fields.kwargs) -> Any:  # noqa: ANN401 - JSON
        """Call an action and return its JSON response, after processing any follow-up work for a folder."""

        async def work(session: Session) -> object:
            result = await session.fetch_json(operation, *args, **fields)
            await session.wait_until_idle()
            return result

        return await self.run_actions(work)

    async def run_reads(self, work: Callable[[Session], Awaitable[Result]]) -> Result:
        """Run several reads in one session.

        For a folder target, services are built on demand and are not started.
        """
        if self.is_remote:
            return await work(RemoteSession(self._address, self._trust, self.who))
        from esrbridge.tables import with_tables  # noqa: PLC0415 - slow, and not needed for a URL
        from esrbridge.targets.local import FolderSession  # noqa: PLC0415

        with use_credential(FOLDER):
            return await with_tables(
                Path(self._address),
                clock_at(self._now, Path(self._address)),
                lambda tables: work(FolderSession(tables, self._trust, self.who)),
            )

    async def run_actions(self, work: Callable[[Session], Awaitable[Result]]) -> Result:
        """Run several calls in one session.

        For a folder target, the whole bridge is opened, but it only runs if ``work`` asks it to.
        """
        if self.is_remote:
            return await self.run_reads(work)
        from esrbridge.once import with_bridge  # noqa: PLC0415 - slow, and not needed for a URL
        from esrbridge.targets.local import FolderSession  # noqa: PLC0415

        async def run(bridge: Bridge) -> dict[str, Result]:
            return {"result": await work(FolderSession(bridge, self._trust, self.who))}

        with use_credential(FOLDER):
            outcome = await with_bridge(
                Path(self._address), clock_at(self._now, Path(self._address)), run, counts_events=False
            )
        result: Result = outcome["result"]
        return result
