"""Comparing jobs, expiry dates, middle names and login methods, and telling deleted accounts from lost ones."""

from dataclasses import replace
from datetime import date

import msgspec
import pytest

from services.outbound.model.accounts import AccountRow, MatchState
from services.outbound.model.drift import ExpectedTraining, PersonRecords
from services.outbound.rules.reconciliation.drift import ObservedState, decide_drift
from shared.events import Person, TrainingCopy
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import NO_EXPIRY, Account, Candidate, JobAssignment, ObservedTraining
from tests.support.trust_settings import build_trust_config

MOODLE = {"driver": "moodle-rest", "url": "https://lms.example", "token_file": "token"}
TOTARA_API = {
    "driver": "totara-graphql",
    "url": "https://lms.example",
    "graphql": {"client_id": "id", "client_secret_file": "secret"},
}
NAMES = {"first_name": "Fern", "middle_names": "Ivy", "last_name": "Sampleton", "email": "fern@trust.example"}
FERN = Person("1", "employee", employee_number="20000001", **NAMES)
ROW = AccountRow("1", 1, FERN, Account("999-1", "20000001", account_type="PERM", **NAMES), MatchState.NEW)
IN_LMS = Candidate("17", "999-1", "20000001", auth="manual", **NAMES)
JOB = JobAssignment("999-5", "999-1", "Porter", start="2020-01-01")
FIRE = ExpectedTraining("1", "key", "certification", "FIRE", "2026-01-05", "2027-01-05", "written")
COPY = ObservedTraining("999-1", "certification", "FIRE", "2026-01-05", "2030-01-01", "bridge")
UNLIMITED = replace(COPY, expires_on="", lasts_until=NO_EXPIRY)


def compare(account=IN_LMS, row=ROW, lms=MOODLE, owners=(), job=JOB, deliveries=(), **observed):
    trust = build_trust_config({"vpd": "999", "lms": lms, "accounts": {"owners": dict(owners)}})
    lists = {"deliveries": list(deliveries), "completions": [], "removed": [], "observed_training": []}
    records = PersonRecords(is_disputed=False, jobs={job.idnumber: job}, observed_account=account, **lists)
    state = ObservedState(has_accounts=True, account=account, **observed)
    return [(drift.code, *drift.values) for drift in decide_drift(trust, row, records, state, date(2026, 3, 3))]


def list_jobs(**edits):
    return [ExistingJob("3", replace(JOB, **edits), "")]


def test_missing_and_edited_jobs_are_found():
    assert compare(jobs=list_jobs()) == []
    assert compare(jobs=list_jobs(idnumber="an administrator's")) == [("job-missing",)]
    assert compare(jobs=list_jobs(end="2026-01-01")) == [("job-changed", ("end", "2026-01-01", ""))]


@pytest.mark.parametrize(
    "case",
    [
        {"jobs": None},
        {"jobs": [], "owners": {"jobs": "lms"}},
        {"jobs": [], "account": replace(IN_LMS, suspended=True)},
        {"jobs": list_jobs(full_name="Porter ")},
        {"jobs": list_jobs(manager="902-7", manager_job="902-70")},
        {"jobs": list_jobs(start=""), "job": replace(JOB, start="1969-06-01")},
    ],
    ids=["not read", "owned by the LMS", "suspended", "white space", "manager handed over", "too early to store"],
)
def test_job_is_not_a_difference(case):
    assert [found for found in compare(**case) if found[0].treatment != "pending"] == []


@pytest.mark.parametrize(
    ("record", "in_lms"),
    [(COPY, "2030-01-01"), (UNLIMITED, ""), (replace(UNLIMITED, lasts_until="2027-01-06"), "2027-01-06")],
    ids=["changed", "removed", "left to a longer period"],
)
def test_edited_expiry_is_found(record, in_lms):
    edit = ("expires_on", in_lms, "2027-01-05")
    assert compare(deliveries=[FIRE], training=[record]) == [("expiry-changed", edit)]


@pytest.mark.parametrize(
    ("deliveries", "record"),
    [
        ([FIRE], replace(COPY, origin="lms")),
        ([FIRE], replace(COPY, expires_on="")),
        ([msgspec.structs.replace(FIRE, expires_on="")], COPY),
        ([FIRE, msgspec.structs.replace(FIRE, key="other", expires_on=COPY.expires_on)], COPY),
        ([msgspec.structs.replace(FIRE, expires_on="")], UNLIMITED),
        ([FIRE, msgspec.structs.replace(FIRE, key="other", expires_on="")], UNLIMITED),
        ([FIRE], replace(UNLIMITED, lasts_until="2026-07-05")),
    ],
    ids=[
        "the LMS's own",
        "not reported",
        "none in ESR",
        "from another record of that day",
        "none on either side",
        "none in another record of that day",
        "shortened by a period",
    ],
)
def test_expiry_is_not_a_difference(deliveries, record):
    assert compare(deliveries=deliveries, training=[record]) == []


def test_stored_record_that_does_not_say_how_long_it_lasts_is_no_difference():
    stored = msgspec.to_builtins(UNLIMITED)
    del stored["lasts_until"]
    assert compare(deliveries=[FIRE], training=[msgspec.convert(stored, ObservedTraining)]) == []


def test_record_that_esr_removed_does_not_explain_an_expiry():
    removed = msgspec.structs.replace(FIRE, key="other", expires_on=COPY.expires_on, status="ended")
    superseded = msgspec.structs.replace(removed, outdated=[TrainingCopy("FIRE", FIRE.completed_on)])
    assert [code for code, *_ in compare(deliveries=[FIRE, removed], training=[COPY])] == ["expiry-changed"]
    assert compare(deliveries=[FIRE, superseded], training=[COPY]) == []


def test_middle_names_are_compared_if_esr_has_them_and_the_lms_reports_them():
    assert compare(replace(IN_LMS, middle_names="")) == [("account-changed", ("middle_names", "", "Ivy"))]
    assert compare(replace(IN_LMS, middle_names=None)) == []
    without = replace(
        ROW, person=msgspec.structs.replace(FERN, middle_names=""), seen=replace(ROW.seen, middle_names="")
    )
    assert compare(row=without) == []


def test_login_method_is_compared_only_where_the_bridge_sets_it():
    switched = replace(IN_LMS, auth="ldap")
    assert compare(switched) == [("account-changed", ("auth", "ldap", "manual"))]
    assert compare(replace(IN_LMS, auth="")) == []
    assert compare(switched, lms=TOTARA_API) == []
    assert compare(switched, owners={"username": "lms"}) == []
    assert compare(switched, replace(ROW, matched=MatchState.LINKED), owners={"username": "bridge"}) == []


def test_lost_account_is_repaired_with_its_training_but_a_deleted_one_is_not():
    assert compare(None, deliveries=[FIRE], training=[]) == [("account-missing",), ("copy-missing",)]
    assert compare(None, deliveries=[FIRE], training=[], is_deleted=True) == [("account-deleted",)]


def test_deleted_account_with_a_lookalike_may_have_been_replaced():
    assert compare(None, is_deleted=True, lookalikes=[replace(IN_LMS, idnumber="")]) == [("account-missing",)]


def test_deleted_account_of_a_leaver_is_not_needed():
    leaver = replace(ROW, person=Person("1", "leaver"), seen=replace(ROW.seen, suspended=True))
    assert compare(None, leaver, is_deleted=True) == [("account-unneeded",)]
