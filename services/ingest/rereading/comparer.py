"""Compares what the services have stored with a new reading of a trust's archive, and writes the differences."""

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain, islice
from typing import Final

from msgspec.structs import replace

from services.ingest.esr.corrections import CorrectionLine, CorrectionWriter
from services.ingest.esr.files import EsrFileSource
from services.ingest.rereading.comparison import ELEMENT_ENTITY, correct_record
from services.ingest.rereading.earlier_definitions import EarlierDefinitions
from services.ingest.rereading.edits import LineEdits
from services.ingest.rereading.erased import ErasedPeople
from services.ingest.rereading.model import ArchivedFile, Coverage, RecordPair
from services.ingest.rereading.preview import Preview
from services.ingest.rereading.reading import ArchiveReader, ReadableFile
from services.ingest.rereading.workspace import Side, Workspace
from shared.accounting import Fate
from shared.common.read_ahead import read_ahead
from shared.contracts.feeds.stored_records import DEFINITION_STATES, LIST_STORED_RECORDS, StoredRecord
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.esr.date_slices import DETAIL_ENTITY
from shared.facts import Fact, Version
from shared.network.service_client import ServiceClient

SERVICES_BY_ENTITY: Final = {
    "competence": "competency",
    "organisation": "people",
    "location": "people",
    "position": "people",
    "person": "people",
    DETAIL_ENTITY: "people",
    "assignment": "people",
    ELEMENT_ENTITY: "competency",
}
"""In the order of a correction's lines, in which a record follows those that it refers to."""

RECORDS_PER_STEP: Final = 5_000

ReportProgress = Callable[[str, int, int], Awaitable[None]]
"""Takes a stage, and how many of how many records it has done."""


