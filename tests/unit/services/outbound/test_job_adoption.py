"""Which of an account's existing jobs each ESR assignment takes over."""

import pytest

from services.outbound.model.changes import Change
from services.outbound.model.limits import NoLimit
from services.outbound.rules.go_live.descriptions import describe_job
from services.outbound.rules.jobs.job_adoption import pair_existing_jobs
from shared.events import Job, Person
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment

PERSON = Person("9000001", "employee", jobs=(Job("1", "29000001", primary=True), Job("2", "29000001-2")))
MAIN, BANK = "999-1", "999-2"
DESIRED = {MAIN: JobAssignment(MAIN, "999-9000001", "Staff Nurse"), BANK: JobAssignment(BANK, "999-9000001", "Bank")}
ENDED = "2020-01-01"


@pytest.mark.parametrize(
    ("existing", "expected"),
    [
        ([("29000001-2", "Staff Nurse", ""), ("29000001", "Bank", "")], {BANK: "0", MAIN: "1"}),
        ([("a", "BANK", ""), ("b", "staff nurse", "")], {BANK: "0", MAIN: "1"}),
        ([("a", "Porter", ENDED), ("b", "Clerk", ""), ("c", "Cook", "")], {MAIN: "1"}),
        ([("a", "Bank", "")], {BANK: "0"}),
        ([("a", "Staff Nurse", ENDED)], {}),
    ],
    ids=["by number", "by title", "first current job", "each job once", "ended job stays"],
)
def test_jobs_are_paired(existing, expected):
    jobs = [
        ExistingJob(str(index), JobAssignment(idnumber, "999-9000001", title, end=end), "")
        for index, (idnumber, title, end) in enumerate(existing)
    ]
    pairs = pair_existing_jobs(PERSON, DESIRED, jobs, "2026-03-03")
    assert {key: job.lms_id for key, job in pairs.items()} == expected


def test_plan_shows_what_an_adoption_replaces_and_what_it_leaves():
    typed = ExistingJob("1", JobAssignment("a", "999-9000001", "Nurse", position="N"), "", unnamed=("organisation",))
    job = JobAssignment(MAIN, "999-9000001", "Nurse", organisation="999-7")
    (item,) = describe_job(Change("9000001", "put_job_assignment", job, NoLimit.ADDITION), typed)
    assert item.before.endswith("organisation (no ID number); position N")
    assert item.after.endswith("organisation 999-7; position N")
