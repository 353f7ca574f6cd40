"""Filters unchanged records out of bundles, and republishes the rest as individual messages.

A record is unchanged if identical data is stored and the line it came from was fully processed, so nothing new can
follow from it. It gets the newer version, as if it had arrived alone, and the outcome ``unchanged``. Every other case
(new, different, deleted, parked, or now another person's) is left to the record handlers.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.accounting import Fate
from shared.db.changed_facts import PROCESSED_OUTCOMES
from shared.db.ledger import FileKey
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.messaging.message import Message
from shared.platform.bundles.bundle import Bundle, decode_bundle, unbundle

BUNDLES_PER_BATCH: Final = 4
"""Bundles per batch. Their changed records then form one batch of records instead of four small ones."""


class UnchangedRecordFilter:
    """Handles the bundles of records that the service ``schema`` owns."""

    def __init__(self, schema: str, work: UnitOfWorkFactory) -> None:
        self._work = work
        self._update_versions_sql = text(_UPDATE_VERSIONS.format(schema=schema))

    async def on_bundles(self, messages: Sequence[Message]) -> None:
        """Record the outcome of unchanged records, and republish the others individually."""
        bundles = [(message, decode_bundle(message.body)) for message in messages]
        async with self._work.unit() as uow:
            for message, bundle in bundles:
                await self._filter_bundle(uow, message, bundle)

    async def handle_failure(self, message: Message, queue: str, error: Exception) -> None:
        """Republish every record individually, because the failure concerns one of them at most.

        A message that is not a bundle at all is dead-lettered.
        """
        async with self._work.unit() as uow:
            try:
                bundle = decode_bundle(message.body)
            except ValueError:
                uow.dead_letter(message, queue, error)
            else:
                uow.messages += unbundle(message, bundle, range(len(bundle.line)))

    async def _filter_bundle(self, uow: UnitOfWork, message: Message, bundle: Bundle) -> None:
        previous_lines = await self._update_versions(uow.connection, message, bundle)
        outcomes = await self._work.ledger.get_outcomes(uow.connection, previous_lines.values())
        unchanged = {index for index, line in previous_lines.items() if outcomes.get(line) in PROCESSED_OUTCOMES}
        for index in unchanged:
            uow.set_outcome(message.vpd, message.file, bundle.line[index], Fate.UNCHANGED)
        uow.files[message.vpd, message.file] = (message.vpd, message.stream, message.file_no)
        uow.messages += unbundle(
            message, bundle, (index for index in range(len(bundle.line)) if index not in unchanged)
        )

    async def _update_versions(
        self, connection: AsyncConnection, message: Message, bundle: Bundle
    ) -> Mapping[int, tuple[FileKey, int]]:
        """Give identical stored records the new version; return each one's previous file and line, by index."""
        fields = [bytes(raw).decode() for raw in bundle.fields]
        # If a file repeats a record, the last one counts.
        indexes = list(dict(zip(zip(bundle.key, fields, strict=True), range(len(fields)), strict=True)).values())
        rows = await connection.execute(
            self._update_versions_sql,
            {
                "vpd": message.vpd,
                "file": message.file,
                "file_no": message.file_no,
                "entity": [bundle.type[index].partition(".")[0] for index in indexes],
                "key": [bundle.key[index] for index in indexes],
                "line": [bundle.line[index] for index in indexes],
                "fields": [fields[index] for index in indexes],
            },
        )
        return {indexes[number - 1]: ((message.vpd, file), line) for number, file, line in rows.all()}


_UPDATE_VERSIONS: Final = """
WITH held AS MATERIALIZED (
    SELECT t.n, t.line AS new_line, f.*
    FROM unnest(CAST(:entity AS text[]), CAST(:key AS text[]), CAST(:line AS int[]),
        CAST(CAST(:fields AS text[]) AS jsonb[])) WITH ORDINALITY AS t(entity, key, line, fields, n)
    CROSS JOIN LATERAL (
        SELECT f.ctid AS at, f.file, f.file_no, f.line FROM {schema}.facts f
        WHERE (f.vpd, f.entity, f.key) = (:vpd, t.entity, t.key) AND f.data = t.fields
        AND (f.file_no, f.line) <= (:file_no, t.line)
        AND (f.slice = '' OR f.key = f.owner OR NOT EXISTS (
            SELECT FROM {schema}.facts s WHERE (s.vpd, s.entity, s.key) = (f.vpd, f.entity, f.key)
            AND s.owner <> f.owner))
        AND NOT EXISTS (
            SELECT FROM {schema}.deletions d WHERE (d.vpd, d.entity, d.key) = (f.vpd, f.entity, f.key)
            AND (d.file_no, d.line) > (f.file_no, f.line))
        LIMIT 1
    ) f
)
UPDATE {schema}.facts f SET file = :file, file_no = :file_no, line = h.new_line
FROM held h WHERE f.ctid = h.at AND (f.file_no, f.line) = (h.file_no, h.line)
RETURNING h.n, h.file, h.line
"""
"""Finds each row by key and updates it by ctid. A row changed concurrently has another version and is skipped."""
