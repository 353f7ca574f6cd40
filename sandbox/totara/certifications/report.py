"""The sandbox Totara's current and history certification reports, configured for the bridge.

Texts are Totara's English ones. Its completion report has two status columns: whether the user is certified, and
whether renewal is due.
"""

import csv
import io
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from sandbox.totara.certifications import state as certs

HEADINGS: Final = (
    "User ID Number", "Certification ID Number", "Status", "Renewal Status", "Completion Date", "Expiry Date",
    "Window Open Date", "Course ID Number",
)  # fmt: skip

HISTORY_HEADINGS: Final = (
    "User ID Number", "Certification ID Number", "Completion Date", "Expiry Date", "Window Open Date",
    "Course ID Number",
)  # fmt: skip

#: Maps each state to its (status, renewal status) labels.
STATES: Final = {
    certs.ASSIGNED: ("Assigned", "Not due for renewal"),
    certs.CERTIFIED: ("Certified", "Not due for renewal"),
    certs.WINDOW_OPEN: ("Certified", "Due for renewal"),
    certs.EXPIRED: ("Expired", "Renewal expired"),
}


def render_current(rows: Iterable[Mapping[str, Any]], zone: str) -> bytes:
    """Render current records as UTF-8 CSV, with dates in the site's time zone and missing dates blank."""
    return _render_csv(HEADINGS, ([*_names(row), *STATES[row["state"]], *_dates(row, zone), ""] for row in rows))


def render_history(rows: Iterable[Mapping[str, Any]], zone: str) -> bytes:
    """Render history records as CSV in the same format as ``render_current``."""
    return _render_csv(HISTORY_HEADINGS, ([*_names(row), *_dates(row, zone), ""] for row in rows))


def _names(row: Mapping[str, Any]) -> list[str]:
    return [row["user_idnumber"], row["certification"]]


def _dates(row: Mapping[str, Any], zone: str) -> list[str]:
    return [_format_timestamp(row[name], zone) for name in ("completed", "expires", "opens")]


def _render_csv(headings: Iterable[str], rows: Iterable[list[str]]) -> bytes:
    text = io.StringIO(newline="")
    writer = csv.writer(text)
    writer.writerow(headings)
    writer.writerows(rows)
    return text.getvalue().encode()


def _format_timestamp(timestamp: int, zone: str) -> str:
    return datetime.fromtimestamp(timestamp, ZoneInfo(zone)).strftime("%d %b %Y at %H:%M") if timestamp else ""
