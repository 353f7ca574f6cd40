"""Builds the workbook of a go-live plan, for the console and the command line."""

import asyncio
import json
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import ExitStack
from itertools import islice
from typing import IO, Any, Final, NamedTuple

from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms.plan import KIND_LABELS, STAGE_LABELS, Plan, PlanItem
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

    def append(self, row: Sequence[str | int]) -> None:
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


class SheetLayout(NamedTuple):
    """A sheet without its rows."""

    title: str
    headings: tuple[str, ...]


class SpooledSheets(ExitStack):
    """Sheets that are filled in any order. One that is full continues on another."""

    def __init__(self) -> None:
        super().__init__()
        self._parts: dict[SheetLayout, list[SpooledRows]] = {}

    def add(self, layout: SheetLayout, *row: str | int) -> None:
        """Add a row to a sheet."""
        spools = self._parts.setdefault(layout, [])
        if not spools or len(spools[-1]) == MAX_SHEET_ROWS:
            file = tempfile.TemporaryFile("w+", encoding="ascii")  # noqa: SIM115 - closed with this stack
            spools.append(SpooledRows(self.enter_context(file)))
        spools[-1].append(row)

    def count_rows(self, layout: SheetLayout) -> int:
        """Return how many rows a sheet has."""
        return sum(map(len, self._parts.get(layout, ())))

    def list_sheets(self, order: Sequence[SheetLayout]) -> list[Sheet]:
        """Return the sheets that have rows. Those that ``order`` leaves out come last."""
        sheets = []
        for layout in dict.fromkeys([*order, *self._parts]):
            for number, rows in enumerate(self._parts.get(layout, ()), start=1):
                title = layout.title if number == 1 else f"{number} {layout.title}"
                sheets.append(Sheet(title, layout.headings, rows))
        return sheets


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


def _list_counts(plan: Plan) -> list[Sequence[Any]]:
    """Return the rows of a plan's first sheet."""
    counts: list[Sequence[Any]] = [
        (label, KIND_LABELS.get(kind, kind), number)
        for stage, label in STAGE_LABELS.items()
        for kind, number in plan.counts[stage].items()
    ]
    return counts + [("Note", note, None) for note in plan.notes]


async def build_workbook(plan: Plan, fetch_page: FetchPage) -> bytes:
    """Return a workbook with a summary and a sheet for each kind of item."""
    with SpooledSheets() as sheets:
        async for item in iterate_items(fetch_page):
            stage = STAGE_LABELS[item.stage]
            change = (stage, item.person_id, item.organisation_id, item.subject, item.before, item.after)
            layout = SheetLayout(KIND_LABELS.get(item.kind, item.kind), HEADINGS)
            sheets.add(layout, *change, item.name, item.ward, item.evidence)
        first = Sheet(f"Plan {plan.number}", ("Stage", "What", "Number"), _list_counts(plan))
        order = [SheetLayout(label, HEADINGS) for label in KIND_LABELS.values()]
        return await asyncio.to_thread(write_xlsx, [first, *sheets.list_sheets(order)])