@dataclass(frozen=True, slots=True)
class ArchiveComparer:
    """One comparison for one trust. Its steps are called in the order in which they stand here."""

    vpd: str
    workspace: Workspace
    erased: ErasedPeople
    preview: Preview
    report_progress: ReportProgress
    edits: LineEdits
    definitions: EarlierDefinitions = field(default_factory=EarlierDefinitions)

    async def load_stored(self, client: ServiceClient, estimate: int) -> None:
        """Fetch the records that the services have stored."""
        done = 0
        for entity, service in SERVICES_BY_ENTITY.items():
            async with read_ahead(self._fetch_pages(client, service, entity)) as pages:
                async for records in pages:
                    await asyncio.to_thread(self._add_stored, entity, records)
                    done += len(records)
                    await self.report_progress("loading stored records", done, max(done + 1, estimate))
        async for records in self._fetch_pages(client, "competency", DEFINITION_STATES):
            self.definitions.add_stored(records)

    async def load_dead_letters(self, work: UnitOfWorkFactory, files: Sequence[ReadableFile]) -> None:
        """Note which lines of the files have failed."""
        for file in (readable.file for readable in files if readable.file.failed_records):
            async with work.reading() as connection:
                blocks = await work.ledger.list_blocks(connection, (self.vpd, file.name))
            lines = (line.line for block in blocks for line in block.lines() if line.fate is Fate.DEAD_LETTERED)
            await asyncio.to_thread(self.workspace.add_dead_letters, file.number, lines)

    async def read_files(self, source: EsrFileSource, files: Sequence[ReadableFile], *, has_gaps: bool) -> None:
        """Read the files, which are given oldest first. ``has_gaps`` means that some lines cannot be read again."""
        reader = ArchiveReader(
            self.vpd, source, self.workspace, self.erased, self.preview, self.definitions, self.edits
        )
        done, total = 0, sum(file.checked.records for file in files)
        for file in files:
            read_step = reader.open_file(file, has_gaps=has_gaps)
            while lines := await asyncio.to_thread(read_step):
                done += lines
                await self.report_progress("reading files again", done, total)

    async def write_correction(
        self, writer: CorrectionWriter, files: Sequence[ReadableFile], earlier: Sequence[ArchivedFile]
    ) -> None:
        """Write the differences. ``earlier`` are the corrections that have been applied."""
        coverage = self._describe_coverage(files, earlier)
        self.preview.reassigned_ids = await asyncio.to_thread(self.workspace.list_reassigned_ids)
        done, total = 0, await asyncio.to_thread(self.workspace.count_rows)
        for entity in SERVICES_BY_ENTITY:
            pairs = self.workspace.read_pairs(entity)
            while rows := await asyncio.to_thread(self._compare_step, pairs, coverage):
                done += rows
                await self.report_progress("comparing", done, total)
            lines = chain.from_iterable(self.workspace.take_corrections())
            while await asyncio.to_thread(_write_step, lines, writer):
                await self.report_progress("comparing", done, total)

    async def _fetch_pages(
        self, client: ServiceClient, service: str, entity: str
    ) -> AsyncGenerator[list[StoredRecord], None]:
        after: str | None = ""
        while after is not None:
            page = await client.call(LIST_STORED_RECORDS.at(self.vpd).on(service), entity=entity, after=after)
            yield page.records
            after = page.next

    def _add_stored(self, entity: str, records: Sequence[StoredRecord]) -> None:
        stored = list(self._convert_stored(entity, records))
        self.workspace.add(stored)
        self.edits.add_stored(fact for _, fact in stored)

    def _convert_stored(self, entity: str, records: Sequence[StoredRecord]) -> Iterator[tuple[Side, Fact]]:
        for record in records:
            version = Version(record.file, record.file_no, record.line)
            if record.data is None:
                yield Side.STORED_DELETION, Fact(self.vpd, entity, record.key, "", "", version, {})
                continue
            data = self.erased.screen(entity, record.data, record.file_no)
            if data is not None:
                yield Side.STORED, Fact(self.vpd, entity, record.key, record.slice, "", version, dict(data))

    def _describe_coverage(self, files: Sequence[ReadableFile], earlier: Sequence[ArchivedFile]) -> Coverage:
        names = {readable.file.name for readable in files}
        # A corrected record does not say which line it came from, so it may be one that has begun to fail.
        has_new_failures = self.preview.failed_lines > sum(readable.file.failed_records for readable in files)
        if not has_new_failures and all(readable.is_whole for readable in files):
            names |= {correction.name for correction in earlier if correction.rests_on >= files[0].file.number}
        has_failed = self.workspace.has_failed if self.preview.failed_lines else lambda _: False
        has_dead_letters = any(readable.file.failed_records for readable in files)
        by_number = {readable.file.number: readable for readable in files if not readable.is_whole}

        def has_earlier_layout(line: Version) -> bool:
            return line.file_no in by_number and not by_number[line.file_no].has_read(line.line)

        return Coverage(
            files=names,
            has_earlier_layout=has_earlier_layout,
            has_failed=has_failed,
            list_dead_letters=self.workspace.list_dead_letters if has_dead_letters else lambda _entity, _key: [],
            outranks_full_file=self.workspace.outranks_full_file,
            find_misread_id=self.workspace.find_misread_id,
        )

    def _compare_step(self, pairs: Iterator[RecordPair], coverage: Coverage) -> int:
        rows = 0
        for pair in islice(pairs, RECORDS_PER_STEP):
            rows += max(1, len(pair.stored.facts) + len(pair.read.facts))
            # Someone who was erased under a misread ID is recognised only once their person record has been read.
            if any(fact.data.get("person_id") in self.erased for fact in pair.read.facts):
                pair.read.deletion = replace(pair.read.facts[-1], data={})
                pair.read.facts.clear()
            if pair.entity == "competence":
                pair.stored.facts = self.definitions.apply_misreading(pair.key, pair.stored.facts)
            correction = correct_record(pair, coverage)
            if correction:
                self.workspace.add_correction(pair.person_id, pair.key, correction.lines)
                self.preview.add(correction)
        return rows


def _write_step(lines: Iterator[CorrectionLine], writer: CorrectionWriter) -> int:
    step = list(islice(lines, RECORDS_PER_STEP))
    writer.write(step)
    return len(step)
