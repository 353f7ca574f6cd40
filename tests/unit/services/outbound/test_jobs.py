"""Which jobs an account should have."""

import pytest

from services.outbound.model.jobs import JobsRow
from services.outbound.rules.jobs.job_changes import list_desired_jobs
from shared.events import Person
from shared.lms.writer_port import JobAssignment
from tests.support.trust_settings import build_trust_config

LMS = {
    "driver": "totara-plugin",
    "url": "https://totara.example",
    "graphql": {"client_id": "bridge", "client_secret_file": "secret"},
}
TRUST = build_trust_config({"vpd": "999", "lms": LMS, "accounts": {"jobs": True}})


@pytest.mark.parametrize("is_closed", [False, True], ids=["as the night sees it", "as a plan sees it"])
def test_duplicate_record_gives_up_its_jobs(is_closed):
    jobs = {"999-5": JobAssignment("999-5", "999-1", "Porter")}
    assert list_desired_jobs(TRUST, JobsRow("1", 1, 1, Person("1", "employee", same_as="2"), is_closed, jobs)) == {}
