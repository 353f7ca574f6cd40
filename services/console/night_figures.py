"""The night's figures, which the page "Last night" and the morning summary both show. No I/O here."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Final, assert_never

from shared.contracts.completions.confirmations import NightTotals
from shared.contracts.feeds.ingest import FileSummary

FILE_PERIOD: Final = timedelta(days=1)
"""That of the metrics ``esrbridge_recent_files`` and ``esrbridge_recent_lines`` too."""

SENT_PERIOD: Final = timedelta(days=7)
"""How far back to look for the last day on which completions were sent."""


class Standing(Enum):
    """What a file's status means for its lines."""

    IN_PROGRESS = auto()
    ON_HOLD = auto()
    APPLIED = auto()
    NOT_APPLIED = auto()


def get_standing(file: FileSummary) -> Standing:
    """Return where a file's lines stand."""
    match file.status:
        case "received" | "checked" | "ready" | "splitting" | "split":
            return Standing.IN_PROGRESS
        case "held":
            return Standing.ON_HOLD
        case "complete":
            return Standing.APPLIED
        case "quarantined" | "refused" | "discarded":
            return Standing.NOT_APPLIED
        case _:
            assert_never(file.status)


def select_files(files: Iterable[FileSummary], standing: Standing) -> list[FileSummary]:
    """Return the files that have a standing."""
    return [file for file in files if get_standing(file) is standing]


@dataclass(frozen=True, slots=True)
class FileStats:
    """Files received in the last 24 hours, and their lines."""

    files: int
    complete: int
    records: int
    by_result: Mapping[str, int]


def count_recent_files(files: Iterable[FileSummary], now: datetime) -> FileStats:
    """Count those of these files that arrived in the last 24 hours."""
    recent = [file for file in files if file.received_at > now - FILE_PERIOD]
    by_result: Counter[str] = Counter()
    for file in recent:
        by_result.update(file.accounted)
    return FileStats(
        files=len(recent),
        complete=sum(file.status == "complete" for file in recent),
        records=sum(file.records for file in recent if get_standing(file) is not Standing.NOT_APPLIED),
        by_result=by_result,
    )


def select_last_sent(nights: Sequence[NightTotals]) -> list[NightTotals]:
    """Return the totals of the latest day, so that two nights are never added up."""
    last_day = max((night.day for night in nights), default=None)
    return [night for night in nights if night.day == last_day]
