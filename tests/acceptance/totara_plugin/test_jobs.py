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
from shared.lms.writer_port import JobAssignment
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
