"""Reloading settings while services run: all switch at the same time, and each trust independently."""

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack
from datetime import date
from pathlib import Path
from typing import Any

import pytest
import yaml
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from shared import events
from shared.db.engine import make_engine
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import EVENTS, RECORDS
from tests.service.harness import Running, bearer, running
from tests.service.outbound.bench import somebody
from tests.support.waiting import eventually

Start = Callable[[str], Any]

PROFILE = Path(__file__).parents[2] / "shared" / "esr" / "profiles" / "esr-cstf.yaml"


def write(folder: Path, *trusts: Mapping[str, Any], **more: Any) -> None:
    """Replace ``bridge.yaml`` atomically, as an editor does."""
    new = folder / "bridge.yaml.new"
    new.write_text(yaml.safe_dump({"trusts": list(trusts)} | more))
    new.replace(folder / "bridge.yaml")


@pytest.fixture
async def start(
    database: str, passwords: Mapping[str, str], rabbitmq_url: str, tmp_path: Path
) -> AsyncIterator[Callable[[str], Any]]:
    async with AsyncExitStack() as stack:

        async def begin(service: str) -> Running:
            way = running(
                service,
                database=database,
                password=passwords[service],
                broker=rabbitmq_url,
                files=tmp_path,
                follows=True,
            )
            return await stack.enter_async_context(way)

        yield begin


@pytest.fixture
async def admin(database: str) -> AsyncIterator[AsyncEngine]:
    engine = make_engine(database, name="test")
    yield engine
    await engine.dispose()


async def serves(service: Running, vpd: str) -> bool:
    """Whether ``ingest`` accepts completions for a trust."""
    answer = await service.client.post(f"/v1/trusts/{vpd}/completions", json={"completions": []})
    return answer.status_code != 404


async def waits(service: Running) -> dict[str, str]:
    return dict((await service.stranger.get("/health/ready")).json()["waiting"])


async def test_a_trust_is_added_changed_and_taken_away_while_services_work(start: Start, tmp_path: Path) -> None:
    write(tmp_path, {"vpd": "991"})
    one, other = await start("ingest"), await start("ingest")
    assert [await serves(one, vpd) for vpd in ("991", "992")] == [True, False]

    write(tmp_path, {"vpd": "991"}, {"vpd": "992"})
    await eventually(lambda: serves(one, "992"))
    await eventually(lambda: serves(other, "992"))

    write(tmp_path, {"vpd": "992"})
    await eventually(lambda: gone(one))
    await eventually(lambda: gone(other))


async def gone(service: Running) -> bool:
    return not await serves(service, "991")


async def test_what_is_wrong_with_one_trust_keeps_that_trust_as_it_was_and_is_told(
    start: Start, tmp_path: Path, admin: AsyncEngine
) -> None:
    write(tmp_path, {"vpd": "991", "name": "First"}, {"vpd": "992"})
    service = await start("ingest")

    write(tmp_path, {"vpd": "991", "name": "Second", "colour": "red"}, {"vpd": "992"}, {"vpd": "993"})
    await eventually(lambda: serves(service, "993"))
    assert await serves(service, "991")
    assert (await waits(service))["settings 991"] == "CONFIGURATION"
    assert 'esrbridge_settings_faults{vpd="991"} 1.0' in (await service.stranger.get("/metrics")).text
    async with admin.connect() as connection:
        (told,) = await connection.scalars(text("SELECT faults FROM settings.faults"))
    assert told == [f'{tmp_path / "bridge.yaml"}:2: trusts.0.colour: Unknown setting "colour". Remove it.']

    write(tmp_path, {"vpd": "991", "name": "Second"}, {"vpd": "992"}, {"vpd": "993"})
    await eventually(lambda: mended(service))
    assert "esrbridge_settings_faults{" not in (await service.stranger.get("/metrics")).text


async def mended(service: Running) -> bool:
    return "settings 991" not in await waits(service)


async def test_a_service_starts_with_what_was_in_force_when_its_files_cannot_be_used(
    start: Start, tmp_path: Path
) -> None:
    write(tmp_path, {"vpd": "991"})
    await start("people")
    (tmp_path / "bridge.yaml").write_text("trusts: [")
    service = await start("ingest")
    assert await serves(service, "991")
    assert (await waits(service))["settings files"] == "CONFIGURATION"


async def test_a_trust_is_not_taken_away_by_a_file_that_cannot_be_read(start: Start, tmp_path: Path) -> None:
    folder = tmp_path / "trusts.d"
    folder.mkdir()
    for vpd in ("991", "992"):
        (folder / f"{vpd}.yaml").write_text(f"vpd: {vpd}\n")
    (tmp_path / "bridge.yaml").write_text("trusts_from: trusts.d\n")
    service = await start("ingest")

    (folder / "991.yaml").write_text("vpd: [\n")
    (folder / "993.yaml").write_text("vpd: 993\n")
    await eventually(lambda: serves(service, "993"))
    assert await serves(service, "991")
    assert (await waits(service))["settings 991.yaml"] == "CONFIGURATION"


