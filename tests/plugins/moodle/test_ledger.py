"""The simulated Moodle plugin's ledger, against the table of ``ledger_test.php``."""

import sqlite3
from contextlib import closing
from itertools import count

import pytest

from sandbox.moodle.access import Caller
from sandbox.moodle.plugin import statuses
from sandbox.moodle.plugin.context import Context, Course
from sandbox.moodle.plugin.criteria import Criteria, Criterion, Result
from sandbox.moodle.plugin.ledger import Ledger, Record
from sandbox.moodle.plugin.observer import LedgerObserver
from sandbox.site_calendar import SiteCalendar
from tests.plugins.cases import ZONE, for_each_case, format_time, parse_time


@pytest.fixture
def ledger(case):
    with closing(sqlite3.connect(":memory:")) as db:
        context = Context(
            db,
            Caller(2, ZONE, True, frozenset(), parse_time(case["now"])),
            SiteCalendar(ZONE.key),
            tick=count(1).__next__,
            max_variables=0,
            installed=parse_time(case["installed"]),
            framework=0,
            renewal_days=case["renewal_days"],
        )
        course = Course(1, "FIRE", "Fire safety", True, True, is_hidden=False, months=case["months"])
        ledger = Ledger(context, 1, course)
        ledger.shown = parse_time(case["shown"])
        db.execute("create table criterion (course, user, done)")
        for values in case["records"]:
            record = Record(
                parse_time(values["completed"]),
                noticed=0,
                esr_expires=parse_time(values["esr_expires"]),
                expires=parse_time(values["expires"]),
                is_earned=values["earned"],
                cleared=parse_time(values["cleared"]),
                decided=parse_time(values["decided"]),
                **{name: values[name] for name in ("origin", "state", "replaces", "completion_id", "basis")},
            )
            ledger.records[context.calendar.to_day(record.completed)] = record
            if case["has_criteria"]:
                db.execute("insert into criterion values (1, 1, ?)", (record.completed,))
        ledger.criteria = Criteria([create_criterion(values) for values in case["criteria"]], case["needs_all"])
        yield ledger


def create_criterion(values):
    results = [Result(parse_time(time), basis) for time, basis in values["results"].items()]
    doubts = [Result(parse_time(time), basis) for time, basis in values["doubts"].items()]
    return Criterion("", results, values["met"], values["optional"], doubts, values["neutral"])


@for_each_case("moodle_ledger", "expiry")
def test_expiry(case, ledger):
    (record,) = ledger.records.values()
    ledger.update_expiry(record)
    assert {"expires": format_time(record.expires), "state": record.state} == case["expected"]


@for_each_case("moodle_ledger", "reset")
def test_reset(case, ledger):
    (record,) = ledger.records.values()
    resets = format_time(ledger.get_reset_time(record))
    assert {"resets": resets, "due": ledger.is_due(record), "expired": ledger.has_expired(record)} == case["expected"]


@for_each_case("moodle_ledger", "choose_current")
def test_choose_current(case, ledger):
    chosen = ledger.choose_current()
    assert format_time(chosen.completed if chosen else 0) == case["expected"]


@for_each_case("moodle_ledger", "renewal")
def test_renewal(case, ledger):
    completion = {"id": 2, "completed": ledger.shown, "is_earned": True}
    LedgerObserver(ledger, completion if ledger.shown else None, []).observe()
    chosen = ledger.choose_current()
    days = {day: record.basis for day, record in ledger.present.items()}
    assert {"days": days, "shows": format_time(chosen.completed if chosen else 0)} == case["expected"]


@for_each_case("moodle_ledger", "uncounted")
def test_uncounted(case, ledger):
    completion = {"id": 1, "completed": ledger.shown, "is_earned": True}
    LedgerObserver(ledger, completion if ledger.shown else None, []).observe()
    work = ledger.get_uncounted()
    assert (work and [format_time(work.time), work.basis]) == case["expected"]
    assert len(ledger.records) == len(case["records"])


@for_each_case("moodle_ledger", "recent_pass")
def test_recent_pass(case, ledger):
    (record,) = ledger.records.values()
    assert ledger.is_recent_pass(record, parse_time(case["pass"])) == case["expected"]


@for_each_case("moodle_ledger", "observe")
def test_observe(case, ledger):
    row = case["completion"]
    completion = row and {"id": row["id"], "completed": parse_time(row["completed"]), "is_earned": row["earned"]}
    LedgerObserver(ledger, completion, [parse_time(time) for time in case["archived"]]).observe()
    actual = {
        day: [record.state, record.origin, format_time(record.expires), record.replaces]
        for day, record in ledger.records.items()
    }
    assert actual == case["expected"]


@for_each_case("moodle_ledger", "statuses")
def test_statuses(case, ledger):
    actual = [
        [row["status"], *(format_time(row[name]) for name in ("completed", "expires", "opens"))]
        for row in statuses._describe_ledger(ledger, has_status=case["enrolled"])
    ]
    assert actual == case["expected"]
