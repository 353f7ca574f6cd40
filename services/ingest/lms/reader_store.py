"""Stores the output of an LMS reader as archived files, together with the reader's position."""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

import msgspec
import structlog
from sqlalchemy import select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import file_names
from services.ingest.arrival.accept import ArchivePathResolver, accept_file
from services.ingest.erasure import find_erased_users
from services.ingest.lms import linking, report_store
from services.ingest.lms.batch import to_csv_bytes
from services.ingest.lms.certification_list import LIST_COLUMNS, load_last_list, publish_if_changed, to_list
from services.ingest.lms.mapping_list import build_mapping_list
from services.ingest.schema import TOTARA_READS
from services.ingest.store import Arrival
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import (
    CatalogueQuestion,
    CertificationLink,
    CertificationsListed,
    CertificationsMapped,
    MappedCompetence,
)
from shared.lms.catalogue_links import CatalogueKeys, link_entries, to_entries
from shared.lms.files import FIELDS, GONE, HISTORY, REMOVED
from shared.lms.mapping_port import MappingList
from shared.lms.product import Feed
from shared.lms.reader_port import Changes, KnownCompletion, ReadCompletion, ReadStatus, ReportProgress, ReportRow
from shared.lms.status_feed import Catalogue

STATUS_COLUMNS: Final = (
    "user_idnumber", "certification_idnumber", "status", "completed_at", "expires_on", "window_opens_on", "read",
    "replaces", "origin", "relisted",
)  # fmt: skip
"""The ``read`` column holds the cursor, so that a recurring status is not mistaken for a duplicate file."""

log = structlog.get_logger(__name__)


