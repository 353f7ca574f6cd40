"""The status of a staff list as lines of text."""

import shlex
from collections.abc import Iterator

from shared.common.clock import LONDON, format_day
from shared.common.counts import format_count
from shared.contracts.feeds.ingest import FileSummary
from shared.contracts.feeds.staff_list import FEED_MESSAGE, NO_SOURCE_MESSAGE, StaffListStatus
from shared.contracts.staff.posts import PostCoverage
from shared.sheets.post_coverage_sheet import list_sections


def describe_status(status: StaffListStatus, target: str, limit: int) -> Iterator[str]:
    """Yield the newest file's date and outcome, and the next step. ``target`` is as the user typed it."""
    if status.source == "none":
        yield NO_SOURCE_MESSAGE
        return
    is_list = status.source == "staff-list"
    if not is_list:
        yield FEED_MESSAGE
    file = status.newest
    if file is None:
        yield "No file from the trust's folder from-posts has been read."
        if is_list:
            yield f"next: esrbridge people staff-list columns {target} FILE"
        return
    yield from _describe_file(file, limit)
    if file.accounted.get("dead_lettered"):
        yield f"next: esrbridge dead list {target}"
    if file.status == "held" and file.code != "F016":  # that hold ends with the first full file
        hold_id = shlex.quote(f"file-{file.name}")
        yield f"next: esrbridge approvals show {target} {hold_id}  # approve it only if it is right"
    elif is_list and (file.status == "quarantined" or not status.columns):
        yield f"next: esrbridge people staff-list columns {target}"


def describe_coverage(coverage: PostCoverage) -> Iterator[str]:
    """Yield each kind of mismatch, with its examples."""
    for section in list_sections(coverage):
        table = section.table
        yield ""
        yield f"{table.title}: {section.count:,}"
        if section.count:
            yield f"  {section.advice}"
        for row in table.rows:
            cells = [f"{heading.lower()} {cell}" for heading, cell in zip(table.headings, row, strict=True)]
            yield f"  {', '.join(cells)}"
        if section.count > len(table.rows):
            yield f"  and {section.count - len(table.rows):,} more (see 'staff-list status --limit')"


def _describe_file(file: FileSummary, limit: int) -> Iterator[str]:
    day = format_day(file.received_at.astimezone(LONDON).date())
    yield f"Newest file: {file.name}, received on {day}. Status: {file.status}."
    if file.code:
        yield f"{file.code}: {file.reason}"
    counts = [f"{number:,} {outcome.replace('_', '-')}" for outcome, number in file.accounted.items() if number]
    if counts:
        yield f"{format_count(file.records, 'row')}: {', '.join(counts)}."
        for fault in file.faults[:limit]:
            yield f"  row {fault.line}: {fault.text} ({fault.code})"
        if len(file.faults) > limit:
            yield "  and more (see 'staff-list status --limit')"
