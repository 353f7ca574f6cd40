"""The LMS as a source of requirements, and what figures say while nobody has chosen one."""

from datetime import date, timedelta

import pytest

from services.competency.reporting.compliance.loading import count_figures
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.reporting.statistics.tables import FigureTables
from shared.config.mappings import mappings_from_json
from shared.contracts.reporting.requirement_source import ASSUMED_WARNING, UNREAD_WARNING
from tests.service.competency.compliance_rig import (
    DAY,
    FIRE,
    LIFTING,
    MAPPINGS,
    VPD,
    achieved,
    definition,
    person,
    required,
)
from tests.service.competency.requirements_api import serve_requirements
from tests.support.lms_assignments import make_account, make_assignment

PERIOD = {"first": "2026-03-01", "last": "2026-03-31", "other_starts": [], "accounts": {}}


@pytest.mark.parametrize(("source", "from_others"), [("lms", 0), ("all", 2)])
async def test_every_view_follows_the_assignments_once_they_are_read(database, passwords, source, from_others):
    async with serve_requirements(database, passwords, source=source) as api:
        await api.rig.deliver_people(person("1", hire_date="2026-03-02"), person("2"))
        await api.rig.deliver_records(achieved("1", FIRE, "2026-01-01"), required("R", LIFTING))
        await api.read_lms(make_account(3, "", make_assignment("FIRE")))  # before any account is linked
        assert (await api.get("people/1/training-record"))["requirements"]["is_lms_unread"]
        for path in ("compliance", "compliance/matrix"):
            unread = await api.get(path)
            assert (unread["total"]["percent"], unread["notes"][1]) == (0, UNREAD_WARNING)

        await api.read_lms(
            make_account(1, "1", make_assignment("FIRE"), make_assignment("SGA2", due_on=date(2026, 9, 1))),
            make_account(2, "2", make_assignment("FIRE", is_bridge_made=True), make_assignment("UNMAPPED")),
        )
        assert await api.count() == (1, 2 + from_others)
        assert ",2026-09-01" in await api.get("compliance/people", format="csv")
        record = await api.get("people/1/training-record")
        assert [(row["status"], row["due_on"]) for row in record["rows"][-2:]] == [
            ("compliant", None),
            ("never", "2026-09-01"),
        ]
        (starter,) = (await api.post("starters/report", **PERIOD))["starters"]
        assert starter["required"] == len(record["rows"])


async def test_a_day_keeps_its_assignments_and_mappings(database, passwords):
    async with serve_requirements(database, passwords, source="lms") as api:
        await api.rig.deliver_people(person("1"))
        assigned = [make_assignment(name) for name in ("FIRE", "SGA2", "LIFT")]
        await api.read_lms(make_account(1, "1", *assigned[:2]))
        api.rig.work.clock.set(api.rig.work.clock.now() + timedelta(days=2))
        assert await api.count() == (0, 2)
        await api.read_lms(make_account(1, "1", *assigned))
        assert await api.count() == (0, 3)
        commands = api.rig.competency.mapping_commands
        await commands.store_draft(VPD, mappings_from_json({"mappings": MAPPINGS[:1]}), "lead", "fewer")
        await commands.apply(VPD, "lead", "fewer", confirmed=True)
        assert (await api.count(), await api.count(day=DAY)) == ((0, 1), (0, 2))
        assert await api.count(day=date.max) == (0, 1)


async def test_requirements_are_assumed_until_a_version_is_applied(database, passwords):
    async with serve_requirements(database, passwords, esr_requirements="added") as api:
        await api.rig.deliver_people(person("1"))
        assert ASSUMED_WARNING in (await api.get("compliance"))["notes"]
        assert (await api.get("compliance", format="csv")).endswith(",assumed\r\n")
        async with api.rig.reader.trust(VPD) as connection:
            figures = await count_figures(connection, VPD, api.rig.settings, ComplianceScope(DAY))
        assert ASSUMED_WARNING in FigureTables(figures, ComplianceScope(DAY), "stored", DAY).caveats  # atop the pack
        others = [await api.get("compliance/trend"), await api.get("people/1/training-record")]
        for report in (*others, await api.post("starters/report", **PERIOD)):
            assert report["requirements"]["is_assumed"]
        await api.post("requirements/draft", why="as it is", content={})
        await api.post("requirements/apply", why="agreed")
        assert not (await api.get("compliance"))["rules"]["is_assumed"]
        assert await api.count() == (0, 11)


async def test_every_view_counts_another_version_for_the_required_period(database, passwords):
    async with serve_requirements(database, passwords, rules=[{"competence_id": "101"}]) as api:
        kind, columns = definition("101", "NHS|CSTF|Fire Safety - 1 Year|")
        yearly = (kind, columns | {"renewal_period_frequency": "1", "renewal_period_units": "Year"})
        await api.rig.deliver_people(person("1"))
        await api.rig.deliver_records(yearly, achieved("1", FIRE, "2025-01-20", "2027-01-20"))
        assert await api.count() == (0, 1)
        (row,) = (await api.get("people/1/training-record"))["rows"]
        assert (row["status"], row["expires_on"], row["counting"][0]["expires_on"]) == ("expired", *["2026-01-20"] * 2)
        months = {month["day"]: month["valid"] for month in (await api.get("compliance/trend"))["months"]}
        assert (months["2026-01-03"], months["2026-02-03"]) == (1, 0)