class DatabaseReaderStore:
    """Implements ``ReaderStore`` for one poll.

    Despite their product-specific names, the tables are used for every LMS product.
    """

    def __init__(
        self, work: UnitOfWorkFactory, archive_path: ArchivePathResolver, vpd: str, product: str, feed: Feed[Any]
    ) -> None:
        self._work = work
        self._archive_path = archive_path
        self._vpd = vpd
        self._product = product
        self._feed = feed
        self._mapped: Sequence[str] = ()
        self._competences: Sequence[MappedCompetence] | None = None
        self._questions: Sequence[CatalogueQuestion] = ()
        self._last_list: CertificationsListed | None = None
        self.links: Sequence[CertificationLink] = ()
        """Those of the catalogue that this poll has saved."""
        self.needs_full_read = False
        """Whether this poll has dropped the cursor, so that the next should follow at once."""
        self.file_count = 0

    async def load_cursor(self) -> str:
        """Return the trust's cursor."""
        query = select(*TOTARA_READS.c["cursor", "mapped", "competences", "questions"], *LIST_COLUMNS)
        async with self._work.reading() as connection:
            row = (await connection.execute(query.where(TOTARA_READS.c.vpd == self._vpd))).first()
        self._last_list = to_list(row)
        self._mapped = row.mapped if row else ()
        self._competences = msgspec.convert(row.competences, list[MappedCompetence] | None) if row else None
        self._questions = msgspec.convert(row.questions, list[CatalogueQuestion]) if row else ()
        return row.cursor if row else ""

    def get_mapped(self, entries: Sequence[CertificationLink]) -> Sequence[str]:
        """Return the mapped certifications' ID numbers. Their keys are loaded with the cursor to save a statement."""
        keys = CatalogueKeys(link_entries(self._list_known_links(), entries))
        return [keys.to_idnumber(key) for key in self._mapped]

    def build_mapping_list(self, console: str) -> MappingList | None:
        """Return the mappings for the catalogue that was last saved, or None until they have been published."""
        if self._competences is None:
            return None
        links = self.links or self._list_known_links()
        return build_mapping_list(self._competences, self._questions, links, console=console)

    async def save_changes(self, changes: Changes) -> None:
        """Store the changes and the cursor in one transaction."""
        changes, _ = await self._drop_erased(self._link(changes), ())
        files = self._format_files(changes)
        async with self._work.unit() as uow:
            for kind, content in files:
                await self._archive(uow, self._describe(kind, content), content)
            if changes.certifications is not None:
                last = self._last_list or await load_last_list(uow.connection, self._vpd)
                catalogue = Catalogue(changes.certifications, changes.unmappable)
                await publish_if_changed(uow, self._vpd, last, catalogue, self.links)
            if changes.cursor is not None:
                row = insert(TOTARA_READS).values(vpd=self._vpd, cursor="" if self.needs_full_read else changes.cursor)
                upsert = row.on_conflict_do_update(index_elements=["vpd"], set_={"cursor": row.excluded.cursor})
                await uow.connection.execute(upsert)
        self._count(len(files), len(changes.statuses) + len(changes.completions))

    async def load_report_progress(self, report: int) -> ReportProgress | None:
        """Load the read progress of a report."""
        async with self._work.reading() as connection:
            return await report_store.load_progress(connection, self._vpd, report)

    async def save_report_progress(self, report: int, progress: ReportProgress) -> None:
        """Save the read progress of a report."""
        async with self._work.engine.begin() as connection:
            await report_store.save_progress(connection, self._vpd, report, progress)

    async def load_known_completions(self, rows: Sequence[ReportRow]) -> list[KnownCompletion]:
        """Return everything that was saved for the people and courses of these rows."""
        async with self._work.reading() as connection:
            return await report_store.load_known(connection, self._vpd, rows)

    async def save_report_rows(self, known: Sequence[KnownCompletion], changes: Changes) -> None:
        """Record what is known and archive the changes in one transaction."""
        changes, known = await self._drop_erased(changes, known)
        files = {kind: (self._describe(kind, content), content) for kind, content in self._format_files(changes)}
        corrected = {(status.user, status.certification) for status in changes.statuses}
        by_kind: dict[str, list[KnownCompletion]] = {}
        for item in known:
            kind = file_names.HISTORY if (item.row.user, item.row.course) in corrected else ""
            by_kind.setdefault(kind, []).append(item)
        async with self._work.unit() as uow:
            for arrival, content in files.values():
                await self._archive(uow, arrival, content)
            for kind, items in by_kind.items():
                name = files[kind][0].name if kind in files else ""
                await report_store.record_ingested(uow.connection, self._vpd, items, name)
        self._count(len(files), len(changes.statuses) + len(changes.completions))

    def count_skipped_rows(self, counts: Mapping[str, int]) -> None:
        """Log and count the rows that one read of a report skipped."""
        for reason, count in sorted(counts.items()):
            self._work.metrics.report_rows_skipped.labels(self._feed.name, self._vpd, reason).inc(count)
            log.info("report rows skipped", job=self._feed.name, vpd=self._vpd, reason=reason, count=count)

    def _link(self, changes: Changes) -> Changes:
        """Return the changes under the certifications' keys. Only a plugin's feed has both a cursor and a catalogue."""
        if changes.certifications is None or changes.cursor is None:
            return changes
        known = self._list_known_links()
        self.links = link_entries(known, to_entries(changes.certifications))
        self.needs_full_read = not changes.is_full and linking.needs_full_read(known, self.links)
        statuses = linking.link_statuses(changes.statuses, known, self.links)
        if self.needs_full_read:  # it will find who is really gone
            statuses = [status for status in statuses if status.status != GONE]
        certifications = linking.link_certifications(changes.certifications, self.links)
        return replace(changes, statuses=statuses, certifications=certifications)

    def _list_known_links(self) -> Sequence[CertificationLink]:
        """In a list without links, such as that of a driver with no plugin, each key is the ID number."""
        if self._last_list is None:
            return ()
        return self._last_list.links or link_entries((), to_entries(self._last_list.certifications))

    async def _drop_erased(
        self, changes: Changes, known: Sequence[KnownCompletion]
    ) -> tuple[Changes, Sequence[KnownCompletion]]:
        """Leave out erased people, whom the LMS goes on reporting, so that they reach no new raw file."""
        users = {status.user for status in changes.statuses} | {completion.user for completion in changes.completions}
        erased = await find_erased_users(self._work, self._vpd, users | {item.row.user for item in known})
        if not erased:
            return changes, known
        changes = replace(
            changes,
            statuses=[status for status in changes.statuses if status.user not in erased],
            completions=[completion for completion in changes.completions if completion.user not in erased],
        )
        return changes, [item for item in known if item.row.user not in erased]

    def _format_files(self, changes: Changes) -> list[tuple[str, bytes]]:
        """Return the kind and content of each file that the changes need."""
        current = [status for status in changes.statuses if status.status not in (HISTORY, REMOVED)]
        history = [status for status in changes.statuses if status.status == HISTORY]
        # Removals go last, newest first, so that each edit is known before the removal of the day that it replaces.
        history += [status for status in reversed(changes.statuses) if status.status == REMOVED]
        cursor = changes.cursor or self._work.clock.now().isoformat()
        files = [
            (kind, _format_statuses(statuses, cursor, is_relisted=changes.is_relisted))
            for kind, statuses in ((file_names.FULL if changes.is_full else "", current), (file_names.HISTORY, history))
            if statuses
        ]
        if changes.completions:
            files.append(("", _format_completions(changes.completions)))
        return files

    def _describe(self, kind: str, content: bytes) -> Arrival:
        """Build an arrival with a content-based name and no mtime, so that identical content is deduplicated."""
        sha256 = hashlib.sha256(content).hexdigest()
        name = f"{self._feed.file_prefix}{kind}{sha256[:32]}.csv"
        return Arrival(self._vpd, name, sha256, "lms", len(content), mtime_ns=0)

    async def _archive(self, uow: UnitOfWork, arrival: Arrival, content: bytes) -> None:
        await accept_file(uow, self._archive_path, arrival, content, self._work.clock.now())

    def _count(self, files: int, records: int) -> None:
        if files:
            self.file_count += files
            self._work.metrics.connection_files.labels(self._feed.name, self._vpd, self._product).inc(files)
            log.info("records read from the LMS", job=self._feed.name, vpd=self._vpd, count=records)


