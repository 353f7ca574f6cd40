"""The change that repairs each kind of difference, and the one that takes the repair back."""

from dataclasses import replace
from datetime import date

import pytest

from services.outbound.model.drift import DifferenceCode as Code
from services.outbound.model.drift import Drift, EditedValue
from services.outbound.rules.accounts.reversal import list_replaced_values
from services.outbound.rules.reconciliation.repairs import decide_repair, decide_undo
from shared.lms.linking_port import AccountLink, ExistingJob
from shared.lms.writer_port import Account, Candidate, Certification, Evidence, JobAssignment

DAY = "2026-01-05"
WRITTEN = Account("999-1", "fern", "Fern", "Sampleton", "fern@trust.example", "PERM", lms_id="17")
IN_LMS = Candidate("17", "999-1", "fern", "Fern", "Sampleton", "fern@trust.example")
NAMES = (EditedValue("first_name", "Fee", "Fern"), EditedValue("last_name", "Edited", "Sampleton"))
EDIT = Drift("1", Code.ACCOUNT_CHANGED, reference="first_name, last_name", values=NAMES)
OPEN = Drift("1", Code.ACCOUNT_OPEN, values=(EditedValue("suspended", "no", "yes"),))
REHIRE = Drift("1", Code.REHIRE_SUSPENDED, values=(EditedValue("suspended", "yes", "no"),))
RENAMED = Drift("1", Code.IDNUMBER_CHANGED, lms_id="17", values=(EditedValue("idnumber", "other", "999-1"),))
EXPIRY = Drift(
    "1", Code.EXPIRY_CHANGED, "certification", "FIRE", DAY, values=(EditedValue("expires_on", "2030", "2027"),)
)
EVIDENCE = replace(EXPIRY, kind="evidence", reference="key")
JOB = ExistingJob("3", JobAssignment("999-5", "999-1", "Edited"), "{}")
JOB_EDIT = Drift("1", Code.JOB_CHANGED, "job", "999-5", values=(EditedValue("full_name", "Edited", "Porter"),), job=JOB)


def make_training(code, **details):
    return Drift("1", code, "certification", "FIRE", DAY, **details)


@pytest.mark.parametrize(
    ("drift", "operation", "value"),
    [
        (OPEN, "suspend", WRITTEN),
        (REHIRE, "reactivate", WRITTEN),
        (RENAMED, "adopt", AccountLink("999-1", "17")),
        (EXPIRY, "record_completion", Certification("999-1", "FIRE", DAY, "2027", is_repeat=True)),
        (EVIDENCE, "add_evidence", Evidence("999-1", "key", "Fire", DAY, "2027", (DAY,))),
        (make_training(Code.COPY_RETIRED), "withdraw_completion", Certification("999-1", "FIRE", DAY, "")),
        (
            make_training(Code.COPY_REDATED, lms_completed_on="2026-02-02"),
            "withdraw_completion",
            Certification("999-1", "FIRE", "2026-02-02", ""),
        ),
    ],
)
def test_repair_keeps_what_it_overwrites(drift, operation, value):
    change = decide_repair(drift, WRITTEN, IN_LMS, "Fire")
    assert (change.operation, change.after) == (operation, value)
    kept = list_replaced_values(change, date(2026, 3, 3), is_planning=False)
    assert [(cause, earlier.drift) for cause, earlier in kept] == [("repair", drift)]


def test_repair_of_an_edit_leaves_the_accounts_other_values():
    edited = replace(IN_LMS, first_name="Fee", last_name="Edited", username="chosen")
    assert decide_repair(EDIT, WRITTEN, edited).after == replace(WRITTEN, username="chosen")


def test_lost_completion_is_written_back():
    change = decide_repair(make_training(Code.COMPLETION_MISSING, expires_on="2027"), WRITTEN, IN_LMS)
    assert (change.operation, change.after) == ("record_completion", Certification("999-1", "FIRE", DAY, "2027"))


@pytest.mark.parametrize("drift", [Drift("1", Code.ACCOUNT_MISSING), JOB_EDIT, make_training(Code.COPY_MISSING)])
def test_sync_passes_write_accounts_jobs_and_copies_again(drift):
    assert decide_repair(drift, WRITTEN, IN_LMS) is None


@pytest.mark.parametrize(
    ("drift", "operation", "value"),
    [
        (EDIT, "update_account", replace(WRITTEN, first_name="Fee", last_name="Edited")),
        (OPEN, "reactivate", WRITTEN),
        (REHIRE, "suspend", WRITTEN),
        (RENAMED, "adopt", AccountLink("other", "17")),
        (replace(RENAMED, values=(EditedValue("idnumber", "", "999-1"),)), "adopt", AccountLink("unlinked-17", "17")),
        (EXPIRY, "record_completion", Certification("999-1", "FIRE", DAY, "2030", is_repeat=True)),
        (JOB_EDIT, "restore_jobs", replace(JOB, keeps=("start", "end", "organisation", "position", "manager"))),
    ],
)
def test_undo_puts_back_what_was_overwritten(drift, operation, value):
    left, change = decide_undo(drift, WRITTEN, WRITTEN)
    assert (left, change.operation, change.after) == (drift, operation, value)


def test_undo_of_a_job_also_restores_what_was_never_the_bridges():
    job = replace(JOB, fills=("position",), unnamed=("organisation",))
    drift = replace(JOB_EDIT, values=(EditedValue("manager_job", "999-6", "999-7"),), job=job)
    _, change = decide_undo(drift, WRITTEN, WRITTEN)
    assert change.after.keeps == ("full_name", "start", "end")


def test_undo_replaces_later_news_from_esr():
    married = replace(WRITTEN, last_name="Married")
    left, change = decide_undo(EDIT, married, married)
    assert (change.after.last_name, left.values[-1]) == ("Edited", ("last_name", "Edited", "Married"))


def test_undo_leaves_a_value_that_someone_else_has_changed_since():
    left, change = decide_undo(EDIT, WRITTEN, replace(WRITTEN, last_name="Married"))
    assert (change.after.first_name, change.after.last_name, left.reference) == ("Fee", "Married", "first_name")


@pytest.mark.parametrize("observed", [None, replace(WRITTEN, first_name="Fay", last_name="Married")])
def test_nothing_is_undone_if_the_account_is_gone_or_every_value_has_changed(observed):
    assert decide_undo(EDIT, WRITTEN, observed) is None
