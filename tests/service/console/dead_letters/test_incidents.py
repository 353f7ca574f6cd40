"""A similar system's public incidents that concern dead letters. ``tests/e2e/test_incidents.py`` lists them all."""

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
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.consumer import Consumer
from shared.messaging.memory import MemoryBroker
from shared.messaging.topology import QUEUES
from tests.integration.faulty_network import FaultyNetwork
from tests.service.console.dead_letters.rig import (
    ALL_OPEN,
    NOON,
    QUEUE,
    VPD,
    DeadLetterRig,
    create_age_monitor,
    record,
    running_rig,
)
from tests.service.outbound.bench import VPD as VPD_OF_THE_LMS
from tests.service.outbound.bench import make_person, outbound_bench
from tests.support.trust_settings import build_bridge_config
from tests.support.waiting import eventually

ROOT = Path(__file__).parents[4]


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[DeadLetterRig]:
    async with running_rig(
        module_database, passwords, limits=DeadLetterLimits(per_second=1000, replays_alone=100)
    ) as new_rig:
        yield new_rig


AGE_METRICS = ("esrbridge_dead_letter_oldest_seconds", "esrbridge_dead_letter_alarm")


def read_age_and_alarm(rig: DeadLetterRig) -> tuple[float | None, ...]:
    return tuple(rig.first_replica.work.metrics.registry.get_sample_value(name, {"vpd": VPD}) for name in AGE_METRICS)


async def test_incident_1_old_letters_alert_and_one_plan_replays_all_573(
    rig: DeadLetterRig,
) -> None:
    """573 dead letters were moved by hand to a queue with a date in its name and worked off about three days later."""
    letters = await rig.create_letters(*["A!"] * 573)
    monitor = create_age_monitor(rig)
    await monitor.run()
    assert read_age_and_alarm(rig) == (0, 0)
    rig.clock.set(NOON + timedelta(days=3))
    await monitor.run()
    assert read_age_and_alarm(rig) == (3 * 86_400, 1)

    rig.owner.error_code_for = lambda fields: ""
    plan = await rig.planner.plan(VPD, "replay", ALL_OPEN, "ann", "the owner was mended")
    with pytest.raises(DeadLetterError, match="A second person must approve it"):
        await rig.planner.start(VPD, plan.operation, "ann", "go")
    await rig.approve(plan.operation, "bob", "seen")
    await rig.planner.start(VPD, plan.operation, "ann", "go")
    await rig.run_until_idle()
    assert await rig.states() == dict.fromkeys(letters, "resolved")
    await monitor.run()
    assert read_age_and_alarm(rig) == (0, 0)


async def test_incident_1_letter_on_hold_raises_no_alarm(rig: DeadLetterRig) -> None:
    letters = await rig.create_letters("A!")
    await rig.first_replica.operator().hold(
        VPD, Selection(ids=tuple(letters)), NOON + timedelta(days=9), "the ward will ring"
    )
    rig.clock.set(NOON + timedelta(days=3))
    async with rig.engine.connect() as connection:
        assert (await create_age_monitor(rig).get_alarm(connection, VPD)).alarm is False
    rig.clock.set(NOON + timedelta(days=10))
    async with rig.engine.connect() as connection:
        assert (await create_age_monitor(rig).get_alarm(connection, VPD)).alarm is True


def test_incident_1_alert_rules_use_existing_metrics() -> None:
    rules = (ROOT / "deploy/monitoring/attention.rules.yml").read_text("utf-8")
    assert set(re.findall(r"esrbridge_dead_\w+", rules)) == {"esrbridge_dead_letter_alarm"}


