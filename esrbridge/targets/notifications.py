"""Tests the notification channels of a running console or of a folder."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from esrbridge.folder import the_one
from esrbridge.targets.remote import call_service
from esrbridge.targets.target import Target

if TYPE_CHECKING:  # slow to import, and not needed for a URL
    from esrbridge.embedded import Bridge


class Notifications(Target):
    """The channels of a trust, or of the hosting team."""

    service = "console"

    async def send_test(self, *, hosting: bool) -> Any:  # noqa: ANN401 - JSON
        """Send a test message to each channel, and return the results."""
        if self.remote:
            body = {"who": self.who, "why": "a test"}
            if hosting:
                return await call_service(self._url, "POST", "/v1/notices/test", json=body)
            return await self.ask("POST", "/notices/test", json=body)
        from esrbridge.notifications import create_notice_desk  # noqa: PLC0415 - see above
        from services.console.notices.recipients import HOSTING  # noqa: PLC0415

        async def send(bridge: Bridge) -> dict[str, Any]:
            vpd = HOSTING if hosting else the_one(bridge.config, self._trust)
            return {"results": await create_notice_desk(bridge).test(vpd)}

        return (await self.on_bridge(send))["results"]
