"""Delivers written files to where ESR collects them, and publishes or republishes what was sent and withheld.

A file counts as sent once it is in the trust's folder or, with a remote connection, once its delivery is recorded.
Until then the same bytes are put there again, and later files wait.
"""

import asyncio
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import structlog

from services.outbound.holds.copy_statuses import republish_statuses
from services.outbound.store.locks import trust_lock
from services.outbound.store.to_esr import completion_store, outfile_store
from services.outbound.store.to_esr.outfile_store import OutFile, SentRecord
from services.outbound.to_esr.withheld import WITHHELD_STATES, parse_cause, publish_withheld
from shared import events
from shared.common.atomic_files import write_atomically
from shared.config import TrustConfig
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import StorageUnavailableError, TransportConflictError
from shared.esr.profile import Profile
from shared.events.terms import NO_CAUSE
from shared.network.transport.sent_files import OUTBOX, SentFileMarker, record_sent_file
from shared.platform.republish.republisher import StatePublisher

PUBLISH_BATCH_SIZE: Final = 2_000
"""Records published in one transaction."""

_CURSOR_SEPARATOR: Final = "\x1f"

HAS_PENDING_FILES: Final = has_rows("outbound.outfiles", "NOT announced")

log = structlog.get_logger(__name__)


class CompletionFileDelivery:
    """Delivers completion files for all trusts, preserving the order within each trust."""

    def __init__(
        self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], profiles: Mapping[str, Profile], files: Path
    ) -> None:
        self._profiles = profiles
        self._work = work
        self._trusts = {trust.vpd: trust for trust in trusts}
        self._files = files
        self.waiting: dict[str, str] = {}
        """The error code that blocks each trust's files, by trust."""

    async def run(self, only: str = "") -> int:
        """Deliver the pending files of one trust or all. Return the number of steps taken."""
        done = 0
        async with self._work.reading() as connection:
            unfinished = await outfile_store.trusts_with_pending_files(connection)
        for trust in self._trusts.values() if not only else [self._trusts[only]]:
            if trust.vpd in unfinished:
                done += await self._deliver_trust(trust)
            else:  # another replica may have delivered what failed here
                self.waiting.pop(trust.vpd, None)
        return done

    async def _deliver_trust(self, trust: TrustConfig) -> int:
        done = 0
        async with trust_lock(self._work.engine, "completion-delivery", trust.vpd) as acquired:
            if not acquired:
                return 0
            try:
                # Query again under the lock: another replica may have delivered them, and ESR collected them.
                async with self._work.reading() as connection:
                    files = await outfile_store.list_pending(connection, trust.vpd)
                for file in files:
                    steps, delivered = await self._deliver_file(trust, file)
                    done += steps
                    if not delivered:
                        break
            except (TransportConflictError, StorageUnavailableError) as error:
                self.waiting[trust.vpd] = error.code
                log.warning("completion file not delivered", vpd=trust.vpd, code=error.code, reason=error.sentence)
            else:
                self.waiting.pop(trust.vpd, None)
        return done

    async def _deliver_file(self, trust: TrustConfig, file: OutFile) -> tuple[int, bool]:
        """Advance a file's delivery, returning the number of steps taken and whether it is complete."""
        delivered_at = file.delivered_at
        steps = 0
        if delivered_at is None:
            delivered_at, steps = await self._transfer(trust, file)
            if delivered_at is None:
                return steps, False
            async with self._work.engine.begin() as connection:
                await outfile_store.mark_delivered(connection, file, delivered_at)
            log.info("completion file delivered", vpd=file.vpd, file=file.name)
        while await self._publish_batch(file, delivered_at):
            steps += 1
        return steps + 1, True

    async def _transfer(self, trust: TrustConfig, file: OutFile) -> tuple[datetime | None, int]:
        """Return when the file reached ESR (None if it has not yet), and the number of files written."""
        remote = trust.esr.remote and bool(trust.esr.deliver_to)
        folder = f"esr:{trust.esr.deliver_to}"
        key = (file.name, file.sha256)
        async with self._work.reading() as connection:
            arrived = await outfile_store.find_delivered(connection, file.vpd, folder, [key] if remote else [])
            if key in arrived:
                return arrived[key], 0
            content = await outfile_store.load_content(connection, file)
        put = await asyncio.to_thread(self._put, file, content)
        return None if remote else self._work.clock.now(), int(put)

    def _put(self, file: OutFile, content: bytes) -> bool:
        trust = self._files / file.vpd
        put = put_once(trust / OUTBOX / file.name, content)
        kind = self._profiles[file.vpd].completion_kind
        if kind:
            record_sent_file(trust, kind.code, SentFileMarker(file.name, file.number, file.current_run))
        return put

    async def _publish_batch(self, file: OutFile, delivered_at: datetime) -> bool:
        """Publish the next records of a delivered file. Return whether there may be more."""
        async with self._work.unit() as uow:
            sent = await outfile_store.mark_next_sent(uow.connection, file, delivered_at, PUBLISH_BATCH_SIZE)
            for record in sent:
                publish_sent(uow, file.vpd, file.name, record, delivered_at)
            if len(sent) < PUBLISH_BATCH_SIZE:
                await outfile_store.mark_published(uow.connection, file)
        return len(sent) == PUBLISH_BATCH_SIZE


