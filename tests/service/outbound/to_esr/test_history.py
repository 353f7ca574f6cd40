"""Of the completions from before go-live, ESR gets only each person's newest of each competence."""

import pytest

from shared import events
from shared.config import CompletionPolicy
from tests.service.outbound.to_esr.bench import FERN, LMS, ROWAN, VPD, completion_bench


@pytest.fixture
async def bench(database, passwords, tmp_path):
    """Fern has three completions of one competence. The trust goes live with the next night, on 4 March 2026."""
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.send_person()
        for year in ("2023", "2024", "2025"):
            await bench.send_completion(key=year, achieved_on=f"{year}-06-01")
        yield bench


async def run_night(bench):
    records = [record for name in await bench.run_night() for record in bench.records(name)]
    return sorted(str(record.get("date_from", "TCD")).replace("-", "")[:4] for record in records)


async def test_only_the_newest_of_each_person_and_competence_is_sent_until_the_trust_asks_for_all(bench):
    await bench.send_person(ROWAN)
    await bench.send_completion(ROWAN, achieved_on="2021-06-01")
    await bench.send_completion(key="other", competence_id="5002", achieved_on="2022-06-01")
    assert await run_night(bench) == ["2021", "2022", "2025"]
    assert await bench.status("2024") == ("withheld", "O106")
    assert await run_night(bench) == []
    assert [event.code for event in bench.events_of(events.CompletionWithheld)] == ["O106", "O106"]
    bench.trust = bench.trust.model_copy(update={"completions": CompletionPolicy(history="all")})
    assert await run_night(bench) == ["2023", "2024"]


async def test_next_newest_is_sent_when_the_newest_has_been_withdrawn(bench):
    await run_night(bench)
    await bench.confirm()
    await bench.handle_events(bench.withdrawn(key="2025"))
    assert await run_night(bench) == ["TCD"]
    await bench.confirm()
    assert await run_night(bench) == ["2024"]


async def test_go_live_day_does_not_move(bench):
    await run_night(bench)
    await bench.run_night(days=10)
    for day in ("03", "04", "05"):
        await bench.send_completion(key=day, achieved_on=f"2026-03-{day}")
    assert await run_night(bench) == ["2026", "2026"]
    assert await bench.status("03") == ("withheld", "O106")


async def test_none_is_sent_while_esr_holds_a_newer_one(bench):
    subject = {"vpd": VPD, "cause": LMS, "person_id": FERN, "key": "E1"}
    await bench.handle_events(
        events.CompetenceAchieved(
            **subject, revision=1, competence_name="Fire", certification="F", achieved_on="2026-01-01"
        )
    )
    assert await run_night(bench) == []
    await bench.handle_events(events.CompetenceWithdrawn(**subject, revision=2))
    assert await run_night(bench) == ["2025"]


async def test_newer_completion_of_another_version_counts_but_not_of_another_level_or_topic(bench):
    names = {
        "2010": "Safeguarding Adults - Level 1 - 3 Years",
        "2011": "Safeguarding Adults (Version 2) - Level 1 - 1 Year",
        "2012": "Safeguarding Adults (Version 2) - Level 2 - 1 Year",
        "2013": "Resuscitation - Level 2 - Adult Basic Life Support - 1 Year",
        "2014": "Resuscitation - Level 2 - Paediatric Basic Life Support - 1 Year",
        "2015": "NHS Conflict Resolution (England) - 3 Years",
        "2016": "Conflict Resolution - Level 1 - 18 Months",
    }
    for year, name in names.items():
        competence = {"competence_id": year, "competence_name": f"NHS|CSTF|{name}|"}
        await bench.send_completion(key=year, achieved_on=f"{year}-06-01", **competence)
    assert await run_night(bench) == ["2011", "2012", "2013", "2014", "2016", "2025"]


async def test_refused_completion_is_not_sent_again_once_there_is_a_newer_one(bench):
    await run_night(bench)
    await bench.confirm("B205")
    await bench.send_completion(key="2025", competence_name="Fire safety", achieved_on="2025-06-01")
    await bench.send_completion(key="2026", competence_name="Fire safety", achieved_on="2026-02-01")
    assert await run_night(bench) == ["2026"]
