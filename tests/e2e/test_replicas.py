"""With several replicas of each service, no account is written from a partly applied file.

Each file changes everybody's last name and assignment, in records that are far apart. While it is applied, one replica
of ``outbound`` is frozen with events in flight and another process is killed. A replica that acted on a person before
receiving all the file's events would send the LMS the new name with the old assignment.
"""

import asyncio
import os
import random
from collections.abc import Iterator
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from esrbridge.local import LocalRabbitMQ
from sandbox import database
from tests.e2e import feed, story
from tests.e2e.stack import Stack, running_stack

VPD = "901"
FILES = int(os.environ.get("ESRBRIDGE_TEST_REPLICA_FILES", "3"))
STAFF = range(1001, 1041)
FILLER_RECORDS = 1500
"""The number of filler records between names and assignments: more than a service consumes in one batch."""
COMPETENCE = "3100001"
FIRST_DAY = date(2026, 3, 1)

OUTBOUND = ("outbound", "outbound.2", "outbound.3")
UPSTREAM_REPLICAS = ("people", "people.2", "competency", "competency.2")
FIELDS = [{"from": "assignment_number", "to": "assignment"}]

IS_CONSISTENT = "substr(lastname, 10) = substr(json_extract(fields, '$.assignment'), 6)"
RECORDING_TRIGGERS = [
    "create table written (idnumber text, lastname text, fields text, whole integer)",
    *(
        f"create trigger {change}_recorded after {change} on account begin insert into written "
        f"select idnumber, lastname, fields, {IS_CONSISTENT} from account where idnumber = new.idnumber; end"
        for change in ("insert", "update")
    ),
]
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


def build_file(number: int) -> tuple[str, bytes]:
    """Return a file in which every last name and assignment number ends in the file's number."""
    competence = {"competence_id": COMPETENCE, "competence_name": story.FIRE, "date_from": "2020-01-01"}
    people = [feed.person(person_id, last_name=f"Invented {number}") for person_id in STAFF]
    learning = [achievement(person_id, number) for person_id in STAFF]
    filler = [
        ("LCA", {"location_id": str(location_id), "location_code": f"Site {location_id}"})
        for location_id in range(FILLER_RECORDS)
    ]
    posts = [feed.assignment(person_id, assignment_number=f"{person_id} {number}") for person_id in STAFF]
    day, full = FIRST_DAY + timedelta(days=number), number == 1
    return feed.name(VPD, day, number, full=full), feed.feed(
        VPD, day, number, [("CDA", competence), *people, *learning, *filler, *posts], full=full
    )


def achievement(person: int, number: int) -> tuple[str, dict[str, str]]:
    return "CMA", {
        "competency_element_id": f"{person}{number:06}",
        "person_id": str(person),
        "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED",
        "competency_name": story.FIRE,
        "competence_id": COMPETENCE,
        "vpd_code": VPD,
        "date_from": achieved_on(number),
        "last_update": "2026-03-01",
    }


def achieved_on(number: int) -> str:
    return (date(2021, 1, 1) + timedelta(days=number)).isoformat()


async def all_ready(stack: Stack) -> bool:
    return all(
        [await stack.request_json(name, "/health/ready") is not None for name in (*OUTBOUND, *UPSTREAM_REPLICAS)]
    )


async def is_complete(stack: Stack, name: str) -> bool:
    files = await stack.request_json("ingest", f"/v1/trusts/{VPD}/files") or []
    return any((entry["name"], entry["status"]) == (name, "complete") for entry in files)


async def lms_matches_file(lms: Path, number: int) -> bool:
    """Whether every account and certification in the LMS matches the file with this number."""
    with database.transaction(lms) as db:
        accounts = db.execute(
            f"select count(*) from account where {IS_CONSISTENT} and lastname like ?", (f"% {number}",)
        )
        certifications = db.execute("select count(*) from held where completed_on = ?", (achieved_on(number),))
        return (accounts.fetchone()[0], certifications.fetchone()[0]) == (len(STAFF), len(STAFF))


def inconsistent_writes(lms: Path) -> list[tuple[Any, ...]]:
    """Return every recorded account version whose name and assignment come from different files."""
    with database.transaction(lms) as db:
        return [tuple(row) for row in db.execute("select * from written where not whole")]
