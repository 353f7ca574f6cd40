"""Job assignments list as the bridge wrote them, so that only a person's change is a difference."""

from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest

from shared.common.clock import SystemClock
from shared.lms.account_settings import LinkSettings
from shared.lms.linking_port import AccountLink
from shared.lms.products.totara.drop_folder import create_drop_folder
from shared.lms.products.totara.hr_import.plugin_writer import PluginHrImport
from shared.lms.writer_port import Account, JobAssignment, ProfileField
from tests.acceptance.totara_plugin.conftest import LEARNER, PluginRig

MANAGER = "999-8"
MATRON = JobAssignment("999-J8", MANAGER, "Matron", "1999-01-04")
NURSE = JobAssignment(
    "999-J1",
    LEARNER,
    'Nurse & "Children\'s"  Café, 1\\2',
    "2024-07-01",
    "2040-01-31",
    "999-O",
    "999-P",
    MANAGER,
    "999-J8",
)


@pytest.mark.parametrize("uses_hr_import", [False, True])
async def test_jobs_list_as_written_until_edited(rig: PluginRig, tmp_path: Path, *, uses_hr_import: bool) -> None:
    site, driver, ready = rig.site, rig.accounts, tmp_path / "csv" / "ready"
    if uses_hr_import:
        ready.mkdir(parents=True)
        folder = create_drop_folder(rig.settings.hr_import.connection, ready, tmp_path)
        driver = PluginHrImport(rig.settings, folder, SystemClock(), plugin=rig.client, link=LinkSettings())

    async def put(*jobs: JobAssignment) -> None:
        assert [result.code for result in await driver.put_job_assignment(jobs)] == [""] * len(jobs)
        assert not uses_hr_import or site.import_files(tmp_path) == []

    async def list_jobs() -> set[JobAssignment]:
        return {item.job for item in await driver.list_jobs([LEARNER, MANAGER])}

    site.add_hierarchy_item("organisation", NURSE.organisation)
    site.add_hierarchy_item("position", NURSE.position)
    await driver.link_accounts([AccountLink(MANAGER, str(site.add_account("HR8")))])
    await put(replace(NURSE, full_name=NURSE.full_name.replace("é", "e\u0301") + " "), MATRON)
    assert await list_jobs() == {NURSE, MATRON}

    site.edit_job(LEARNER, NURSE.idnumber, name="Sister", start=date(2025, 1, 2), end=None)
    site.remove_job("HR8", MATRON.idnumber)
    edited = replace(NURSE, full_name="Sister", start="2025-01-02", end="", manager="", manager_job="")
    assert await list_jobs() == {edited}

    await put(NURSE, MATRON)
    assert await list_jobs() == {NURSE, MATRON}


async def test_import_that_erases_leaves_unknown_values(rig: PluginRig, tmp_path: Path) -> None:
    site, ready = rig.site, tmp_path / "csv" / "ready"
    ready.mkdir(parents=True)
    erasing = rig.settings.hr_import.model_copy(update={"empty_fields_erase": ("user", "jobassignment")})
    settings = rig.settings.model_copy(update={"hr_import": erasing})
    folder = create_drop_folder(erasing.connection, ready, tmp_path)
    driver = PluginHrImport(settings, folder, SystemClock(), plugin=rig.client, link=LinkSettings())
    site.define_field("born", "date")
    site.define_field("band")
    site.add_hierarchy_item("organisation", NURSE.organisation)
    site.add_hierarchy_item("position", NURSE.position)
    fields = (ProfileField("born", "1980-07-01", "date"), ProfileField("band", "5"))
    ivy = Account(MANAGER, "ivy", "Ivy", "Mockford", "ivy@trust.example", "PERM", middle_names="Ann", fields=fields)
    await driver.ensure_account([ivy])
    await driver.put_job_assignment([NURSE, MATRON])
    assert site.import_files(tmp_path, erases=True) == []

    empty = tuple(replace(field, value="") for field in fields)
    bare = JobAssignment(NURSE.idnumber, LEARNER, "1", cleared=("position",), is_untitled=True)
    await driver.update_account([replace(ivy, middle_names="", fields=empty, cleared=("band",))])
    await driver.put_job_assignment([bare])
    assert site.import_files(tmp_path, erases=True) == []

    assert [item.job for item in await driver.list_jobs([LEARNER])] == [replace(NURSE, end="", position="")]
    assert (await driver.find_account(MANAGER)).middle_names == "Ann"
    assert site.fields(MANAGER) == {"born": date(1980, 7, 1)}

    site.edit_account(MANAGER, idnumber="")
    assert [result.code for result in await driver.put_job_assignment([bare])] == ["would-erase"]
