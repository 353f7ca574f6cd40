"""What needs attention in running services, and its acknowledgement there or in a folder."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from esrbridge.exit_codes import ATTENTION, FINE
from esrbridge.targets.remote import call_service
from esrbridge.targets.target import Target
from shared.attention.matters import What
from shared.errors import DecisionError

if TYPE_CHECKING:
    from esrbridge.embedded import Bridge


class Needs(Target):
    """The issues of all services, read through the console."""

    service = "console"

    async def report(self) -> dict[str, Any]:
        """Return as much of a folder's report as services give: of one trust, or of all if none is named."""
        if self._trust:
            trusts = {self._trust: await self.ask("GET", "/needs")}
        else:
            trusts = await call_service(self._url, "GET", "/v1/needs")
        attention = any(trust["needs_somebody"] or trust["unread"] for trust in trusts.values())
        return {"exit": ATTENTION if attention else FINE, "trusts": trusts}

    async def acknowledge(self, kind: str, code: str | None, why: str, *, undo: bool) -> Any:  # noqa: ANN401 - JSON
        """Acknowledge the issues of a kind, or undo that. Raises DecisionError."""
        if kind not in list(What):
            raise DecisionError(f"there is no such kind of issue; the kinds are: {', '.join(What)}")
        if self.remote:
            body = {"who": self.who, "why": why, "what": kind, "code": code}
            return await self.ask("POST", "/needs/unacknowledge" if undo else "/needs/acknowledge", json=body)

        async def decide(bridge: Bridge, vpd: str) -> Any:  # noqa: ANN401 - JSON
            from esrbridge.reports.needs import needs  # noqa: PLC0415 - slow, and not needed for a URL
            from services.console.needs import acknowledgements  # noqa: PLC0415

            trust, now = next(trust for trust in bridge.config.trusts if trust.vpd == vpd), bridge.clock.now()
            matters, _ = await needs(bridge.readers, trust, now)
            async with bridge.components[self.service].work.engine.begin() as connection:
                if undo:
                    changed = await acknowledgements.withdraw(connection, vpd, What(kind), code, self.who, why)
                else:
                    changed = await acknowledgements.acknowledge(
                        connection, matters, What(kind), code, self.who, why, now
                    )
            return {"unacknowledged" if undo else "acknowledged": [item.as_json() for item in changed]}

        return await self.on_folder(decide)
