"""After years of nightly runs, ESR, the bridge and Totara have the same dates and no duplicates.

``make five-years`` simulates five years with 1,000 people; the default is a few people for 500 days.
"""

import os
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Mapping
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.common.clock import LONDON
from shared.db.engine import make_engine
from shared.db.migrate import login
from tests.service.years.world import COMPETENCES, FIRST_DAY, VPD, Element, Simulation, make_world

PEOPLE = int(os.environ.get("ESRBRIDGE_TEST_PEOPLE", "8"))
DAYS = int(os.environ.get("ESRBRIDGE_TEST_DAYS", "500"))
SEED = int(os.environ.get("ESRBRIDGE_TEST_SEED", "0"))


@pytest.fixture
async def engines(database: str, passwords: Mapping[str, str]) -> AsyncIterator[Mapping[str, AsyncEngine]]:
    by_service = {}
    for service in ("competency", "outbound"):
        url = make_url(database).set(username=login(service), password=passwords[service])
        by_service[service] = make_engine(url.render_as_string(hide_password=False), name="tests", pool=6)
    yield by_service
    for engine in by_service.values():
        await engine.dispose()


async def test_dates_agree_with_no_duplicates_after_years_of_syncing(
    engines: Mapping[str, AsyncEngine], tmp_path: Path
) -> None:
    world = await make_world(engines, tmp_path, PEOPLE, SEED)
    for number in range(DAYS):
        day = FIRST_DAY + timedelta(days=number)
        if number:
            world.learn(day, 0.04)
        await world.run_night(day, history=number % 7 == 0)
    for number in range(DAYS, DAYS + 3):  # no new training; let pending work finish
        await world.run_night(FIRST_DAY + timedelta(days=number), history=True)
    decided = await decisions(engines["competency"])
    assert_no_duplicates(world)
    in_esr, in_lms = esr_elements_by_person(world), lms_records_by_person(world)
    for person in world.people:
        for competence, certification in COMPETENCES.items():
            assert_same_dates(in_esr[person, competence], in_lms[person, certification], decided[person], certification)


def assert_no_duplicates(world: Simulation) -> None:
    esr = Counter((item.person, item.competence, item.achieved) for item in world.esr)
    assert [key for key, times in esr.items() if times > 1] == []
    assert [row for row, times in Counter(world.uploaded).items() if times > 1] == []
    evidence = Counter((item["userid"], item["idnumber"], item["completiondate"]) for item in world.totara.evidence())
    assert [key for key, times in evidence.items() if times > 1] == []
    assert [item for item in world.totara.imports() if item["importerror"]] == []
    assert world.totara.events("certification_failure_to_recertify") == []


def assert_same_dates(
    esr_elements: list[Element], records: Mapping[date, date], decided: list[Mapping[str, Any]], certification: str
) -> None:
    """Compare ESR's elements with ``records``, Totara's current and past completion dates and expiries."""
    by_day = {item.achieved: item for item in esr_elements}
    by_source = {
        (item["source"], item["achieved_on"]): item
        for item in decided
        if item["certification"] == certification and item["verdict"] != "removed"
    }
    for day, expires in records.items():
        assert ("lms", day.isoformat()) in by_source, "the bridge does not know a completion"
        if by_source["lms", day.isoformat()]["verdict"] == "to_esr" and by_day[day].sent:
            assert by_day[day].until == expires, "ESR was told another expiry"
    for day, element in by_day.items():
        decision = by_source["esr", day.isoformat()]
        if decision["verdict"] in ("certification", "mirror"):
            warned = any(warning.startswith("RW01") for warning in decision["warnings"])
            assert day in records, "an achievement is not in the LMS"
            assert warned or records[day] == element.until, "the LMS shows another expiry, and nobody was warned"
    if esr_elements and records:
        current = max(
            item.achieved
            for item in esr_elements
            if by_source["esr", item.achieved.isoformat()]["verdict"] != "evidence"
        )
        assert max(records) == current, "one side holds something newer"


def esr_elements_by_person(world: Simulation) -> Mapping[tuple[str, str], list[Element]]:
    grouped: dict[tuple[str, str], list[Element]] = defaultdict(list)
    for item in world.esr:
        grouped[item.person, item.competence].append(item)
    return grouped


def lms_records_by_person(world: Simulation) -> Mapping[tuple[str, str], dict[date, date]]:
    """Return expiry by completion date, per person and certification; current records override history."""
    grouped: dict[tuple[str, str], dict[date, date]] = defaultdict(dict)
    for row in [*world.totara.history(), *world.totara.completions()]:
        if row["completed"]:
            person = row["user_idnumber"].removeprefix(f"{VPD}-")
            grouped[person, row["certification"]][day_of(row["completed"])] = day_of(row["expires"])
    return grouped


def day_of(timestamp: int) -> date:
    return datetime.fromtimestamp(timestamp, LONDON).date()


async def decisions(engine: AsyncEngine) -> Mapping[str, list[Mapping[str, Any]]]:
    grouped: dict[str, list[Mapping[str, Any]]] = defaultdict(list)
    async with engine.connect() as connection:
        rows = await connection.execute(text("SELECT person_id, verdict, decision FROM competency.decisions"))
        for row in rows:
            grouped[row.person_id].append(row.decision | {"verdict": row.verdict})
    return grouped
