"""An ``outbound`` replica is frozen in the middle of an LMS call, and thawed after another has done newer work."""

from contextlib import ExitStack
from functools import partial

import asyncpg
import pytest

from esrbridge.local.processes import free_ports
from sandbox import database
from tests.e2e import story
from tests.e2e.stack import running_stack
from tests.support.e2e.replicas import FIELDS, RECORDING_TRIGGERS, STAFF, VPD, build_file, lms_matches_file
from tools.servers import LocalRabbitMQ

pytestmark = pytest.mark.release

HAS_SYNC_LOCK = """
SELECT EXISTS (SELECT FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory' AND state = 'idle')
    AND (SELECT count(*) FROM outbound.accounts WHERE CAST(accounts AS text) LIKE '%Invented 2%') > 0
"""


@pytest.fixture
def stack(tmp_path, rabbitmq_url):
    broker, processes = LocalRabbitMQ(rabbitmq_url, "given"), ["ingest", "people", "competency", "outbound"]
    surges = {"max_updates_always": 4 * len(STAFF)}  # each file renames everyone
    with running_stack(
        tmp_path, tmp_path / "cluster", broker, [VPD], processes, {"fields": FIELDS}, surges=surges
    ) as running:
        yield running


async def test_other_replica_takes_over_and_the_thawed_one_writes_nothing_stale(stack):
    lms, lms_name = stack.folder / f"lms-{VPD}.sqlite", f"lms-{VPD}"
    with database.transaction(lms) as db:
        for statement in RECORDING_TRIGGERS:
            db.execute(statement)
    stack.start(lms_name)
    story.put(stack.folder, VPD, *build_file(1))
    await stack.wait_until("file 1 is in the LMS", partial(lms_matches_file, lms, 1))

    async def is_syncing():
        connection = await asyncpg.connect(stack.database)
        try:
            return await connection.fetchval(HAS_SYNC_LOCK)
        finally:
            await connection.close()

    with ExitStack() as freezer:
        with stack.frozen(lms_name):  # keeps the first replica inside its pass
            story.put(stack.folder, VPD, *build_file(2))
            await stack.wait_until("the first replica is syncing file 2", is_syncing)
            freezer.enter_context(stack.frozen("outbound"))
        stack.ports = {**stack.ports, "outbound.2": free_ports(1)[0]}
        stack.start("outbound.2")
        story.put(stack.folder, VPD, *build_file(3))
        await stack.wait_until("the second replica has written file 3", partial(lms_matches_file, lms, 3))
        written = list_written(lms)
        stack.kill("outbound.2")
    story.put(stack.folder, VPD, *build_file(4))
    await stack.wait_until("the thawed replica has written file 4", partial(lms_matches_file, lms, 4))
    assert set(list_written(lms)[len(written) :]) == {"Invented 4"}


def list_written(lms):
    with database.transaction(lms) as db:
        return [name for (name,) in db.execute("select lastname from written order by rowid")]
