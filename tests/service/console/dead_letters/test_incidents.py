"""Reproduces a similar system's public incidents that concern dead letters. docs/tests.md lists them all."""

import asyncio
import re
from collections.abc import AsyncIterator, Mapping
from datetime import timedelta
from pathlib import Path

import pytest
from sqlalchemy import text

from esrbridge.embedded import as_role
from sandbox.lms.site import SandboxLms
from services.console.dead_letters.search import Selection
from services.console.domain import DeadLetterError
from services.console.handlers import ConsoleHandlers
from services.console.limits import DeadLetterLimits
from services.console.runs.planning import RunOptions
from services.outbound.lms.circuit import MAX_BACKOFF_SECONDS
from services.people.handlers import PeopleHandlers
from shared import events
from shared.common.clock import FixedClock
from shared.config import BridgeConfig
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.consumer import Consumer
from shared.messaging.memory import MemoryBroker
from shared.messaging.topology import QUEUES
from tests.integration.faulty_network import Network
from tests.service.console.dead_letters.rig import NOON, OPEN, QUEUE, VPD, Rig, record, rigged, watch_of
from tests.service.outbound.bench import VPD as VPD_OF_THE_LMS
from tests.service.outbound.bench import outbound_bench, somebody
from tests.support.waiting import eventually

ROOT = Path(__file__).parents[4]


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Rig]:
    async with rigged(module_database, passwords, limits=DeadLetterLimits(per_second=1000, replays_alone=100)) as made:
        yield made


AGE_METRICS = ("esrbridge_dead_letter_oldest_seconds", "esrbridge_dead_letter_alarm")


def read_age_and_alarm(rig: Rig) -> tuple[float | None, ...]:
    return tuple(rig.one.work.metrics.registry.get_sample_value(name, {"vpd": VPD}) for name in AGE_METRICS)


async def test_incident_1_the_age_of_the_oldest_letter_alerts_and_573_letters_are_replayed_by_one_plan(
    rig: Rig,
) -> None:
    """573 dead letters were moved by hand to a queue with a date in its name and worked off about three days later."""
    letters = await rig.letters(*["A!"] * 573)
    watch = watch_of(rig)
    await watch.run()
    assert read_age_and_alarm(rig) == (0, 0)
    rig.clock.set(NOON + timedelta(days=3))
    await watch.run()
    assert read_age_and_alarm(rig) == (3 * 86_400, 1)

    rig.owner.refuses = lambda fields: ""
    plan = await rig.planner.plan(VPD, "replay", OPEN, "ann", "the owner was mended")
    with pytest.raises(DeadLetterError, match="A second person must approve it"):
        await rig.planner.start(VPD, plan["operation"], "ann", "go")
    await rig.planner.approve(VPD, plan["operation"], "bob", "seen")
    await rig.planner.start(VPD, plan["operation"], "ann", "go")
    await rig.settle()
    assert await rig.states() == dict.fromkeys(letters, "resolved")
    await watch.run()
    assert read_age_and_alarm(rig) == (0, 0)


async def test_incident_1_what_somebody_holds_on_purpose_raises_no_alarm(rig: Rig) -> None:
    letters = await rig.letters("A!")
    await rig.one.operator().hold(VPD, Selection(ids=tuple(letters)), NOON + timedelta(days=9), "the ward will ring")
    rig.clock.set(NOON + timedelta(days=3))
    async with rig.engine.connect() as connection:
        assert (await watch_of(rig).get_alarm(connection, VPD))["alarm"] is False
    rig.clock.set(NOON + timedelta(days=10))
    async with rig.engine.connect() as connection:
        assert (await watch_of(rig).get_alarm(connection, VPD))["alarm"] is True


def test_incident_1_the_alert_is_written_for_the_metric_there_is() -> None:
    rules = (ROOT / "deploy/monitoring/dead-letters.rules.yml").read_text("utf-8")
    assert set(re.findall(r"esrbridge_\w+", rules)) == {*AGE_METRICS, "esrbridge_attention_acknowledged"}


