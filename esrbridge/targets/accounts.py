"""Accounts in the LMS: how they stand, whose they are, and suspensions that wait."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from esrbridge.tables import Tables
from esrbridge.targets.target import Target
from services.outbound.accounts import desk, guard
from services.outbound.accounts.desk import AccountDesk, Verdict
from shared.config import TrustConfig
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.embedded import Bridge


class Accounts(Target):
    """Accounts of a trust, at ``outbound``."""

    service = "outbound"

    async def show(self, person: str) -> Any:  # noqa: ANN401 - JSON
        """Return how a person's account stands."""
        found = await self.get(f"/accounts/{person}", partial(desk.account, person_id=person))
        if not found:
            raise ConfigurationError("no account is kept for this person")
        return found

    async def waiting(self, after: str, limit: int, *, warnings: bool = False) -> Any:  # noqa: ANN401 - JSON
        """Return the people whose account is not made, or was refused; or those whose account has warnings."""
        asked: dict[str, Any] = {"after": after, "limit": limit, "warnings": warnings}
        return await self.get("/accounts", partial(desk.waiting, **asked), **asked)

    async def matches(self, *, reveal: bool) -> Any:  # noqa: ANN401 - JSON
        """Return the people of whom it is not certain which account is theirs."""
        read = partial(desk.open_matches, reveal=reveal)
        return await self.get("/matches", read, reveal=reveal)

    async def decisions(self, subject: str, after: int, limit: int) -> Any:  # noqa: ANN401 - JSON
        """Return what rules and operators decided."""
        asked: dict[str, Any] = {"subject": subject, "after": after, "limit": limit}
        return await self.get("/decisions", partial(desk.decisions, **asked), **asked)

    async def guards(self) -> Any:  # noqa: ANN401 - JSON
        """Return the days on which suspensions were held."""
        return await self.get("/guards", desk.guards)

    async def held(self, limit: int) -> Any:  # noqa: ANN401 - JSON
        """Return the suspensions that wait."""

        async def look(tables: Tables, vpd: str) -> Any:  # noqa: ANN401 - JSON
            settings = (tables.config.trust(vpd) or TrustConfig(vpd=vpd)).accounts
            async with tables.readers[self.service].trust(vpd) as connection:
                return await guard.waiting(connection, vpd, tables.clock.today(), settings, limit)

        return await self.look("/guards/suspensions", look, limit=limit)

    async def let_go(self, expected: int, why: str, *, refuse: bool) -> Any:  # noqa: ANN401 - JSON
        """Release the suspensions that wait, or write down that they are not to go."""

        async def act(bridge: Bridge, vpd: str) -> Any:  # noqa: ANN401 - JSON
            at = AccountDesk(bridge.components[self.service].work, self.who)
            return await (at.refuse if refuse else at.release)(vpd, expected, why)

        said = {"why": why, "expected": expected}
        return await self.act(f"/guards/suspensions/{'refuse' if refuse else 'release'}", said, act)

    async def decide(self, person: str, verdict: Verdict, why: str, lms_id: str = "") -> Any:  # noqa: ANN401 - JSON
        """Say whose account is whose."""

        async def act(bridge: Bridge, vpd: str) -> Any:  # noqa: ANN401 - JSON
            return await AccountDesk(bridge.components[self.service].work, self.who).decide(
                vpd, person, verdict, why, lms_id
            )

        said = {"decision": verdict, "why": why, "lms_id": lms_id}
        return await self.act(f"/matches/{person}/decision", said, act)
