"""Keeps erased people out of incoming records and events, and lets in those who have come back."""

from collections.abc import Awaitable, Callable, Sequence
from datetime import date
from typing import NamedTuple

import structlog
from msgspec.structs import replace
from sqlalchemy.ext.asyncio import AsyncConnection

from shared import events, records
from shared.accounting import Fate
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.message import Message
from shared.platform.erasure import register, rules
from shared.platform.erasure.eraser import Eraser

Handler = Callable[[Sequence[Message]], Awaitable[None]]

ERASED_OUTCOME = Fate.IGNORED_NOT_USED
"""The outcome of a dropped line. The previous release could not read a new one."""

_FILE_COMPLETED = events.NAMES[events.FileCompleted]

log = structlog.get_logger(__name__)


class Incoming(NamedTuple):
    """A record or event. ``file_no`` is 0 if it cannot bring anyone back."""

    vpd: str
    kind: str
    fields: rules.Fields
    file_no: int = 0


async def screen_all(connection: AsyncConnection, items: Sequence[Incoming], today: date) -> list[rules.Fields | None]:
    """Return ``rules.screen`` of each item, after removing from the register those whom the items bring back."""
    mentioned = ((vpd, key) for vpd, kind, fields, _ in items for key in rules.list_mentioned(vpd, kind, fields))
    tombstones = await register.find(connection, mentioned)
    returned: set[register.PersonKey] = set()
    for vpd, kind, fields, file_no in items if tombstones else ():
        tombstone = tombstones.get((vpd, rules.get_owner(vpd, kind, fields)))
        is_recent = tombstone is not None and file_no >= max(tombstone.file_no, 1)
        if tombstone and is_recent and rules.is_returning(kind, fields, tombstone.erased_on, today):
            returned.add((vpd, tombstone.person_id))
    for vpd, person_id in sorted(returned):
        await register.remove(connection, vpd, [person_id])
        log.info("an erased person has come back", vpd=vpd)
    erased: dict[str, set[str]] = {item.vpd: set() for item in items}
    for (vpd, given), tombstone in tombstones.items():
        if (vpd, tombstone.person_id) not in returned:
            erased[vpd].add(given)
    return [rules.screen(vpd, kind, fields, erased[vpd]) for vpd, kind, fields, _ in items]


class MessageScreen:
    """Wraps a service's handlers, so that a late, replayed or republished message cannot restore an erased person."""

    def __init__(self, work: UnitOfWorkFactory, eraser: Eraser) -> None:
        self._work = work
        self._eraser = eraser

    def for_records(self, handle: Handler) -> Handler:
        """Return a handler that gives erased people's lines their outcome, and passes on the rest."""

        async def on_records(messages: Sequence[Message]) -> None:
            screened = await self._screen(messages)
            if dropped := [message for message, result in zip(messages, screened, strict=True) if result is None]:
                async with self._work.unit() as uow:
                    for message in dropped:
                        uow.set_record_outcome(message, ERASED_OUTCOME)
            if remaining := [message for message in screened if message is not None]:
                await handle(remaining)

        return on_records

    def for_events(self, handle: Handler) -> Handler:
        """Return a handler that empties erased people's events. Handlers skip them, but barriers still count them."""

        async def on_events(messages: Sequence[Message]) -> None:
            pairs = zip(messages, await self._screen(messages), strict=True)
            await handle([result or replace(old, type=f"{old.type}.erased", body=b"{}") for old, result in pairs])

        return on_events

    async def _screen(self, messages: Sequence[Message]) -> Sequence[Message | None]:
        if all(message.type == _FILE_COMPLETED for message in messages):  # which names nobody
            return messages
        vpds = {message.vpd for message in messages}
        async with self._work.reading() as connection:
            if not await register.has_erasures(connection, vpds):
                return messages
        items = [
            Incoming(message.vpd, message.type, rules.read_fields(message), message.file_no) for message in messages
        ]
        async with self._work.engine.begin() as connection:
            results = await screen_all(connection, items, self._work.clock.today())
        for vpd in sorted(vpds):
            await self._eraser.erase_returned(vpd)
        return [
            apply_result(message, item.fields, result)
            for message, item, result in zip(messages, items, results, strict=True)
        ]


def apply_result(message: Message, fields: rules.Fields, screened: rules.Fields | None) -> Message | None:
    """Return a message with the result of screening its fields."""
    if screened is None:
        return None
    return message if screened is fields else replace(message, body=records.encode(screened))
