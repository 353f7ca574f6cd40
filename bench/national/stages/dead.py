"""Compare a dead-letter replay through the console with first processing of as many records.

Only the run is compared, because the plan is made beforehand, perhaps by someone else on another day. The planning time
is reported too.
"""

import asyncio
import time
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

import msgspec

from bench.national import files
from bench.national.servers.deployment import OPERATOR_TOKEN, UNREACHABLE_LMS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.stages.whole import TIMEOUT_SECONDS, VPD
from services.ingest.esr.files import EsrFileSource
from services.ingest.source import FileOffset
from services.ingest.splitting.chunks import ChunkReader
from services.ingest.splitting.leases import SplitLease
from shared.contracts.administration.dead_letter_runs import PLAN_RUN, START_RUN
from shared.contracts.administration.dead_letters import LetterFilter
from shared.esr.profile import load_profile
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import DEAD
from shared.network.service_client import ServiceClient

QUEUE: Final = "competency.records"
BATCH_SIZE: Final = 10_000
"""Messages published between checks of the queue depth."""

MAX_PER_SECOND: Final = 10_000
"""Replay rate limit. The default is 50 a second, to avoid flooding consumers."""

SETTINGS: Final = {"ESRBRIDGE_DEAD_REPLAYS_ALONE": "1000000", "ESRBRIDGE_DEAD_IN_FLIGHT": "4000"}
"""No second approver, and as many dead letters in flight as the splitter allows records."""

_SERVICES: Final = ("people", "competency", "outbound", "console")


def run(servers: Servers, letters: int) -> dict[str, Any]:
    """Process ``letters`` records for the first time, then replay as many dead letters."""
    people = -(-2 * letters // files.COMPETENCES_PER_PERSON)
    with deploy_bridge(servers, {VPD: UNREACHABLE_LMS}) as bridge:
        bridge.start(*_SERVICES, settings=SETTINGS)
        file = files.write_full(bridge.folder, VPD, people)
        all_messages = split_into_messages(file.path, VPD)
        competences = [message for message in all_messages if message.type == "competency_element.upsert"]
        publish(bridge, [message for message in all_messages if message.type != "competency_element.upsert"])
        wait_until("people known", TIMEOUT_SECONDS, lambda: _count_known_people(bridge) == people)

        start = time.perf_counter()
        publish(bridge, competences[:letters])
        first = wait_until("the records decided", TIMEOUT_SECONDS, lambda: _has_decisions(bridge, letters)) - start

        publish(bridge, [_to_dead_letter(message) for message in competences[letters : 2 * letters]])
        wait_until(
            "the letters in the console", TIMEOUT_SECONDS, lambda: _count_dead_letters(bridge, "open") == letters
        )
        pids = {name: process.pid for name, process in bridge.processes.items()} | servers.pids()
        with monitor_processes(pids) as usage:
            start = time.perf_counter()
            number = _create_plan(bridge)
            planned = time.perf_counter()
            _start_run(bridge, number)
            ended = wait_until("every case closed", TIMEOUT_SECONDS, lambda: _is_run_done(bridge))
            replay_seconds = ended - planned
        if _count_dead_letters(bridge, "resolved") != letters:
            raise SystemExit("some dead letters were not resolved")
        if not _has_decisions(bridge, 2 * letters):
            raise SystemExit("replayed records are missing")
    return {
        "letters": letters,
        "first per second": round(letters / first, 1),
        "replay per second": round(letters / replay_seconds, 1),
        "seconds to plan": round(planned - start, 3),
        "seconds to run": round(replay_seconds, 3),
        "of first": round(first / replay_seconds, 3),
        "of first, with the plan": round(first / (ended - start), 3),
        "cpu seconds": usage.cpu,
        "peak MiB": usage.peaks(),
    }


def split_into_messages(path: Path, vpd: str) -> list[Message]:
    """Return the messages that the splitter makes of a file."""
    profile = load_profile("esr-cstf")
    number = profile.parse_file_name(path.name).number
    lease = SplitLease(vpd, path.name, "", "esr", "feed", number, 0, FileOffset(), 0, datetime.now(UTC))
    reader = ChunkReader(lease, EsrFileSource(profile), path, int(time.time()), {})
    messages: list[Message] = []
    while (step := reader.read(BATCH_SIZE)).records:
        messages += step.messages
    return messages


def publish(bridge: Deployment, messages: Sequence[Message]) -> None:
    """Publish messages with confirms, pausing so that the queue never fills."""
    asyncio.run(_publish(bridge, messages))


async def _publish(bridge: Deployment, messages: Sequence[Message]) -> None:
    broker = RabbitBroker(bridge.servers.broker.url)
    try:
        for first in range(0, len(messages), BATCH_SIZE):
            while bridge.queues.depth(QUEUE) > 10 * BATCH_SIZE:  # noqa: ASYNC110 - a queue tells nobody when it is empty
                await asyncio.sleep(0.05)
            await broker.publish(messages[first : first + BATCH_SIZE])
    finally:
        await broker.stop()


def _to_dead_letter(message: Message) -> Message:
    """Return the message as a service would dead-letter it."""
    letter = msgspec.structs.replace(message, code="R103", reason="given up for the benchmark", queue=QUEUE)
    return letter.to(DEAD, f"{QUEUE}.dead")


def _create_plan(bridge: Deployment) -> int:
    """Plan a replay of every open dead letter, as an operator would; return the plan's number."""
    plan = _connect_console(bridge).call(
        PLAN_RUN.at(VPD), who="bench", why="benchmark", match=LetterFilter(), per_second=MAX_PER_SECOND
    )
    return asyncio.run(plan).operation


def _start_run(bridge: Deployment, number: int) -> None:
    asyncio.run(_connect_console(bridge).call(START_RUN.at(VPD, number), who="bench", why="benchmark"))


def _connect_console(bridge: Deployment) -> ServiceClient:
    return ServiceClient.over_http(f"http://127.0.0.1:{bridge.ports['console']}", OPERATOR_TOKEN)


def _count_known_people(bridge: Deployment) -> int:
    """Count the people known to competency, or return 0 while people still has queued records."""
    if bridge.queues.depth("people.records"):
        return 0
    return int(bridge.db.fetch_value("SELECT count(*) FROM competency.people WHERE state = 'employee'"))


def _has_decisions(bridge: Deployment, number: int) -> bool:
    """Return whether ``number`` decisions exist. Counting takes time, so it waits for an empty queue."""
    return (
        not bridge.queues.depth(QUEUE) and bridge.db.fetch_value("SELECT count(*) FROM competency.decisions") == number
    )


def _is_run_done(bridge: Deployment) -> bool:
    """Return whether the run has ended, which implies its last items are closed. Cheaper than counting."""
    return bool(bridge.db.fetch_value("SELECT count(*) FROM console.operations WHERE state = 'done'"))


def _count_dead_letters(bridge: Deployment, state: str) -> int:
    query = "SELECT count(*) FROM console.dead_letters WHERE vpd = $1 AND state = $2"
    return int(bridge.db.fetch_value(query, VPD, state))
