"""Reloading settings while services run: all switch at the same time, and each trust independently."""

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack
from datetime import date
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from services.ingest.checking import admission
from shared import events
from shared.db.engine import make_engine
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import EVENTS, RECORDS
from tests.service.harness import RunningService, bearer, running
from tests.service.outbound.bench import make_person
from tests.support.audit import read_entries
from tests.support.settings_files import write_settings
from tests.support.waiting import eventually

Start = Callable[[str], Any]

PROFILE = Path(__file__).parents[2] / "shared" / "esr" / "profiles" / "esr-cstf.yaml"


@pytest.fixture
async def start(
    database: str, passwords: Mapping[str, str], rabbitmq_url: str, tmp_path: Path
) -> AsyncIterator[Callable[[str], Any]]:
    async with AsyncExitStack() as stack:

        async def begin(service: str) -> RunningService:
            lifespan = running(
                service,
                database=database,
                password=passwords[service],
                broker=rabbitmq_url,
                files=tmp_path,
                follows=True,
            )
            return await stack.enter_async_context(lifespan)

        yield begin


@pytest.fixture
async def admin(database: str) -> AsyncIterator[AsyncEngine]:
    engine = make_engine(database, name="test")
    yield engine
    await engine.dispose()


async def serves_trust(service: RunningService, vpd: str) -> bool:
    """Whether ``ingest`` accepts completions for a trust."""
    response = await service.client.post(f"/v1/trusts/{vpd}/completions", json={"completions": []})
    return response.status_code != 404


async def waiting_for(service: RunningService) -> dict[str, str]:
    return dict((await service.anonymous.get("/health/ready")).json()["waiting"])


async def test_trusts_are_added_and_removed_while_services_run(start: Start, tmp_path: Path) -> None:
    write_settings(tmp_path, {"vpd": "991"})
    first, second = await start("ingest"), await start("ingest")
    assert [await serves_trust(first, vpd) for vpd in ("991", "992")] == [True, False]

    write_settings(tmp_path, {"vpd": "991"}, {"vpd": "992"})
    await eventually(lambda: serves_trust(first, "992"))
    await eventually(lambda: serves_trust(second, "992"))

    write_settings(tmp_path, {"vpd": "992"})
    await eventually(lambda: has_dropped_991(first))
    await eventually(lambda: has_dropped_991(second))


async def has_dropped_991(service: RunningService) -> bool:
    return not await serves_trust(service, "991")


async def test_invalid_trust_keeps_its_previous_settings_and_is_reported(
    start: Start, tmp_path: Path, admin: AsyncEngine
) -> None:
    write_settings(tmp_path, {"vpd": "991", "name": "First"}, {"vpd": "992"})
    service = await start("ingest")

    write_settings(tmp_path, {"vpd": "991", "name": "Second", "colour": "red"}, {"vpd": "992"}, {"vpd": "993"})
    await eventually(lambda: serves_trust(service, "993"))
    assert await serves_trust(service, "991")
    assert (await waiting_for(service))["settings 991"] == "CONFIGURATION"
    assert 'esrbridge_settings_faults{vpd="991"} 1.0' in (await service.anonymous.get("/metrics")).text
    async with admin.connect() as connection:
        (errors,) = await connection.scalars(text("SELECT faults FROM settings.faults"))
    assert errors == [f'{tmp_path / "bridge.yaml"}:8: trusts.0.colour: Unknown setting "colour". Remove it.']

    write_settings(tmp_path, {"vpd": "991", "name": "Second"}, {"vpd": "992"}, {"vpd": "993"})
    await eventually(lambda: has_valid_settings(service))
    assert "esrbridge_settings_faults{" not in (await service.anonymous.get("/metrics")).text


async def test_a_setting_for_all_trusts_is_reloaded_and_audited_and_a_mistake_in_it_changes_nothing(
    start: Start, tmp_path: Path, admin: AsyncEngine
) -> None:
    async def list_changes() -> list[tuple[str, Any]]:
        return [(entry.vpd, entry.after) for entry in await read_entries(admin) if entry.action == "settings: changed"]

    async def is_reported() -> bool:
        return "settings 991" in await waiting_for(service)

    trusts = [{"vpd": "991"}, {"vpd": "992", "archive_days": 50}]
    write_settings(tmp_path, *trusts, all_trusts={"archive_days": 30})
    service = await start("ingest")

    write_settings(tmp_path, *trusts, all_trust={"archive_days": 40})
    await eventually(is_reported)
    assert await serves_trust(service, "991")
    assert await list_changes() == []

    write_settings(tmp_path, *trusts, all_trusts={"archive_days": 40})
    await eventually(lambda: has_valid_settings(service))
    assert await list_changes() == [("991", {"archive_days": 40})]


async def has_valid_settings(service: RunningService) -> bool:
    return "settings 991" not in await waiting_for(service)


async def test_service_starts_with_the_stored_settings_if_its_files_are_invalid(start: Start, tmp_path: Path) -> None:
    write_settings(tmp_path, {"vpd": "991"})
    await start("people")
    (tmp_path / "bridge.yaml").write_text("trusts: [")
    service = await start("ingest")
    assert await serves_trust(service, "991")
    assert (await waiting_for(service))["settings files"] == "CONFIGURATION"