async def test_a_changed_profile_is_taken_up_and_a_wrong_one_is_not(
    start: Start, tmp_path: Path, admin: AsyncEngine
) -> None:
    (tmp_path / "ours.yaml").write_text(PROFILE.read_text())
    write(tmp_path, {"vpd": "991", "profile": "ours.yaml"})
    service = await start("ingest")

    async def kept() -> Any:
        async with admin.connect() as connection:
            query = "SELECT said FROM settings.revisions WHERE part = '991' ORDER BY revision DESC LIMIT 1"
            said = await connection.scalar(text(query))
        return said["files"]["ours.yaml"]

    (tmp_path / "ours.yaml").write_text("profile: [")
    await eventually(lambda: told_of(service, "settings 991"))
    assert await kept() == PROFILE.read_text()
    (tmp_path / "ours.yaml").write_text(PROFILE.read_text() + "\n# reviewed\n")
    await eventually(lambda: mended(service))
    assert (await kept()).endswith("# reviewed\n")


async def told_of(service: Running, what: str) -> bool:
    return what in await waits(service)


async def test_a_changed_secret_is_taken_up(start: Start, tmp_path: Path) -> None:
    token = tmp_path / "robot"
    token.write_text("the first token of a robot")
    grants = [{"trust": "991", "roles": ["viewer"]}]
    write(tmp_path, {"vpd": "991"}, console={"tokens": [{"name": "robot", "token_file": "robot", "grants": grants}]})
    console = await start("console")

    async def opens(said: str) -> bool:
        answer = await console.stranger.get("/v1/trusts/991/dead-letters", headers=bearer(said))
        return answer.status_code == 200

    assert await opens("the first token of a robot")
    token.write_text("the second token of a robot")
    await eventually(lambda: opens("the second token of a robot"))
    assert not await opens("the first token of a robot")


async def test_records_of_a_trust_that_nobody_ever_served_wait_as_dead_letters_and_those_of_one_that_left_do_not(
    start: Start, tmp_path: Path, rabbitmq_url: str, admin: AsyncEngine
) -> None:
    write(tmp_path, {"vpd": "991"}, {"vpd": "992"})
    service, door = await start("people"), await start("ingest")
    write(tmp_path, {"vpd": "991"})
    await eventually(lambda: left(door, "992"))
    broker = RabbitBroker(rabbitmq_url)
    try:
        await broker.publish([record(vpd) for vpd in ("992", "998")])
    finally:
        await broker.stop()

    async def handled() -> Any:
        async with admin.connect() as connection:
            facts = list(await connection.scalars(text("SELECT vpd FROM people.facts")))
            fates = (await connection.execute(text("SELECT vpd FROM people.line_fates ORDER BY vpd"))).all()
        return len(fates) == 2 and facts

    assert await eventually(handled) == ["992"]
    assert (await service.stranger.get("/health/live")).status_code == 200


async def left(service: Running, vpd: str) -> bool:
    return not await serves(service, vpd)


def record(vpd: str) -> Message:
    body = b'{"position_id": "1", "effective_from": "2020-01-01", "position_name": "Nurse"}'
    return Message(
        exchange=RECORDS,
        type="position.upsert",
        message_id=f"m{vpd}",
        vpd=vpd,
        body=body,
        stream="feed",
        file="some.DAT",
        file_no=1,
        line=2,
    )


async def test_what_is_heard_of_people_of_a_trust_that_left_goes_by_its_last_settings(
    start: Start, tmp_path: Path, rabbitmq_url: str, admin: AsyncEngine
) -> None:
    write(tmp_path, {"vpd": "991"}, {"vpd": "992", "accounts": {"suspend_after_days": 9}})
    service = await start("outbound")
    write(tmp_path, {"vpd": "991"})
    await eventually(lambda: unserved(service, "992"))
    who = somebody(person_id="9920001", state="leaver", termination_date="2026-03-10")
    event = events.EmployeeTerminated(vpd="992", cause=events.Cause("feed", "some.DAT", 1), person=who)
    broker = RabbitBroker(rabbitmq_url)
    try:
        await broker.publish(
            [
                Message(
                    exchange=EVENTS,
                    type=events.NAMES[type(event)],
                    message_id="1",
                    vpd="992",
                    body=events.encode(event),
                )
            ]
        )
    finally:
        await broker.stop()

    async def closes_on() -> Any:
        async with admin.connect() as connection:
            # Other tests may have left events of their people in the queue.
            query = text("SELECT closes_on FROM outbound.accounts WHERE person_id = :id")
            return await connection.scalar(query, {"id": who.person_id})

    assert await eventually(closes_on) == date(2026, 3, 20)


async def unserved(service: Running, vpd: str) -> bool:
    return (await service.client.get(f"/v1/trusts/{vpd}/site")).status_code == 404
