"""Compliance on a real database: requirements, validity periods and statistics."""

from collections.abc import Mapping
from datetime import date

from alembic import command

from services.competency.reporting.compliance.store.individuals import load_holdings, load_individuals
from shared.config.mappings import mappings_from_json
from shared.db.engine import make_engine
from shared.db.migrate import build_alembic_config, migrate
from tests.service.competency.compliance_rig import (
    FIRE,
    LIFTING,
    SAFE1,
    SAFE2,
    VPD,
    achieved,
    completed,
    definition,
    person,
    reported,
    required,
    running_rig,
)


async def test_by_default_every_employee_needs_the_eleven_subjects_at_any_level(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"), person("2", state="applicant"), person("3", state="leaver"))
        await rig.deliver_records(achieved("1", SAFE2, "2025-01-10", "2028-01-10"), achieved("3", FIRE, "2025-01-10"))
        report = await rig.statistics("subject")
        assert (report["total"]["people"], report["total"]["required"], report["total"]["never"]) == (1, 11, 10)
        assert [row["name"] for row in report["rows"] if row["compliant"]] == ["Safeguarding adults"]
        assert len(report["rows"]) == 11


async def test_the_expiry_day_itself_is_valid_and_each_boundary_is_exact(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "fire_safety"}]}) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-01", "2026-06-30"))
        for day, status in {
            date(2025, 12, 31): "never",
            date(2026, 1, 1): "compliant",
            date(2026, 3, 31): "compliant",  # 91 days before
            date(2026, 4, 1): "due_90",
            date(2026, 4, 30): "due_90",
            date(2026, 5, 1): "due_60",
            date(2026, 5, 30): "due_60",
            date(2026, 5, 31): "due_30",
            date(2026, 6, 30): "due_30",
            date(2026, 7, 1): "expired",
        }.items():
            (row,) = await rig.people(day=day)
            assert (day, row["status"]) == (day, status)
            assert (await rig.statistics(day=day))["total"][status] == 1


async def test_position_requirements_override_the_trusts_rules(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "safeguarding_adults"}]}) as rig:
        await rig.deliver_people(person("1", position_id="P1"), person("2", position_id="P2"))
        await rig.deliver_records(required("R1", FIRE, position_id="P1"))
        assert await rig.statuses() == ["1 Fire safety, level 1: never", "2 Safeguarding adults: never"]
        await rig.deliver_records(("competency_element.delete", {"competency_element_id": "R1"}))
        assert await rig.statuses() == ["1 Safeguarding adults: never", "2 Safeguarding adults: never"]


async def test_requirement_counts_within_its_dates_and_only_if_essential(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords, {"esr_requirements": "only"}) as rig:
        await rig.deliver_people(person("1", position_id="P1", organisation_id="W1"), person("2", organisation_id="W2"))
        await rig.deliver_records(
            required("R1", LIFTING, position_id="P1", date_from="2026-03-03", date_to="2026-03-04"),
            required("R2", FIRE, organisation_id="W2"),
            required("R3", SAFE1, person_id="2"),
            required("R4", SAFE2, position_id="P1", essential_flag="N"),
            required("R5", SAFE2, job_id="J1"),
        )
        second = ["2 Fire safety, level 1: never", "2 Safeguarding adults, level 1: never"]
        for day in (date(2026, 3, 2), date(2026, 3, 5)):
            assert await rig.statuses(day) == second
        for day in (date(2026, 3, 3), date(2026, 3, 4)):
            assert await rig.statuses(day) == ["1 991|LOCAL|Bariatric Lifting|: never", *second]


async def test_rule_applies_to_its_groups_and_to_non_staff_only_if_listed(
    database: str, passwords: Mapping[str, str]
) -> None:
    rules = [
        {"subject": "safeguarding_adults", "level": "2", "staff_groups": ["nursing"]},
        {"competence_id": LIFTING, "positions": ["Porter"], "assignment_categories": ["Bank"]},
        {"competence": "NHS|CSTF|Fire Safety - 2 Years|", "organisations": ["W1"], "non_staff": ["volunteer"]},
    ]
    async with running_rig(database, passwords, {"rules": rules}) as rig:
        await rig.deliver_people(
            person("1"),
            person("2", staff_group="Estates", organisation_id="W2", position_name="PORTER"),
            person("3", staff_group="Estates", organisation_id="W2", assignment_category="bank"),
            person("4", staff_group="Estates", organisation_id="W2"),
            person("N-1", state="non_staff", kind="volunteer"),
            person("N-2", state="non_staff", kind="student"),
        )
        await rig.deliver_records(completed("N-1", "FIRE", "2026-03-01", "2028-03-01"))
        assert await rig.statuses() == [
            "1 Fire safety, level 1: never",
            "1 Safeguarding adults, level 2: never",
            "2 991|LOCAL|Bariatric Lifting|: never",
            "3 991|LOCAL|Bariatric Lifting|: never",
            "N-1 Fire safety, level 1: compliant",
        ]


