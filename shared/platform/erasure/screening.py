"""Keeps erased people out of incoming records and events, and lets in those who have come back."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import date
from typing import NamedTuple

import structlog
from msgspec.structs import replace
from sqlalchemy.ext.asyncio import AsyncConnection

from shared import events, records
from shared.accounting import Fate
from shared.codes import LmsCode
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import RecordError
from shared.messaging.message import Message
from shared.platform.erasure import history, register, rules
from shared.platform.erasure.eraser import Eraser

Handler = Callable[[Sequence[Message]], Awaitable[None]]

ERASED_OUTCOME = Fate.IGNORED_NOT_USED
"""The outcome of a dropped line."""

_CONTESTED = (
    "the ID is an erased person's, and this may be someone else, who would get their LMS account and training. Give "
    "someone else an ID of their own. If it is the same person, run 'esrbridge people readmit' and replay the record"
)
_NAMING_NOBODY = {
    events.NAMES[event]
    for event in (events.FileCompleted, events.SourcesApplied, events.LmsChecked, events.AssignmentsRead)
}

log = structlog.get_logger(__name__)


class Incoming(NamedTuple):
    """A record or event. ``file_no`` is 0 if it cannot bring anyone back."""

    vpd: str
    kind: str
    fields: rules.Fields
    file_no: int = 0


class Screened(NamedTuple):
    """What is left of an item, if anything. A contested one is left as it is, to become a dead letter."""

    fields: rules.Fields | None
    is_contested: bool = False


def read_message(message: Message) -> Incoming:
    """Return a message as an item to screen."""
    return Incoming(message.vpd, message.type, rules.read_fields(message), message.file_no)


def judge(
    item: Incoming, tombstones: Mapping[register.PersonKey, rules.Tombstone], today: date
) -> rules.Verdict | None:
    """Return ``rules.judge`` of an item, or None if its person is not erased."""
    tombstone = tombstones.get((item.vpd, rules.get_owner(item.vpd, item.kind, item.fields)))
    return rules.judge(item.kind, item.fields, item.file_no, tombstone, today) if tombstone else None


async def screen_all(connection: AsyncConnection, items: Sequence[Incoming], today: date) -> list[Screened]:
    """Screen each item, after removing from the register those whom the items bring back."""
    mentioned = ((vpd, key) for vpd, kind, fields, _ in items for key in rules.list_mentioned(vpd, kind, fields))
    tombstones = await register.find(connection, mentioned)
    verdicts = [judge(item, tombstones, today) for item in items]
    file_numbers: dict[rules.Verdict, dict[register.PersonKey, int]] = defaultdict(dict)
    for (vpd, kind, fields, file_no), verdict in zip(items, verdicts, strict=True):
        if verdict:
            file_numbers[verdict][vpd, tombstones[vpd, rules.get_owner(vpd, kind, fields)].person_id] = file_no
    returned = file_numbers["returned"].keys() - file_numbers["contested"].keys()
    for (vpd, person_id), file_no in sorted((file_numbers["announced"] | file_numbers["returned"]).items()):
        if (vpd, person_id) in returned:
            await register.remove(connection, vpd, [person_id], file_no)
            log.info("an erased person has come back", vpd=vpd)
        else:
            await history.record_return(connection, vpd, [person_id], file_no, is_admitted=False)
    erased: dict[str, set[str]] = {item.vpd: set() for item in items}
    for (vpd, given), tombstone in tombstones.items():
        if (vpd, tombstone.person_id) not in returned:
            erased[vpd].add(given)
    return [
        Screened(fields, is_contested=True)
        if verdict == "contested"
        else Screened(rules.screen(vpd, kind, fields, erased[vpd]))
        for (vpd, kind, fields, _), verdict in zip(items, verdicts, strict=True)
    ]


class MessageScreen:
    """Wraps a service's handlers, so that a late, replayed or republished message cannot restore an erased person."""

    def __init__(self, work: UnitOfWorkFactory, eraser: Eraser) -> None:
        self._work = work
        self._eraser = eraser

    def for_records(self, handle: Handler) -> Handler:
        """Return a handler that gives erased people's lines their outcome, and passes on the rest."""

        async def on_records(messages: Sequence[Message]) -> None:
            screened = await self._screen(messages)
            if dropped := [pair for pair in zip(messages, screened, strict=True) if not isinstance(pair[1], Message)]:
                async with self._work.unit() as uow:
                    for message, result in dropped:
                        if isinstance(result, RecordError):
                            uow.dead_letter(message, f"{self._work.service}.records", result)
                        else:
                            uow.set_record_outcome(message, ERASED_OUTCOME)
            if remaining := [message for message in screened if isinstance(message, Message)]:
                await handle(remaining)

        return on_records

    def for_events(self, handle: Handler) -> Handler:
        """Return a handler that empties erased people's events. Handlers skip them, but barriers still count them."""

        async def on_events(messages: Sequence[Message]) -> None:
            pairs = zip(messages, await self._screen(messages), strict=True)
            await handle([new if isinstance(new, Message) else _empty(old) for old, new in pairs])

        return on_events

    async def _screen(self, messages: Sequence[Message]) -> Sequence[Message | RecordError | None]:
        if all(message.type in _NAMING_NOBODY for message in messages):
            return messages
        vpds = {message.vpd for message in messages}
        async with self._work.reading() as connection:
            if not await register.has_erasures(connection, vpds):
                return messages
        items = [read_message(message) for message in messages]
        async with self._work.engine.begin() as connection:
            results = await screen_all(connection, items, self._work.clock.today())
        for vpd in sorted(vpds):
            await self._eraser.erase_returned(vpd)
        return [
            RecordError(LmsCode.L202, _CONTESTED)
            if result.is_contested
            else apply_result(message, item.fields, result.fields)
            for message, item, result in zip(messages, items, results, strict=True)
        ]


def _empty(event: Message) -> Message:
    return replace(event, type=f"{event.type}.erased", body=b"{}")


def apply_result(message: Message, fields: rules.Fields, screened: rules.Fields | None) -> Message | None:
    """Return a message with the result of screening its fields."""
    if screened is None:
        return None
    return message if screened is fields else replace(message, body=records.encode(screened))
