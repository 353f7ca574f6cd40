"""The monthly compliance trend, computed from today's data."""

from collections.abc import Mapping
from datetime import date

from services.competency.reporting.compliance.reports import ComplianceScope
from services.competency.reporting.compliance.trend import FORECAST_MONTHS, compute_trend
from tests.service.competency.compliance_rig import DAY, FIRE, SAFE1, VPD, ComplianceRig, achieved, person, running_rig

RULES = {"rules": [{"subject": "fire_safety"}, {"subject": "safeguarding_adults"}], "target_percent": 90}


async def monthly_trend(rig: ComplianceRig, months: int = 4, **filters: str) -> list[tuple[str, int, int]]:
    async with rig.reader.trust(VPD) as connection:
        trend = (await compute_trend(connection, VPD, rig.settings, ComplianceScope(DAY, **filters), months)).to_json()
    assert (trend["day"], trend["target_percent"]) == ("2026-03-03", 90)
    assert sum(month["ahead"] for month in trend["months"]) == FORECAST_MONTHS
    return [(month["day"][:7], month["valid"], month["required"]) for month in trend["months"]]


async def test_each_month_counts_what_was_valid_then_for_those_who_had_started(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords, RULES) as rig:
        await rig.deliver_people(person("1", hire_date="2020-01-01"), person("2", hire_date="2026-02-01"), person("3"))
        await rig.deliver_people(person("3", revision=2, state="leaver"))
        await rig.deliver_records(
            achieved("1", FIRE, "2023-12-20", "2025-12-20"),
            achieved("1", FIRE, "2026-01-20", "2028-01-20"),
            achieved("2", SAFE1, "2026-02-20", "2026-04-03"),
            achieved("2", FIRE, "2025-06-01", "2026-01-15"),  # at another trust, before the day of hire
            achieved("3", FIRE, "2023-12-20", "2029-12-20"),
        )
        assert await monthly_trend(rig) == [
            ("2025-11", 1, 2), ("2025-12", 1, 2), ("2026-01", 0, 2), ("2026-02", 1, 4), ("2026-03", 2, 4),
            ("2026-04", 2, 4), ("2026-05", 1, 4), ("2026-06", 1, 4),
        ]  # fmt: skip
        assert [valid for _, valid, _ in await monthly_trend(rig, subject="safeguarding_adults")] == [
            0,
            0,
            0,
            0,
            1,
            1,
            0,
            0,
        ]
        assert await monthly_trend(rig, 1, organisation="W1") == (await monthly_trend(rig))[3:]


async def test_trend_matches_the_statistics_of_each_day(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords, RULES) as rig:
        await rig.deliver_people(person("1"), person("2"))
        await rig.deliver_records(
            achieved("1", FIRE, "2025-03-03", "2026-03-03"),
            achieved("1", SAFE1, "2026-03-03"),
            achieved("2", FIRE, "2025-06-03", "2025-06-02"),
        )
        async with rig.reader.trust(VPD) as connection:
            trend = (await compute_trend(connection, VPD, rig.settings, ComplianceScope(DAY), 12)).to_json()
        for month in trend["months"]:
            total = (await rig.statistics(day=date.fromisoformat(month["day"])))["total"]
            assert (month["day"], month["valid"], month["percent"]) == (month["day"], total["valid"], total["percent"])
