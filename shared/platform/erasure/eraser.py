"""Carries out one service's part of each erasure, from the list of tables that the subject access export uses."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any, Final

import msgspec
import structlog
from sqlalchemy import Column, delete, literal, select, text

from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import TransientError
from shared.messaging.message import Message
from shared.platform.erasure import register, rules
from shared.platform.subject_access import DataSubject, PersonalDataTable

JOB: Final = "erase"
PEOPLE_PER_TRANSACTION: Final = 200

DeleteRows = Callable[[DataSubject], Awaitable[None]]
EraseAction = Callable[[UnitOfWork, DataSubject, DeleteRows], Awaitable[None]]
"""Erases people: it calls ``DeleteRows``, and handles what deleting their rows does not cover."""

_MESSAGES: Final = msgspec.msgpack.Decoder(list[Message])

log = structlog.get_logger(__name__)


class ErasurePostponedError(TransientError):
    """The service is busy with these people's data, so their erasure is tried again shortly."""


class Eraser:
    """Works through a service's erasure tasks. Each is done in the transaction that deletes the rows."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        tables: Sequence[PersonalDataTable],
        *actions: EraseAction,
        typed_text: Sequence[Column[Any]] = (),
    ) -> None:
        self._work = work
        self._tables = [source for source in tables if not source.is_shared]
        self._actions = actions
        self._typed_text = typed_text
        self.has_tasks = register.has_tasks(work.service)

    async def run(self) -> int:
        """Erase a batch of the people who are due, and return their number."""
        async with self._work.reading() as connection:
            due = await register.list_due(connection, self._work.service, PEOPLE_PER_TRANSACTION)
        count = 0
        for vpd, person_ids in due.items():
            try:
                count += await self._erase(vpd, person_ids)
            except ErasurePostponedError:
                continue
        return count

    async def erase_returned(self, vpd: str) -> None:
        """Finish the erasure of people who have come back, before their new data is stored."""
        async with self._work.reading() as connection:
            person_ids = await register.list_returned(connection, self._work.service, vpd)
        if person_ids:
            await self._erase(vpd, person_ids)

    async def _erase(self, vpd: str, person_ids: Sequence[str]) -> int:
        async with self._work.unit() as uow:
            claimed = await register.claim(uow.connection, self._work.service, vpd, person_ids)
            if not claimed:
                return 0
            subject = DataSubject(vpd, tuple(claimed))
            await self._require_published(uow, subject)
            await self._run_actions(uow, self._actions, subject)
            await self._redact_typed_text(uow, subject)
            await register.finish(uow.connection, self._work.service, vpd, claimed, self._work.clock.today())
        log.info("people erased", vpd=vpd, count=len(claimed))
        return len(claimed)

    async def _run_actions(self, uow: UnitOfWork, actions: Sequence[EraseAction], subject: DataSubject) -> None:
        """Run the first action, whose ``DeleteRows`` runs the next. That of the last deletes the rows."""
        if actions:
            await actions[0](uow, subject, partial(self._run_actions, uow, actions[1:]))
        elif self._tables:
            await self._delete_rows(uow, subject)

    async def _delete_rows(self, uow: UnitOfWork, subject: DataSubject) -> None:
        """Delete in one statement, so that a condition that reads another of the tables still finds its rows."""
        deletions = [
            delete(source.table).where(source.matches(subject)).cte(f"erase_{source.table.name}")
            for source in self._tables
        ]
        await uow.connection.execute(select(literal(1)).add_cte(*deletions))

    async def _redact_typed_text(self, uow: UnitOfWork, subject: DataSubject) -> None:
        from shared.platform.erasure.typed_text import redact_typed_text  # noqa: PLC0415 - most nights erase nobody

        service, vpd = self._work.service, subject.vpd
        details = await register.list_details(uow.connection, service, vpd, subject.person_ids)
        await redact_typed_text(uow.connection, service, self._typed_text, vpd, details)

    async def _require_published(self, uow: UnitOfWork, subject: DataSubject) -> None:
        """Wait for the outbox to empty. Deleting a message instead would leave its file incomplete for ever."""
        query = text(f"SELECT messages FROM {self._work.service}.outbox WHERE vpd = :vpd AND published_at IS NULL")  # noqa: S608
        for packed in await uow.connection.scalars(query, {"vpd": subject.vpd}):
            for message in _MESSAGES.decode(packed):
                if rules.get_owner(subject.vpd, message.type, rules.read_fields(message)) in subject.person_ids:
                    raise ErasurePostponedError("messages about an erased person are waiting for the broker")
