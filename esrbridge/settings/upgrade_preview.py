"""Finds the upgrade notes that concern an installation. It only reads the database, which it never migrates."""

import asyncio
import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from asyncpg.exceptions import PostgresError
from sqlalchemy import text
from sqlalchemy.exc import ProgrammingError, SQLAlchemyError
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.folder import STATE
from esrbridge.local.postgres import postgres
from esrbridge.settings import upgrade_notes as notes
from esrbridge.settings.passwords import ADMINISTRATORS_URL, administrators_url
from esrbridge.settings.upgrade_notes import UpgradeNote
from services.competency.training.mappings.active import load_active
from services.competency.training.mappings.findings import MappingFinding
from services.competency.training.mappings.validation import check_names
from services.competency.training.translation.catalogue import Catalogue
from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.config.loading import LoadedSettings
from shared.db.engine import make_engine
from shared.errors import BridgeError, ConfigurationError


@dataclass(frozen=True, slots=True)
class UpgradeChange:
    """A note for one trust, or for the installation if ``vpd`` is empty."""

    vpd: str
    note: UpgradeNote
    count: int | None = None
    is_certain: bool = True
    """False if only the database could have shown whether it applies."""

    def __str__(self) -> str:
        """Format the change and its remedy as a paragraph."""
        text = self.note.text[0].upper() + self.note.text[1:] if self.is_certain else f"If it applies: {self.note.text}"
        count = f" ({self.note.counts}: {self.count:,})" if self.count else ""
        return f"{text}{count}. {self.note.remedy}"

    def to_json(self) -> dict[str, object]:
        """Return the change as ``esrbridge check --json`` prints it."""
        note = {name: getattr(self.note, name) for name in ("code", "text", "remedy")}
        return {"vpd": self.vpd, **note, "count": self.count, "is_certain": self.is_certain}


@dataclass(frozen=True, slots=True)
class StoredState:
    """What the database shows. Without ``counts`` for a trust and a note's code, that is unknown."""

    revision: str = ""
    """That of the ``outbound`` schema; empty if it is unknown."""
    counts: dict[tuple[str, str], int] = field(default_factory=dict)
    problem: str = ""
    """Why the database could not be read."""


def preview_upgrade(reading: LoadedSettings, *, is_requested: bool) -> list[UpgradeChange]:
    """Return what the upgrade changes, if the database has it ahead, or on request if the database is unread."""
    trusts = [section.trust for section in reading.sections if section.trust]
    cluster = reading.path.parent / STATE / "postgres"
    is_folder = os.path.isdir(cluster)  # noqa: PTH112 - also false if this account may not look
    try:
        with _open_database(cluster if is_folder else None) as url:
            state = asyncio.run(_read_state(url, trusts))
    except (BridgeError, SQLAlchemyError, PostgresError, OSError) as error:
        state = StoredState(problem=error.sentence if isinstance(error, BridgeError) else get_error_code(error))
    if state.problem and not is_requested:
        return []
    changes = [UpgradeChange(vpd="", note=note) for note in _list_general_notes(reading, state, is_folder=is_folder)]
    for trust in trusts:
        changes += _select_notes(trust, state)
    return changes


def _list_general_notes(reading: LoadedSettings, state: StoredState, *, is_folder: bool) -> list[UpgradeNote]:
    """Return the notes for the installation as a whole."""
    general = []
    if state.problem:
        general.append(_describe_unread(state.problem))
    if state.revision and state.revision < notes.OLDEST_COVERED_REVISION:
        general.append(notes.FROM_FIRST_RELEASE)
    if not is_folder:
        general += notes.SERVICE_NOTES
        if reading.console and reading.console.tokens:
            general.append(notes.CONSOLE_TOKENS)
    return [note for note in general if state.revision < note.revision]


def _list_notes(trust: TrustConfig, revision: str) -> list[UpgradeNote]:
    return [note for note in notes.TRUST_NOTES if revision < note.revision and note.concerns(trust)]


def _select_notes(trust: TrustConfig, state: StoredState) -> Iterator[UpgradeChange]:
    for note in _list_notes(trust, state.revision):
        count = state.counts.get((trust.vpd, note.code))
        if note in notes.MAPPING_CODES and count is None:  # the settings' own names often show it
            catalogue = Catalogue({}, trust.mappings, framework=trust.base_framework)
            count = _count_findings(note, check_names(catalogue, ()))
        if count == 0:
            continue
        shown_count = count if note.counts else None
        is_certain = count is not None or not note.rows
        yield UpgradeChange(vpd=trust.vpd, note=note, count=shown_count, is_certain=is_certain)


def _count_findings(note: UpgradeNote, findings: Iterable[MappingFinding]) -> int:
    return sum(finding.needs_confirmation and finding.code == notes.MAPPING_CODES[note] for finding in findings)


def _describe_unread(problem: str) -> UpgradeNote:
    return UpgradeNote(
        "database-unread",
        f"the database was not read ({problem}), so the list includes changes that may not apply. None applies "
        "to an installation that is already on this release",
        f"For an exact list, set {ADMINISTRATORS_URL}, or run this on the bridge's folder as its owner.",
    )


@contextmanager
def _open_database(cluster: Path | None) -> Iterator[str]:
    """Yield the URL of a folder's database or of the services'. Raises ConfigurationError if there is none."""
    if cluster is not None:
        with postgres(cluster, prefer_wheel=True) as server:
            yield server.url
        return
    try:
        url = administrators_url(os.environ)
    except ConfigurationError:
        raise ConfigurationError("none is configured") from None
    yield url


async def _read_state(url: str, trusts: Sequence[TrustConfig]) -> StoredState:
    engine = make_engine(url, name="esrbridge-check", pool=1)
    try:
        async with engine.connect() as connection:
            await connection.execution_options(isolation_level="AUTOCOMMIT")  # no locks are kept from a migration
            await connection.execute(text("SET default_transaction_read_only = on"))
            if await connection.scalar(text("SELECT to_regclass('outbound.alembic_version')")) is None:
                return StoredState(problem="it is empty")
            revision = await connection.scalar(text("SELECT max(version_num) FROM outbound.alembic_version")) or ""
            return StoredState(revision, await _count_affected(connection, trusts, revision))
    finally:
        await engine.dispose()


async def _count_affected(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], revision: str
) -> dict[tuple[str, str], int]:
    counts = {}
    for trust in trusts:
        for note in _list_notes(trust, revision):
            try:
                if note in notes.MAPPING_CODES:
                    for active in await load_active(connection, [trust], is_migrated=False):
                        counts[trust.vpd, note.code] = _count_findings(note, active.list_unconfirmed())
                elif note.rows:
                    query = text(f"SELECT count(*) FROM {note.rows}")  # noqa: S608 - made of constants
                    counts[trust.vpd, note.code] = await connection.scalar(query, {"vpd": trust.vpd})
            except ProgrammingError:  # a release before OLDEST_COVERED_RELEASE lacks some of the tables
                continue
    return counts