def put_once(path: Path, content: bytes) -> bool:
    """Write a file unless an identical one exists, and return whether it was written.

    Raises TransportConflictError if a different file has the name; it is never overwritten.
    """
    try:
        if path.exists():
            if path.read_bytes() == content:
                return False
            raise TransportConflictError(
                f"'to-esr' already contains a different file named {path.name}. Compare them and remove the wrong one"
            )
        write_atomically(path, content)
    except OSError as error:
        raise StorageUnavailableError(f"could not write {path.name} to 'to-esr' ({error.strerror})") from error
    return True


def publish_sent(uow: UnitOfWork, vpd: str, file: str, sent: SentRecord, delivered_at: datetime) -> None:
    """Publish that a record was sent in a file."""
    event = events.CompletionSent(
        vpd=vpd,
        cause=NO_CAUSE,
        reference=sent.reference,
        person_id=sent.person_id,
        key=sent.key,
        competence_id=sent.content.competence_id,
        achieved_on=sent.content.achieved_on,
        expires_on=sent.content.expires_on,
        sent_file=file,
        position=sent.position,
        resend=sent.change == "resend",
        change=sent.change,
        replaces=sent.replaces,
        sent_at=delivered_at.astimezone(UTC).isoformat(),
        file_number=sent.file_number,
        employee_number=sent.person.get("employee_number", ""),
        competence_name=sent.content.competence_name,
    )
    uow.emit(event, sent.reference, file)


async def republish_sent(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of sent but unconfirmed records, ordered by file and position."""
    file, _, position = after.partition(_CURSOR_SEPARATOR)
    rows = await outfile_store.list_unconfirmed(uow.connection, vpd, (file, int(position or 0)), limit)
    for file, sent, sent_at in rows:
        publish_sent(uow, vpd, file, sent, sent_at)
    return f"{file}{_CURSOR_SEPARATOR}{sent.position}" if len(rows) == limit else ""


async def republish_withheld(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of withheld completions with their reasons, ordered by person and key."""
    person_id, _, key = after.partition(_CURSOR_SEPARATOR)
    rows = await completion_store.list_by_states(uow.connection, vpd, WITHHELD_STATES, (person_id, key), limit)
    for row in rows:
        publish_withheld(uow, vpd, row.person_id, row.key, row.revision, row.code, parse_cause(row.content))
    return _CURSOR_SEPARATOR.join((rows[-1].person_id, rows[-1].key)) if len(rows) == limit else ""


PUBLISHERS: Final[dict[str, StatePublisher]] = {
    "sent": republish_sent,
    "kept-back": republish_withheld,
    "copy-statuses": republish_statuses,
}
