"""The simulated Totara plugin's days, against the table of ``days_test.php``."""

import sqlite3
from contextlib import closing

import pytest

from sandbox.site_calendar import SiteCalendar
from sandbox.totara.certifications import state as certs
from sandbox.totara.plugin.comparison import BridgeChange, Comparison
from tests.plugins.cases import ZONE, for_each_case, format_time, parse_time

KEY = {"userid": 1, "certifid": 1}
STATES = {
    "assigned": certs.ASSIGNED,
    "certified": certs.CERTIFIED,
    "window-open": certs.WINDOW_OPEN,
    "expired": certs.EXPIRED,
}


@pytest.fixture
def comparison():
    with closing(sqlite3.connect(":memory:")) as db:
        db.row_factory = sqlite3.Row
        db.executescript(certs.SCHEMA)
        yield Comparison(db, SiteCalendar(ZONE.key), parse_time("2026-06-15"))


@pytest.fixture
def rows(case):
    return [
        {
            "id": row["history_id"] or 1,
            "is_current": int(not row["history_id"]),
            "state": STATES[row["status"]],
            "completed": parse_time(row["completed"]),
            "expires": parse_time(row["expires"]),
            "baseline": parse_time(row["baseline"]),
            "opens": 0,
        }
        for row in case["rows"]
    ]


@pytest.fixture
def days(case, comparison, rows):
    stored = {
        comparison.calendar.to_day(parse_time(day["completed"])): day
        | {name: parse_time(day[name]) for name in ("completed", "expires", "noticed")}
        | {"historyid": day["history_id"]}
        for day in case["stored"]
    }
    if case["purged"]:
        certs.record_event(comparison.db, 0, certs.PURGE_EVENT, 1, 1, str(parse_time(case["purged"])))
    change = BridgeChange(1, case["bridge_change"], certs.CertificationRecord()) if case["bridge_change"] else None
    return comparison._update_days(KEY, rows, stored, change)


@for_each_case("totara_days", "update")
def test_update(case, days):
    actual = {
        day: [row["state"], row["origin"], format_time(row["expires"]), row["replaces"]] for day, row in days.items()
    }
    assert actual == case["expected"]


@for_each_case("totara_days", "statuses")
def test_statuses(case, comparison, rows, days):
    actual = [
        [row["status"], format_time(row["completed"]), format_time(row["expires"]), row["origin"]]
        for row in comparison._list_statuses(KEY, rows, days)
    ]
    assert sorted(actual) == case["expected"]
