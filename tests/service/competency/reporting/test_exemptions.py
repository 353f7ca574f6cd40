"""Exemptions from required training."""

from datetime import timedelta

import pytest

from tests.service.competency.compliance_rig import (
    DAY,
    FIRE,
    LIFTING,
    NAMES,
    SAFE1,
    SAFE2,
    definition,
    person,
)
from tests.service.competency.requirements_api import serve_requirements

RULES = [{"competence_id": key} for key in (FIRE, SAFE1, SAFE2, LIFTING)]


@pytest.fixture
async def api(database, passwords):
    async with serve_requirements(database, passwords, rules=RULES, higher_levels=True) as served:
        await served.rig.deliver_people(person("1"))
        yield served


async def test_an_exemption_counts_on_its_days_and_no_report_has_its_reason(api):
    assert await api.count() == (0, 3)
    added = await api.exempt("1", "Fire Safety")
    assert await api.count() == (0, 2)
    days = ("2026-03-02", "2026-06-30", "2026-07-01")
    assert [await api.count(day=day) for day in days] == [(0, 3), (0, 2), (0, 3)]
    reports = [await api.get(f"compliance{path}") for path in ("", "/matrix", "/people", "/people-matrix")]
    assert all("Exemptions are left out: 1 requirement." in report["notes"] for report in reports)
    assert (await api.get("compliance/people", subject="fire_safety"))["rules"]["exempt"] == 1
    assert "disc" not in str([reports, await api.get("people/1/training-record"), await api.get("exemptions")])
    assert (await api.get("exemptions", reveal=True))[0]["reason"] == "Slipped disc"

    api.rig.work.clock.set(api.rig.work.clock.now() + timedelta(days=1))
    await api.post(f"exemptions/{added['number']}/end")
    assert (await api.count(), await api.count(day=DAY)) == ((0, 3), (0, 2))
    await api.post(f"exemptions/{added['number']}/end", 409)
    assert await api.get("exemptions") == []


async def test_it_follows_a_merge_and_a_rename_and_leaves_a_lower_level_required(api):
    await api.rig.deliver_people(person("2"))
    for subject in ("fire_safety", "safeguarding_adults:2", NAMES[LIFTING]):
        await api.exempt("2", subject)
    await api.rig.deliver_people(person("2", 2, same_as="1", state="leaver"))
    await api.rig.deliver_records(definition(LIFTING, "991|LOCAL|Lifting|"))
    assert await api.rig.statuses() == ["1 Safeguarding adults, level 1: never"]
    assert len(await api.get("exemptions", person_id="1")) == 3


async def test_mistakes_are_refused(api):
    assert "person ID" in (await api.exempt("20001", "fire_safety", status=409))["detail"]
    for subject in ("fire", "safeguarding_adults:7"):
        assert "fire_safety" in (await api.exempt("1", subject, status=409))["detail"]
    assert "does not need" in (await api.exempt("1", "safeguarding_adults:1", status=409))["detail"]
    await api.exempt("1", "fire_safety", ends_on="2026-03-02", status=409)
    await api.exempt("1", "fire_safety", reason=" ", status=422)
    await api.exempt("1", "fire_safety")
    assert "already" in (await api.exempt("1", "fire_safety", status=409))["detail"]
    assert await api.rig.rows("exemptions", "person_id") == await api.rig.rows("people", "person_id") == [("1",)]


async def test_a_mistyped_exemption_is_cancelled_for_past_days_too(api):
    added = await api.exempt("1", "fire_safety", starts_on="2025-03-03", ends_on="2026-02-28")
    assert await api.count(day="2026-02-28") == (0, 2)
    assert (await api.post(f"exemptions/{added['number']}/end"))["state"] == "cancelled"
    assert await api.count(day="2026-02-28") == (0, 3)
