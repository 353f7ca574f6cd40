"""Builds the workbook of a go-live plan, for the console and the command line."""

import asyncio
import json
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import ExitStack
from itertools import islice
from typing import IO, Any, Final

from shared.contracts.choices import MAX_ROWS
from shared.contracts.plan import KIND_LABELS, STAGE_LABELS, Plan, PlanItem
from shared.formats.spreadsheets import Sheet, write_xlsx

FetchPage = Callable[[int], Awaitable[list[PlanItem]]]
"""Returns a full page of the items after a position."""

HEADINGS: Final = ("Stage", "Person ID", "Organisation ID", "Subject", "Before", "After", "Name", "Ward", "Evidence")

MAX_SHEET_ROWS: Final = 1_000_000


class SpooledRows(Sequence[list[str]]):
    """Rows in a temporary file, because a large trust's plan has hundreds of thousands."""

    def __init__(self, file: IO[str]) -> None:
        self._file = file
        self._length = 0

    def append(self, row: Sequence[str]) -> None:
        """Add a row. All rows must be added before any is read."""
        self._file.write(f"{json.dumps(row)}\n")
        self._length += 1

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[list[str]]:
        self._file.seek(0)
        return map(json.loads, self._file)

    def __getitem__(self, index: Any) -> Any:  # noqa: ANN401 - a row, or a list of them
        positions = range(self._length)[index]
        return next(islice(self, positions, None)) if isinstance(positions, int) else list(self)[index]


async def iterate_items(fetch_page: FetchPage) -> AsyncIterator[PlanItem]:
    """Yield all items of a plan."""
    after = 0
    while True:
        page = await fetch_page(after)
        for item in page:
            yield item
        if len(page) < MAX_ROWS:
            return
        after = page[-1].position


async def build_workbook(plan: Plan, fetch_page: FetchPage) -> bytes:
    """Return a workbook with a summary and a sheet for each kind of item."""
    summary: list[Sequence[Any]] = [
        (label, KIND_LABELS.get(kind, kind), number)
        for stage, label in STAGE_LABELS.items()
        for kind, number in plan.counts[stage].items()
    ]
    summary += [("Note", note, None) for note in plan.notes]
    with ExitStack() as files:
        parts: dict[str, list[SpooledRows]] = {kind: [] for kind in KIND_LABELS}
        async for item in iterate_items(fetch_page):
            spools = parts.setdefault(item.kind, [])
            if not spools or len(spools[-1]) == MAX_SHEET_ROWS:
                spools.append(SpooledRows(files.enter_context(tempfile.TemporaryFile("w+", encoding="ascii"))))
            stage = STAGE_LABELS[item.stage]
            change = (stage, item.person_id, item.organisation_id, item.subject, item.before, item.after)
            spools[-1].append((*change, item.name, item.ward, item.evidence))
        sheets = [
            Sheet(f"{f'{number} ' if number > 1 else ''}{KIND_LABELS.get(kind, kind)}", HEADINGS, rows)
            for kind, spools in parts.items()
            for number, rows in enumerate(spools, start=1)
        ]
        first = Sheet(f"Plan {plan.number}", ("Stage", "What", "Number"), summary)
        return await asyncio.to_thread(write_xlsx, [first, *sheets])
