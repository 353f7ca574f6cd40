"""Running services find what a failover has lost, and report one trust's blocked folder for that trust alone."""

import shutil
import subprocess

import asyncpg
import pytest

from esrbridge.local.cluster import Cluster
from shared.common.atomic_files import write_atomically
from tests.e2e import story
from tests.e2e.stack import running_stack
from tools.servers import LocalRabbitMQ

VPD, BLOCKED = "901", "902"


@pytest.fixture
def stack(tmp_path, rabbitmq_url):
    broker = LocalRabbitMQ(rabbitmq_url, "given")
    with running_stack(tmp_path, tmp_path / "cluster", broker, [VPD, BLOCKED]) as running:
        running.kill("outbound")
        yield running


async def query(stack, statement):
    connection = await asyncpg.connect(stack.database.replace("+asyncpg", ""))
    try:
        return await connection.fetchval(statement)
    finally:
        await connection.close()


def copy_database(stack, source, target):
    cluster = Cluster(stack.cluster.resolve())
    port = int((cluster.data / "postmaster.pid").read_text().splitlines()[3])
    cluster.stop()
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", source, target], check=True)
    cluster.start(port)


async def list_stopped(stack, vpd):
    issues = (await stack.request_json("console", f"/v1/trusts/{vpd}/needs"))["needs_somebody"]
    return [issue["code"] for issue in issues if issue["what"] == "work-stopped"]


async def test_commits_that_a_standby_lacks_are_repaired_unasked(stack):
    async def wait_for(condition):
        await stack.wait_until(condition, lambda: query(stack, f"SELECT {condition}"))

    for vpd in (VPD, BLOCKED):
        (stack.folder / vpd / "from-esr").mkdir(parents=True)
    (stack.folder / BLOCKED / "to-esr").touch()
    for vpd in (VPD, BLOCKED):
        write_atomically(stack.folder / vpd / "from-esr" / story.FULL.format(vpd=vpd), story.sample(vpd, story.FULL))
    await wait_for("count(*) = 2 FROM ingest.answers")
    primary, standby = Cluster(stack.cluster.resolve()).data, stack.folder / "standby"
    copy_database(stack, primary, standby)
    stack.start("outbound")
    await wait_for("count(*) = 2 FROM console.comparisons WHERE began_at IS NULL")
    assert "services differ" not in (stack.folder / "console.log").read_text()
    people = await query(stack, f"SELECT count(*) FROM outbound.accounts WHERE vpd = '{VPD}'")
    assert people > 0

    copy_database(stack, standby, primary)
    assert await query(stack, "SELECT count(*) FROM outbound.accounts") == 0
    await wait_for("count(*) = 2 FROM console.comparisons WHERE began_at IS NULL AND unrepaired = 0")
    assert await query(stack, f"SELECT count(*) FROM outbound.accounts WHERE vpd = '{VPD}'") == people
    assert await query(stack, "SELECT count(*) FROM outbound.gates") == 2

    await wait_for(f"array_agg(vpd) = '{{{BLOCKED}}}' FROM settings.marks WHERE causes <> '[]'")
    assert await list_stopped(stack, BLOCKED) == []
    await query(stack, "UPDATE settings.marks SET failing_since = failing_since - interval '1 hour'")
    assert await list_stopped(stack, BLOCKED) == ["to-esr ingest answers/esr STORAGE_UNAVAILABLE"]
    assert await list_stopped(stack, VPD) == []
