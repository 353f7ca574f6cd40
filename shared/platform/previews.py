"""Asks ``outbound`` what unpublished events would do."""

import asyncio
from typing import Final, Self

from shared.contracts.lms.effects import TRY_EVENTS, Effect
from shared.errors import DecisionError
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from shared.network.service_client import ServiceClient, ServiceError

EVENTS_PER_REQUEST: Final = 1000


class EventTrial:
    """Sends a trust's events in parts, each while the caller works out the next. One person's must be in one part.

    Its methods raise DecisionError if there is no answer.
    """

    def __init__(self, client: ServiceClient, vpd: str) -> None:
        self._client = client
        self._vpd = vpd
        self._effects: list[Effect] = []
        self._request: asyncio.Task[None] | None = None

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._request:
            await asyncio.gather(self._request, return_exceptions=True)

    async def send_if_many(self, messages: list[Message]) -> None:
        """Send these messages and empty their list, if they are enough for a request."""
        if len(messages) >= EVENTS_PER_REQUEST:
            await self._send(messages)

    async def finish(self, messages: list[Message]) -> list[Effect]:
        """Send the last messages, and return what all of them would do."""
        await self._send(messages)
        if self._request:
            await self._request
        return self._effects

    async def _send(self, messages: list[Message]) -> None:
        events = [
            (item.type, item.body.decode()) for item in messages if (item.exchange, item.vpd) == (EVENTS, self._vpd)
        ]
        messages.clear()
        if self._request:
            await self._request
        if events:
            self._request = asyncio.create_task(self._ask(events))

    async def _ask(self, events: list[tuple[str, str]]) -> None:
        try:
            self._effects += (await self._client.call(TRY_EVENTS.at(self._vpd), events=events)).effects
        except ServiceError as error:
            raise DecisionError(
                f"the effect cannot be shown, because {error.sentence}. Try again in a moment"
            ) from None