async def test_esr_and_lms_records_both_count_and_the_latest_expiry_wins(
    database: str, passwords: Mapping[str, str]
) -> None:
    rules = [{"subject": "fire_safety"}, {"subject": "safeguarding_adults"}, {"competence_id": LIFTING}]
    async with running_rig(database, passwords, {"rules": rules}) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(
            achieved("1", FIRE, "2025-01-01", "2026-04-01"),
            completed("1", "FIRE", "2024-06-01", "2026-06-30"),
            completed("1", "LIFT", "2024-06-01", "2026-02-28"),
            achieved("1", SAFE1, "2020-01-01"),
        )
        assert {row["requirement"]: (row["status"], row["expires_on"]) for row in await rig.people()} == {
            "Fire safety": ("compliant", "2026-06-30"),
            "Safeguarding adults": ("compliant", None),
            "991|LOCAL|Bariatric Lifting|": ("expired", "2026-02-28"),
        }


async def test_lms_report_counts_even_after_the_lms_drops_the_dates(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "fire_safety"}]}) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(reported("1", "FIRE", "assigned"))
        assert await rig.statuses() == ["1 Fire safety: never"]
        await rig.deliver_records(reported("1", "FIRE", "certified", "2025-01-01", "2026-03-02"))
        assert await rig.statuses(date(2026, 3, 2)) == ["1 Fire safety: due_30"]
        await rig.deliver_records(reported("1", "FIRE", "expired"))
        assert await rig.statuses() == ["1 Fire safety: expired"]
        await rig.deliver_records(reported("1", "FIRE", "certified", "2026-03-03", "2028-03-03"))
        assert await rig.statuses() == ["1 Fire safety: compliant"]


async def test_achievement_deleted_in_esr_no_longer_counts(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "fire_safety"}]}) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-01", "2028-01-01", key="E1"))
        assert await rig.statuses() == ["1 Fire safety: compliant"]
        await rig.deliver_records(("competency_element.delete", {"competency_element_id": "E1"}))
        assert await rig.statuses() == ["1 Fire safety: never"]
        assert await rig.rows("holdings", "person_id") == []


async def test_merged_duplicates_count_once_with_the_training_of_both(
    database: str, passwords: Mapping[str, str]
) -> None:
    rules = [{"subject": "fire_safety"}, {"subject": "safeguarding_adults", "organisations": ["W2"]}]
    async with running_rig(database, passwords, {"rules": rules}) as rig:
        await rig.deliver_people(person("1"), person("2", organisation_id="W2"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-01"), achieved("2", SAFE1, "2026-01-01"))
        assert (await rig.statistics())["total"]["people"] == 2
        await rig.deliver_people(person("2", revision=2, organisation_id="W2", same_as="1"))
        assert await rig.statuses() == ["1 Fire safety: compliant", "1 Safeguarding adults: compliant"]
        assert (await rig.statistics())["total"]["people"] == 1
        await rig.deliver_people(person("2", revision=3, state="leaver", same_as="1"))
        assert await rig.statuses() == ["1 Fire safety: compliant"]


async def test_merged_duplicates_are_shown_under_the_employed_record(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "fire_safety"}]}) as rig:
        await rig.deliver_people(person("1", state="leaver"), person("2", organisation_id="W2", same_as="1"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-01"))
        (row,) = await rig.people()
        assert (row["person_id"], row["organisation_id"], row["status"]) == ("2", "W2", "compliant")


async def test_either_id_of_a_merged_person_loads_both_records(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"), person("2", same_as="1"), person("3"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-01"), achieved("2", SAFE1, "2026-01-01"))
        async with rig.reader.trust(VPD) as connection:
            for key in ("1", "2"):
                assert [found.person_ids for found in await load_individuals(connection, VPD, [key])] == [("1", "2")]
                holdings = await load_holdings(connection, VPD, [key])
                assert {holding.competence_id for holding in holdings["1"]} == {FIRE, SAFE1}


async def test_older_person_revision_never_overwrites_a_newer_one(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1", revision=5, organisation_name="Ward 1"))
        await rig.deliver_people(person("1", revision=4, organisation_name="Ward 9", state="leaver"))
        report = await rig.statistics("organisation")
        assert [(row["key"], row["name"], row["people"]) for row in report["rows"]] == [("W1", "Ward 1", 1)]


async def test_learning_that_the_trust_does_not_accept_does_not_count(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "fire_safety"}]}) as rig:
        await rig.deliver_people(person("1", hire_date="2026-01-01"))
        await rig.deliver_records(achieved("1", FIRE, "2025-12-01", "2027-12-01"))
        assert await rig.statuses() == ["1 Fire safety: compliant"]
        content = {
            "mappings": [{"competence_id": FIRE, "certification": "FIRE"}],
            "accept": [{"sources": ["own"]}],
        }
        await rig.competency.mapping_commands.save_draft("991", mappings_from_json(content), "sam", "learn it here")
        await rig.competency.mapping_commands.apply("991", "sam", "agreed")
        await rig.run_until_idle()
        assert await rig.statuses() == ["1 Fire safety: never"]


