"""With several replicas of each service, no account is written from a partly applied file.

Each file changes everybody's last name and assignment, in records that are far apart. While it is applied, one replica
of ``outbound`` is frozen with events in flight and another process is killed. A replica that acted on a person before
receiving all the file's events would send the LMS the new name with the old assignment.
"""

import asyncio
import os
import random
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from sandbox import database
from tests.e2e import story
from tests.e2e.stack import Stack, running_stack
from tests.support.e2e.replicas import (
    FIELDS,
    RECORDING_TRIGGERS,
    STAFF,
    VPD,
    build_file,
    lms_matches_file,
)
from tools.servers import LocalRabbitMQ

FILES = int(os.environ.get("ESRBRIDGE_TEST_REPLICA_FILES", "3"))
"""The number of filler records between names and assignments: more than a service consumes in one batch."""

OUTBOUND = ("outbound", "outbound.2", "outbound.3")
UPSTREAM_REPLICAS = ("people", "people.2", "competency", "competency.2")

"""Triggers that make the LMS record every version of every account."""


@pytest.fixture
def stack(tmp_path_factory: pytest.TempPathFactory, rabbitmq_url: str) -> Iterator[Stack]:
    make_folder = tmp_path_factory.mktemp
    broker = LocalRabbitMQ(rabbitmq_url, "given")
    with (
        running_stack(
            make_folder("stack"),
            make_folder("cluster"),
            broker,
            [VPD],
            ["ingest", *OUTBOUND, *UPSTREAM_REPLICAS],
            {"fields": FIELDS},
            surges={"max_updates_always": FILES * len(STAFF)},
        ) as running,
    ):
        yield running


async def test_accounts_stay_consistent_while_replicas_die_and_hang(stack: Stack) -> None:
    lms = stack.folder / f"lms-{VPD}.sqlite"
    with database.transaction(lms) as db:
        for statement in RECORDING_TRIGGERS:
            db.execute(statement)
    stack.start(f"lms-{VPD}")
    rng = random.Random(FILES)
    for number in range(1, FILES + 1):
        await stack.wait_until("every replica is at work", partial(all_ready, stack))
        name, content = build_file(number)
        frozen_replica, *others = rng.sample(OUTBOUND, len(OUTBOUND))
        with stack.frozen(frozen_replica):
            story.put(stack.folder, VPD, name, content)
            await asyncio.sleep(rng.uniform(0.0, 1.0))
            await asyncio.to_thread(stack.kill_and_restart, rng.choice([*others, *UPSTREAM_REPLICAS]))
            await stack.wait_until(f"file {number} is complete", partial(is_complete, stack, name))
            await asyncio.sleep(rng.uniform(0.5, 2.0))  # time for a replica to act too early, if it would
        await stack.wait_until(f"everybody is in the LMS as file {number} says", partial(lms_matches_file, lms, number))
        assert inconsistent_writes(lms) == []


async def all_ready(stack: Stack) -> bool:
    return all(
        [await stack.request_json(name, "/health/ready") is not None for name in (*OUTBOUND, *UPSTREAM_REPLICAS)]
    )


async def is_complete(stack: Stack, name: str) -> bool:
    files = await stack.request_json("ingest", f"/v1/trusts/{VPD}/files") or []
    return any((entry["name"], entry["status"]) == (name, "complete") for entry in files)


def inconsistent_writes(lms: Path) -> list[tuple[Any, ...]]:
    """Return every recorded account version whose name and assignment come from different files."""
    with database.transaction(lms) as db:
        return [tuple(row) for row in db.execute("select * from written where not whole")]
