"""The manual's commands restore a dump on a server that has never run the bridge."""

import asyncio
import shlex
from collections.abc import Awaitable, Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import asyncpg
import pytest
from yarl import URL

from shared.db.releases import SERVICES
from tests.e2e import story
from tests.e2e.stack import Stack, running_stack
from tests.support.brokers import start_broker
from tests.support.manual import create_owned_database, read_commands, run_shell
from tools.servers import postgres

VPD = "901"


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    folder = tmp_path_factory.mktemp
    with (
        start_broker(folder("broker")) as broker,
        running_stack(folder("stack"), folder("cluster"), broker, [VPD]) as running,
    ):
        yield running


def rabbitmqctl(stack: Stack, commands: str) -> None:
    """Run the manual's commands on the test's node, whose user may have another name."""
    for line in commands.splitlines():
        program, *arguments = shlex.split(line.replace("esrbridge", URL(stack.broker.url).user))
        assert program == "rabbitmqctl"
        stack.broker.control(*arguments)


async def file_statuses(stack: Stack) -> Mapping[str, str]:
    entries = await stack.request_json("ingest", f"/v1/trusts/{VPD}/files") or []
    return {file["name"]: file["status"] for file in entries}


def files_complete(stack: Stack, *names: str) -> Callable[[], Awaitable[bool]]:
    async def all_complete() -> bool:
        statuses = await file_statuses(stack)
        return all(statuses.get(name.format(vpd=VPD)) == "complete" for name in names)

    return all_complete


async def is_ready(stack: Stack, service: str) -> bool:
    return await stack.request_json(service, "/health/ready") == {"waiting": {}}


async def test_a_dump_is_restored_on_a_new_server_and_no_number_is_used_twice(stack: Stack, tmp_path: Path) -> None:
    async def up_to_date() -> bool:
        counts = await stack.request_json("outbound", f"/v1/trusts/{VPD}/outbound/summary") or {}
        certifications = {"delivered": 2 - await is_mirrored(stack.database), "withdrawn": 1}
        return bool(counts) and counts["accounts"].get("permanent") == 2 and counts["certification"] == certifications

    async def is_first_training_delivered() -> bool:
        counts = await stack.request_json("outbound", f"/v1/trusts/{VPD}/outbound/summary") or {}
        return counts.get("certification") == {"delivered": 2}

    stack.start(f"lms-{VPD}")
    story.put(stack.folder, VPD, story.FULL, story.sample(VPD, story.FULL))
    await stack.wait_until("the full file is complete", files_complete(stack, story.FULL))
    # The next files delete one achievement and outdate the other. The counts include them only if they were delivered
    # first, and after the restore only if the dump holds their delivery.
    await stack.wait_until("the full file's training is delivered", is_first_training_delivered)
    _, certifications, _ = lms_contents(stack)
    assert len(certifications["current"]) == 2
    run_shell(
        read_commands("reference/postgresql.md", "### Back up"), tmp_path, ESRBRIDGE_ADMIN_DATABASE_URL=stack.database
    )

    for name, content in story.files(VPD)[1:3]:
        story.put(stack.folder, VPD, name, content)
        await stack.wait_until(f"{name} is complete", files_complete(stack, name))
        await stack.wait_until("the LMS is up to date", up_to_date)
    assert not await is_mirrored(stack.database)
    await send_completions(stack, 1)
    lms = lms_contents(stack)

    for service in SERVICES:
        await asyncio.to_thread(stack.kill, service)
    purge_commands = read_commands("hosting/recovery.md", "## After a restored database")
    await asyncio.to_thread(rabbitmqctl, stack, purge_commands)
    with postgres(tmp_path / "new", prefer_wheel=True) as new:
        passwords = {f"ESRBRIDGE_{name.upper()}_PASSWORD": password for name, password in stack.passwords.items()}
        admin = create_owned_database(new.url, "esrbridge")
        run_shell(
            read_commands("reference/postgresql.md", "### Restore"),
            tmp_path,
            ESRBRIDGE_ADMIN_DATABASE_URL=admin,
            **passwords,
        )
        stack.database = admin
        for service in SERVICES:
            stack.start(service)

        await stack.wait_until(
            "all files are there again", files_complete(stack, story.FULL, story.FIRST_CHANGES, story.COMPLETED)
        )
        await send_completions(stack, 2)
        # Both files now arrive together. If the LMS's comes first, one achievement is known to be in the LMS and is not
        # sent.
        await stack.wait_until("the LMS is up to date again", up_to_date)
        assert lms_contents(stack) == lms
        for service in SERVICES:
            await stack.wait_until(f"{service} is ready", lambda service_name=service: is_ready(stack, service_name))
        for service in SERVICES:
            await asyncio.to_thread(stack.kill, service)


async def is_mirrored(database: str) -> bool:
    """Whether the achievement that is in both later files was found to be in the LMS already."""
    connection = await asyncpg.connect(database)
    try:
        return await connection.fetchval("SELECT verdict FROM competency.decisions WHERE key = '12000031'") == "mirror"
    finally:
        await connection.close()


def lms_contents(stack: Stack) -> Any:
    """Return the trust's accounts, certifications and evidence in the LMS."""
    site = story.prepare_lms(stack.folder / f"lms-{VPD}.sqlite", VPD)
    return site.accounts(), site.certifications(), site.evidence()


async def send_completions(stack: Stack, number: int) -> None:
    """Request a completion file and wait until it is delivered with this number."""
    name = f"CS_{VPD}_CST_CMP_20260303_{number:08d}.DAT"

    async def is_delivered() -> bool:
        await stack.request_json("outbound", f"/v1/trusts/{VPD}/completion-files", "POST")
        return (stack.folder / VPD / "to-esr" / name).exists()

    await stack.wait_until(f"{name} leaves", is_delivered)