async def test_unparsable_file_does_not_remove_its_trust(start: Start, tmp_path: Path) -> None:
    folder = tmp_path / "trusts.d"
    folder.mkdir()
    for vpd in ("991", "992"):
        (folder / f"{vpd}.yaml").write_text(f"vpd: {vpd}\n")
    (tmp_path / "bridge.yaml").write_text("trusts_from: trusts.d\n")
    service = await start("ingest")

    (folder / "991.yaml").write_text("vpd: [\n")
    (folder / "993.yaml").write_text("vpd: 993\n")
    await eventually(lambda: serves_trust(service, "993"))
    assert await serves_trust(service, "991")
    assert (await waiting_for(service))["settings 991.yaml"] == "CONFIGURATION"


async def test_changed_profile_is_reloaded_and_an_invalid_one_is_not(
    start: Start, tmp_path: Path, admin: AsyncEngine
) -> None:
    (tmp_path / "ours.yaml").write_text(PROFILE.read_text())
    write_settings(tmp_path, {"vpd": "991", "profile": "ours.yaml"})
    service = await start("ingest")

    async def stored_profile() -> Any:
        async with admin.connect() as connection:
            query = "SELECT said FROM settings.revisions WHERE part = '991' ORDER BY revision DESC LIMIT 1"
            revision = await connection.scalar(text(query))
        return revision["files"]["ours.yaml"]

    (tmp_path / "ours.yaml").write_text("profile: [")
    await eventually(lambda: is_waiting_for(service, "settings 991"))
    assert await stored_profile() == PROFILE.read_text()
    (tmp_path / "ours.yaml").write_text(PROFILE.read_text() + "\n# reviewed\n")
    await eventually(lambda: has_valid_settings(service))
    assert (await stored_profile()).endswith("# reviewed\n")


async def is_waiting_for(service: RunningService, component: str) -> bool:
    return component in await waiting_for(service)


async def test_changed_secret_is_reloaded(start: Start, tmp_path: Path) -> None:
    token = tmp_path / "robot"
    token.write_text("the first token of a robot")
    grants = [{"trust": "991", "roles": ["viewer"]}]
    write_settings(
        tmp_path, {"vpd": "991"}, console={"tokens": [{"name": "robot", "token_file": "robot", "grants": grants}]}
    )
    console = await start("console")

    async def accepts_token(secret: str) -> bool:
        response = await console.anonymous.get("/v1/trusts/991/dead-letters", headers=bearer(secret))
        return response.status_code == 200

    assert await accepts_token("the first token of a robot")
    token.write_text("the second token of a robot")
    await eventually(lambda: accepts_token("the second token of a robot"))
    assert not await accepts_token("the first token of a robot")


async def test_records_of_an_unknown_trust_fail_but_a_removed_trusts_do_not(
    start: Start, tmp_path: Path, rabbitmq_url: str, admin: AsyncEngine
) -> None:
    write_settings(tmp_path, {"vpd": "991"}, {"vpd": "992"})
    service, ingest = await start("people"), await start("ingest")
    write_settings(tmp_path, {"vpd": "991"})
    await eventually(lambda: has_dropped(ingest, "992"))
    broker = RabbitBroker(rabbitmq_url)
    try:
        await broker.publish([record(vpd) for vpd in ("992", "998")])
    finally:
        await broker.stop()

    async def handled() -> Any:
        async with admin.connect() as connection:
            facts = list(await connection.scalars(text("SELECT vpd FROM people.facts")))
            outcomes = (await connection.execute(text("SELECT vpd FROM people.line_fates ORDER BY vpd"))).all()
        return len(outcomes) == 2 and facts

    assert await eventually(handled) == ["992"]
    assert (await service.anonymous.get("/health/live")).status_code == 200


async def has_dropped(service: RunningService, vpd: str) -> bool:
    return not await serves_trust(service, vpd)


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


async def test_events_of_a_removed_trust_use_its_last_settings(
    start: Start, tmp_path: Path, rabbitmq_url: str, admin: AsyncEngine
) -> None:
    write_settings(tmp_path, {"vpd": "991"}, {"vpd": "992", "accounts": {"suspend_after_days": 9}})
    service = await start("outbound")
    write_settings(tmp_path, {"vpd": "991"})
    await eventually(lambda: is_unknown_to_outbound(service, "992"))
    leaver = make_person(person_id="9920001", state="leaver", termination_date="2026-03-10")
    event = events.EmployeeTerminated(vpd="992", cause=events.Cause("feed", "some.DAT", 1), person=leaver)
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
            return await connection.scalar(query, {"id": leaver.person_id})

    assert await eventually(closes_on) == date(2026, 3, 20)


async def is_unknown_to_outbound(service: RunningService, vpd: str) -> bool:
    return (await service.client.get(f"/v1/trusts/{vpd}/site")).status_code == 404


async def test_a_trust_that_a_service_cannot_be_built_with_stops_no_other_even_after_a_restart(
    start: Start, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail_for_992(calendar: Any, profile: Any) -> Any:
        if calendar.silent_after_days == 77:
            raise ZeroDivisionError
        return build_policy(calendar, profile)

    build_policy = admission.build_policy
    monkeypatch.setattr(admission, "build_policy", fail_for_992)
    write_settings(tmp_path, {"vpd": "991"})
    first = await start("ingest")

    write_settings(tmp_path, {"vpd": "991"}, {"vpd": "992", "calendar": {"silent_after_days": 77}}, {"vpd": "993"})
    await eventually(lambda: serves_trust(first, "993"))
    restarted = await start("ingest")

    async def is_reported() -> bool:
        return [name for name in await waiting_for(restarted) if name.startswith("settings")] == ["settings 992"]

    assert [await serves_trust(restarted, vpd) for vpd in ("991", "992", "993")] == [True, False, True]
    await eventually(is_reported)