async def test_names_are_returned_only_on_request(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords) as rig:
        await rig.deliver_people(person("1"), person("2"))
        assert "Mockford" not in str(await rig.people())
        (row, *_) = await rig.people(reveal=True, limit=1, subject="resuscitation")
        assert (row["name"], row["person_id"], row["employee_number"]) == ("Fern Mockford1", "1", "20001")


async def test_statistics_can_be_filtered_to_part_of_the_trust(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "fire_safety"}]}) as rig:
        await rig.deliver_people(
            person("1"), person("2", organisation_id="W2", organisation_name="Ward 2"), person("3")
        )
        await rig.deliver_people(person("4", organisation_id="", organisation_name="", staff_group="Estates"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-01"))
        report = await rig.statistics("organisation")
        assert [(group["key"], group["name"], group["required"], group["percent"]) for group in report["rows"]] == [
            ("", "", 1, 0.0),
            ("W1", "Ward 1", 2, 50.0),
            ("W2", "Ward 2", 1, 0.0),
        ]
        assert (report["total"]["required"], report["total"]["valid"], report["total"]["lacking_people"]) == (4, 1, 3)
        groups = (await rig.statistics("staff-group", organisation="W1"))["rows"]
        assert [(group["name"], group["required"]) for group in groups] == [("Nursing", 2)]
        assert (await rig.statistics(organisation=""))["total"]["required"] == 1
        assert (await rig.statistics(staff_group="Estates"))["total"]["required"] == 1
        assert (await rig.statistics(subject="resuscitation"))["total"]["required"] == 0
        assert (await rig.statistics(subject="resuscitation"))["total"]["percent"] == 100.0


async def test_learning_counts_once_its_person_and_definition_arrive(
    database: str, passwords: Mapping[str, str]
) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "conflict_resolution"}]}) as rig:
        name = "NHS|CSTF|NHS Conflict Resolution (England) - 3 Years|"
        kind, columns = achieved("1", FIRE, "2026-01-01", "2029-01-01")
        await rig.deliver_records((kind, {**columns, "competence_id": "300", "competency_name": name}))
        await rig.deliver_people(person("1"))
        assert await rig.statuses() == ["1 Conflict resolution: never"]
        await rig.deliver_records(definition("300", name))
        assert await rig.statuses() == ["1 Conflict resolution: compliant"]


async def test_higher_level_satisfies_a_lower_one_if_configured(database: str, passwords: Mapping[str, str]) -> None:
    rules = [{"subject": "safeguarding_adults", "level": "1"}]
    async with running_rig(database, passwords, {"rules": rules}) as rig:
        await rig.deliver_people(person("1"))
        await rig.deliver_records(achieved("1", SAFE2, "2026-01-01"))
        assert await rig.statuses() == ["1 Safeguarding adults, level 1: never"]
        rig.settings = rig.settings.model_copy(update={"higher_levels": True})
        assert await rig.statuses() == ["1 Safeguarding adults, level 1: compliant"]


async def test_upgrade_backfills_known_people_and_their_holdings(database: str, passwords: Mapping[str, str]) -> None:
    async with running_rig(database, passwords, {"rules": [{"subject": "fire_safety"}]}) as rig:
        await rig.deliver_people(person("1"), person("2", state="leaver"))
        await rig.deliver_records(achieved("1", FIRE, "2026-01-01", "2028-01-01"), achieved("2", FIRE, "2026-01-01"))
        admin = make_engine(database, name="test")
        async with admin.begin() as connection:
            for table in ("mapping_actions", "requirement_actions"):  # the shared schema's migration has taken them
                await connection.exec_driver_sql(
                    f"CREATE TABLE competency.{table} (vpd text, action text, version int, credential text)"
                )
            await connection.run_sync(
                lambda sync_connection: command.downgrade(
                    build_alembic_config("competency", sync_connection), "competency_0002"
                )
            )
        await migrate(admin, passwords, ["competency"])
        await admin.dispose()
        assert await rig.statuses() == ["1 Fire safety: never"]
        await rig.run_until_idle()
        assert await rig.statuses() == ["1 Fire safety: compliant"]
        assert (await rig.statistics("organisation"))["rows"] == []
        await rig.deliver_people(person("1"))
        assert [row["key"] for row in (await rig.statistics("organisation"))["rows"]] == ["W1"]