async def save_mapped(connection: AsyncConnection, event: CertificationsMapped) -> None:
    """Store a trust's mapped certifications, unless a later list has overtaken them."""
    values = {"mapped": list(event.certifications), "mapped_number": event.number}
    if event.competences is not None:
        values["competences"] = msgspec.to_builtins(event.competences)
        values["questions"] = msgspec.to_builtins(event.questions)
    row = insert(TOTARA_READS).values(vpd=event.vpd, cursor="", **values)
    is_latest = TOTARA_READS.c.mapped_number <= event.number
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values, where=is_latest))


def _format_completions(completions: Sequence[ReadCompletion]) -> bytes:
    rows = [
        {
            "reference": completion.reference,
            "user_idnumber": completion.user,
            "certification_idnumber": completion.certification,
            "completed_at": completion.completed_at.isoformat(),
            "course_idnumber": completion.course,
        }
        for completion in completions
    ]
    return to_csv_bytes(FIELDS, rows)


def _format_statuses(statuses: Sequence[ReadStatus], cursor: str, *, is_relisted: bool) -> bytes:
    rows = (
        {
            "user_idnumber": status.user,
            "certification_idnumber": status.certification,
            "status": status.status,
            "completed_at": status.completed_at,
            "expires_on": status.expires_on,
            "window_opens_on": status.window_opens_on,
            "read": cursor,
            "replaces": status.replaces,
            "origin": status.origin,
            "relisted": "yes" if is_relisted or status.is_relisted else "",
            "course_idnumber": status.course,
            "basis": status.basis,
            "uncounted_on": status.uncounted_on,
            "uncounted_basis": status.uncounted_basis,
        }
        for status in statuses
    )
    columns = list(STATUS_COLUMNS)
    if any(status.course for status in statuses):
        columns.append("course_idnumber")
    if any(status.basis for status in statuses):
        columns.append("basis")
    if any(status.uncounted_on for status in statuses):
        columns += ("uncounted_on", "uncounted_basis")
    return to_csv_bytes(columns, rows)
