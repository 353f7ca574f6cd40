"""Asks the services whether open dead letters have been corrected at their source. Their answer is an outcome."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final

from sqlalchemy import func, literal_column, select, tuple_

from services.console.dead_letters.repeats import REPEATED
from services.console.dead_letters.views import decode_fields
from services.console.store import LETTERS, AnyRow, decode_current
from shared.codes import LmsCode
from shared.contracts.feeds.failed_lines import CLOSE_SUPERSEDED, KEY_FIELDS, FailedLine
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.esr.faults import RecordCode
from shared.network.service_client import ServiceError

if TYPE_CHECKING:
    from shared.network.service_client import ServiceClient

INTERVAL: Final = timedelta(minutes=30)
PAGE_SIZE: Final = 500

_TYPES: Final = [f"{entity}.upsert" for entity in KEY_FIELDS]
_NAMING_NOBODY: Final = (LmsCode.L102, LmsCode.L111, LmsCode.L113)
_COMPLETION_IDENTITY: Final = frozenset({"reference", "completed_at"})
"""With these, a completion is recognised although its person or its course is what is wrong."""
_SERVICES: Final = ("people", "competency")


class SupersededCheck:
    """Goes through the open dead letters of some trusts, a page at a time."""

    def __init__(self, work: UnitOfWorkFactory, vpds: Sequence[str], get_client: Callable[[], ServiceClient]) -> None:
        self._work = work
        self._vpds = vpds
        self._get_client = get_client
        self._after = ("", "")
        self._finished_at: datetime | None = None

    async def run(self) -> int:
        """Check the next page if a round is due, and return its size."""
        now = self._work.clock.now()
        if self._finished_at and now - self._finished_at < INTERVAL:
            return 0
        rows = await self._load_page()
        lines: dict[tuple[str, str], list[FailedLine]] = defaultdict(list)
        for row in rows:
            service = row.queue.partition(".")[0]
            if service in _SERVICES and (line := _identify(row)):
                lines[row.vpd, service].append(line)
        for (vpd, service), batch in lines.items():
            with suppress(ServiceError):  # the next round asks again
                await self._get_client().call(CLOSE_SUPERSEDED.at(vpd).on(service), lines=batch)
        if len(rows) < PAGE_SIZE:
            self._after = ("", "")
            self._finished_at = now
        else:
            self._after = (rows[-1].vpd, rows[-1].id)
        return len(rows)

    async def _load_page(self) -> Sequence[AnyRow]:
        repeats = LETTERS.alias("repeats")
        repeated_in = select(func.max(repeats.c.file_no)).where(
            repeats.c.vpd == LETTERS.c.vpd,
            repeats.c.subject == LETTERS.c.subject,
            repeats.c.subject != literal_column("''"),
            repeats.c.outcome == REPEATED,
        )
        # Only a file after the last one that repeated the record can correct it.
        newest_file_no = func.greatest(LETTERS.c.file_no, repeated_in.scalar_subquery()).label("newest_file_no")
        query = select(LETTERS, newest_file_no).where(
            one_of(LETTERS.c.vpd, self._vpds),
            LETTERS.c.state == "open",
            one_of(LETTERS.c.type, _TYPES),
            LETTERS.c.line > 0,
            tuple_(LETTERS.c.vpd, LETTERS.c.id) > self._after,
        )
        async with self._work.reading() as connection:
            return (await connection.execute(query.order_by(LETTERS.c.vpd, LETTERS.c.id).limit(PAGE_SIZE))).all()


def is_correction_recognised(row: AnyRow) -> bool:
    """Return whether a dead letter would close by itself once its source has corrected the record."""
    return bool(_read_identified(row))


def _identify(row: AnyRow) -> FailedLine | None:
    fields = _read_identified(row)
    if not fields:
        return None
    entity = row.type.partition(".")[0]
    reference = fields.get("reference", "") if entity == "completion" else ""
    return FailedLine(
        file=row.file,
        file_no=row.newest_file_no,
        line=row.line,
        entity=entity,
        key=fields.get(KEY_FIELDS[entity], ""),
        day=fields.get("effective_start") or fields.get("effective_from") or fields.get("completed_at", ""),
        certification=fields.get("certification_idnumber", ""),
        reference=reference if reference.isprintable() else "",
    )


def _read_identified(row: AnyRow) -> dict[str, str]:
    """Return a record's fields, or none if what identifies it is what is unreadable."""
    if row.type not in _TYPES or row.code == RecordCode.R111:  # its columns may have slipped
        return {}
    fields = decode_fields(decode_current(row))
    if (
        row.type == "completion.upsert"
        and fields.keys() >= _COMPLETION_IDENTITY
        and "".join(fields.values()).isprintable()
    ):
        return fields
    key_field = KEY_FIELDS[row.type.partition(".")[0]]
    key = fields.get(key_field, "")
    lacks_training = key_field == "user_idnumber" and "certification_idnumber" not in fields
    return fields if key and key.isprintable() and not lacks_training and row.code not in _NAMING_NOBODY else {}