async def test_incident_2_replay_to_a_slow_service_is_throttled_without_failures(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    """A downstream service at 100 % CPU turned thousands of records into dead letters, and again on replay."""
    async with running_rig(module_database, passwords, limits=DeadLetterLimits(per_second=1000, in_flight=50)) as rig:
        letters = await rig.create_letters(*["A!"] * 300)
        rig.owner.error_code_for = lambda fields: ""
        plan = await rig.planner.plan(VPD, "replay", ALL_OPEN, "ann", "mended", RunOptions(canary=1))
        await rig.planner.start(VPD, plan.operation, "ann", "go")
        max_depth = 0
        while (await rig.planner.show(VPD, plan.operation)).state == "running":
            await rig.first_replica.runner.run()
            max_depth = max(max_depth, len(rig.broker.queues[QUEUE]))
            batch, rig.broker.queues[QUEUE] = (
                rig.broker.queues[QUEUE][:7],
                rig.broker.queues[QUEUE][7:],
            )  # its whole capacity
            await rig.owner.handle(batch)
            waiting = rig.broker.take(QUEUE)
            await rig.deliver()
            rig.broker.queues[QUEUE] = waiting
        assert max_depth <= 50
        assert await rig.states() == dict.fromkeys(letters, "resolved")
        # only the original failures
        assert len([message for message in rig.broker.published if message.routing_key == f"{QUEUE}.dead"]) == 300


async def test_incident_2_overloaded_lms_is_rarely_probed_and_nothing_is_lost(
    database: str, passwords: Mapping[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The third occurrence, with 589 records: an overloaded LMS fails for an hour, then recovers gradually."""
    elapsed_seconds, probes = 0, 0

    def count_probe(lms: SandboxLms) -> bool:
        nonlocal probes
        probes += 1
        return lms._unavailable

    monkeypatch.setattr(SandboxLms, "is_unavailable", property(count_probe))
    async with outbound_bench(database, passwords, tmp_path) as outbound:
        outbound.lms.set_outage(True)
        await outbound.send_people(*(make_person(str(9_000_000 + number)) for number in range(589)))
        while elapsed_seconds < 3_600:
            await outbound.reconcile()
            assert outbound.reconciler.waiting == {VPD_OF_THE_LMS: "LMS_UNAVAILABLE"}
            await outbound.advance_backoff(10)
            elapsed_seconds += 10
        assert probes < 30  # the circuit is open: only one probe every five minutes
        outbound.lms.set_outage(False)
        outbound.lms.limit_per_minute(1)
        await outbound.advance_backoff(MAX_BACKOFF_SECONDS)
        await outbound.reconcile()
        assert VPD_OF_THE_LMS in outbound.reconciler.waiting
        outbound.lms.limit_per_minute(None)
        await outbound.advance_backoff(MAX_BACKOFF_SECONDS)
        await outbound.reconcile()
        assert outbound.reconciler.waiting == {}
        assert len(outbound.lms.accounts()) == 589
        assert outbound.events_of(events.DeliveryFailed) == []


async def test_incidents_4_and_15_database_outage_causes_no_dead_letters(
    database: str, passwords: Mapping[str, str]
) -> None:
    """A consumer rejected messages while a dependency was down.

    After 15 minutes without a database, hundreds of dead letters were resubmitted by hand three hours later.
    """
    config = build_bridge_config({"trusts": [{"vpd": VPD}]})
    broker = MemoryBroker()
    await broker.start()
    async with FaultyNetwork(as_role(database, "people", passwords["people"])) as network:
        engine = make_engine(network.url, name="test")
        work = UnitOfWorkFactory("people", engine, broker, FixedClock(NOON))
        people = PeopleHandlers(work, config)
        consumer = Consumer(broker, QUEUE, people.on_records, work.dead_letter, batch=10)
        running = asyncio.create_task(consumer.run())
        await network.cut()
        await broker.publish([record(line, "Sample") for line in range(2, 42)])
        await eventually(lambda: consumer.lanes[0].waiting_for != "")  # it waits and reports why
        network.restore()
        await eventually(lambda: consumer.lanes[0].handled >= 40)
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        assert await broker.depth(f"{QUEUE}.dead-letters") == 0
        async with engine.connect() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM people.facts")) == 40
        await engine.dispose()


async def test_incident_14_letters_wait_out_a_console_database_outage(
    database: str, passwords: Mapping[str, str]
) -> None:
    """The database was down and a notification was days late. Downtime must delay work, never drop it."""
    broker = MemoryBroker()
    await broker.start()
    async with running_rig(database, passwords) as rig:
        await rig.owner.handle([record(line, "A!") for line in range(2, 52)])
        letters = rig.broker.take(f"{QUEUE}.dead-letters")
        async with FaultyNetwork(as_role(database, "console", passwords["console"])) as network:
            engine = make_engine(network.url, name="test")
            console = ConsoleHandlers(UnitOfWorkFactory("console", engine, broker, rig.clock))
            consumer = Consumer(broker, f"{QUEUE}.dead-letters", console.on_dead_letters, console.fail_unstorable)
            running = asyncio.create_task(consumer.run())
            await network.cut()
            await broker.publish(letters)
            await eventually(lambda: consumer.lanes[0].waiting_for != "")
            assert await rig.states() == {}
            network.restore()
            await eventually(lambda: consumer.lanes[0].handled >= 50)
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)
            await engine.dispose()
        assert await rig.states() == {letter.message_id: "open" for letter in letters}


def test_incident_14_a_replay_is_documented_step_by_step() -> None:
    """The action item of that outage was to write down how a replay is done."""
    page = (ROOT / "docs/reference/dead-letters.md").read_text("utf-8")
    for command in ("groups", "plan", "runs", "run", "pause", "resume", "stop", "undo", "audit"):
        assert f"esrbridge dead {command} " in page
    assert "esrbridge approvals approve " in page


def test_every_queue_has_its_dead_letters_emptied_by_the_console() -> None:
    wiring = (ROOT / "services/console/features/dead_letters.py").read_text("utf-8")
    assert "for queue in QUEUES" in wiring
    assert len({queue.dead for queue in QUEUES}) == len(QUEUES)