async def test_incident_2_a_replay_into_a_neighbour_that_is_too_slow_waits_and_makes_no_letters(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    """A downstream service at 100 % CPU turned thousands of records into dead letters, and again on replay."""
    async with rigged(module_database, passwords, limits=DeadLetterLimits(per_second=1000, in_flight=50)) as rig:
        letters = await rig.letters(*["A!"] * 300)
        rig.owner.refuses = lambda fields: ""
        plan = await rig.planner.plan(VPD, "replay", OPEN, "ann", "mended", RunOptions(canary=1))
        await rig.planner.start(VPD, plan["operation"], "ann", "go")
        most = 0
        while (await rig.planner.show(VPD, plan["operation"]))["state"] == "running":
            await rig.one.runner.run()
            most = max(most, len(rig.post.queues[QUEUE]))
            few, rig.post.queues[QUEUE] = rig.post.queues[QUEUE][:7], rig.post.queues[QUEUE][7:]  # its whole capacity
            await rig.owner.handle(few)
            waiting = rig.post.take(QUEUE)
            await rig.deliver()
            rig.post.queues[QUEUE] = waiting
        assert most <= 50
        assert await rig.states() == dict.fromkeys(letters, "resolved")
        # only the original failures
        assert len([one for one in rig.post.published if one.routing_key == f"{QUEUE}.dead"]) == 300


async def test_incident_2_a_neighbour_that_cannot_keep_up_for_an_hour_is_asked_seldom_and_loses_no_record(
    database: str, passwords: Mapping[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The third occurrence, with 589 records: an overloaded LMS fails for an hour, then recovers gradually."""
    passed, asked = 0, 0

    def out(lms: SandboxLms) -> bool:
        nonlocal asked
        asked += 1
        return lms._unavailable

    monkeypatch.setattr(SandboxLms, "is_unavailable", property(out))
    async with outbound_bench(database, passwords, tmp_path) as outbound:
        outbound.lms.set_outage(True)
        await outbound.tell(*(somebody(str(9_000_000 + number)) for number in range(589)))
        while passed < 3_600:
            await outbound.settle()
            assert outbound.reconciler.waiting == {VPD_OF_THE_LMS: "LMS_UNAVAILABLE"}
            await outbound.wait(10)
            passed += 10
        assert asked < 30  # the circuit is open: only one probe every five minutes
        outbound.lms.set_outage(False)
        outbound.lms.limit_per_minute(1)
        await outbound.wait(MAX_BACKOFF_SECONDS)
        await outbound.settle()
        assert VPD_OF_THE_LMS in outbound.reconciler.waiting
        outbound.lms.limit_per_minute(None)
        await outbound.wait(MAX_BACKOFF_SECONDS)
        await outbound.settle()
        assert outbound.reconciler.waiting == {}
        assert len(outbound.lms.accounts()) == 589
        assert outbound.of(events.DeliveryFailed) == []


async def test_incidents_4_and_15_records_that_come_while_the_database_is_away_become_no_letters(
    database: str, passwords: Mapping[str, str]
) -> None:
    """A consumer rejected messages while a dependency was down.

    After 15 minutes without a database, hundreds of dead letters were resubmitted by hand three hours later.
    """
    config = BridgeConfig.model_validate({"trusts": [{"vpd": VPD}]})
    broker = MemoryBroker()
    await broker.start()
    async with Network(as_role(database, "people", passwords["people"])) as network:
        engine = make_engine(network.url, name="test")
        work = UnitOfWorkFactory("people", engine, broker, FixedClock(NOON))
        people = PeopleHandlers(work, config)
        consumer = Consumer(broker, QUEUE, people.on_records, work.dead_letter, batch=10)
        running = asyncio.create_task(consumer.run())
        await network.cut()
        await broker.publish([record(line, "Sample") for line in range(2, 42)])
        await eventually(lambda: consumer.lanes[0].waiting_for != "")  # it waits and reports why
        network.mend()
        await eventually(lambda: consumer.lanes[0].handled >= 40)
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        assert await broker.depth(f"{QUEUE}.dead-letters") == 0
        async with engine.connect() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM people.facts")) == 40
        await engine.dispose()


async def test_incident_14_letters_that_come_while_the_console_has_no_database_wait_and_are_stored_within_seconds(
    database: str, passwords: Mapping[str, str]
) -> None:
    """The database was down and a notification was days late. Downtime must delay work, never drop it."""
    broker = MemoryBroker()
    await broker.start()
    async with rigged(database, passwords) as rig:
        await rig.owner.handle([record(line, "A!") for line in range(2, 52)])
        letters = rig.post.take(f"{QUEUE}.dead-letters")
        async with Network(as_role(database, "console", passwords["console"])) as network:
            engine = make_engine(network.url, name="test")
            console = ConsoleHandlers(UnitOfWorkFactory("console", engine, broker, rig.clock))
            consumer = Consumer(broker, f"{QUEUE}.dead-letters", console.on_dead_letters, console.fail_unstorable)
            running = asyncio.create_task(consumer.run())
            await network.cut()
            await broker.publish(letters)
            await eventually(lambda: consumer.lanes[0].waiting_for != "")
            assert await rig.states() == {}
            network.mend()
            await eventually(lambda: consumer.lanes[0].handled >= 50)
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)
            await engine.dispose()
        assert await rig.states() == {one.message_id: "open" for one in letters}


def test_incident_14_a_replay_is_documented_step_by_step() -> None:
    """The action item of that outage was to write down how a replay is done."""
    page = (ROOT / "docs/dead-letters.md").read_text("utf-8")
    for command in ("groups", "plan", "runs", "approve", "run", "pause", "resume", "stop", "undo", "audit"):
        assert f"esrbridge dead {command} " in page


def test_every_queue_has_its_dead_letters_emptied_by_the_console() -> None:
    wiring = (ROOT / "services/console/main.py").read_text("utf-8")
    assert "for queue in QUEUES" in wiring
    assert len({queue.dead for queue in QUEUES}) == len(QUEUES)
