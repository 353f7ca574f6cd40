"""The night's figures, which the page "Last night" and the morning summary both show. No I/O here."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from shared.contracts.completions.confirmations import NightTotals
from shared.contracts.feeds.ingest import FileSummary

FILE_PERIOD: Final = timedelta(days=1)
"""That of the metrics ``esrbridge_recent_files`` and ``esrbridge_recent_lines`` too."""

SENT_PERIOD: Final = timedelta(days=7)
"""How far back to look for the last day on which completions were sent."""

_NEVER_APPLIED: Final = ("quarantined", "refused", "discarded")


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
        records=sum(file.records for file in recent if file.status not in _NEVER_APPLIED),
        by_result=by_result,
    )


def select_last_sent(nights: Sequence[NightTotals]) -> list[NightTotals]:
    """Return the totals of the latest day, so that two nights are never added up."""
    last_day = max((night.day for night in nights), default=None)
    return [night for night in nights if night.day == last_day]
